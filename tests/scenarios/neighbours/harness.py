"""Shared code of the neighbour tests: child processes, crashes, waiting and reading topics."""

import contextlib
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

from confluent_kafka import (
    OFFSET_BEGINNING,
    Consumer,
    KafkaError,
    TopicPartition,
)
from confluent_kafka.admin import AdminClient, NewTopic

from tests.support.nodes import Cluster

# Only a test that is stuck reaches this limit.
TIMEOUT_S = 600
JVM_OPTIONS = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
# `Cluster` sets these keys, but the neighbours run against the broker's defaults.
KEYS_WITH_DEFAULTS = {
    "default.replication.factor",
    "min.insync.replicas",
    "offsets.topic.num.partitions",
    "transaction.state.log.num.partitions",
    "share.coordinator.state.topic.num.partitions",
}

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


def write_properties(path: Path, settings: Mapping[str, object]) -> None:
    path.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))


def kill(child: subprocess.Popen[bytes]) -> None:
    child.kill()
    child.wait()


class NeighbourCluster(Cluster):
    """A cluster that also runs the neighbour's processes, and keeps their logs in its directory."""

    def __init__(self, brokers: int = 1, config: Mapping[str, object] | None = None) -> None:
        super().__init__(brokers, config={"num.partitions": 4, **(config or {})})
        self.start_seconds = TIMEOUT_S
        self._children: list[subprocess.Popen[bytes]] = []

    def properties(self, node: int) -> dict[str, object]:
        return {key: value for key, value in super().properties(node).items() if key not in KEYS_WITH_DEFAULTS} | self.config

    def command_prefix(self, node: int) -> list[str]:
        # These variables would override the node's properties.
        return ["env", *(f"-u{name}" for name in os.environ if name.startswith(("OTTLA_", "KAFKA_")))]

    def start(self, *nodes: int) -> None:
        super().start(*nodes)

        def all_registered() -> bool:
            return all((view := self.metadata(node, [])) and view.brokers == self.brokers for node in self.brokers)

        wait_until("all brokers are up", all_registered, *self.processes.values())

    def close(self) -> None:
        for child in reversed(self._children):
            kill(child)
        super().close()

    def launch(self, name: str, command: Sequence[object], **options: Any) -> subprocess.Popen[bytes]:
        """Starts a process that writes to NAME.log and is killed when the test ends."""
        with open(self.dir / f"{name}.log", "ab") as output:
            arguments = [str(argument) for argument in command]
            child = subprocess.Popen(arguments, stdin=subprocess.DEVNULL, stdout=output, stderr=output, **options)
        self._children.append(child)
        return child

    def crash(self, node: int, while_down: Callable[[], object] = lambda: None) -> None:
        """Kills a node with SIGKILL and restarts it."""
        self.kill(node)
        log(f"killed node {node + 1}")
        # The outage lasts long enough for clients to notice it.
        time.sleep(1)
        while_down()
        self.start(node)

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
