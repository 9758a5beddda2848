"""Transactions that stay open during a restart. Afterwards one commits, with a group offset, and the other aborts."""

from confluent_kafka import Consumer, Producer, TopicPartition

from tests.support.nodes import read_all

from ..checks import eventually
from ..cluster import DAY_MS, SPREAD, TIMEOUT_S
from .base import Feature

TOPIC = "open-transactions"


class OpenTransactions(Feature):
    def set_up(self) -> None:
        self.cluster.create_topic(TOPIC, SPREAD)
        self.client: dict[str, str | int] = {"bootstrap.servers": self.cluster.bootstrap, "log_level": 0, "reconnect.backoff.max.ms": 200}
        self.consumer = Consumer(self.client | {"group.id": TOPIC})
        self.committed: list[bytes] = []

    def producer(self, transactional_id: str) -> Producer:
        producer = Producer(self.client | {"transactional.id": transactional_id, "transaction.timeout.ms": DAY_MS, "socket.timeout.ms": 60_000})
        producer.init_transactions(TIMEOUT_S)
        return producer

    def send(self, producer: Producer, text: str) -> list[bytes]:
        values = [f"{text} {self.turn} {partition}".encode() for partition in range(len(SPREAD))]
        for partition, value in enumerate(values):
            producer.produce(TOPIC, value, partition=partition)
        assert producer.flush(TIMEOUT_S) == 0
        return values

    def visible(self) -> list[bytes]:
        return sorted(value or b"" for _, value in read_all(self.cluster.bootstrap, TOPIC, len(SPREAD)).values())

    def use(self, turn: int, node: int) -> None:
        self.turn = turn
        # New producers, because librdkafka can hang before it sends TxnOffsetCommit to a coordinator that has restarted.
        self.committing, self.aborting = self.producer("committing"), self.producer("aborting")
        for producer, offset in (self.committing, turn), (self.aborting, 0):
            producer.begin_transaction()
            producer.send_offsets_to_transaction([TopicPartition(TOPIC, 0, offset)], self.consumer.consumer_group_metadata(), TIMEOUT_S)
        self.pending = self.send(self.committing, "before")
        self.send(self.aborting, "aborted")

    def check(self, node: int) -> None:
        eventually(self.visible, sorted(self.committed), "the visible records while transactions are open")
        self.committed += self.pending + self.send(self.committing, "after")
        self.committing.commit_transaction(TIMEOUT_S)
        self.aborting.abort_transaction(TIMEOUT_S)
        eventually(self.visible, sorted(self.committed), "the visible records after the transactions have ended")
        eventually(lambda: self.consumer.committed([TopicPartition(TOPIC, 0)], TIMEOUT_S)[0].offset, self.turn, "the transactional offset")
