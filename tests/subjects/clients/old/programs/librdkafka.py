"""librdkafka, which finds a new group's start with ListOffsets 0. `../__main__.py` describes the arguments and the output."""

import sys

from confluent_kafka import Consumer, Producer

bootstrap, name, count = sys.argv[1:]
producer = Producer({"bootstrap.servers": bootstrap})
for number in range(int(count)):
    producer.produce(name, key=b"%d" % number, value=b"value")
producer.flush()
consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": name, "auto.offset.reset": "earliest", "enable.auto.commit": False})
consumer.subscribe([name])
while True:
    record = consumer.poll(1)
    if record is not None:
        assert record.error() is None, record.error()
        print("read", record.offset())
        consumer.commit(asynchronous=False)
