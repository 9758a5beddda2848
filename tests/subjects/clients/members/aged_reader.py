"""Reads aged topics with a Python client. aged_reader.py CLIENT BOOTSTRAP CONSUMER...      (see ../aged/programs.py)"""

import asyncio
import os
import sys
import threading
import traceback

EARLIEST = -2
client, bootstrap, *consumers = sys.argv[1:]


def report(*words):
    """Prints a line with one write, because all threads share the output."""
    os.write(1, f"{' '.join(map(str, words))}\n".encode())


def report_record(name, topic, offset, key, value):
    report("record", name, topic, offset, key.decode(), "NULL" if value is None else value.decode())


def report_messages(name, messages):
    for message in messages:
        assert not message.error(), message.error()
        report_record(name, message.topic(), message.offset(), message.key(), message.value())


def confluent(name, isolation, offsets):
    from confluent_kafka import Consumer, TopicPartition

    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": name, "isolation.level": isolation})
    partitions = [TopicPartition(topic, 0, offset) for topic, offset in offsets.items()]
    consumer.assign(partitions)
    while True:
        while (message := consumer.poll(0.2)) is not None:
            report_messages(name, [message])
        for partition in consumer.position(partitions):
            report("position", name, partition.topic, partition.offset)


def confluent_share(name, _isolation, offsets):
    from confluent_kafka import ShareConsumer

    consumer = ShareConsumer({"bootstrap.servers": bootstrap, "group.id": name})
    consumer.subscribe(list(offsets))
    while True:
        report_messages(name, consumer.poll(0.5))


def kafka_python(name, isolation, offsets):
    from kafka import KafkaConsumer, TopicPartition

    consumer = KafkaConsumer(bootstrap_servers=bootstrap, isolation_level=isolation, auto_offset_reset="earliest")
    assign(consumer, {TopicPartition(topic, 0): offset for topic, offset in offsets.items()})
    while True:
        report_batches(name, consumer.poll(timeout_ms=500))
        for partition in consumer.assignment():
            report("position", name, partition.topic, consumer.position(partition))


async def aiokafka(name, isolation, offsets):
    from aiokafka import AIOKafkaConsumer, TopicPartition

    async with AIOKafkaConsumer(bootstrap_servers=bootstrap, isolation_level=isolation, auto_offset_reset="earliest") as consumer:
        assign(consumer, {TopicPartition(topic, 0): offset for topic, offset in offsets.items()})
        while True:
            report_batches(name, await consumer.getmany(timeout_ms=500))
            for partition in consumer.assignment():
                report("position", name, partition.topic, await consumer.position(partition))


def assign(consumer, offsets):
    consumer.assign(list(offsets))
    for partition, offset in offsets.items():
        if offset != EARLIEST:
            consumer.seek(partition, offset)


def report_batches(name, batches):
    for records in batches.values():
        for record in records:
            report_record(name, record.topic, record.offset, record.key, record.value)


def exit_on_error(failure):
    traceback.print_exception(failure.exc_value)
    os._exit(1)


READERS = {
    "confluent-kafka": confluent,
    "confluent-kafka-share": confluent_share,
    "kafka-python": kafka_python,
    "aiokafka": lambda *consumer: asyncio.run(aiokafka(*consumer)),
}


def read(consumer):
    name, isolation, *starts = consumer.split(",")
    READERS[client](name, isolation, {topic: int(offset) for topic, offset in (start.split(":") for start in starts)})


threading.excepthook = exit_on_error
for each in consumers:
    threading.Thread(target=read, args=[each]).start()
threading.Event().wait()
