"""The clients of the power cut test. Each workload records what was acknowledged, and checks that against the cluster after every cut."""

import random
import struct
import subprocess
import time
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any

from confluent_kafka import (
    Consumer,
    KafkaError,
    KafkaException,
    Message,
    Producer,
    TopicPartition,
)
from confluent_kafka.admin import AdminClient, NewTopic

from tests.support import wire
from tests.support.nodes import OTTLA, Cluster, read_all

PARTITIONS = 3
PAUSE_SECONDS = 0.03
ALTER_REPLICA_LOG_DIRS = 34


def number_in(value: bytes | None) -> int | None:
    return int(value[:12]) if value else None


class Workload:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.acknowledged = 0

    def step(self) -> None:
        raise NotImplementedError

    def finish(self) -> None:
        """Waits for the outcome of the requests in flight."""

    def check(self) -> Iterator[str]:
        """Yields the anomalies."""
        yield from ()

    def settings(self, more: Mapping[str, Any] | None = None) -> dict[str, Any]:
        reconnects = {"reconnect.backoff.ms": 50, "reconnect.backoff.max.ms": 200, "topic.metadata.refresh.interval.ms": 2000}
        return {"bootstrap.servers": self.cluster.bootstrap, "log_level": 0, **reconnects, **(more or {})}

    def create_topic(self, topic: str, partitions: int, config: Mapping[str, object] | None = None) -> None:
        brokers = self.cluster.brokers
        rotations = [brokers[index % len(brokers) :] + brokers[: index % len(brokers)] for index in range(partitions)]
        self.cluster.create_topic(topic, [nodes[:3] for nodes in rotations], config)

    def read(self, topic: str) -> dict[tuple[int, int], int | None]:
        """Returns the number in each record, by partition and offset."""
        return {position: number_in(value) for position, (_, value) in read_all(self.cluster.bootstrap, topic, PARTITIONS).items()}


class Records(Workload):
    """An idempotent producer of small batches, which the flush journal takes, and a few large ones, which it does not."""

    LINGER_MS = 2

    def __init__(self, cluster: Cluster, topic: str, config: Mapping[str, object] | None = None, large_share: float = 0) -> None:
        super().__init__(cluster)
        self.create_topic(topic, PARTITIONS, config)
        self.topic, self.large_share, self.sent = topic, large_share, 0
        self.ledger: list[tuple[int, int, int]] = []  # partition, offset and number
        self.errors: Counter[str] = Counter()
        # A batch must fit into the smallest segment.
        self.producer = Producer(self.settings({"enable.idempotence": True, "linger.ms": self.LINGER_MS, "batch.size": 6000, "message.timeout.ms": 0}))

    def send(self, partition: int, key: bytes | None, size: int | None, on_acknowledged: Callable[[int, int], None]) -> None:
        """Sends the next number, or a tombstone if there is no size. The callback gets the offset and the number."""
        self.sent += 1
        number = self.sent

        def delivered(error: KafkaError | None, record: Message) -> None:
            if error is not None:
                self.errors[error.name()] += 1
                return
            self.acknowledged += 1
            offset = record.offset()
            # A retry that the broker recognizes may be acknowledged without an offset.
            on_acknowledged(-1 if offset is None else offset, number)

        value = None if size is None else b"%012d" % number + b"x" * size
        self.producer.produce(self.topic, value, key, partition, on_delivery=delivered)

    def append(self, partition: int, size: int) -> None:
        self.send(partition, None, size, lambda offset, number: self.ledger.append((partition, offset, number)))

    def step(self) -> None:
        partition = random.randrange(PARTITIONS)
        for _ in range(random.randint(1, 6)):
            self.append(partition, 40000 if random.random() < self.large_share else random.randint(1, 300))
        self.producer.poll(0)
        time.sleep(PAUSE_SECONDS)

    def finish(self) -> None:
        if self.producer.flush(150) or self.errors:
            raise RuntimeError(f"failed to deliver records to {self.topic}: {len(self.producer)} are pending; errors: {dict(self.errors)}")

    def check(self) -> Iterator[str]:
        yield from self.check_records(self.read(self.topic), [0] * PARTITIONS)

    def check_records(self, found: Mapping[tuple[int, int], int | None], starts: list[int]) -> Iterator[str]:
        """Checks the records from these offsets on."""
        counts = Counter(found.values())

        def is_lost(partition: int, offset: int, number: int) -> bool:
            if offset < 0:
                return starts[partition] == 0 and number not in counts
            return offset >= starts[partition] and found.get((partition, offset)) != number

        if lost := [entry[:2] for entry in self.ledger if is_lost(*entry)]:
            yield f"{len(lost)} acknowledged records of {self.topic} are lost, the first at (partition, offset) {min(lost)}"
        if duplicates := sum(count > 1 for count in counts.values()):
            yield f"{duplicates} records of {self.topic} are stored twice"


class Pipelined(Records):
    """Single records in quick succession, which keep several journal frames in flight, and rare bursts that the journal does not take."""

    LINGER_MS = 0

    def step(self) -> None:
        for _ in range(5 if random.random() < 0.003 else 0):
            self.append(0, 30000)
        self.append(random.randrange(PARTITIONS), 5000 if random.random() < 0.125 else 20)
        self.producer.poll(0)
        time.sleep(0.002)


class Trims(Records):
    """Also deletes the records before a recent offset, which is often inside a batch or at the end of the log."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster, "trimmed")
        self.admin = AdminClient(self.settings())
        self.requested, self.deleted = [0] * PARTITIONS, [0] * PARTITIONS

    def step(self) -> None:
        super().step()
        if self.ledger and random.random() < 0.1:
            partition, offset, _ = random.choice(self.ledger[-random.choice([1, 20]) :])
            before = max(offset + 1, 0)
            self.requested[partition] = max(self.requested[partition], before)
            for future in self.admin.delete_records([TopicPartition(self.topic, partition, before)], request_timeout=5).values():
                if future.exception() is None:
                    self.deleted[partition] = max(self.deleted[partition], before)

    def check(self) -> Iterator[str]:
        found = self.read(self.topic)
        yield from self.check_records(found, self.requested)
        if returned := [(partition, offset) for partition, offset in found if offset < self.deleted[partition]]:
            yield f"{len(returned)} deleted records are back, the first at (partition, offset) {min(returned)}"


class Retention(Records):
    """Retention deletes old segments all the time."""

    RETAINED_BYTES = 20000
    RECORD_BYTES_MAX = 400  # with a batch header of its own

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster, "expiring", {"internal.segment.bytes": 8000, "retention.bytes": self.RETAINED_BYTES})

    def check(self) -> Iterator[str]:
        found, starts = self.read(self.topic), []
        for index in range(PARTITIONS):
            offsets = [offset for partition, offset in found if partition == index]
            last = max((offset for partition, offset, _ in self.ledger if partition == index), default=0)
            starts.append(max(0, min([last - self.RETAINED_BYTES // self.RECORD_BYTES_MAX, *offsets])))
        yield from self.check_records(found, starts)


class Compacted(Records):
    def __init__(self, cluster: Cluster) -> None:
        config = {"cleanup.policy": "compact", "internal.segment.bytes": 8000, "min.cleanable.dirty.ratio": 0.05, "delete.retention.ms": 2000}
        super().__init__(cluster, "compacted", config)
        self.table: dict[bytes | None, int | None] = {}

    def step(self) -> None:
        for _ in range(4):
            self.update(random.randrange(150), is_tombstone=random.random() < 0.1)
        self.producer.poll(0)
        time.sleep(PAUSE_SECONDS)

    def update(self, index: int, is_tombstone: bool) -> None:
        key = b"%d" % index
        self.send(index % PARTITIONS, key, None if is_tombstone else 200, lambda _, number: self.table.update({key: None if is_tombstone else number}))

    def check(self) -> Iterator[str]:
        found = read_all(self.cluster.bootstrap, self.topic, PARTITIONS)
        stored = dict(found[position] for position in sorted(found))
        if wrong := [key for key, number in self.table.items() if number_in(stored.get(key)) != number]:
            yield f"{len(wrong)} keys of the compacted topic do not have their last acknowledged value, for example {wrong[0]!r}"


class Transactions(Workload):
    def __init__(self, cluster: Cluster, topic: str = "transactions", config: Mapping[str, object] | None = None) -> None:
        super().__init__(cluster)
        self.create_topic(topic, PARTITIONS, config or {"internal.segment.bytes": 20000})
        self.topic = topic
        self.producer: Producer | None = None
        self.allowed: dict[int, set[int]] = {}  # how many records of each transaction may be visible
        self.finish()

    def ready_producer(self) -> Producer:
        if self.producer is None:
            producer = Producer(self.settings({"transactional.id": self.topic, "linger.ms": 1}))
            producer.init_transactions(120)
            self.producer = producer
        return self.producer

    def finish(self) -> None:
        # A new producer ends the transaction that a failed one left open.
        self.ready_producer()

    def step(self) -> None:
        number = len(self.allowed) + 1
        self.allowed[number] = {0}
        try:
            producer = self.ready_producer()
            producer.begin_transaction()
            for partition in range(PARTITIONS):
                producer.produce(self.topic, b"%012d" % number + b"x" * 200, b"%d" % number, partition)
            if random.random() < 0.3:
                producer.flush(60)
                producer.abort_transaction(60)
            else:
                self.allowed[number] = {0, PARTITIONS}
                producer.commit_transaction(60)
                self.allowed[number] = {PARTITIONS}
            self.acknowledged += 1
        except KafkaException:
            self.producer = None
        time.sleep(PAUSE_SECONDS)

    def check(self) -> Iterator[str]:
        counts = Counter(self.read(self.topic).values())
        if wrong := [(number, counts[number], allowed) for number, allowed in self.allowed.items() if counts[number] not in allowed]:
            yield f"{len(wrong)} transactions in {self.topic} are wrong; the first (number, visible records, allowed): {wrong[0]}"


class Commits(Workload):
    """Commits rotate over many partitions, so that a retried commit cannot hide a lost one."""

    PARTITIONS = 40

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster)
        self.create_topic("commits", self.PARTITIONS)
        self.consumer = Consumer(self.settings({"group.id": "ledger", "enable.auto.commit": False}))
        self.sent = 0
        self.committed: dict[int, int] = {}

    def step(self) -> None:
        self.sent += 1
        partition = self.sent % self.PARTITIONS
        try:
            results = self.consumer.commit(offsets=[TopicPartition("commits", partition, self.sent)], asynchronous=False)
            if results and not results[0].error:
                self.committed[partition] = self.sent
                self.acknowledged += 1
        except KafkaException:
            pass
        time.sleep(PAUSE_SECONDS)

    def check(self) -> Iterator[str]:
        stored = self.consumer.committed([TopicPartition("commits", partition) for partition in range(self.PARTITIONS)], 20)
        if lost := [each.partition for each in stored if each.offset < self.committed.get(each.partition, each.offset)]:
            yield f"{len(lost)} acknowledged offset commits are lost"


class Topics(Workload):
    """Creates, fills, deletes and restores topics, and reuses their names."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster)
        self.admin = AdminClient(self.settings())
        self.names = [f"short-lived-{index}" for index in range(4)]
        self.absent = set(self.names)
        # The least and the most records of each topic that is known to exist. A topic in neither has an unknown state.
        self.records: dict[str, tuple[int, int]] = {}
        # Since the last check with all brokers.
        self.undeleted: set[str] = set()

    def step(self) -> None:
        topic = random.choice(self.names)
        try:
            if topic in self.absent:
                self.create(topic)
            else:
                self.delete(topic)
            self.acknowledged += 1
        except KafkaException:
            pass
        time.sleep(0.3)

    def create(self, topic: str) -> None:
        self.absent.remove(topic)
        self.admin.create_topics([NewTopic(topic, 1)], request_timeout=20)[topic].result()
        # A client would cache the deleted topic of this name.
        errors = [wire.produce(self.cluster.broker_address(node), topic, 0, 3) for _ in range(3) for node in self.cluster.brokers]
        self.records[topic] = (errors.count(0), len(errors))

    def delete(self, topic: str) -> None:
        records = self.records.pop(topic, None)
        error = self.admin.delete_topics([topic], request_timeout=20)[topic].exception()
        if error is not None and error.args[0].code() != KafkaError.UNKNOWN_TOPIC_OR_PART:
            raise error
        # A power cut can leave an undeleted partition offline if it never had a record; see docs/topics.md.
        if error is not None or records is None or records[0] == 0 or random.random() < 0.5:
            self.absent.add(topic)
            return
        undelete = [OTTLA, "topic", "undelete", topic, "--brokers", self.cluster.bootstrap]
        if subprocess.run(undelete, stdin=subprocess.DEVNULL, capture_output=True, check=False).returncode == 0:
            self.records[topic] = records
            self.undeleted.add(topic)

    def check(self) -> Iterator[str]:
        if self.cluster.is_in_sync():
            self.undeleted.clear()
        listed = self.admin.list_topics(timeout=20).topics
        for topic in self.absent & listed.keys():
            yield f"the deleted topic {topic} is back"
        for topic, (least, most) in self.records.items():
            if topic not in listed:
                yield f"the topic {topic} is gone"
            elif topic in self.undeleted and listed[topic].partitions[0].leader < 0:
                # The first replica to find its files is the only one in the ISR, and its broker may be the absent one.
                continue
            elif not least <= (count := len(read_all(self.cluster.bootstrap, topic, 1))) <= most:
                yield f"the topic {topic} has {count} records instead of {least} to {most}"


class Moves(Workload):
    """Moves the other workloads' replicas between log directories. Those workloads check the records."""

    def __init__(self, cluster: Cluster, topics: list[str], log_dirs: Callable[[int], list[Path]]) -> None:
        super().__init__(cluster)
        self.topics, self.log_dirs = topics, log_dirs

    def step(self) -> None:
        node = random.choice(self.cluster.brokers)
        replica = wire.string(random.choice(self.topics)) + wire.array([struct.pack(">i", random.randrange(PARTITIONS))])
        body = wire.array([wire.string(str(random.choice(self.log_dirs(node)))) + wire.array([replica])])
        if response := wire.call(self.cluster.broker_address(node), ALTER_REPLICA_LOG_DIRS, 1, body, 5):
            response.take("ii"), response.string()
            self.acknowledged += response.take("iih")[2] == 0
        time.sleep(0.5)
