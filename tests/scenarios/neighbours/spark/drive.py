"""Spark reads and writes plain, transactional and compacted topics, in batches and in streams.

Argument: the directory with the Kafka connector's jars.
"""

import contextlib
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from confluent_kafka import Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from pyspark.sql import DataFrame, SparkSession

from tests.scenarios.neighbours.harness import (
    JVM_OPTIONS,
    TIMEOUT_S,
    NeighbourCluster,
    check,
    kill,
    wait_until,
)

# Record N of a plain topic has the timestamp START_MS + 10 * N.
START_MS = int(time.time() * 1000) - 600_000
READ_COMMITTED = {"kafka.isolation.level": "read_committed"}
COMPACTED_VALUES = [*range(150, 200), 999]


class Input:
    """Writes the topics that Spark reads."""

    def __init__(self, cluster: NeighbourCluster) -> None:
        self.cluster = cluster
        self.committed: list[int] = []
        self.producer = Producer({**cluster.client_config(), "compression.type": "lz4", "enable.idempotence": True})
        self.transactional = Producer(
            {**cluster.client_config(), "transactional.id": "t", "transaction.timeout.ms": 900_000}
        )
        self.transactional.init_transactions(TIMEOUT_S)

    def plain(self, numbers: range, topic: str = "plain", partitions: int = 2) -> None:
        for n in numbers:
            self.producer.produce(
                topic, str(n), partition=n % partitions, timestamp=START_MS + 10 * n, headers={"n": str(n)}
            )
        assert self.producer.flush(TIMEOUT_S) == 0

    @contextlib.contextmanager
    def open_transaction(self, number: int) -> Iterator[None]:
        """Writes 20 records, and ends the transaction after the block. Every third transaction is aborted."""
        numbers = range(number * 20, number * 20 + 20)
        self.transactional.begin_transaction()
        for n in numbers:
            self.transactional.produce("txn", str(n), partition=n % 2)
        assert self.transactional.flush(TIMEOUT_S) == 0
        yield
        if number % 3 == 0:
            self.transactional.abort_transaction(TIMEOUT_S)
        else:
            self.transactional.commit_transaction(TIMEOUT_S)
            self.committed.extend(numbers)

    def transaction(self, number: int) -> None:
        with self.open_transaction(number):
            pass

    def fill(self) -> None:
        compact = {"cleanup.policy": "compact", "segment.ms": "500", "min.cleanable.dirty.ratio": "0.01"}
        topics = [NewTopic(topic, 2) for topic in ("plain", "txn", "copy", "streamed")]
        self.cluster.create_topics([*topics, NewTopic("table", 1, config=compact), NewTopic("trimmed", 1)])
        self.plain(range(1000))
        self.plain(range(100), "trimmed", 1)
        admin = AdminClient(self.cluster.client_config())
        for deleted in admin.delete_records([TopicPartition("trimmed", 0, 37)]).values():
            deleted.result()
        for number in range(10):
            self.transaction(number)
        for turn in range(4):
            for key in range(50):
                self.producer.produce("table", str(turn * 50 + key), key=str(key))
            assert self.producer.flush(TIMEOUT_S) == 0
            # Exceeds segment.ms, so that the next record rolls the segment.
            time.sleep(1)
        self.producer.produce("table", "999", key="last")
        assert self.producer.flush(TIMEOUT_S) == 0
        wait_until("the table is compacted", lambda: self.cluster.read_numbers("table") == COMPACTED_VALUES)


@contextlib.contextmanager
def start_spark(directory: Path, jars: Path) -> Iterator[SparkSession]:
    settings = {
        "spark.ui.enabled": "false",
        "spark.ui.showConsoleProgress": "false",
        "spark.driver.bindAddress": "127.0.0.1",
        "spark.driver.host": "127.0.0.1",
        "spark.driver.memory": "700m",
        "spark.driver.extraJavaOptions": " ".join(JVM_OPTIONS),
        "spark.driver.extraClassPath": ":".join(
            map(str, [*jars.glob("*kafka*.jar"), *jars.glob("commons-pool2*.jar")])
        ),
        "spark.local.dir": str(directory / "spark"),
        "spark.sql.warehouse.dir": str(directory / "warehouse"),
        "spark.sql.shuffle.partitions": "2",
    }
    spark = SparkSession.builder.master("local[2]").config(map=settings).getOrCreate()
    # The JVM outlives `stop`, and PySpark has no public way to end it.
    jvm = spark.sparkContext._gateway.proc
    try:
        yield spark
    finally:
        try:
            spark.stop()
        finally:
            kill(jvm)


def numbers_of(frame: DataFrame) -> list[int]:
    return sorted(int(row.value) for row in frame.select("value").collect())


def check_batches(spark: SparkSession, source: Input) -> None:
    servers = {"kafka.bootstrap.servers": source.cluster.bootstrap}

    def load(topic: str, **options: object) -> DataFrame:
        return spark.read.format("kafka").options(subscribe=topic, **servers, **options).load()

    check("batch read", numbers_of(load("plain")), list(range(1000)))
    between = load("plain", startingTimestamp=START_MS + 3335, endingTimestamp=START_MS + 7000)
    check("timestamps inside compressed batches", numbers_of(between), list(range(334, 700)))
    late = load("plain", startingTimestamp=START_MS + 10**7, startingOffsetsByTimestampStrategy="latest")
    check("timestamp after the last record", numbers_of(late), [])
    check(
        "timestamp of a deleted record", numbers_of(load("trimmed", startingTimestamp=START_MS)), list(range(37, 100))
    )
    check("read_committed", numbers_of(load("txn", **READ_COMMITTED)), source.committed)
    check("read_uncommitted", numbers_of(load("txn")), list(range(200)))
    check("compacted topic", numbers_of(load("table", failOnDataLoss="false")), COMPACTED_VALUES)
    rows = load("plain", includeHeaders="true").select("key", "value", "headers")
    rows.write.format("kafka").options(topic="copy", **servers).save()
    copied = sorted(
        (int(row.value), int(row.headers[0].value)) for row in load("copy", includeHeaders="true").collect()
    )
    check("batch write with headers", copied, [(n, n) for n in range(1000)])


def check_streams(spark: SparkSession, source: Input) -> None:
    cluster = source.cluster
    servers = {"kafka.bootstrap.servers": cluster.bootstrap}

    def load(topic: str, **options: object) -> DataFrame:
        return (
            spark.readStream.format("kafka")
            .options(subscribe=topic, startingOffsets="earliest", **servers, **options)
            .load()
        )

    def writer(frame: DataFrame, sink: str, name: str, **options: str) -> Any:
        checkpoint = str(cluster.dir / f"{name}-checkpoint")
        return (
            frame.selectExpr("cast(value as string)")
            .writeStream.format(sink)
            .options(checkpointLocation=checkpoint, **options)
        )

    def file_writers() -> list[Any]:
        frames = {"plain": load("plain", maxOffsetsPerTrigger=600), "txn": load("txn", **READ_COMMITTED)}
        return [writer(frame, "text", name, path=str(cluster.dir / name)) for name, frame in frames.items()]

    def files() -> list[list[int]]:
        return [numbers_of(spark.read.text(str(cluster.dir / name))) for name in ("plain", "txn")]

    with source.open_transaction(10):
        for pending in file_writers():
            pending.trigger(availableNow=True).start().awaitTermination()
        check("streams stop at an open transaction", files(), [list(range(1000)), source.committed])

    source.plain(range(1000, 1500))
    writers = [*file_writers(), writer(load("plain"), "kafka", "streamed", topic="streamed", **servers)]
    queries = [pending.trigger(processingTime="1 second").start() for pending in writers]

    def catch_up() -> None:
        for query in queries:
            query.processAllAvailable()

    catch_up()
    for turn in range(2):
        cluster.crash(0)
        source.plain(range(1500 + turn * 250, 1750 + turn * 250))
        source.transaction(11 + turn)
    expected = [list(range(2000)), source.committed]

    def has_all_records() -> bool:
        catch_up()
        return all(len(actual) >= len(wanted) for actual, wanted in zip(files(), expected))

    wait_until("the streams have caught up", has_all_records)
    for query in queries:
        query.stop()
    check("streams resume from checkpoints and survive broker crashes", files(), expected)
    # Spark's Kafka sink delivers at least once.
    check("stream into a topic", sorted(set(cluster.read_numbers("streamed"))), list(range(2000)))


def run(cluster: NeighbourCluster) -> None:
    source = Input(cluster)
    source.fill()
    with start_spark(cluster.dir, Path(sys.argv[1])) as spark:
        check_batches(spark, source)
        check_streams(spark, source)


if __name__ == "__main__":
    with NeighbourCluster(config={"log.cleaner.backoff.ms": 500}) as started:
        run(started)
