"""Runs the clients' programs, and records what each application reports.

A program takes `ROLE:NAME...`, and its settings from the `ROUTINE_*` variables. It runs these applications until it is killed, and never
replaces a client. A client gets only the settings that its role needs. NAME is also the group id and the transactional id.

Consumers read the topic `input`, and producers write to `output`. Each value is the time of its creation, in milliseconds. An exactly-once
loop copies `input` to `output`, and repeats the records of an aborted transaction in the next one. A program prints:

    progress NAME PARTITION VALUE    a record was acknowledged, received, or committed in a transaction
    assigned NAME                    the group has completed a rebalance
    error NAME TEXT                  the client reported an error, and remains usable
    failed NAME TEXT                 a command or the registry gave a wrong result
    fatal NAME TEXT                  the client is no longer usable
"""

import os
import signal
import subprocess
import threading
import time
from collections import Counter
from collections.abc import Mapping
from contextlib import ExitStack
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import IO

from tests.subjects.clients.aged.programs import CACHE
from tests.support.nodes import ROOT, kafka_home

from .clients import UNPARTITIONED_ROLES, Client
from .cluster import IDLE_GROUPS, PARTITIONS, RACK, RackCluster, write_properties

# With CRC-32, murmur2 and FNV-1a alike, these keys cover all partitions of a topic that has three or four.
KEYS = "a,g,p,v"
USER, PASSWORD = "alice", "alice-secret"


@dataclass
class Observations:
    """The events of one application in one operation."""

    longest_pause_s: float = 0
    errors: Counter[str] = field(default_factory=Counter)
    # Counted by kind (`stalled`, `rebalanced`, `failed` or `fatal`) and text.
    problems: Counter[tuple[str, str]] = field(default_factory=Counter)


@dataclass
class Application:
    client: Client
    role: str
    # `CLIENT.ROLE`, which stays the same when the application is deployed with TLS.
    label: str
    observations: Observations = field(default_factory=Observations)
    is_dead: bool = False
    is_stalled: bool = False
    # For each partition, the newest value and the monotonic time of its report.
    newest: dict[int, tuple[int, float]] = field(default_factory=dict)

    def record(self, event: str, text: str) -> None:
        if self.is_dead:
            return
        if event == "progress":
            partition, value = map(int, text.split())
            now = time.monotonic()
            previous, since = self.newest.get(partition, (0, now))
            if value > previous:
                self.observations.longest_pause_s = max(self.observations.longest_pause_s, now - since)
                self.newest[partition] = value, now
        elif event == "assigned":
            # A group has one member, so only its start needs a rebalance.
            if self.newest:
                self.observations.problems["rebalanced", ""] += 1
        elif event == "error":
            self.observations.errors[text] += 1
        else:
            self.observations.problems[event, text] += 1
            self.is_dead = event == "fatal"

    def partitions_behind(self, value: int, partitions: int) -> list[int]:
        if self.is_dead:
            return []
        if self.role in UNPARTITIONED_ROLES:
            partitions = 1
        elif not self.client.discovers_partitions:
            partitions = PARTITIONS
        return [partition for partition in range(partitions) if self.newest.get(partition, (0, 0))[0] < value]


class Deployment(ExitStack):
    """The programs that use one listener. Closing it kills them."""

    def __init__(self, cluster: RackCluster, interval_ms: int, is_secure: bool) -> None:
        super().__init__()
        self.cluster, self.is_secure = cluster, is_secure
        self.prefix = "secure" if is_secure else "plain"
        self.applications: dict[str, Application] = {}
        self.environment = self._configure(interval_ms)

    def _configure(self, interval_ms: int) -> dict[str, str]:
        """Writes the Java clients' properties, and returns the programs' environment."""
        cluster, kafka_bin = self.cluster, kafka_home() / "bin"
        bootstrap, ca = cluster.addresses(9094 if self.is_secure else 9092), cluster.dir / "ca.pem"
        properties: dict[str, object] = {"bootstrap.servers": bootstrap}
        if self.is_secure:
            properties |= {
                "security.protocol": "SASL_SSL",
                "ssl.truststore.type": "PEM",
                "ssl.truststore.location": ca,
                "sasl.mechanism": "SCRAM-SHA-512",
                "sasl.jaas.config": f'org.apache.kafka.common.security.scram.ScramLoginModule required username="{USER}" password="{PASSWORD}";',
            }
        write_properties(file := cluster.dir / f"{self.prefix}.properties", properties)
        settings = {
            "BOOTSTRAP": bootstrap,
            "REGISTRIES": cluster.addresses(8091, "https://") if self.is_secure else cluster.addresses(8081, "http://"),
            "CA": ca if self.is_secure else "",
            "USER": USER,
            "PASSWORD": PASSWORD,
            "PROPERTIES": file,
            "RACK": RACK,
            "KEYS": KEYS,
            "INTERVAL_MS": interval_ms,
            "IDLE_GROUPS": ",".join(IDLE_GROUPS),
            "KAFKA_BIN": kafka_bin,
        }
        return {
            **{key: value for key, value in cluster.environment.items() if not key.startswith("OTTLA_")},
            **{f"ROUTINE_{key}": str(value) for key, value in settings.items()},
            "PATH": f"{kafka_bin}:{os.environ['PATH']}",
            "PYTHONPATH": str(ROOT),
            "NODE_PATH": str(CACHE / "node/node_modules"),
            "KAFKA_OPTS": f"-Djava.io.tmpdir={cluster.dir} -XX:-UsePerfData",
            "no_proxy": "127.0.0.1",
        }

    def start(self, clients: Mapping[str, Client]) -> None:
        for name, client in clients.items():
            if client.has_tls or not self.is_secure:
                self._start(name, client)

    def _start(self, name: str, client: Client) -> None:
        roles = [role for role in client.roles if not (role == "registry" and self.cluster.kafka)]
        applications = {f"{self.prefix}.{name}.{role}": Application(client, role, f"{name}.{role}") for role in roles}
        self.applications |= applications
        log = self.enter_context((self.cluster.dir / f"{self.prefix}.{name}.log").open("a", buffering=1))
        process = subprocess.Popen(
            [*client.command, *(f"{each.role}:{key}" for key, each in applications.items())],
            cwd=self.cluster.dir,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=log,
            errors="replace",
            process_group=0,
        )
        is_stopping = threading.Event()
        reader = threading.Thread(target=follow, args=(process.stdout, log, applications, is_stopping))
        reader.start()

        @self.callback
        def stop() -> None:
            is_stopping.set()
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()
            reader.join()


def follow(output: IO[str], log: IO[str], applications: Mapping[str, Application], is_stopping: threading.Event) -> None:
    for line in output:
        if is_stopping.is_set():
            return
        log.write(f"{timestamp()} {line}")
        match line.split():
            case ["progress" | "assigned" | "error" | "failed" | "fatal" as event, name, *words] if name in applications:
                applications[name].record(event, " ".join(words))
    if not is_stopping.is_set():
        for application in applications.values():
            application.record("fatal", "the program exited")


def timestamp() -> str:
    """Returns the time of day as the nodes log it."""
    return datetime.now(UTC).time().isoformat("milliseconds")
