"""Produces at a fixed rate, or consumes in a group, until its input ends. Prints one line for each record and each error.

timed.py produce BOOTSTRAP TOPIC RECORDS_PER_SECOND     "PARTITION OFFSET KEY MICROSECONDS" for each acknowledgement
timed.py consume BOOTSTRAP TOPIC                        "PARTITION OFFSET KEY 0" for each record with a key

An error that an application would have to handle is printed as "error TEXT".
"""

import select
import sys
import time

from confluent_kafka import (
    Consumer,
    KafkaError,
    KafkaException,
    Message,
    Producer,
    TopicPartition,
)

VALUE = b"x" * 1000


def is_running() -> bool:
    return not select.select([sys.stdin], [], [], 0)[0]


def report(error: KafkaError | None, message: Message) -> None:
    if error is not None:
        print("error", error)
    elif key := message.key():
        print(message.partition(), message.offset(), int(key), round((message.latency() or 0) * 1e6))


def committed(error: KafkaError | None, _partitions: list[TopicPartition]) -> None:
    # The client retries a commit that met a moving coordinator, and has nothing to commit while no records arrive.
    if error is not None and error.code() != KafkaError._NO_OFFSET:
        print("error in a commit:", error)


def produce(bootstrap: str, topic: str, rate: str) -> None:
    settings = {"enable.idempotence": True, "linger.ms": 1, "partitioner": "murmur2", "message.timeout.ms": 30000}
    producer = Producer({"bootstrap.servers": bootstrap} | settings)
    started, number = time.monotonic(), 0
    while is_running():
        # Records are sent on schedule even while the cluster stalls, so a stall counts in the latency of all of them.
        while number < (time.monotonic() - started) * int(rate):
            producer.produce(topic, VALUE, str(number), on_delivery=report)
            number += 1
        producer.poll(0.001)
        sys.stdout.flush()
    if unsent := producer.flush(60):
        print("error", unsent, "records were not acknowledged")


def consume(bootstrap: str, topic: str) -> None:
    settings = {"group.id": "timed", "auto.offset.reset": "earliest", "auto.commit.interval.ms": 200, "on_commit": committed}
    consumer = Consumer({"bootstrap.servers": bootstrap, "check.crcs": True} | settings)
    consumer.subscribe([topic])
    while is_running():
        for message in consumer.consume(1000, 0.1):
            report(message.error(), message)
        sys.stdout.flush()
    consumer.close()


try:
    (produce if sys.argv[1] == "produce" else consume)(*sys.argv[2:])
except KafkaException as fatal:
    print("error", fatal)
