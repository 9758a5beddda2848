"""kafka-python, which guesses the broker's release from its request versions. `../__main__.py` describes the arguments and the output."""

import sys

from kafka import KafkaConsumer, KafkaProducer

bootstrap, name, count = sys.argv[1:]
producer = KafkaProducer(bootstrap_servers=bootstrap)
for number in range(int(count)):
    producer.send(name, key=b"%d" % number, value=b"value").get()
consumer = KafkaConsumer(name, bootstrap_servers=bootstrap, group_id=name, auto_offset_reset="earliest", enable_auto_commit=False)
for record in consumer:
    print("read", record.offset)
    consumer.commit()
