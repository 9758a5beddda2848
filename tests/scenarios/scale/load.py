"""An idempotent acks=all producer, a ledger of its acknowledged records, and the consumer that verifies the ledger."""

import itertools
import random
import threading
import time
from collections import Counter
from collections.abc import Set as AbstractSet
from contextlib import closing
from functools import partial

from confluent_kafka import (
    Consumer,
    KafkaError,
    KafkaException,
    Message,
    Producer,
    TopicPartition,
)

from .cluster import PartitionId

RECORDS_PER_SECOND = 50
RECORD_BYTES = 100
TICK_S = 0.1
# Time without progress after which the remaining partitions count as unwritable or unreadable.
STALL_S = 60
# Partitions that the consumer reads at a time, which keeps its fetch requests small.
READ_PARTITIONS = 1500


def value_of(number: int) -> bytes:
    return b"%0*d" % (RECORD_BYTES, number)


class Load:
    def __init__(self, bootstrap: str, partitions: list[PartitionId]) -> None:
        self.partitions = partitions
        # Offset and number of each acknowledged record. A broker that loses a record can acknowledge its offset twice.
        self.ledger: dict[PartitionId, list[tuple[int | None, int]]] = {partition: [] for partition in partitions}
        self.errors: Counter[str] = Counter()
        self.numbers = itertools.count()
        # Records never expire, so those of an unwritable partition are delivered when it recovers.
        settings = {"acks": "all", "enable.idempotence": True, "message.timeout.ms": 0, "queue.buffering.max.messages": 0}
        self.producer = Producer({"bootstrap.servers": bootstrap, "log_level": 0, "reconnect.backoff.max.ms": 2000, **settings})
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    @property
    def acknowledged(self) -> int:
        return sum(map(len, self.ledger.values()))

    def run(self) -> None:
        """Writes to random partitions at a fixed rate, and runs all delivery callbacks."""
        began, sent, generator = time.monotonic(), 0, random.Random(0)
        try:
            while not self.stopping.wait(TICK_S):
                while sent < (time.monotonic() - began) * RECORDS_PER_SECOND:
                    self.send(generator.choice(self.partitions))
                    sent += 1
                self.producer.poll(0)
        except KafkaException as error:
            self.errors[str(error)] += 1

    def send(self, partition: PartitionId, pending: set[PartitionId] | None = None) -> None:
        """Sends a record. Its acknowledgement removes the partition from `pending`."""
        number = next(self.numbers)
        self.producer.produce(partition[0], value_of(number), partition=partition[1], on_delivery=partial(self.delivered, partition, number, pending))

    def delivered(self, partition: PartitionId, number: int, pending: set[PartitionId] | None, error: KafkaError | None, record: Message) -> None:
        if error is not None:
            self.errors[error.name()] += 1
            return
        self.ledger[partition].append((record.offset(), number))
        if pending is not None:
            pending.discard(partition)

    def find_unwritable(self, below_min_isr: AbstractSet[PartitionId]) -> list[PartitionId]:
        """Sends a record to every partition, and returns those that do not acknowledge it. Does not wait for those in `below_min_isr`."""
        pending = set(self.partitions)
        for partition in self.partitions:
            self.send(partition, pending)
        remaining, progressed = len(pending), time.monotonic()
        while not pending <= below_min_isr and time.monotonic() - progressed < STALL_S:
            time.sleep(TICK_S)
            if len(pending) < remaining:
                remaining, progressed = len(pending), time.monotonic()
        return sorted(pending)

    def stop(self) -> None:
        """Stops the producer and abandons its unacknowledged records. The ledger is then final."""
        if not self.stopping.is_set():
            self.stopping.set()
            self.thread.join()
            # Otherwise it would keep reconnecting during the next run.
            del self.producer

    def find_lost(self, bootstrap: str) -> list[str]:
        """Returns the acknowledged records that are not at their offsets. The load must be stopped."""
        lost = []
        for start in range(0, len(self.partitions), READ_PARTITIONS):
            partitions = self.partitions[start : start + READ_PARTITIONS]
            for (topic, index), values in read(bootstrap, partitions).items():
                for offset, number in self.ledger[topic, index]:
                    # The acknowledgement of a retried batch can lack the offset.
                    candidates = values.values() if offset is None or offset < 0 else [values.get(offset)]
                    if value_of(number) not in candidates:
                        lost.append(f"{topic}-{index} at offset {offset}")
        return lost


def read(bootstrap: str, partitions: list[PartitionId]) -> dict[PartitionId, dict[int, bytes | None]]:
    """Returns all values of these partitions, by offset."""
    settings = {"group.id": "reader", "enable.auto.commit": False, "enable.partition.eof": True, "check.crcs": True, "fetch.wait.max.ms": 100}
    values: dict[PartitionId, dict[int, bytes | None]] = {partition: {} for partition in partitions}
    pending, progressed = set(partitions), time.monotonic()
    with closing(Consumer({"bootstrap.servers": bootstrap, "log_level": 0, "auto.offset.reset": "earliest", **settings})) as consumer:
        consumer.assign([TopicPartition(topic, index, 0) for topic, index in partitions])
        while pending:
            if time.monotonic() - progressed > STALL_S:
                raise TimeoutError(f"failed to read {len(pending):,} partitions to their end, such as {min(pending)}")
            for record in consumer.consume(5000, TICK_S):
                error, topic, index, offset = record.error(), record.topic(), record.partition(), record.offset()
                if topic is None or index is None or offset is None:
                    continue
                if error is None:
                    values[topic, index][offset] = record.value()
                elif error.code() == KafkaError._PARTITION_EOF:
                    pending.discard((topic, index))
                    progressed = time.monotonic()
    return values
