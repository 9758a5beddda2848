"""Reads the records of __CruiseControlMetrics until it has seen all three metric classes, and prints one line for each: class, type,
broker, topic, partition, value."""
import struct
import sys

from confluent_kafka import Consumer

consumer = Consumer({"bootstrap.servers": sys.argv[1], "group.id": "cruise", "auto.offset.reset": "earliest"})
consumer.subscribe(["__CruiseControlMetrics"])
seen: set[int] = set()
while seen != {0, 1, 2}:
    record = consumer.poll(1)
    if record is None or record.error():
        continue
    value = record.value() or b""
    kind, version, metric, _, broker = struct.unpack(">bbbqi", value[:15])
    assert version == 0
    at, topic, partition = 15, "-", "-"
    if kind > 0:
        length, = struct.unpack(">i", value[at:at + 4])
        topic = value[at + 4:at + 4 + length].decode()
        at += 4 + length
    if kind == 2:
        partition, = struct.unpack(">i", value[at:at + 4])
        at += 4
    number, = struct.unpack(">d", value[at:])
    print(kind, metric, broker, topic, partition, number)
    if topic in ("-", "t_u"):
        seen.add(kind)
consumer.close()
