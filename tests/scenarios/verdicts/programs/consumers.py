"""Runs consumers with confluent-kafka or kafka-python. Arguments: the library, the bootstrap servers, and a file with one member per line."""

import math
import sys
import threading
import time
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import confluent_kafka
import kafka


class Record(NamedTuple):
    partition: int
    offset: int
    timestamp_ms: int
    value: bytes


class Confluent:
    def __init__(self, bootstrap: str, member: dict[str, str]) -> None:
        self.topic = member["topic"]
        self.batch = int(member["batch"])
        poll_interval_ms = int(member["poll_interval_ms"])
        settings: dict[str, object] = {
            "bootstrap.servers": bootstrap,
            "group.id": member["group"],
            "client.id": member["client"],
            "group.protocol": member["protocol"],
            "auto.offset.reset": "earliest",
            "enable.auto.commit": member["commit"] == "auto",
            "enable.auto.offset.store": False,
            "max.poll.interval.ms": poll_interval_ms,
            "log_level": 0,
        }
        if member["protocol"] == "classic":
            settings["session.timeout.ms"] = min(poll_interval_ms, 45_000)
        self.consumer = confluent_kafka.Consumer(settings)
        if member["assigns"] == "1":
            self.consumer.assign([self.place(index) for index in self.consumer.list_topics(self.topic).topics[self.topic].partitions])
        else:
            self.consumer.subscribe([self.topic])

    def place(self, partition: int, offset: int = confluent_kafka.OFFSET_INVALID) -> confluent_kafka.TopicPartition:
        return confluent_kafka.TopicPartition(self.topic, partition, offset)

    def poll(self) -> list[Record]:
        return [Record(it.partition() or 0, it.offset() or 0, it.timestamp()[1], it.value() or b"") for it in self.consumer.consume(self.batch, 0.5) if not it.error()]

    def assigned(self) -> set[int]:
        return {it.partition for it in self.consumer.assignment()}

    def seek(self, partition: int, offset: int) -> None:
        with suppress(confluent_kafka.KafkaException):
            self.consumer.seek(self.place(partition, offset))

    def pause(self, partition: int) -> None:
        self.consumer.pause([self.place(partition)])

    def resume(self, partition: int) -> None:
        self.consumer.resume([self.place(partition)])

    def mark(self, partition: int, offset: int) -> None:
        with suppress(confluent_kafka.KafkaException):
            self.consumer.store_offsets(offsets=[self.place(partition, offset)])

    def commit(self, offsets: dict[int, int]) -> None:
        with suppress(confluent_kafka.KafkaException):
            self.consumer.commit(offsets=[self.place(*it) for it in offsets.items()], asynchronous=False)

    def close(self) -> None:
        self.consumer.close()


class KafkaPython:
    def __init__(self, bootstrap: str, member: dict[str, str]) -> None:
        self.topic = member["topic"]
        poll_interval_ms = int(member["poll_interval_ms"])
        self.consumer = kafka.KafkaConsumer(
            bootstrap_servers=bootstrap.split(","),
            group_id=member["group"],
            client_id=member["client"],
            auto_offset_reset="earliest",
            isolation_level="read_committed",
            enable_auto_commit=member["commit"] == "auto",
            max_poll_records=int(member["batch"]),
            max_poll_interval_ms=poll_interval_ms,
            session_timeout_ms=min(poll_interval_ms, 45_000),
        )
        if member["assigns"] == "1":
            self.consumer.assign([self.place(index) for index in self.consumer.partitions_for_topic(self.topic)])
        else:
            self.consumer.subscribe([self.topic])

    def place(self, partition: int) -> kafka.TopicPartition:
        return kafka.TopicPartition(self.topic, partition)

    def poll(self) -> list[Record]:
        return [Record(it.partition, it.offset, it.timestamp, it.value) for records in self.consumer.poll(500).values() for it in records]

    def assigned(self) -> set[int]:
        return {it.partition for it in self.consumer.assignment()}

    def seek(self, partition: int, offset: int) -> None:
        if partition in self.assigned():
            self.consumer.seek(self.place(partition), offset)

    def pause(self, partition: int) -> None:
        if partition in self.assigned():
            self.consumer.pause(self.place(partition))

    def resume(self, partition: int) -> None:
        self.consumer.resume(self.place(partition))

    def mark(self, partition: int, offset: int) -> None:
        """Does nothing: the library commits its position."""

    def commit(self, offsets: dict[int, int]) -> None:
        with suppress(kafka.errors.KafkaError):
            self.consumer.commit({self.place(partition): kafka.OffsetAndMetadata(offset, "", -1) for partition, offset in offsets.items()})

    def close(self) -> None:
        self.consumer.close()


class Program:
    def __init__(self, library: str, bootstrap: str, member: dict[str, str]) -> None:
        self.library = Confluent if library == "librdkafka" else KafkaPython
        self.bootstrap = bootstrap
        self.member = member
        self.started = time.monotonic()
        self.processed: dict[int, int] = {}
        self.paused_until: dict[int, float] = {}

    def seconds(self, key: str) -> float:
        return int(self.member[key]) / 1000

    def is_before(self, key: str) -> bool:
        return time.monotonic() - self.started < self.seconds(key)

    def run(self) -> None:
        time.sleep(self.seconds("start_ms"))
        try:
            while self.is_before("stop_ms"):
                consumer = self.library(self.bootstrap, self.member)
                self.consume(consumer)
                consumer.close()
                self.processed.clear()
                self.paused_until.clear()
                time.sleep(3)
        except Exception as error:  # noqa: BLE001
            print("failed", self.member["group"], repr(error), flush=True)

    def consume(self, consumer: Confluent | KafkaPython) -> None:
        """Returns when the consumer stops or crashes."""
        mode = self.member["commit"]
        committed_at = time.monotonic()
        while self.is_before("stop_ms"):
            for partition in [it for it, until in self.paused_until.items() if until <= time.time()]:
                del self.paused_until[partition]
                if partition in consumer.assigned():
                    consumer.resume(partition)
            rewound: set[int] = set()
            for record in consumer.poll():
                if record.partition not in rewound and not self.handle(consumer, record):
                    rewound.add(record.partition)
            if mode == "poll" or (mode == "interval" and time.monotonic() - committed_at >= self.seconds("interval_ms")):
                self.commit(consumer)
                committed_at = time.monotonic()
            if rewound and self.member["on_poison"] == "restart":
                return
            time.sleep(1 if rewound and self.member["on_poison"] == "retry" else 0)
        self.commit(consumer)

    def handle(self, consumer: Confluent | KafkaPython, record: Record) -> bool:
        """Returns whether the record was processed."""
        is_poison = record.value.startswith(b"poison")
        due_at = record.timestamp_ms / 1000 + self.seconds("delay_ms")
        if is_poison and self.member["on_poison"] == "hang":
            threading.Event().wait()
        if is_poison or due_at > time.time():
            if not is_poison or self.member["on_poison"] == "pause":
                consumer.pause(record.partition)
                self.paused_until[record.partition] = math.inf if is_poison else due_at
            consumer.seek(record.partition, record.offset)
            return False
        time.sleep(self.seconds("work_ms"))
        self.processed[record.partition] = record.offset + 1
        if self.member["commit"] == "auto":
            consumer.mark(record.partition, record.offset + 1)
        if self.member["commit"] == "record":
            self.commit(consumer)
        return True

    def commit(self, consumer: Confluent | KafkaPython) -> None:
        assigned = consumer.assigned()
        offsets = {partition: offset for partition, offset in self.processed.items() if partition in assigned}
        if offsets and self.member["commit"] not in ("auto", "never") and self.is_before("commits_until_ms"):
            consumer.commit(offsets)
            self.processed.clear()


if __name__ == "__main__":
    for line in Path(sys.argv[3]).read_text().splitlines():
        program = Program(sys.argv[1], sys.argv[2], dict(pair.split("=", 1) for pair in line.split(" ")))
        threading.Thread(target=program.run).start()
