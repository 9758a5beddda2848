"""A share group member that uses confluent-kafka. Usage: queue_worker.py BOOTSTRAP GROUP TOPIC COUNT

Releases the value `bad` and accepts any other. Prints "OFFSET DELIVERIES AGE_MS POLLED" for each of COUNT deliveries.
"""

import sys
import time

from confluent_kafka import AcknowledgeType, ShareConsumer

bootstrap, group, topic, count = sys.argv[1:]
left = int(count)
with ShareConsumer({"bootstrap.servers": bootstrap, "group.id": group, "share.acknowledgement.mode": "explicit"}) as consumer:
    consumer.subscribe([topic])
    while left > 0:
        records = consumer.poll(0.2)
        for record in records:
            age_ms = int(time.time() * 1000) - record.timestamp()[1]
            print(record.offset(), record.delivery_count(), age_ms, len(records), flush=True)
            consumer.acknowledge(record, AcknowledgeType.RELEASE if record.value() == b"bad" else AcknowledgeType.ACCEPT)
        consumer.commit_sync()
        left -= len(records)
