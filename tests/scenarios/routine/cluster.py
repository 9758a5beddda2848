"""The cluster of docs/cluster.md, with a rack for each node. Apache Kafka gets a static quorum."""

import os
import re
import subprocess
from collections import defaultdict
from pathlib import Path

from tests.support import wire
from tests.support.nodes import OTTLA, Cluster, until
from tests.support.ports import free_port

# The limit of every wait for the cluster. Only a failure reaches it.
TIMEOUT_S = 300
WAIT = f"--wait {TIMEOUT_S}s"
# The rack of the consumers that have one, its node, and the node that is added to it.
RACK, RACK_NODE, NEW_NODE = "b", 1, 3
RACKS = ["a", RACK, "c", RACK]
PARTITIONS = 3
# Consecutive names hash to consecutive partitions, so each of the six partitions of `__consumer_offsets` has one.
IDLE_GROUPS = [f"idle-{number}" for number in range(6)]
SETTINGS = {
    "replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector",
    "auto.create.topics.enable": "false",
    # The default, which the base class overrides.
    "group.initial.rebalance.delay.ms": 3000,
}


class RackCluster(Cluster):
    """A change of `overrides` applies at the node's next start."""

    def __init__(self) -> None:
        super().__init__(3, config=SETTINGS)
        self.overrides: defaultdict[int, dict[str, str]] = defaultdict(dict)
        self._port_of: defaultdict[tuple[int, int], int] = defaultdict(free_port)
        self.environment = {key: value for key, value in os.environ.items() if not key.startswith(("OTTLA_", "KAFKA_"))} | {
            "PATH": f"{self.dir}/bin:{os.environ['PATH']}",
            "XDG_CONFIG_HOME": str(self.dir / "config"),
            "OTTLA_BROKERS": self.bootstrap,
        }

    def address(self, node: int, documented_port: int) -> wire.Address:
        """Returns the address that stands for one of the manual's ports on a node."""
        return "127.0.0.1", self._port_of[node, documented_port]

    def addresses(self, documented_port: int, scheme: str = "") -> str:
        return ",".join(scheme + wire.host_port(self.address(node, documented_port)) for node in self.voters)

    def broker_address(self, node: int) -> wire.Address:
        return self.address(node, 9092)

    def controller_address(self, node: int) -> wire.Address:
        return self.address(node, 9093)

    def localize(self, text: str) -> str:
        """Replaces the manual's addresses and its configuration directory."""
        text = re.sub(r"host-(\d):(\d+)", lambda found: wire.host_port(self.address(int(found[1]) - 1, int(found[2]))), text)
        return text.replace("/etc/ottla", str(self.dir))

    def properties(self, node: int) -> dict[str, object]:
        properties = super().properties(node) | {"broker.rack": RACKS[node]}
        if not self.kafka:
            for key in ("controller.quorum.voters", "default.replication.factor", "min.insync.replicas"):
                del properties[key]
            properties["controller.quorum.bootstrap.servers"] = self.addresses(9093)
            properties["ottla.metrics.listener"] = wire.host_port(self.address(node, 9644))
            properties["ottla.registry.listener"] = wire.host_port(self.address(node, 8081))
            properties["ottla.rest.listener"] = wire.host_port(self.address(node, 8082))
        return properties | self.overrides[node]

    def command_prefix(self, node: int) -> list[str]:
        return ["env", "KAFKA_HEAP_OPTS=-Xmx1g"] if self.kafka else []

    def shell(self, script: str) -> str:
        """Runs an operator's commands in the cluster's directory, and returns their output."""
        command = ["bash", "-ec", self.localize(script)]
        done = subprocess.run(command, cwd=self.dir, env=self.environment, input="", capture_output=True, text=True, timeout=2 * TIMEOUT_S, check=False)
        if done.returncode != 0:
            raise RuntimeError(f"`{script}` exited with {done.returncode}: {done.stdout}{done.stderr}")
        return done.stdout

    def set_up(self) -> None:
        (self.dir / "bin").mkdir()
        (self.dir / "bin/ottla").symlink_to(Path(OTTLA).resolve())
        self.shell("ottla install-kafka-tools bin")
        if self.kafka:
            self.start()
        else:
            write_properties(self.dir / "first.properties", self.properties(0))
            self.shell("ottla storage format --standalone -c first.properties")
            self.start()
            for node in self.voters[1:]:
                self.add_controller(node)
        for topic in ("input", "output", "idle"):
            self.create_topic(topic, [self.voters[first:] + self.voters[:first] for first in range(PARTITIONS)])
        self.shell("echo record | ottla produce idle")
        for group in IDLE_GROUPS:
            self.shell(f"ottla consume idle --group {group}")

    def add_controller(self, node: int) -> None:
        self.shell(f"ottla cluster add-controller {node + 1} --address host-{node + 1}:9093")

    def wait_for_probe(self, node: int, probe: str) -> None:
        if self.kafka:
            until(self.is_in_sync, TIMEOUT_S, "all replicas are in sync")
        else:
            self.shell(f"ottla health --{probe} {WAIT} -c {node + 1}/server.properties")


def write_properties(path: Path, properties: dict[str, object]) -> None:
    path.write_text("".join(f"{key}={value}\n" for key, value in properties.items()))
