"""Starts, kills and stops the nodes of a cluster, and reads its topics.

The nodes run `OTTLA_BIN` (default: the debug build). With `SUBJECT=kafka` they run Apache Kafka with the same settings, as a control.
"""

import faulthandler
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import traceback
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import NoReturn, Self

from confluent_kafka import (
    OFFSET_BEGINNING,
    Consumer,
    KafkaError,
    Message,
    Producer,
    TopicPartition,
)

from . import wire
from .ports import free_ports

ROOT = Path(__file__).resolve().parents[2]
OTTLA = os.environ.get("OTTLA_BIN", str(ROOT / "target/debug/ottla"))
IS_KAFKA = os.environ.get("SUBJECT") == "kafka"
KAFKA_CLUSTER_ID = "b3R0bGEtYmxhY2stYm94LQ"


def until[T](condition: Callable[[], T | None], seconds: float, what: str) -> T:
    """Polls until the condition returns a true value, and returns that value."""
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"not within {seconds} s: {what}")
        time.sleep(0.1)
    return result


def run_and_exit(test: Callable[[], bool | None]) -> NoReturn:
    """Runs a test, and exits with 1 if it raises an exception or returns False. SIGTERM unwinds the test, so that it stops its nodes."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    # Shows where a test that timed out was stuck, even if a thread holds the interpreter's lock.
    faulthandler.register(signal.SIGTERM, chain=True)
    has_passed = False
    try:
        has_passed = test() is not False
    except BaseException:  # noqa: BLE001
        traceback.print_exc()
    sys.stdout.flush()
    # Clients whose brokers are gone would delay an ordinary exit.
    os._exit(0 if has_passed else 1)


def kafka_home() -> Path:
    """Returns the directory of Apache Kafka's jars and scripts, installing them if necessary."""
    return Path(subprocess.run([ROOT / "tests/comparison/kafka/setup.sh"], check=True, capture_output=True, text=True).stdout.strip())


class Cluster:
    """Nodes on loopback. They are numbered from 0, and node i has `node.id` i + 1. Dedicated controllers come first.

    As a context manager, it starts the nodes, and at the end kills them. The directory is kept after an exception or if `keep` is set.
    """

    def __init__(self, brokers: int = 1, controllers: int = 0, config: Mapping[str, object] | None = None) -> None:
        self.nodes = list(range(controllers + brokers))
        self.voters = self.nodes[: controllers or brokers]
        self.brokers = self.nodes[controllers:]
        self.config = dict(config or {})
        self.kafka = kafka_home() if IS_KAFKA else None
        self.dir = Path(tempfile.mkdtemp(prefix="ottla-nodes-"))
        self.keep = False
        # For nodes that do not run OTTLA_BIN. A change applies at the node's next start.
        self.binaries: dict[int, Path] = {}
        self.start_seconds = 180
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        self._ports = free_ports(2 * len(self.nodes))

    def broker_address(self, node: int) -> wire.Address:
        return "127.0.0.1", self._ports[2 * node]

    def controller_address(self, node: int) -> wire.Address:
        return "127.0.0.1", self._ports[2 * node + 1]

    @property
    def bootstrap(self) -> str:
        return ",".join(wire.host_port(self.broker_address(node)) for node in self.brokers)

    def log_dir(self, node: int) -> Path:
        return self.dir / str(node + 1) / "log"

    def properties(self, node: int) -> dict[str, object]:
        listeners = {}
        if node in self.brokers:
            listeners["broker"] = f"PLAINTEXT://{wire.host_port(self.broker_address(node))}"
        if node in self.voters:
            listeners["controller"] = f"CONTROLLER://{wire.host_port(self.controller_address(node))}"
        replicas = min(len(self.brokers), 3)
        properties: dict[str, object] = {
            "process.roles": ",".join(listeners),
            "node.id": node + 1,
            "controller.quorum.voters": ",".join(f"{voter + 1}@{wire.host_port(self.controller_address(voter))}" for voter in self.voters),
            "listeners": ",".join(listeners.values()),
            "controller.listener.names": "CONTROLLER",
            "log.dirs": self.log_dir(node),
            "default.replication.factor": replicas,
            "min.insync.replicas": min(replicas, 2),
            "transaction.state.log.min.isr": min(replicas, 2),
            "share.coordinator.state.topic.min.isr": min(replicas, 2),
            "group.initial.rebalance.delay.ms": 0,
            "ottla.metrics.listener": "",
            "ottla.registry.listener": "none",
            "ottla.rest.listener": "none",
            "ottla.console.listener": "none",
        }
        for topic in ("offsets.topic", "transaction.state.log", "share.coordinator.state.topic"):
            properties |= {f"{topic}.replication.factor": replicas, f"{topic}.num.partitions": 6}
        return properties | self.config

    def command_prefix(self, node: int) -> list[str]:
        """Returns the words that precede the node's command."""
        return []

    def spawn(self, node: int) -> None:
        """Starts a node without waiting for it."""
        home = self.dir / str(node + 1)
        home.mkdir(exist_ok=True)
        file = home / "server.properties"
        file.write_text("".join(f"{key}={value}\n" for key, value in self.properties(node).items()))
        command: list[str | Path] = [self.binaries.get(node, OTTLA), "serve", "--config", file]
        if self.kafka:
            if not (self.log_dir(node) / "meta.properties").exists():
                subprocess.run([self.kafka / "bin/kafka-storage.sh", "format", "-t", KAFKA_CLUSTER_ID, "-c", file], check=True, capture_output=True)
            command = [self.kafka / "bin/kafka-server-start.sh", file]
        with open(home / "server.log", "ab") as log:
            self.processes[node] = subprocess.Popen([*self.command_prefix(node), *command], stdout=log, stderr=log, stdin=subprocess.DEVNULL)

    def start(self, *nodes: int) -> None:
        """Starts these nodes, or all, and waits until each broker lists itself as live."""
        for node in nodes or self.nodes:
            self.spawn(node)
        for node in nodes or self.nodes:
            self.wait_until_live(node)

    def wait_until_live(self, node: int) -> None:
        def is_live() -> bool:
            if not self.is_running(node):
                raise RuntimeError(self.describe_exit(node))
            if node not in self.brokers:
                return True
            view = self.metadata(node, [])
            return view is not None and node in view.brokers

        until(is_live, self.start_seconds, f"node {node + 1} is live")

    def is_running(self, node: int) -> bool:
        return node in self.processes and self.processes[node].poll() is None

    def server_log(self, node: int) -> str:
        return (self.dir / str(node + 1) / "server.log").read_text(errors="replace")

    def run_ottla(self, *args: str) -> subprocess.CompletedProcess[str]:
        """Runs an `ottla` command against this cluster. The caller checks the exit code."""
        return subprocess.run([OTTLA, *args, "--brokers", self.bootstrap], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)

    def describe_exit(self, node: int) -> str:
        return f"node {node + 1} exited with {self.processes[node].returncode}:\n{self.server_log(node)[-1500:]}"

    def kill(self, *nodes: int) -> None:
        """Kills these nodes, or all, with SIGKILL."""
        processes = [self.processes[node] for node in nodes or self.processes]
        for process in processes:
            process.kill()
        for process in processes:
            process.wait()

    def stop(self, *nodes: int) -> None:
        """Stops these nodes, or all, gracefully."""
        processes = [self.processes[node] for node in nodes or self.processes]
        for process in processes:
            process.terminate()
        for process in processes:
            process.wait(120)

    def close(self) -> None:
        self.kill()
        if self.keep:
            print(f"the nodes' data and logs are in {self.dir}", file=sys.stderr)
        else:
            shutil.rmtree(self.dir)

    def __enter__(self) -> Self:
        try:
            self.start()
        except BaseException:
            self.keep = True
            self.close()
            raise
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        self.keep |= kind is not None
        self.close()

    def metadata(self, node: int, topics: list[str] | None = None, seconds: float = 1) -> wire.Metadata | None:
        """Returns one broker's view of these topics, or of all."""
        return wire.metadata(self.broker_address(node), topics, seconds)

    def partitions(self, topic: str) -> list[wire.Partition]:
        """Returns each partition's state with the newest leader epoch that any broker reports."""
        views = [view.topics[topic] for node in self.brokers if (view := self.metadata(node, [topic])) and topic in view.topics]
        return [max(states, key=lambda state: state.epoch) for states in zip(*views)]

    def is_in_sync(self) -> bool:
        """Returns whether every broker sees all brokers live and all replicas in sync."""
        views = [self.metadata(node, seconds=5) for node in self.brokers]
        return all(
            view and view.brokers == self.brokers and all(each.isr == each.replicas for topic in view.topics.values() for each in topic)
            for view in views
        )

    def active_controller(self) -> tuple[int, int]:
        """Waits for an active controller, and returns its epoch and node."""

        def newest_claim() -> tuple[int, int] | None:
            epochs = {node: wire.leader_epoch(self.controller_address(node), node) for node in self.voters}
            return max(((epoch, node) for node, epoch in epochs.items() if epoch is not None), default=None)

        return until(newest_claim, 60, "a controller is active")

    def create_topic(self, topic: str, replicas: list[list[int]], config: Mapping[str, object] | None = None) -> None:
        """Creates a topic with a list of nodes for each partition, and waits until every broker knows it."""
        address = self.broker_address(self.brokers[0])
        until(lambda: wire.create_topic(address, topic, replicas, config or {}, 5) in (0, wire.TOPIC_ALREADY_EXISTS), 60, f"{topic} is created")
        until(lambda: all((view := self.metadata(node, [topic])) and topic in view.topics for node in self.brokers), 60, f"{topic} is known")


def write_one_by_one(bootstrap: str, topic: str, count: int) -> dict[tuple[int, int], tuple[bytes | None, bytes | None]]:
    """Writes records to partition 0, each after the acknowledgement of the previous one. Returns them as `read_all` does."""
    written: dict[tuple[int, int], tuple[bytes | None, bytes | None]] = {}

    def delivered(error: KafkaError | None, record: Message) -> None:
        offset = record.offset()
        assert error is None and offset is not None, error
        written[0, offset] = (record.key(), record.value())

    producer = Producer({"bootstrap.servers": bootstrap, "log_level": 0, "enable.idempotence": True, "linger.ms": 0})
    for number in range(count):
        producer.produce(topic, b"%d" % number, partition=0, on_delivery=delivered)
        if producer.flush(120):
            raise TimeoutError(f"failed to write to {topic}")
    return written


def read_all(bootstrap: str, topic: str, partitions: int) -> dict[tuple[int, int], tuple[bytes | None, bytes | None]]:
    """Returns the key and value of every committed record, by partition and offset.

    Stop the writers first: librdkafka reports a partition's end only when a fetch finds no new record."""
    settings = {"group.id": "reader", "enable.auto.commit": False, "enable.partition.eof": True, "check.crcs": True, "fetch.wait.max.ms": 20}
    consumer = Consumer({"bootstrap.servers": bootstrap, "log_level": 0, "auto.offset.reset": "earliest", **settings})
    consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in range(partitions)])
    found: dict[tuple[int, int], tuple[bytes | None, bytes | None]] = {}
    ended: set[int | None] = set()
    deadline = time.monotonic() + 120
    while len(ended) < partitions:
        if time.monotonic() > deadline:
            raise TimeoutError(f"failed to read {topic} to its end; complete partitions: {ended}")
        for record in consumer.consume(5000, 0.05):
            error, partition, offset = record.error(), record.partition(), record.offset()
            if error is None and partition is not None and offset is not None:
                found[partition, offset] = (record.key(), record.value())
            elif error is not None and error.code() == KafkaError._PARTITION_EOF:
                ended.add(partition)
    consumer.close()
    return found
