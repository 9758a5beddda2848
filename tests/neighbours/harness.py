"""Shared code of the neighbour tests: a local cluster, child processes, waiting and reading topics."""

import contextlib
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from confluent_kafka import (
    OFFSET_BEGINNING,
    Consumer,
    KafkaError,
    KafkaException,
    TopicPartition,
)
from confluent_kafka.admin import AdminClient, NewTopic

# Only a test that is stuck reaches this limit.
TIMEOUT_S = 600
JVM_OPTIONS = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]

# Turns SIGTERM into an exception, so that child processes are stopped.
signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))


def log(message: str) -> None:
    print(time.strftime("%T"), message, flush=True)


def check(what: str, actual: object, expected: object) -> None:
    if actual != expected:
        sys.exit(f"FAILED: {what}: expected {str(expected)[:300]}, got {str(actual)[:300]}")
    log(f"ok: {what}")


def wait_until(what: str, condition: Callable[[], object], *running: subprocess.Popen[bytes]) -> None:
    """Polls `condition`, treating an OSError as false. Fails early if one of `running` exits."""
    deadline, error = time.monotonic() + TIMEOUT_S, None
    while time.monotonic() < deadline:
        try:
            if condition():
                return log(what)
        except OSError as caught:
            error = caught
        for child in running:
            if child.poll() is not None:
                sys.exit(f"FAILED: process exited with {child.returncode} while waiting until {what}")
        time.sleep(0.5)
    sys.exit(f"FAILED: timed out waiting until {what} (last error: {error})")


def free_ports(count: int) -> list[int]:
    with contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        return [bound.getsockname()[1] for bound in sockets]


def write_properties(path: Path, settings: Mapping[str, object]) -> None:
    path.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))


def kill(child: subprocess.Popen[bytes]) -> None:
    child.kill()
    child.wait()


class Cluster:
    """Ottla nodes on loopback. Use `start_cluster` to create one."""

    def __init__(self, directory: Path, cleanup: contextlib.ExitStack, size: int) -> None:
        self.directory = directory
        self.size = size
        self._cleanup = cleanup
        self._nodes: dict[int, subprocess.Popen[bytes]] = {}
        ports = free_ports(2 * size)
        self._ports, self._controller_ports = ports[:size], ports[size:]
        self.bootstrap = ",".join(f"127.0.0.1:{port}" for port in self._ports)

    def spawn(self, name: str, command: Sequence[object], **options: Any) -> subprocess.Popen[bytes]:
        """Starts a process that writes to NAME.log and is killed when the test ends."""
        with open(self.directory / f"{name}.log", "ab") as output:
            arguments = [str(argument) for argument in command]
            child = subprocess.Popen(arguments, stdin=subprocess.DEVNULL, stdout=output, stderr=output, **options)
        self._cleanup.callback(kill, child)
        return child

    def configure(self, node: int, overrides: Mapping[str, object]) -> None:
        min_isr = 2 if self.size >= 3 else 1
        voters = (f"{number}@127.0.0.1:{port}" for number, port in enumerate(self._controller_ports))
        listener = f"PLAINTEXT://127.0.0.1:{self._ports[node]}"
        settings = {
            "process.roles": "broker,controller",
            "node.id": node,
            "controller.quorum.voters": ",".join(voters),
            "listeners": f"{listener},CONTROLLER://127.0.0.1:{self._controller_ports[node]}",
            "advertised.listeners": listener,
            "controller.listener.names": "CONTROLLER",
            "ottla.metrics.listener": "",
            "ottla.console.listener": "",
            "ottla.registry.listener": "none",
            "log.dirs": self.directory / f"data-{node}",
            "num.partitions": 4,
            "offsets.topic.replication.factor": self.size,
            "transaction.state.log.replication.factor": self.size,
            "transaction.state.log.min.isr": min_isr,
            "share.coordinator.state.topic.replication.factor": self.size,
            "share.coordinator.state.topic.min.isr": min_isr,
            "group.initial.rebalance.delay.ms": 0,
        }
        write_properties(self.directory / f"node-{node}.properties", {**settings, **overrides})

    def start(self, node: int) -> None:
        command = [os.environ["OTTLA_BIN"], "serve", "--config", self.directory / f"node-{node}.properties"]
        environment = {key: value for key, value in os.environ.items() if not key.startswith(("OTTLA_", "KAFKA_"))}
        self._nodes[node] = self.spawn(f"node-{node}", command, env=environment)

    def wait_for_brokers(self) -> None:
        admin = AdminClient(self.client_config())

        def all_registered() -> bool:
            try:
                return len(admin.list_topics(timeout=5).brokers) == self.size
            except KafkaException:
                return False

        wait_until("all brokers are up", all_registered, *self._nodes.values())

    def crash(self, node: int, while_down: Callable[[], object] = lambda: None) -> None:
        """Kills a node with SIGKILL and restarts it."""
        kill(self._nodes[node])
        log(f"killed node {node}")
        # The outage lasts long enough for clients to notice it.
        time.sleep(1)
        while_down()
        self.start(node)
        self.wait_for_brokers()

    def client_config(self) -> dict[str, Any]:
        return {"bootstrap.servers": self.bootstrap, "log_level": 0}

    def create_topics(self, topics: list[NewTopic]) -> None:
        admin = AdminClient(self.client_config())
        for created in admin.create_topics(topics).values():
            created.result()

    def read(self, topic: str, isolation: str = "read_committed") -> list[tuple[bytes | None, bytes | None]]:
        """Returns the keys and values of all records, in order within each partition."""
        config = {"group.id": "reader", "enable.auto.commit": False, "enable.partition.eof": True}
        with contextlib.closing(Consumer({**self.client_config(), **config, "isolation.level": isolation})) as consumer:
            unfinished = set(consumer.list_topics(topic, timeout=TIMEOUT_S).topics[topic].partitions)
            consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in unfinished])
            records, deadline = [], time.monotonic() + TIMEOUT_S
            while unfinished:
                if time.monotonic() > deadline:
                    sys.exit(f"FAILED: timed out reading partitions {unfinished} of {topic}")
                for message in consumer.consume(10_000, 0.3):
                    error = message.error()
                    if error is None:
                        records.append((message.key(), message.value()))
                    elif error.code() == KafkaError._PARTITION_EOF:
                        unfinished -= {message.partition()}
            return records

    def read_numbers(self, topic: str, isolation: str = "read_committed") -> list[int]:
        """Returns the values of all records as sorted numbers."""
        return sorted(int(value or b"") for _, value in self.read(topic, isolation))


@contextlib.contextmanager
def start_cluster(size: int = 1, overrides: Mapping[str, object] = {}) -> Iterator[Cluster]:
    """Runs a cluster in a temporary directory, which is kept only if the test fails."""
    directory = Path(tempfile.mkdtemp(prefix="ottla-neighbour-"))
    try:
        with contextlib.ExitStack() as cleanup:
            cluster = Cluster(directory, cleanup, size)
            for node in range(size):
                cluster.configure(node, overrides)
                cluster.start(node)
            cluster.wait_for_brokers()
            yield cluster
    except BaseException:
        print(f"logs and data are in {directory}", file=sys.stderr)
        raise
    shutil.rmtree(directory)
