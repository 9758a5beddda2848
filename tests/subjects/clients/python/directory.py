"""A small data directory: `directory.py write BOOTSTRAP` fills it, `directory.py read BOOTSTRAP` prints what it holds.

tests/subjects/storage/formats has directories written this way, one for each released format.
"""

import sys
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic

# The data may be read years later, so it must not expire.
KEPT = {"retention.ms": "-1"}
COMPACTED = {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01", "segment.ms": "100"}
TOPICS = {"plain": (2, KEPT), "compacted": (1, COMPACTED), "transacted": (1, KEPT)}
PARTITIONS = [TopicPartition(name, index) for name, (count, _) in TOPICS.items() for index in range(count)]


def write(bootstrap: str) -> None:
    admin = AdminClient({"bootstrap.servers": bootstrap})
    topics = [NewTopic(name, count, 1, config=config) for name, (count, config) in TOPICS.items()]
    for created in admin.create_topics(topics).values():
        created.result(60)
    producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True, "compression.type": "lz4"})
    for number in range(10):
        for partition in range(2):
            producer.produce("plain", f"value-{number}", f"key-{number}", partition, headers={"n": str(number)})
        producer.flush(60)
    for deleted in admin.delete_records([TopicPartition("plain", 0, 3)]).values():
        deleted.result(60)
    for number in range(6):
        producer.produce("compacted", f"value-{number}", f"key-{number % 2}", 0)
        producer.flush(60)
        time.sleep(0.2)
    until_compacted(bootstrap)
    transactional = Producer({"bootstrap.servers": bootstrap, "transactional.id": "writer"})
    transactional.init_transactions(60)
    for value, end in [("committed", transactional.commit_transaction), ("aborted", transactional.abort_transaction)]:
        transactional.begin_transaction()
        transactional.produce("transacted", value, partition=0)
        transactional.flush(60)
        end(60)
    reader = consumer(bootstrap)
    reader.commit(offsets=[TopicPartition("plain", 1, 7, metadata="so far")], asynchronous=False)
    reader.close()


def until_compacted(bootstrap: str) -> None:
    for _ in range(600):
        if len(records(bootstrap, PARTITIONS[2])) < 6:
            return
        time.sleep(0.1)
    raise TimeoutError("the topic was never compacted")


def consumer(bootstrap: str) -> Consumer:
    return Consumer(
        {
            "bootstrap.servers": bootstrap,
            "group.id": "readers",
            "enable.auto.commit": False,
            "enable.partition.eof": True,
            "isolation.level": "read_committed",
        }
    )


def records(bootstrap: str, partition: TopicPartition) -> list[str]:
    reader = consumer(bootstrap)
    low, _ = reader.get_watermark_offsets(partition, 60)
    reader.assign([TopicPartition(partition.topic, partition.partition, low)])
    found = []
    for _ in range(600):
        message = reader.poll(0.1)
        if message is None:
            continue
        error = message.error()
        if error is None:
            found.append(f"{message.offset()} {(message.key() or b'-').decode()} {(message.value() or b'-').decode()}")
        elif error.name() == "_PARTITION_EOF":
            reader.close()
            return found
        else:
            raise KafkaException(error)
    raise TimeoutError(f"{partition.topic} has no end")


def read(bootstrap: str) -> None:
    for partition in PARTITIONS:
        found = records(bootstrap, partition)
        if partition.topic == "compacted":
            # The number of remaining records depends on the cleaner.
            found = sorted({record.split()[1]: record for record in found}.values())
        print(f"{partition.topic}-{partition.partition}: {', '.join(found)}")
    reader = consumer(bootstrap)
    (committed,) = reader.committed([TopicPartition("plain", 1)], 60)
    reader.close()
    print(f"readers: {committed.offset} {committed.metadata}")
    admin = AdminClient({"bootstrap.servers": bootstrap})
    topic = ConfigResource(ConfigResource.Type.TOPIC, "compacted")
    (described,) = [config.result(60) for config in admin.describe_configs([topic]).values()]
    print(f"compacted: {described['cleanup.policy'].value} {described['segment.ms'].value}")


if __name__ == "__main__":
    {"write": write, "read": read}[sys.argv[1]](sys.argv[2])
