"""A real Kafka-compatible broker for tests.

with Broker(topics={"orders": 3}) as broker:
    producer = Producer({"bootstrap.servers": broker.bootstrap_servers})
"""

from ._broker import BINARY, Broker, BrokerError

__all__ = ["BINARY", "Broker", "BrokerError"]
