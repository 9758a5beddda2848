"""Makes librdkafka reuse a sequence number, and checks that no committed record is lost.

A batch is stored, but its request times out. The application aborts while the batch waits for its retry. librdkafka then takes the batch for unsent,
and gives its sequence number to the next transaction's record. Apache Kafka (`SUBJECT=kafka`) acknowledges that record as a duplicate, and loses it.
"""

import signal
import sys

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

from tests.support.nodes import Cluster, read_all, until


class ClientLog:
    """Collects librdkafka's debug log."""

    def __init__(self) -> None:
        self.lines: list[str] = []

    def log(self, _level: int, form: str, *arguments: object) -> None:
        self.lines.append(form % arguments)

    def has(self, text: str) -> bool:
        return any(text in line for line in self.lines)


def abort_during_a_retry(cluster: Cluster, producer: Producer, log: ClientLog) -> None:
    producer.begin_transaction()
    producer.produce("orders", b"aborted 1")
    producer.flush(60)
    cluster.processes[0].send_signal(signal.SIGSTOP)
    producer.produce("orders", b"aborted 2")
    until(lambda: producer.poll(0) >= 0 and log.has("Timed out ProduceRequest in flight"), 60, "the request times out")
    cluster.processes[0].send_signal(signal.SIGCONT)
    observer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "unused", "isolation.level": "read_uncommitted"})
    until(lambda: observer.get_watermark_offsets(TopicPartition("orders", 0), 30) == (0, 2), 60, "the batch is stored")
    observer.close()
    producer.abort_transaction(60)


def commit(producer: Producer, value: bytes) -> None:
    """Commits one record, and repeats the transaction if the client demands an abort."""
    for _ in range(3):
        producer.begin_transaction()
        producer.produce("orders", value)
        try:
            return producer.commit_transaction(60)
        except KafkaException as error:
            if not error.args[0].txn_requires_abort():
                raise
            print(f"aborted: {error.args[0].name()}")
            producer.abort_transaction(60)
    raise RuntimeError("failed to commit in three attempts")


def main() -> int:
    with Cluster() as cluster:
        cluster.create_topic("orders", [[0]])
        log = ClientLog()
        settings = {"transactional.id": "shop", "socket.timeout.ms": 2000, "retry.backoff.ms": 5000, "retry.backoff.max.ms": 5000}
        producer = Producer({"bootstrap.servers": cluster.bootstrap, "debug": "eos,msg", "logger": log, **settings})
        producer.init_transactions(120)
        abort_during_a_retry(cluster, producer, log)
        commit(producer, b"committed 1")
        commit(producer, b"committed 2")
        producer.poll(0)
        print(*(line for line in log.lines if "ADVBASE" in line or "Produce MessageSet" in line), sep="\n")
        until(lambda: b"committed 2" in [value for _, value in read_all(cluster.bootstrap, "orders", 1).values()], 60, "the last record is visible")
        values = [value for _, value in read_all(cluster.bootstrap, "orders", 1).values()]
    print(f"a read_committed consumer gets {values}")
    return 0 if values == [b"committed 1", b"committed 2"] else 1


if __name__ == "__main__":
    sys.exit(main())
