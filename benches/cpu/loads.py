"""The loads. Each function's description ends with its unit of work."""

import contextlib
import itertools
import struct
import time
import uuid
from collections.abc import Callable

from tests.support.nodes import until
from tests.support.wire import array, string

from . import frames
from .brokers import NO_FSYNC, Broker, Connection
from .frames import GIB, MIB, request
from .meter import Load, Pass, sleeping

# This many events make a batch of 16 KiB.
FULL_BATCH = 110


def producing(records: int, requests: int, partitions: int = 1, codec: str = "none", has_tls: bool = False) -> Load:
    """One producer sends a batch for each partition in each request. A batch."""

    def load(broker: Broker) -> Pass:
        connection = broker.connect(has_tls)
        built: list[bytes] = []

        def prepare() -> None:
            broker.delete_topics()
            topic = broker.create_topic(partitions)
            built[:] = [frames.produce_request(topic, range(partitions), batch) for batch in frames.batches(records, codec)]

        def run() -> float:
            connection.produce(broker.topics[-1], itertools.islice(itertools.cycle(built), requests))
            return requests * partitions

        return Pass(run, prepare)

    return load


def consuming(times: int, has_tls: bool = False) -> Load:
    """One consumer reads 90 MiB from the page cache, several times. A GiB."""

    def load(broker: Broker) -> Pass:
        topic = broker.create_topic()
        broker.fill(topic, frames.batches(FULL_BATCH), 6000)
        connection = broker.connect(has_tls)
        fetches, offset, total_bytes = [], 0, 0
        while offset <= 6000 * FULL_BATCH:
            fetches.append(frames.fetch_request(topic, {0: offset}))
            offset, size = frames.fetched(topic, connection.call(fetches[-1]))
            assert size, "records are missing"
            total_bytes += size

        def run() -> float:
            received = sum(len(connection.call(fetch)) for _ in range(times) for fetch in fetches)
            assert received >= total_bytes * times, "records are missing"
            return total_bytes * times / GIB

        return Pass(run)

    return load


def fan_out(broker: Broker) -> Pass:
    """100 consumers wait at the end of a topic, and each batch of 1 KiB wakes them all. A delivered batch."""
    topic = broker.create_topic()
    producer = broker.connect()
    consumers = [broker.connect() for _ in range(100)]
    offsets = itertools.count(1, 7)

    def run() -> float:
        for batch in frames.batches(7):
            fetch = frames.fetch_request(topic, {0: next(offsets)}, 30_000)
            for consumer in consumers:
                consumer.send(fetch)
            time.sleep(0.02)
            producer.produce(topic, [frames.produce_request(topic, [0], batch)])
            assert all(len(consumer.receive()) > len(batch) for consumer in consumers)
        return len(frames.batches(7)) * len(consumers)

    return Pass(run)


def handshakes(broker: Broker) -> Pass:
    """A TLS 1.3 connection sends one request. A connection."""

    def run() -> float:
        for _ in range(150):
            connection = Connection(broker.tls_port, broker.tls)
            connection.call(request(frames.API_VERSIONS, 0, b""))
            connection.socket.close()
        return 150

    return Pass(run)


def compact(broker: Broker, topic: str, end_offset: int) -> None:
    """Turns compaction on, and waits until it has reached the offset."""

    def is_compacted() -> bool:
        with contextlib.suppress(OSError):
            lines = (broker.cluster.log_dir(0) / "cleaner-offset-checkpoint").read_text().splitlines()
            return any(line.startswith(f"{topic} ") and int(line.split()[2]) >= end_offset for line in lines)
        return False

    broker.configure("topic", topic, {"cleanup.policy": "compact"})
    until(is_compacted, 150, f"{topic} is compacted")


def compacting(broker: Broker) -> Pass:
    """The first compaction of 400,000 records with 200,000 possible keys. A million records."""
    batches = frames.keyed_batches(400_000, 200_000)

    def prepare() -> None:
        broker.delete_topics()
        topic = broker.create_topic()
        broker.fill(topic, batches, len(batches))
        broker.roll(topic)
        time.sleep(1.5)

    def run() -> float:
        topic = broker.topics[-1]
        compact(broker, topic, broker.segments(topic)[-1])
        return 0.4

    return Pass(run, prepare)


def compacting_again(broker: Broker) -> Pass:
    """A compacted log of 90 MiB in segments of 16 MiB gets 1,000 new keys, and `max.compaction.lag.ms` is due. A GiB of the log."""
    batches = frames.keyed_batches(600_000, None)
    topic = broker.create_topic(1, {**NO_FSYNC, "segment.bytes": str(16 * MIB), "max.compaction.lag.ms": "1000"})
    broker.fill(topic, batches, len(batches))
    compact(broker, topic, broker.roll(topic))

    def prepare() -> None:
        broker.configure("topic", topic, {"cleanup.policy": "delete"})
        broker.fill(topic, [frames.batch(frames.events()[:1000], keys=[uuid.uuid4().bytes for _ in range(1000)])], 1)
        broker.roll(topic)

    def run() -> float:
        compact(broker, topic, broker.segments(topic)[-1])
        return sum(map(len, batches)) / GIB

    return Pass(run, prepare)


def uploading(broker: Broker) -> Pass:
    """Segments of 64 MiB are copied to a directory, and deleted locally. A GiB."""
    batches = frames.batches(FULL_BATCH)

    def prepare() -> None:
        broker.delete_topics()
        topic = broker.create_topic(1, {**NO_FSYNC, "segment.bytes": str(64 * MIB)})
        broker.fill(topic, batches, 12_000)
        broker.roll(topic)
        time.sleep(2)

    def run() -> float:
        topic = broker.topics[-1]
        broker.configure("topic", topic, {"remote.storage.enable": "true", "local.retention.bytes": 1})
        until(lambda: len(broker.segments(topic)) == 1, 150, f"{topic} is uploaded")
        return 12_000 * len(batches[0]) / GIB

    return Pass(run, prepare)


def repeating(times: int, build: Callable[[Broker], bytes]) -> Load:
    """A client repeats one request. A request."""

    def load(broker: Broker) -> Pass:
        frame = build(broker)
        connection = broker.connect()

        def run() -> float:
            for _ in range(times):
                connection.call(frame)
            return times

        return Pass(run)

    return load


def metadata_of_1000_partitions(broker: Broker) -> bytes:
    broker.create_topics(100, 10)
    return request(frames.METADATA, 12, b"\0\0\0\0", is_flexible=True)


def settings_of_100_topics(broker: Broker) -> bytes:
    resources = array(b"\2" + string(topic) + struct.pack(">i", -1) for topic in broker.create_topics(100, 1))
    return request(frames.DESCRIBE_CONFIGS, 1, resources + b"\0")


def lookup_by_time(topic: str, partitions: int, timestamp: int) -> bytes:
    entries = array(struct.pack(">iiq", partition, -1, timestamp) for partition in range(partitions))
    return request(frames.LIST_OFFSETS, 5, struct.pack(">ib", -1, 0) + array([string(topic) + entries]))


def lookup_by_time_in_500_partitions(broker: Broker) -> bytes:
    """Each partition has one small batch."""
    return lookup_by_time(broker.create_topic(500), 500, 1)


def seek_in_100_partitions(broker: Broker) -> bytes:
    """Looks up the time of the 21st of 100 full batches."""
    topic = broker.create_topic(100)
    connection = broker.connect()
    written_at = []
    for _ in range(100):
        time.sleep(0.002)
        written_at.append(int(time.time() * 1000))
        batch = frames.batch(frames.events()[:FULL_BATCH])
        connection.produce(topic, [frames.produce_request(topic, range(100), batch)])
    return lookup_by_time(topic, 100, written_at[20])


def idling(broker: Broker) -> Pass:
    """A cluster has 100 partitions on every node, and no traffic. A second."""
    broker.create_topics(10, 10)
    return sleeping(5)
