"""Compares what clients receive with the ledger. An error may be retried, but a wrong response counts even if a later one is right."""

import random
import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from functools import partial

from confluent_kafka import (
    OFFSET_BEGINNING,
    Consumer,
    KafkaError,
    Message,
    Producer,
    TopicPartition,
)

from . import requests
from .cluster import SweepCluster
from .files import batches, segments
from .history import entry_of
from .ledger import (
    COMPACTED_TOPICS,
    DATA_TOPICS,
    OFFSETS_TOPIC,
    TRANSACTIONS_TOPIC,
    Ledger,
    Log,
    Record,
    coordinator_key,
    logs_of,
)

TIME_LOOKUPS = 6

# Descriptions by partition. The key None stands for the whole cluster.
Symptoms = dict[Log | None, set[str]]


class Checks:
    def __init__(self, cluster: SweepCluster, ledger: Ledger, rng: random.Random, patience: int) -> None:
        self.cluster, self.ledger, self.rng, self.patience = cluster, ledger, rng, patience
        # Responses that are never allowed, such as an aborted record.
        self.wrong: Symptoms = defaultdict(set)
        # Responses that omit something acknowledged.
        self.losses: Symptoms = defaultdict(set)
        # Errors that outlast the patience.
        self.outages: Symptoms = defaultdict(set)

    def available(self, topics: tuple[str, ...] = DATA_TOPICS) -> list[Log]:
        """Returns the logs without an outage so far, so that each outage is waited for only once."""
        return [log for log in logs_of(topics, self.cluster.partition_count) if log not in self.outages]

    def everything(self) -> None:
        self.reads()
        # A repair moves the leadership away, so the repaired replica has not been read yet.
        self.victim_leads()
        self.read_from_start()
        self.coordinators()
        self.writes()
        self.replicas_are_identical()

    def reads(self) -> None:
        self.poll(self.available(("plain",)), self.finds_timestamps, "offset for a timestamp")
        intact = {log: offsets for log in self.ledger.records if (offsets := self.ledger.intact_offsets(log))}
        self.read({log: self.rng.choice(offsets) for log, offsets in intact.items()})
        self.read(dict.fromkeys(self.ledger.records, OFFSET_BEGINNING))
        # Otherwise only the scrub would visit the open transaction.
        self.consume({log: intact[log][-1] for log in self.available() if log in intact}, "read_uncommitted")

    def read_from_start(self) -> None:
        self.read(dict.fromkeys(self.available(), OFFSET_BEGINNING))

    def victim_leads(self) -> None:
        for log, state in self.cluster.elect_victim(self.patience).items():
            self.outages[log].add(state)

    def coordinators(self) -> None:
        self.poll(logs_of((OFFSETS_TOPIC,), self.cluster.partition_count), self.has_group_offsets, "group offsets")
        self.poll(logs_of((TRANSACTIONS_TOPIC,), self.cluster.partition_count), self.has_producer, "producer id")

    def writes(self) -> None:
        def delivered(log: Log, error: KafkaError | None, message: Message) -> None:
            if error is not None:
                self.outages[log].add(f"a write fails ({error.name()})")
            elif log not in self.ledger.blocked:
                self.ledger.records[log].update([entry_of(message)])

        producer = Producer(self.cluster.client_settings({"enable.idempotence": True, "message.timeout.ms": self.patience * 1000}))
        for topic in DATA_TOPICS:
            producer.list_topics(topic, self.patience)
        for log in self.ledger.records:
            producer.produce(log.topic, b"new", b"new", log.partition, on_delivery=partial(delivered, log))
        producer.flush()

    def replicas_are_identical(self) -> None:
        def stored(node: int, log: Log) -> tuple[bytes, ...]:
            first = min(self.ledger.intact_offsets(log), default=0)
            files = segments(self.cluster.replica_dir(node, log))
            return tuple(batch.data for file in files for batch in batches(file) if batch.offsets.start >= first)

        def are_identical(log: Log) -> bool | None:
            try:
                return len({stored(node, log) for node in self.cluster.nodes}) == 1 or None
            except FileNotFoundError:  # A repair is replacing the segment.
                return None

        self.poll([log for log in self.available() if log.topic not in COMPACTED_TOPICS], are_identical, "identical replicas")

    def health(self) -> None:
        health = self.cluster.run_ottla("cluster", "health", "--wait", f"{self.patience}s")
        if health.returncode:
            self.outages[None].add("unhealthy: " + " ".join((health.stdout + health.stderr).split())[:400])

    def read(self, starts: Mapping[Log, int]) -> None:
        found, ends = self.consume(starts, "read_committed")
        for log, start in starts.items():
            if extra := [offset for offset, record in found[log] if offset < start or self.ledger.records[log].get(offset) != record]:
                self.wrong[log].add(f"serves aborted, deleted or altered records at offsets {extra[:4]}")
            lost = {offset for offset in self.ledger.required_offsets(log) if offset >= start} - {offset for offset, _ in found[log]}
            if lost and log in ends:
                self.losses[log].add(f"a read from {start if start >= 0 else 'the start'} to {ends[log]} skips {len(lost)} records from offset {min(lost)}")

    def consume(self, starts: Mapping[Log, int], isolation: str) -> tuple[dict[Log, list[tuple[int, Record]]], dict[Log, int | None]]:
        """Returns the records with their offsets, and the end offset of each log that was read to its end. Checks no CRC, because the broker must."""
        settings = {"group.id": "reader", "enable.auto.commit": False, "enable.partition.eof": True, "fetch.wait.max.ms": 50}
        # If the oldest records are destroyed, the log start may rise after the consumer has looked it up.
        reset = "earliest" if any(0 in offsets for offsets in self.ledger.destroyed.values()) else "error"
        consumer = Consumer(self.cluster.client_settings(settings | {"isolation.level": isolation, "auto.offset.reset": reset}))
        consumer.assign([TopicPartition(*log, start) for log, start in starts.items()])
        found: dict[Log, list[tuple[int, Record]]] = defaultdict(list)
        ends: dict[Log, int | None] = {}
        pending, deadline = dict.fromkeys(starts, "no error"), time.monotonic() + self.patience
        while pending and time.monotonic() < deadline:
            for message in consumer.consume(10000, 0.1):
                log, error = Log(message.topic() or "", message.partition() or 0), message.error()
                if error is None:
                    found[log].append(entry_of(message))
                elif error.code() == KafkaError._PARTITION_EOF:
                    pending.pop(log, None)
                    ends[log] = message.offset()
                elif log in pending:
                    pending[log] = error.name()
        consumer.close()
        for log, last_error in pending.items():
            self.outages[log].add(f"a consumer stalls ({last_error})")
        return found, ends

    def poll(self, logs: Iterable[Log], is_right: Callable[[Log], bool | None], what: str) -> None:
        """Repeats a check for each log as long as it returns None."""
        pending, deadline = list(logs), time.monotonic() + self.patience
        while pending and time.monotonic() < deadline:
            results = {log: is_right(log) for log in pending}
            for log, result in results.items():
                if result is False:
                    self.losses[log].add(f"wrong {what}")
            if pending := [log for log, result in results.items() if result is None]:
                time.sleep(0.3)
        for log in pending:
            self.outages[log].add(f"no {what}")

    def finds_timestamps(self, log: Log) -> bool | None:
        records, intact = self.ledger.records[log], self.ledger.intact_offsets(log)
        for sample in self.rng.sample(intact, min(len(intact), TIME_LOOKUPS)):
            timestamp = records[sample].timestamp
            expected = min(offset for offset, record in records.items() if record.timestamp >= timestamp)
            if expected in intact and (found := requests.list_offset(self.cluster, log, timestamp)) != expected:
                return None if found is None else False
        return True

    def has_group_offsets(self, log: Log) -> bool | None:
        found = requests.committed_offsets(self.cluster, coordinator_key(log.partition, self.cluster.partition_count))
        return None if found is None else found == self.ledger.group_offsets

    def has_producer(self, log: Log) -> bool | None:
        key = coordinator_key(log.partition, self.cluster.partition_count)
        found, (producer_id, epoch) = requests.init_producer(self.cluster, key), self.ledger.producers[key]
        return None if found is None else found[0] == producer_id and found[1] > epoch
