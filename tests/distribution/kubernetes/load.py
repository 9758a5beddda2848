"""A light, steady load from librdkafka with acks=all, and the proof that no acknowledged record was lost."""

import collections
import logging
import re
import threading
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic  # type: ignore[attr-defined]

from tests.distribution.kubernetes.support import (
    TIMEOUT_SECONDS,
    Json,
    background,
    say,
    until,
)

PARTITIONS = 6
RECORDS_PER_SECOND = 20
NOT_ENOUGH_REPLICAS = re.compile(r"Not enough in-sync replicas|insufficient number of in-sync replicas")


class Load(logging.Handler):
    def __init__(self, bootstrap: str, topic: str = "orders", client: Json | None = None, topic_config: Json | None = None) -> None:
        super().__init__()
        self._topic = topic
        self._config: Json = {"bootstrap.servers": bootstrap, "log_level": 0, **(client or {})}
        self._acknowledged: dict[tuple[int, int], bytes] = {}
        self._failed: list[str] = []
        self._stopping = threading.Event()
        # The errors of produce requests. librdkafka retries them, so only its debug log shows them.
        self.retried: collections.Counter[str] = collections.Counter()
        self.admin = AdminClient(self._config)
        # The replication factor and the minimum ISR are the chart's defaults.
        created = self.admin.create_topics([NewTopic(topic, PARTITIONS, config=topic_config or {})], request_timeout=TIMEOUT_SECONDS)
        created[topic].result()
        self._thread = background(self._produce)
        self.progress()

    def progress(self) -> None:
        """Waits for further acknowledgements."""
        count = len(self._acknowledged) + 2 * RECORDS_PER_SECOND
        until("records are acknowledged", lambda: len(self._acknowledged) >= count or self._failed)
        assert not self._failed, self._failed[0]

    def lacked_replicas(self) -> bool:
        return any(NOT_ENOUGH_REPLICAS.search(error) for error in list(self.retried))

    def metadata(self) -> Any:
        return self.admin.list_topics(timeout=TIMEOUT_SECONDS)

    def partitions(self) -> list[Any]:
        return list(self.metadata().topics[self._topic].partitions.values())

    def wait_for_full_isr(self) -> None:
        until("every partition has three in-sync replicas", lambda: all(len(p.isrs) == len(p.replicas) == 3 for p in self.partitions()))

    def finish(self, allow_lack_of_replicas: bool = False) -> None:
        """Stops producing, and checks every record."""
        self.progress()
        self._stopping.set()
        until("the producer has flushed", lambda: not self._thread.is_alive())
        assert not self._failed, self._failed[0]
        assert allow_lack_of_replicas or not self.lacked_replicas(), self.retried
        self.verify()
        say(f"  {len(self._acknowledged)} acknowledged records were read back; retried requests: {dict(self.retried)}")

    def verify(self) -> None:
        """Checks that the topic has each acknowledged record once, at its acknowledged offset."""
        consumer = Consumer(self._config | {"group.id": "verify", "enable.auto.commit": False, "enable.partition.eof": True})
        consumer.assign([TopicPartition(self._topic, partition, OFFSET_BEGINNING) for partition in range(PARTITIONS)])
        found, ends = {}, {}
        expected_ends = {partition: offset + 1 for partition, offset in sorted(self._acknowledged)}

        def read() -> bool:
            for record in consumer.consume(10_000, timeout=0.2):
                if record.error():
                    ends[record.partition()] = record.offset() or 0
                else:
                    found[record.partition(), record.offset()] = record.value()
            # A new leader may report an older end at first.
            return all(ends.get(partition, 0) >= end for partition, end in expected_ends.items())

        until(f"the partitions are read up to {expected_ends}", read)
        consumer.close()
        assert found == self._acknowledged, f"lost or unexpected: {list(found.items() ^ self._acknowledged.items())[:10]}"

    def emit(self, record: logging.LogRecord) -> None:
        if error := re.search(r"MessageSet .* encountered error: (.*?) \(actions", record.getMessage()):
            self.retried[error[1]] += 1

    def _produce(self) -> None:
        logger = logging.getLogger(f"producer-{id(self)}")
        logger.setLevel(logging.DEBUG)
        logger.addHandler(self)
        settings = {"acks": "all", "enable.idempotence": True, "message.timeout.ms": TIMEOUT_SECONDS * 1000, "debug": "msg", "log_level": 7}
        producer = Producer(self._config | settings | {"logger": logger})
        number = 0
        while not self._stopping.wait(1 / RECORDS_PER_SECOND):
            producer.produce(self._topic, b"%01000d" % number, partition=number % PARTITIONS, on_delivery=self._delivered)
            producer.poll(0)
            number += 1
        producer.flush()

    def _delivered(self, error: Any, record: Any) -> None:
        position = (record.partition(), record.offset())
        if error or position in self._acknowledged:
            self._failed.append(str(error or f"two records were acknowledged at {position}"))
        else:
            self._acknowledged[position] = record.value()
