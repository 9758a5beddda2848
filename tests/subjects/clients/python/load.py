"""Produces and consumes continuously, while opening new connections. Exits with 1 at the first error that librdkafka reports.

load.py SECONDS KEY=VALUE...      prints how many records came back, each once and in order
"""

import sys
import time
from typing import Any

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

TOPIC = "load"
errors: list[str] = []


def note(error, *_):
    if error is not None:
        errors.append(str(error))


config: dict[str, Any] = dict(pair.split("=", 1) for pair in sys.argv[2:])
config["error_cb"] = note
admin = AdminClient(config)
admin.create_topics([NewTopic(TOPIC, 1, 1)])[TOPIC].result(20)
producer = Producer(config | {"linger.ms": 1})
consumer = Consumer(config | {"group.id": TOPIC})
consumer.assign([TopicPartition(TOPIC, 0, 0)])
deadline = time.monotonic() + float(sys.argv[1])
sent = 0
read: list[int] = []
while not errors and (time.monotonic() < deadline or len(read) < sent):
    if time.monotonic() < deadline:
        for number in range(sent + 1, sent + 51):
            producer.produce(TOPIC, str(number), partition=0, on_delivery=note)
        sent += 50
        AdminClient(config).list_topics(timeout=20)
    producer.poll(0)
    for message in consumer.consume(1000, 0.02):
        note(message.error())
        read.append(int(message.value() or 0))
    if time.monotonic() > deadline + 60:
        errors.append(f"{len(read)} of {sent} records came back")
consumer.close()
if errors:
    sys.exit("\n".join(errors))
assert read == list(range(1, sent + 1))
print(sent)
