"""Writes the records of the applications' topics."""

import time
from collections.abc import Callable

from confluent_kafka import KafkaError, Message, Producer

from .applications import Application

TIMEOUT_S = 120
BACKLOG_AGE_S = 1200
# Compaction keeps one record for each of this many keys per partition.
KEYS = 200


class Source:
    """The producer of one application. Transactional topics have their own client, and the others share one."""

    def __init__(self, app: Application, bootstrap: str, shared: Producer) -> None:
        self.app = app
        self.producer = shared
        self.written = 0
        self.is_in_transaction = False
        self.is_poisoned = False
        if app.topic_kind == "transactional":
            settings = {"client.id": f"source-{app.name}", "transactional.id": app.name, "transaction.timeout.ms": 900_000}
            self.producer = Producer({"bootstrap.servers": bootstrap, "log_level": 0, **settings})
            self.producer.init_transactions(TIMEOUT_S)

    def write_backlog(self) -> None:
        # A consumer that waits for an age gets records that are due, so that it has an offset.
        age_s = max(BACKLOG_AGE_S, self.app.members[0].delay_ms // 1000 + 60)
        for _ in range(self.app.backlog):
            self.write("x", age_s)
        self.end_transaction(0)

    def tick(self, second: int) -> None:
        app = self.app
        if app.poison_at_s is not None and second >= app.poison_at_s and not self.is_poisoned:
            # Valid records around it, so that the committed offset need not be its own.
            self.is_poisoned = True
            for _ in range(3 * app.partitions):
                self.write("x", app.event_age_s)
            self.write("poison", app.event_age_s, self.note_poison)
            self.write("x", app.event_age_s)
        if second % app.period_s == 0:
            self.write("poison" if has_begun(app.outage_from_s, second) else "x", app.event_age_s)
        if second % 3 == 0 and not has_begun(app.long_transaction_from_s, second):
            self.end_transaction(second)
        self.producer.poll(0)

    def note_poison(self, error: KafkaError | None, message: Message) -> None:
        assert error is None, error
        self.app.poison = (message.partition() or 0, message.offset() or 0)

    def write(self, value: str, age_s: int, delivered: Callable[[KafkaError | None, Message], None] | None = None) -> None:
        app = self.app
        if app.topic_kind == "transactional" and not self.is_in_transaction:
            self.producer.begin_transaction()
            self.is_in_transaction = True
        key = str(self.written // app.partitions % KEYS) if value == "x" else f"{value}-{self.written}"
        timestamp = int((time.time() - age_s) * 1000)
        self.producer.produce(app.name, value.ljust(200), key, self.written % app.partitions, on_delivery=delivered, timestamp=timestamp)
        self.written += 1

    def end_transaction(self, second: int) -> None:
        if not self.is_in_transaction:
            return
        self.is_in_transaction = False
        if has_begun(self.app.aborts_from_s, second):
            self.producer.flush(TIMEOUT_S)
            self.producer.abort_transaction(TIMEOUT_S)
        else:
            self.producer.commit_transaction(TIMEOUT_S)


def has_begun(start_s: int | None, second: int) -> bool:
    return start_s is not None and second >= start_s
