"""Fills the cluster. Every log gets several segments and leader epochs; `plain` is trimmed, and one transaction stays open."""

import random
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import count

from confluent_kafka import KafkaError, Message, Producer

from tests.support.nodes import until

from . import requests
from .cluster import TRANSACTION_TIMEOUT_MS, VICTIM, SweepCluster
from .ledger import (
    COMPACTED_TOPICS,
    DATA_TOPICS,
    TOPICS,
    TRANSACTIONAL_TOPICS,
    Ledger,
    Log,
    Record,
    coordinator_key,
    logs_of,
)

TIMEOUT_SECONDS = 180
RECORDS_PER_STEP = 3
# The log start offset of `plain`, which is inside its second batch.
TRIMMED_BEFORE = 4


def entry_of(message: Message) -> tuple[int, Record]:
    """Returns the offset and the record of a message that was delivered or consumed."""
    offset = message.offset()
    assert offset is not None
    return offset, Record(message.key(), message.value(), message.timestamp()[1])


class History:
    def __init__(self, cluster: SweepCluster, rng: random.Random) -> None:
        self.cluster, self.rng, self.partitions = cluster, rng, cluster.partition_count
        self.ledger = Ledger({log: {} for log in logs_of(DATA_TOPICS, self.partitions)})
        self.numbers = count(100)

    def build(self) -> Ledger:
        self.create_topics()
        for _ in range(2):
            self.write(10)
            self.cluster.restart(VICTIM)
        self.trim()
        self.write(8, leaves_transaction_open=True)
        until(self.is_compacted, TIMEOUT_SECONDS, "the victim has compacted its logs")
        return self.ledger

    def create_topics(self) -> None:
        for topic in TOPICS:
            config: dict[str, object] = {"internal.segment.bytes": 2000 if topic in DATA_TOPICS else 800, "index.interval.bytes": 200}
            if topic in COMPACTED_TOPICS:
                config |= {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0.01}
            self.cluster.create_topic(topic, [self.cluster.nodes] * self.partitions, config)

    def elect_victim(self) -> None:
        pending = self.cluster.elect_victim(TIMEOUT_SECONDS)
        assert not pending, pending

    def trim(self) -> None:
        def trim_log(log: Log) -> None:
            until(lambda: requests.delete_records(self.cluster, log, TRIMMED_BEFORE), TIMEOUT_SECONDS, f"{log} is trimmed")
            for offset in range(TRIMMED_BEFORE):
                del self.ledger.records[log][offset]

        self.elect_victim()
        # In parallel, because each request waits for the followers' next fetch.
        with ThreadPoolExecutor(self.partitions) as pool:
            list(pool.map(trim_log, logs_of(("plain",), self.partitions)))

    def write(self, steps: int, leaves_transaction_open: bool = False) -> None:
        """Appends to every log in each step. Every other transaction is aborted."""
        self.elect_victim()
        plain = Producer(self.cluster.client_settings({"enable.idempotence": True}))
        transactional = Producer(self.cluster.client_settings({"transactional.id": "writer", "transaction.timeout.ms": TRANSACTION_TIMEOUT_MS}))
        transactional.init_transactions(TIMEOUT_SECONDS)
        producers = {topic: transactional if topic in TRANSACTIONAL_TOPICS else plain for topic in DATA_TOPICS}
        for topic, producer in producers.items():
            producer.list_topics(topic, TIMEOUT_SECONDS)
        for step in range(steps):
            stays_open = leaves_transaction_open and step == steps - 1
            commits = step % 2 == 0 and not stays_open
            transactional.begin_transaction()
            for log in self.ledger.records:
                self.send(producers[log.topic], log, is_visible=commits or log.topic not in TRANSACTIONAL_TOPICS)
            assert plain.flush(TIMEOUT_SECONDS) + transactional.flush(TIMEOUT_SECONDS) == 0
            if stays_open:
                self.ledger.blocked.update(logs_of(TRANSACTIONAL_TOPICS, self.partitions))
            elif commits:
                transactional.commit_transaction(TIMEOUT_SECONDS)
            else:
                transactional.abort_transaction(TIMEOUT_SECONDS)
            self.write_internal_topics()

    def send(self, producer: Producer, log: Log, is_visible: bool) -> None:
        def delivered(error: KafkaError | None, message: Message) -> None:
            assert error is None, error
            if is_visible:
                self.ledger.records[log].update([entry_of(message)])

        for _ in range(RECORDS_PER_STEP):
            number = next(self.numbers)
            key = b"%d" % (self.rng.randrange(5) if self.rng.random() < 0.6 else number)
            value = None if self.rng.random() < 0.05 else b"%09d" % number + b"x" * 60
            producer.produce(log.topic, value, key, log.partition, on_delivery=delivered)

    def write_internal_topics(self) -> None:
        log = Log("plain", self.rng.randrange(self.partitions))
        # A restore moves back a group that is ahead of its log, which may lose its last batch in a trial.
        offset = max(self.ledger.records[log]) + 1 - RECORDS_PER_STEP
        self.ledger.group_offsets[log.partition] = offset
        for partition in range(self.partitions):
            key = coordinator_key(partition, self.partitions)
            until(partial(requests.commit_offset, self.cluster, key, log, offset), TIMEOUT_SECONDS, f"group {key} commits")
            self.ledger.producers[key] = until(partial(requests.init_producer, self.cluster, key), TIMEOUT_SECONDS, f"{key} has a producer id")

    def is_compacted(self) -> bool:
        checkpoint = self.cluster.log_dir(VICTIM) / "cleaner-offset-checkpoint"
        rows = [line.split() for line in checkpoint.read_text().splitlines()[2:]] if checkpoint.exists() else []
        compacted = {Log(topic, int(partition)) for topic, partition, offset in rows if int(offset) > 0}
        return compacted >= set(logs_of(COMPACTED_TOPICS, self.partitions))
