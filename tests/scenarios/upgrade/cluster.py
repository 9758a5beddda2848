"""A cluster with every feature enabled, whose nodes each run one of two binaries."""

import json
import subprocess
from pathlib import Path
from typing import Any

from tests.scenarios.progress.link import Link
from tests.support import wire
from tests.support.nodes import Cluster
from tests.support.ports import free_ports

# The limit of every wait. Only a failure reaches it.
TIMEOUT_S = 180
# Between the brokers, so that followers pipeline their fetches where both binaries can.
ROUND_TRIP_S = 0.002
DAY_MS = 86_400_000
# The replicas of a topic with one partition for each node to lead.
SPREAD = [[0, 1, 2], [1, 2, 0], [2, 0, 1]]

Item = dict[str, Any]

# The load and the nodes connect without authentication. The ACLs apply to the users of the SASL listener.
SECURITY = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
    "sasl.enabled.mechanisms": "SCRAM-SHA-512",
    "delegation.token.secret.key": "token-secret",
    "ottla.audit": "topic",
}
# Each binary must get to write snapshots, compacted segments and remote segments for the other one to read.
FREQUENT_MAINTENANCE = {
    "metadata.log.max.record.bytes.between.snapshots": 20_000,
    "log.cleaner.backoff.ms": 1_000,
    "log.initial.task.delay.ms": 0,
    "log.retention.check.interval.ms": 1_000,
    "remote.log.manager.task.interval.ms": 1_000,
}
FAST_REBALANCES = {f"group.{kind}.{key}": 500 for kind in ("consumer", "share") for key in ("heartbeat.interval.ms", "min.heartbeat.interval.ms")}
# A member that loses its id has then been forgotten by its coordinator, and has not timed out.
LONG_SESSIONS = {f"group.{kind}.{key}": DAY_MS for kind in ("consumer", "streams") for key in ("session.timeout.ms", "max.session.timeout.ms")}


class CommandError(Exception):
    pass


class MixedCluster(Cluster):
    """Three nodes with two log directories each."""

    def __init__(self, binary: Path) -> None:
        super().__init__(3, config=SECURITY | FREQUENT_MAINTENANCE | FAST_REBALANCES | LONG_SESSIONS)
        self.binaries = dict.fromkeys(self.nodes, binary)
        # One call for all ports, so that they differ.
        ports = free_ports(5 * len(self.nodes))
        self.links = [Link(("127.0.0.1", ports.pop()), ROUND_TRIP_S) for _ in self.nodes]
        self._ports, self.sasl_ports, self.registry_ports = ports[::2], ports[1::4], ports[3::4]
        self.remote_store, self.table_store = self.dir / "remote", self.dir / "tables"
        self.remote_store.mkdir()
        self.table_store.mkdir()

    def log_dirs(self, node: int) -> list[Path]:
        return [self.log_dir(node), self.log_dir(node).with_name("second-log")]

    def segments(self, node: int, topic: str, partition: int) -> list[Path]:
        return sorted(file for log_dir in self.log_dirs(node) for file in log_dir.glob(f"{topic}-{partition}/*.log"))

    def address(self, node: int) -> str:
        return wire.host_port(self.broker_address(node))

    def sasl_address(self, node: int) -> str:
        return f"127.0.0.1:{self.sasl_ports[node]}"

    def properties(self, node: int) -> dict[str, object]:
        properties = super().properties(node)
        properties |= {
            "listeners": f"{properties['listeners']},SASL_PLAINTEXT://{self.sasl_address(node)}",
            "log.dirs": ",".join(map(str, self.log_dirs(node))),
            "transaction.max.timeout.ms": DAY_MS,
            "remote.log.storage.system.enable": "true",
            "rlmm.config.remote.log.metadata.topic.num.partitions": 3,
            "ottla.remote.storage": self.remote_store.as_uri(),
            "ottla.table.storage": self.table_store.as_uri(),
            "ottla.table.listener": "127.0.0.1:0",
            "ottla.registry.security.listener.name": "PLAINTEXT",
            "ottla.registry.listener": f"127.0.0.1:{self.registry_ports[node]}",
        }
        return self.links[node].between_brokers(properties)

    def ottla(self, *words: str, node: int = 0, client_config: Path | None = None, stdin: str = "") -> str:
        """Runs a command with a node's binary and address, and returns its output. A client configuration selects the SASL listener."""
        connection = ["-b", self.sasl_address(node), "--config", str(client_config)] if client_config else ["-b", self.address(node)]
        done = subprocess.run([self.binaries[node], *words, *connection], input=stdin, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)
        if done.returncode != 0:
            raise CommandError(f"ottla {' '.join(words)} failed on node {node + 1}: {done.stdout}{done.stderr}")
        return done.stdout

    def items(self, *words: str, node: int = 0, client_config: Path | None = None) -> list[Item]:
        """Returns the items of a command's JSON output."""
        return json.loads(self.ottla(*words, "-o", "json", node=node, client_config=client_config))["items"]
