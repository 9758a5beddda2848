"""A librdkafka producer with default settings. Whatever the library prints goes to stderr."""
import sys

from confluent_kafka import Producer

producer = Producer({"bootstrap.servers": sys.argv[1]})
producer.produce("t", b"x")
assert producer.flush(60) == 0
producer.poll(1)
