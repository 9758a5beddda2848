"""Produces batches of an exact shape, which a client library does not allow, and remembers every record."""

import hashlib
import struct
import time
from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from kafka.record.default_records import DefaultRecordBatchBuilder

from tests.support import wire
from tests.support.nodes import until

from .broker import FIND_COORDINATOR, LATEST, TIMEOUT_S, Broker, partition

INIT_PRODUCER_ID, ADD_PARTITIONS_TO_TXN, END_TXN = 22, 24, 26
CODECS = NONE, GZIP, SNAPPY, LZ4, ZSTD = range(5)
NULL = "NULL"


class Record(NamedTuple):
    offset: int
    key: str
    value: str


@dataclass
class Producer:
    id: int = -1
    epoch: int = -1
    sequence: int = -1
    transactional_id: str | None = None
    uncommitted: list[int] = field(default_factory=list)

    def identity(self) -> bytes:
        return nullable(self.transactional_id) + struct.pack(">qh", self.id, self.epoch)


def nullable(text: str | None) -> bytes:
    return struct.pack(">h", -1) if text is None else wire.string(text)


def record_at(offset: int, key: str) -> Record:
    """Returns a record whose value starts with its offset, and which every codec can compress."""
    return Record(offset, key, f"{offset}-{hashlib.sha256(str(offset).encode()).hexdigest()}{'x' * 60}")


class Writer:
    """The only writer of a topic with one partition."""

    def __init__(self, broker: Broker, topic: str) -> None:
        self.broker, self.topic = broker, topic
        self.end = broker.offset(topic, LATEST)
        self.produced: dict[int, Record] = {}
        self.aborted: set[int] = set()

    def producer(self, name: str | None = None) -> Producer:
        """Returns a new idempotent producer, which is transactional if it has a name."""
        transactional_id = name and f"{self.topic}-{name}"
        if transactional_id:
            self.broker.request(FIND_COORDINATOR, 1, wire.string(transactional_id) + b"\1", 4)
        producer_id, epoch = self.broker.request(INIT_PRODUCER_ID, 1, nullable(transactional_id) + struct.pack(">i", 900_000), 4).take("qh")
        return Producer(producer_id, epoch, 0, transactional_id)

    def send(self, keys: Sequence[str], codec: int = NONE, producer: Producer | None = None, tombstones: Collection[str] = ()) -> None:
        """Appends one batch. Each record has its offset in a header, which identifies it in a mirror."""
        producer = producer or Producer()
        records = [Record(at, key, NULL) if key in tombstones else record_at(at, key) for at, key in enumerate(keys, self.end)]
        if producer.transactional_id:
            self._begin(producer)
            producer.uncommitted += [record.offset for record in records]
        builder = DefaultRecordBatchBuilder(2, codec, bool(producer.transactional_id), producer.id, producer.epoch, producer.sequence, 1 << 20)
        # One timestamp for the batch makes its size, and so the segment boundaries, the same in every run.
        now = int(time.time() * 1000)
        for offset, key, value in records:
            headers = [("offset", str(offset).encode())]
            builder.append(offset - self.end, now, key.encode(), None if value == NULL else value.encode(), headers)
        batch = bytes(builder.build())
        body = nullable(producer.transactional_id) + struct.pack(">hi", -1, TIMEOUT_S * 1000)
        body += partition(self.topic, struct.pack(">i", len(batch)) + batch)
        assert self.broker.request(wire.PRODUCE, 7, body, len(partition(self.topic))).take("q") == (self.end,)
        self.produced |= {record.offset: record for record in records}
        self.end += len(records)
        producer.sequence += len(records)

    def end_transaction(self, producer: Producer, commit: bool) -> None:
        """Ends a transaction, which may have no records, and waits for its marker."""
        self._begin(producer)
        self.broker.request(END_TXN, 1, producer.identity() + bytes([commit]), 4)
        if not commit:
            self.aborted.update(producer.uncommitted)
        producer.uncommitted = []
        self.end += 1
        until(lambda: self.broker.offset(self.topic, LATEST) == self.end, TIMEOUT_S, f"{self.topic} has the marker")

    def _begin(self, producer: Producer) -> None:
        if not producer.uncommitted:
            self.broker.request(ADD_PARTITIONS_TO_TXN, 1, producer.identity() + partition(self.topic), 4 + len(partition(self.topic)))
