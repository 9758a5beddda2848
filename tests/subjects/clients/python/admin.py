"""Sets up data for the tests of other clients.

admin.py BOOTSTRAP produce TOPIC VALUE TIMESTAMP         one record to partition 0
admin.py BOOTSTRAP commit GROUP TOPIC COUNT              commits offsets 1 to COUNT of partition 0, one after the other
admin.py BOOTSTRAP committed GROUP TOPIC                 prints "PARTITION OFFSET" for each committed offset
admin.py BOOTSTRAP fill TOPIC                            3.5 MB of every kind of batch to partition 0
admin.py BOOTSTRAP transact TOPIC                        lines of "KEY<tab>VALUE" to partition 0, no value being a tombstone, in
                                                         transactions of 500, each after one that is aborted
"""

import os
import random
import sys
from collections.abc import Callable

from confluent_kafka import (
    Consumer,
    ConsumerGroupTopicPartitions,
    Producer,
    TopicPartition,
)
from confluent_kafka.admin import AdminClient


def commit(bootstrap, group, topic, count):
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": group})
    consumer.committed([TopicPartition(topic, 0)], timeout=30)  # finds the coordinator, which a commit does not wait for
    for offset in range(1, int(count) + 1):
        consumer.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False)
    consumer.close()


def committed(bootstrap, group, topic):
    admin = AdminClient({"bootstrap.servers": bootstrap})
    offsets = admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group)])[group].result(30)
    for p in sorted(offsets.topic_partitions, key=lambda p: p.partition):
        assert p.topic == topic and p.error is None, p
        print(p.partition, p.offset)


def must_arrive(error, message):
    if error is not None:
        print(f"not delivered: {error}", file=sys.stderr)
        os._exit(1)


def produce(bootstrap, topic, value, timestamp):
    producer = Producer({"bootstrap.servers": bootstrap})
    producer.produce(topic, value, partition=0, timestamp=int(timestamp), on_delivery=must_arrive)
    assert producer.flush(30) == 0


def fill(bootstrap, topic):
    chance = random.Random(topic)
    settings = {"bootstrap.servers": bootstrap, "enable.idempotence": True, "linger.ms": 20, "batch.num.messages": 20}
    for codec in ["none", "gzip", "snappy", "lz4", "zstd"]:
        producer = Producer(settings | {"compression.type": codec})
        for i in range(300):
            value = None if i % 50 == 0 else "".join(chance.choices("abcdefghijklmnop", k=chance.randrange(5000)))
            key = None if i % 7 == 0 else f"{codec}-{i}"
            headers = {"codec": codec} if i % 3 else None
            producer.produce(topic, value, key=key, partition=0, headers=headers, timestamp=1700000000000 + i, on_delivery=must_arrive)
            producer.poll(0)
        assert producer.flush(60) == 0


def transact(bootstrap, topic):
    lines = [line.rstrip("\n").split("\t") for line in sys.stdin]
    producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": topic, "batch.num.messages": 100})
    producer.init_transactions(60)
    for start in range(0, len(lines), 500):
        for is_committed in [False, True]:
            producer.begin_transaction()
            for key, value in lines[start : start + 500]:
                producer.produce(topic, (value or None) if is_committed else "aborted", key=key, partition=0, on_delivery=must_arrive)
            producer.flush(60)
            producer.commit_transaction(60) if is_committed else producer.abort_transaction(60)


bootstrap, action, *arguments = sys.argv[1:]
actions: dict[str, Callable[..., None]] = {
    "produce": produce, "commit": commit, "committed": committed, "fill": fill, "transact": transact
}
actions[action](bootstrap, *arguments)
