"""The clients of the network fault test. Each workload records what it was told, and at the end checks that against the cluster."""

import hashlib
import json
import random
import subprocess
import threading
import time
import urllib.error
import urllib.request
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator
from functools import cache, partial
from http.client import HTTPException
from itertools import pairwise
from pathlib import Path
from typing import Any

from confluent_kafka import (
    OFFSET_BEGINNING,
    Consumer,
    KafkaError,
    KafkaException,
    Message,
    Producer,
    TopicPartition,
)

from tests.support import wire
from tests.support.nodes import kafka_home, read_all, until

from .namespaces import REGISTRY_PORT, RoutedCluster, ip_address

# Short timeouts, so that a client retries and reconnects during a fault.
IMPATIENT = {
    "socket.timeout.ms": 2500,
    "topic.metadata.refresh.interval.ms": 1000,
    "reconnect.backoff.max.ms": 300,
    "socket.connection.setup.timeout.ms": 1500,
}

Position = tuple[int, int]  # partition and offset
Task = Callable[[], None]


class Run:
    """The state that all workloads share. Every record's value is a number that grows within its partition."""

    def __init__(self, cluster: RoutedCluster) -> None:
        self.cluster = cluster
        self.partitions = range(len(cluster.brokers))
        self.stop = threading.Event()
        self.counts: Counter[str] = Counter()
        # The times at which each activity succeeded, by its name and partition.
        self.progress: defaultdict[tuple[str, int], list[float]] = defaultdict(list)
        self.final_log = cache(self._read_log)

    def succeeded(self, activity: str, partition: int = 0) -> None:
        self.progress[activity, partition].append(time.monotonic())
        self.counts[activity] += 1

    def create_topic(self, topic: str) -> None:
        brokers = self.cluster.brokers
        self.cluster.create_topic(topic, [[brokers[(first + step) % len(brokers)] for step in range(3)] for first in self.partitions])

    def settings(self, is_impatient: bool, more: dict[str, Any]) -> dict[str, Any]:
        return {"bootstrap.servers": self.cluster.bootstrap, "log_level": 0, **(IMPATIENT if is_impatient else {}), **more}

    def committed_offset(self, group: str, topic: str) -> int:
        consumer = Consumer(self.settings(False, {"group.id": group}))
        offset = consumer.committed([TopicPartition(topic, 0)], 60)[0].offset
        consumer.close()
        return offset

    def _read_log(self, topic: str) -> dict[Position, int]:
        records = read_all(self.cluster.bootstrap, topic, len(self.partitions))
        return {position: int(value or b"") for position, (_, value) in sorted(records.items())}


class Workload:
    def tasks(self) -> list[Task]:
        """Returns functions that each run in a thread until the run stops."""
        raise NotImplementedError

    def anomalies(self) -> Iterator[str]:
        """Checks the history, after the faults and all tasks have ended."""
        raise NotImplementedError


def report(subject: str, findings: dict[str, list[Any]]) -> Iterator[str]:
    for what, examples in findings.items():
        if examples:
            yield f"{subject}: {what}: {len(examples)}, such as {examples[:3]}"


class Log(Workload):
    """A read_committed consumer of a topic. It must read the final log in order, and all replicas must hold the same bytes."""

    def __init__(self, run: Run, topic: str, is_impatient: bool = True) -> None:
        run.create_topic(topic)
        self.run, self.topic, self.is_impatient = run, topic, is_impatient
        self.polled: defaultdict[int, list[tuple[int, int]]] = defaultdict(list)

    def tasks(self) -> list[Task]:
        return [self.read]

    def read(self) -> None:
        consumer = Consumer(self.run.settings(self.is_impatient, {"group.id": "unused", "enable.auto.commit": False, "auto.offset.reset": "error"}))
        consumer.assign([TopicPartition(self.topic, partition, OFFSET_BEGINNING) for partition in self.run.partitions])
        while not self.run.stop.is_set():
            for record in consumer.consume(500, 0.2):
                if error := record.error():
                    if error.code() == KafkaError._AUTO_OFFSET_RESET:
                        raise RuntimeError(f"the consumer of {self.topic}-{record.partition()} lost its position: {error.str()}")
                    self.run.counts[f"read error {error.name()}"] += 1
                    continue
                partition, offset = position_of(record)
                self.polled[partition].append((offset, int(record.value() or b"")))
                self.run.succeeded(f"read {self.topic}", partition)
        consumer.close()

    def anomalies(self) -> Iterator[str]:
        log = self.run.final_log(self.topic)
        for partition, state in enumerate(self.run.cluster.partitions(self.topic)):
            final = [(offset, number) for (index, offset), number in log.items() if index == partition]
            polled = self.polled[partition]
            findings: dict[str, list[Any]] = {
                "duplicated or reordered": [pair for pair in pairwise(final) if pair[0][1] >= pair[1][1]],
                "read differently from the final log": [pair for pair in zip(polled, final) if pair[0] != pair[1]] + polled[len(final) :],
            }
            yield from report(f"{self.topic}-{partition}", findings)
            try:
                until(partial(self.are_identical, partition, state.replicas), 30, f"the replicas of {self.topic}-{partition} are identical")
            except TimeoutError as error:
                yield str(error)

    def are_identical(self, partition: int, replicas: list[int]) -> bool:
        segments = [sorted((self.run.cluster.log_dir(node) / f"{self.topic}-{partition}").glob("*.log")) for node in replicas]
        return len({hashlib.sha256(b"".join(map(Path.read_bytes, files)).rstrip(b"\0")).digest() for files in segments}) == 1


def position_of(record: Message) -> Position:
    """The offset is negative if a retry was acknowledged without one."""
    offset = record.offset()
    return record.partition() or 0, -1 if offset is None else offset


class Records(Log):
    """An idempotent producer. Every acknowledged record must be at its offset."""

    def __init__(self, run: Run, topic: str, is_impatient: bool) -> None:
        super().__init__(run, topic, is_impatient)
        self.acknowledged: dict[int, Position] = {}
        self.has_ended = threading.Event()

    def tasks(self) -> list[Task]:
        return [self.read, self.write]

    def write(self) -> None:
        more = {"enable.idempotence": True, "message.timeout.ms": 0, "request.timeout.ms": 2000 if self.is_impatient else 30000}
        producer = Producer(self.run.settings(self.is_impatient, more))
        number = 0
        while not self.run.stop.wait(0.05):
            for partition in self.run.partitions:
                number += 1
                producer.produce(self.topic, f"{number:012d}".encode(), partition=partition, on_delivery=self.delivered)
            producer.poll(0)
        unsent = producer.flush(60)
        self.has_ended.set()
        if unsent:
            raise TimeoutError(f"{unsent} records of {self.topic} got no response")

    def delivered(self, error: KafkaError | None, record: Message) -> None:
        if error:
            self.run.counts[f"write error {error.name()}"] += 1
        else:
            self.acknowledged[int(record.value() or b"")] = position_of(record)
            self.run.succeeded(f"write {self.topic}", position_of(record)[0])

    def anomalies(self) -> Iterator[str]:
        yield from super().anomalies()
        log = self.run.final_log(self.topic)
        moved = [(number, position) for number, position in self.acknowledged.items() if position[1] >= 0 and log.get(position) != number]
        yield from report(self.topic, {"lost": sorted(set(self.acknowledged) - set(log.values())), "not at their offset": moved})


class TransactionalLog(Log):
    """Transaction n writes n to every partition, and commits n as the offset of a group that is named like the topic."""

    def __init__(self, run: Run, topic: str) -> None:
        super().__init__(run, topic)
        # "aborted" until a commit is requested, then "unknown", then "committed".
        self.outcomes: dict[int, str] = {}

    def anomalies(self) -> Iterator[str]:
        yield from super().anomalies()
        visible = Counter(self.run.final_log(self.topic).values())
        findings: dict[str, list[Any]] = {
            "partly visible": [number for number, count in visible.items() if count != len(self.run.partitions)],
            "aborted but visible": [number for number in visible if self.outcomes[number] == "aborted"],
            "committed but lost": [number for number, outcome in self.outcomes.items() if outcome == "committed" and number not in visible],
        }
        yield from report(self.topic, findings)
        if (offset := self.run.committed_offset(self.topic, self.topic)) != max(visible):
            yield f"{self.topic}: the group's offset is {offset}, but the last visible transaction is {max(visible)}"


def call_within(seconds: float, task: Task) -> None:
    """Runs a call of librdkafka in a thread. Raises its error, or abandons it and raises TimeoutError."""
    # The exception itself would keep the client alive through its traceback.
    errors: list[KafkaError] = []

    def call() -> None:
        try:
            task()
        except KafkaException as error:
            errors.append(error.args[0])

    thread = threading.Thread(target=call, daemon=True)
    thread.start()
    thread.join(seconds)
    if thread.is_alive():
        raise TimeoutError
    if errors:
        raise KafkaException(errors[0])


class Transactions(TransactionalLog):
    """librdkafka's transactions, which use transaction version 1."""

    def tasks(self) -> list[Task]:
        return [self.read, self.write]

    def write(self) -> None:
        settings = self.run.settings(True, {"transactional.id": self.topic, "transaction.timeout.ms": 10000, "request.timeout.ms": 2000})
        group = Consumer(self.run.settings(True, {"group.id": self.topic})).consumer_group_metadata()
        while not self.run.stop.is_set():
            producer = Producer(settings)
            try:
                self.retry(partial(producer.init_transactions, 5))
                while not self.run.stop.wait(0.1):
                    self.transact(producer, group)
            except KafkaException as error:
                self.run.counts[f"transaction error {error.args[0].name()}"] += 1
            except TimeoutError:
                self.run.counts["librdkafka ignored its timeout"] += 1
            # Destroying a librdkafka client has no timeout and can hang, so another thread drops the last reference.
            last_reference = [producer]
            del producer
            threading.Thread(target=last_reference.clear, daemon=True).start()
        Producer(settings).init_transactions(60)  # Ends the last transaction.

    def transact(self, producer: Producer, group: object) -> None:
        number = len(self.outcomes) + 1
        self.outcomes[number] = "aborted"
        producer.begin_transaction()
        for partition in self.run.partitions:
            producer.produce(self.topic, f"{number:012d}".encode(), partition=partition)
        send_offsets = partial(producer.send_offsets_to_transaction, [TopicPartition(self.topic, 0, number)], group, 5)
        # If an unreachable coordinator leaves the metadata, librdkafka can stay in this call forever, also with Kafka.
        # The next producer aborts the transaction.
        self.retry(partial(call_within, 20, send_offsets))
        if number % 4 == 0:
            producer.flush(5)
            self.retry(partial(producer.abort_transaction, 5))
        else:
            self.outcomes[number] = "unknown"
            self.retry(partial(producer.commit_transaction, 5))
            self.outcomes[number] = "committed"
        self.run.succeeded("transaction")

    def retry(self, step: Task) -> None:
        while True:
            try:
                return step()
            except KafkaException as error:
                if not error.args[0].retriable() or self.run.stop.is_set():
                    raise


class JavaClients(TransactionalLog):
    """Runs JavaClients.java: transactions of version 2, and a classic, a consumer and a share group that read `source`."""

    GROUPS = ("classic", "consumer", "share")

    def __init__(self, run: Run, topic: str, source: Records) -> None:
        super().__init__(run, topic)
        self.source = source
        self.received: dict[str, set[tuple[Position, int]]] = {group: set() for group in self.GROUPS}
        self.accepted: Counter[Position] = Counter()
        self.rollbacks: list[str] = []
        options = ["-Xmx192m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", f"{kafka_home()}/lib/*"]
        arguments = [run.cluster.bootstrap, topic, str(len(run.partitions)), source.topic]
        program = Path(__file__).with_name("JavaClients.java")
        self.jvm = subprocess.Popen(["java", *options, program, *arguments], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def tasks(self) -> list[Task]:
        return [self.read, self.record_events, self.stop_when_drained]

    def record_events(self) -> None:
        for line in self.jvm.stdout or []:
            match line.split():
                case ["transaction", number, outcome]:
                    self.outcomes[int(number)] = outcome
                    if outcome == "committed":
                        self.run.succeeded("Java transaction")
                case ["received", group, partition, offset, number]:
                    self.received[group].add(((int(partition), int(offset)), int(number)))
                    self.run.succeeded(f"{group} group", int(partition))
                case ["accepted", partition, offset]:
                    self.accepted[int(partition), int(offset)] += 1
                case ["rollback", *_]:
                    self.rollbacks.append(line.strip())
                case _:
                    self.run.counts[f"Java {line.strip()}"] += 1
        if self.jvm.wait():
            raise RuntimeError(f"the Java clients exited with {self.jvm.returncode}")

    def stop_when_drained(self) -> None:
        self.run.stop.wait()
        self.source.has_ended.wait()
        try:
            until(lambda: not any(map(self.missed_by, self.GROUPS)), 120, "every group has received every record")
        finally:
            if self.jvm.stdin:
                self.jvm.stdin.close()

    def missed_by(self, group: str) -> list[int]:
        return sorted(set(self.source.acknowledged) - {number for _, number in self.received[group].copy()})

    def anomalies(self) -> Iterator[str]:
        yield from super().anomalies()
        log = self.run.final_log(self.source.topic)
        for group, received in self.received.items():
            vanished = sorted(record for record in received if log.get(record[0]) != record[1])
            yield from report(f"{group} group", {"never received": self.missed_by(group), "received but not in the log": vanished})
        yield from report("share group", {"accepted twice": [position for position, count in self.accepted.items() if count > 1]})
        yield from report("groups", {"committed offsets rolled back": self.rollbacks})


class Commits(Workload):
    """Commits growing offsets outside a group. The last acknowledged one must last."""

    def __init__(self, run: Run, topic: str) -> None:
        self.run, self.topic = run, topic
        self.committed = 0

    def tasks(self) -> list[Task]:
        return [self.commit]

    def commit(self) -> None:
        consumer = Consumer(self.run.settings(True, {"group.id": "commits", "enable.auto.commit": False, "session.timeout.ms": 6000}))
        number = 0
        while not self.run.stop.wait(0.2):
            number += 1
            try:
                results = consumer.commit(offsets=[TopicPartition(self.topic, 0, number)], asynchronous=False)
            except KafkaException:
                continue
            if results and not results[0].error:
                self.committed = number
                self.run.succeeded("offset commit")
        consumer.close()

    def anomalies(self) -> Iterator[str]:
        if (offset := self.run.committed_offset("commits", self.topic)) < self.committed:
            yield f"the committed offset went back from {self.committed} to {offset}"


class Schemas(Workload):
    """Registers schemas through every broker. No id may be assigned twice, and no broker may deny that a registered schema exists."""

    def __init__(self, run: Run) -> None:
        self.run = run
        self.registered: list[tuple[int, str]] = []
        self.denied: list[tuple[int, int]] = []

    def tasks(self) -> list[Task]:
        return [partial(self.register, node) for node in self.run.cluster.brokers]

    def register(self, node: int) -> None:
        number = 0
        while not self.run.stop.wait(0.7):
            number += 1
            name = f"n{node}_{number}"
            schema = json.dumps({"type": "fixed", "name": name, "size": 1})
            status, body = self.call(node, f"/subjects/{name}/versions", 2, {"schema": schema})
            if status == 200:
                schema_id = json.loads(body)["id"]
                self.registered.append((schema_id, name))
                self.run.succeeded("schema")
                reader = random.choice(self.run.cluster.brokers)
                if self.call(reader, f"/schemas/ids/{schema_id}", 0.5)[0] == 404:
                    self.denied.append((reader, schema_id))

    def call(self, node: int, path: str, seconds: float, body: object = None) -> tuple[int | None, bytes]:
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"http://{ip_address(node)}:{REGISTRY_PORT}{path}", data, {"Content-Type": "application/json"})
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=seconds) as response:
                return response.status, response.read()
        except urllib.error.HTTPError as error:
            return error.code, b""
        except (OSError, HTTPException):
            return None, b""

    def anomalies(self) -> Iterator[str]:
        missing = [
            (node, schema_id)
            for node in self.run.cluster.brokers
            for schema_id, name in self.registered
            if f'{name}\\"'.encode() not in self.call(node, f"/schemas/ids/{schema_id}", 30)[1]
        ]
        yield from report("schemas (node, id)", {"lost or replaced": missing, "404 although registered": self.denied})


class Topics(Workload):
    """Creates topics through any broker. Every broker must know the acknowledged ones."""

    def __init__(self, run: Run) -> None:
        self.run = run
        self.created: set[str] = set()

    def tasks(self) -> list[Task]:
        return [self.create]

    def create(self) -> None:
        cluster, number = self.run.cluster, 0
        while not self.run.stop.wait(2.5):
            number += 1
            address = cluster.broker_address(random.choice(cluster.brokers))
            if wire.create_topic(address, f"created-{number}", [random.sample(cluster.brokers, 3)], {}, 1) == 0:
                self.created.add(f"created-{number}")
                self.run.succeeded("topic creation")

    def anomalies(self) -> Iterator[str]:
        for node in self.run.cluster.brokers:
            view = until(partial(self.run.cluster.metadata, node, seconds=10), 60, f"node {node + 1} lists its topics")
            yield from report(f"node {node + 1}", {"topics lost": sorted(self.created - set(view.topics))})


class Probe(Workload):
    """Writes with acks=all to the newest leader that any broker names. Without a client's timeouts and caches, it shows when the cluster takes writes."""

    def __init__(self, run: Run) -> None:
        run.create_topic("probe")
        self.run = run
        self.views: dict[int, list[wire.Partition]] = {}

    def tasks(self) -> list[Task]:
        watchers = [partial(self.watch, node) for node in self.run.cluster.brokers]
        return [*watchers, *(partial(self.write, partition) for partition in self.run.partitions)]

    def watch(self, node: int) -> None:
        while not self.run.stop.wait(0.3):
            if (view := self.run.cluster.metadata(node, ["probe"], 0.5)) and "probe" in view.topics:
                self.views[node] = view.topics["probe"]

    def write(self, partition: int) -> None:
        while not self.run.stop.wait(0.2):
            newest = max((view[partition] for view in list(self.views.values())), key=lambda state: state.epoch, default=None)
            if newest and newest.leader is not None and wire.produce(self.run.cluster.broker_address(newest.leader), "probe", partition, 1) == 0:
                self.run.succeeded("probe", partition)

    def anomalies(self) -> Iterator[str]:
        return iter(())
