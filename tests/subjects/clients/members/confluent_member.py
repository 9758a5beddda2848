"""A member of a group with confluent-kafka. confluent_member.py STRATEGY BOOTSTRAP GROUP TOPIC

STRATEGY is a classic-protocol assignor, or "consumer" for the KIP-848 protocol with server-side assignment.

Prints "assigned PARTITION..." whenever its assignment changes, and "read PARTITION OFFSET" for each processed record.
Commits after each record batch, when partitions are revoked, and when it leaves (SIGTERM).
"""

import signal
import sys
import time

from confluent_kafka import Consumer, KafkaException, TopicPartition

strategy, bootstrap, group, topic = sys.argv[1:]
is_leaving = False
owned: set[int] = set()
uncommitted: dict[int, int] = {}
"""The next offset to read, by partition."""


def leave(*_):
    global is_leaving
    is_leaving = True


def show():
    print("assigned", *sorted(owned), flush=True)


def assigned(_, partitions):
    owned.update(p.partition for p in partitions)
    show()


def commit():
    """Commits offsets. If that fails, during a rebalance or a broker outage, the next commit includes them."""
    if uncommitted:
        try:
            offsets = [TopicPartition(topic, partition, offset) for partition, offset in uncommitted.items()]
            for p in consumer.commit(offsets=offsets, asynchronous=False):
                if p.error is None:
                    del uncommitted[p.partition]
        except KafkaException as error:
            print(error, file=sys.stderr)


def revoked(_, partitions):
    """The next owner of the partitions resumes from the committed offsets."""
    for _ in range(50):
        commit()
        if not any(p.partition in uncommitted for p in partitions):
            break
        time.sleep(0.1)
    lost(_, partitions)


def lost(_, partitions):
    for p in partitions:
        owned.discard(p.partition)
        uncommitted.pop(p.partition, None)
    show()


signal.signal(signal.SIGTERM, leave)
protocol: dict[str, str | int]
if strategy == "consumer":
    protocol = {"group.protocol": "consumer"}
else:
    protocol = {"partition.assignment.strategy": strategy, "session.timeout.ms": 6000, "heartbeat.interval.ms": 500}
consumer = Consumer({
    "bootstrap.servers": bootstrap, "group.id": group, "enable.auto.commit": False, "auto.offset.reset": "earliest",
    "reconnect.backoff.max.ms": 500, **protocol,
})
consumer.subscribe([topic], on_assign=assigned, on_revoke=revoked, on_lost=lost)
while not is_leaving:
    for message in consumer.consume(20, 0.2):
        if message.error():
            print(message.error(), file=sys.stderr)
        elif (partition := message.partition()) is not None and (offset := message.offset()) is not None:
            print("read", partition, offset, flush=True)
            uncommitted[partition] = offset + 1
    commit()
consumer.close()
