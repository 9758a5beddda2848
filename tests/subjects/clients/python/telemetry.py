"""A librdkafka producer that runs long enough to push its metrics (KIP-714)."""
import sys
import time

from confluent_kafka import Producer

producer = Producer({"bootstrap.servers": sys.argv[1], "client.id": "from-librdkafka"})
for n in range(600):
    producer.produce("t", str(n).encode())
    producer.flush(1)
    time.sleep(0.1)
