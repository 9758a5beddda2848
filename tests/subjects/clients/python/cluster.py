"""Covers every kind of cluster state: `cluster.py write BOOTSTRAP` fills one, `cluster.py read BOOTSTRAP` prints it, and
`cluster.py go-on BOOTSTRAP` resumes the clients that filled it.

tests/subjects/storage/adoption has directories that Apache Kafka wrote this way. GROUP_PROTOCOL=classic makes all groups use that protocol, as Kafka 3.9 requires.
"""

import os
import sys
import time
from typing import cast

from confluent_kafka import (
    Consumer,
    KafkaError,
    KafkaException,
    Message,
    Producer,
    TopicPartition,
)
from confluent_kafka.admin import (
    AclBinding,
    AclBindingFilter,
    AclOperation,
    AclPermissionType,
    AdminClient,
    ConfigResource,
    NewTopic,
    ResourcePatternType,
    ResourceType,
    ScramCredentialInfo,
    ScramMechanism,
    UserScramCredentialUpsertion,
)

CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
# The data may be read years later, so it must not expire.
KEPT = {"retention.ms": "-1"}
COMPACTED = {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01", "segment.ms": "100"}
TOPICS = {f"codec-{codec}": (2, KEPT) for codec in CODECS} | {"compacted": (1, COMPACTED), "transacted": (1, KEPT)}
PARTITIONS = [TopicPartition(name, index) for name, (count, _) in TOPICS.items() for index in range(count)]
# Groups by their members' protocol.
GROUPS = {"classic": "readers", "consumer": "newer-readers"}
READ_SO_FAR = TopicPartition("codec-lz4", 1)


def write(bootstrap: str) -> None:
    admin = AdminClient({"bootstrap.servers": bootstrap})
    topics = [NewTopic(name, count, 1, config=config) for name, (count, config) in TOPICS.items()]
    for created in admin.create_topics([*topics, NewTopic("deleted", 3, 1)]).values():
        created.result(60)
    for deleted in admin.delete_topics(["deleted"]).values():
        deleted.result(60)
    for codec in CODECS:
        producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True, "compression.type": codec})
        for number in range(6):
            for partition in range(2):
                value = f"value-{number}" * 20
                producer.produce(f"codec-{codec}", value, f"key-{number}", partition, headers=[("n", str(number)), ("none", None)])
            producer.flush(60)
    for deleted in admin.delete_records([TopicPartition("codec-none", 0, 3)]).values():
        deleted.result(60)
    write_compacted(bootstrap)
    write_transactions(bootstrap)
    for protocol, group in GROUPS.items():
        read_on(bootstrap, protocol, group, 4)
    write_users(admin)


def write_compacted(bootstrap: str) -> None:
    producer = Producer({"bootstrap.servers": bootstrap})
    for number in range(6):
        producer.produce("compacted", f"value-{number}", f"key-{number % 2}", 0)
        producer.flush(60)
        time.sleep(0.2)
    for _ in range(600):
        if len(records(bootstrap, TopicPartition("compacted", 0))) < 6:
            return
        time.sleep(0.1)
    raise TimeoutError("the topic was never compacted")


def transactional(bootstrap: str, name: str) -> Producer:
    producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": name})
    producer.init_transactions(60)
    return producer


def write_transactions(bootstrap: str) -> None:
    producer = transactional(bootstrap, "writer")
    for value, end in [("committed", producer.commit_transaction), ("aborted", producer.abort_transaction)]:
        producer.begin_transaction()
        producer.produce("transacted", value, partition=0)
        producer.flush(60)
        end(60)
    left_open = transactional(bootstrap, "left-open")
    left_open.begin_transaction()
    left_open.produce("transacted", "open", partition=0)
    left_open.flush(60)


def write_users(admin: AdminClient) -> None:
    credential = ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 4096)
    upsertion = UserScramCredentialUpsertion("alice", credential, b"alice-secret", b"salt of alice")
    for altered in admin.alter_user_scram_credentials([upsertion]).values():
        altered.result(60)
    acl = AclBinding(
        ResourceType.TOPIC,
        "codec-",
        ResourcePatternType.PREFIXED,
        "User:alice",
        "*",
        AclOperation.READ,
        AclPermissionType.ALLOW,
    )
    for created in admin.create_acls([acl]).values():
        created.result(60)


def read_on(bootstrap: str, protocol: str, group: str, count: int) -> list[int]:
    """Consumes records from one partition as a group member, commits, and reports their offsets."""
    reader = Consumer(
        {
            "bootstrap.servers": bootstrap,
            "group.id": group,
            "group.protocol": os.environ.get("GROUP_PROTOCOL", protocol),
            "enable.auto.commit": False,
            "auto.offset.reset": "earliest",
        }
    )
    reader.subscribe([READ_SO_FAR.topic])
    read: list[int] = []
    for _ in range(600):
        message = reader.poll(0.1)
        if message is None:
            continue
        if message.error():
            raise KafkaException(message.error())
        if message.partition() == READ_SO_FAR.partition and len(read) < count:
            read.append(message.offset() or 0)
        if len(read) == count:
            next_one = TopicPartition(READ_SO_FAR.topic, READ_SO_FAR.partition, read[-1] + 1, metadata="so far")
            reader.commit(offsets=[next_one], asynchronous=False)
            reader.close()
            return read
    raise TimeoutError(f"{group} has read {read} only")


def text(message: Message) -> str:
    given = cast(list[tuple[str, bytes | None]], message.headers() or [])
    headers = "".join(f" {name}={value and value.decode()}" for name, value in given)
    key, value = ((part or b"-").decode() for part in (message.key(), message.value()))
    return f"{message.offset()} {key} {value[:9]}({len(value)}){headers}"


def first_offset(reader: Consumer, partition: TopicPartition) -> int:
    """Retries while leadership moves, as it does shortly after a cluster starts."""
    for _ in range(60):
        try:
            return cast(tuple[int, int], reader.get_watermark_offsets(partition, 60))[0]
        except KafkaException as error:
            if not cast(KafkaError, error.args[0]).retriable():
                raise
            time.sleep(0.5)
    raise TimeoutError(f"{partition.topic} has no leader")


def records(bootstrap: str, partition: TopicPartition) -> list[str]:
    reader = Consumer(
        {
            "bootstrap.servers": bootstrap,
            "group.id": "nobody",
            "enable.auto.commit": False,
            "enable.partition.eof": True,
            "isolation.level": "read_committed",
        }
    )
    low = first_offset(reader, partition)
    reader.assign([TopicPartition(partition.topic, partition.partition, low)])
    found: list[str] = []
    for _ in range(600):
        message = reader.poll(0.1)
        if message is None:
            continue
        error = message.error()
        if error is None:
            found.append(text(message))
        elif error.name() == "_PARTITION_EOF":
            reader.close()
            return found
        else:
            raise KafkaException(error)
    raise TimeoutError(f"{partition.topic} has no end")


def read(bootstrap: str) -> None:
    for partition in PARTITIONS:
        print(f"{partition.topic}-{partition.partition}")
        found = records(bootstrap, partition)
        if partition.topic == "compacted":
            # The number of remaining records depends on the cleaner.
            found = sorted({record.split()[1]: record for record in found}.values())
        for record in found:
            print(f"  {record}")
    admin = AdminClient({"bootstrap.servers": bootstrap})
    print("topics:", *sorted(topic for topic in admin.list_topics(timeout=60).topics if not topic.startswith("__")))
    for group in GROUPS.values():
        reader = Consumer({"bootstrap.servers": bootstrap, "group.id": group})
        (committed,) = reader.committed([READ_SO_FAR], 60)
        reader.close()
        print(f"{group}: {committed.offset} {committed.metadata}")
    (described,) = admin.describe_configs([ConfigResource(ConfigResource.Type.TOPIC, "compacted")]).values()
    config = described.result(60)
    print(f"compacted: {config['cleanup.policy'].value} {config['segment.ms'].value}")
    credential = admin.describe_user_scram_credentials(["alice"])["alice"].result(60)  # type: ignore[index]
    print("alice:", *(f"{info.mechanism.name} {info.iterations}" for info in credential.scram_credential_infos))
    anybody = (ResourceType.ANY, None, ResourcePatternType.ANY, None, None, AclOperation.ANY, AclPermissionType.ANY)
    every = AclBindingFilter(*anybody)  # type: ignore[arg-type]
    for acl in admin.describe_acls(every).result(60):
        print(f"{acl.principal} may {acl.operation.name} {acl.restype.name} {acl.name}*")


def go_on(bootstrap: str) -> None:
    for protocol, group in GROUPS.items():
        print(f"{group} reads on at {read_on(bootstrap, protocol, group, 1)}")
    for name in ["writer", "left-open"]:
        producer = transactional(bootstrap, name)
        producer.begin_transaction()
        producer.produce("transacted", f"{name} goes on", partition=0)
        producer.commit_transaction(60)
    # The offsets depend on when the open transaction was aborted.
    print(*(record.split(" ", 1)[1] for record in records(bootstrap, TopicPartition("transacted", 0))), sep="\n")
    admin = AdminClient({"bootstrap.servers": bootstrap})
    for created in admin.create_topics([NewTopic("new", 2, 1)]).values():
        created.result(60)
    producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True})
    producer.produce("new", "first", partition=1)
    producer.flush(60)
    print("new:", *records(bootstrap, TopicPartition("new", 1)))


if __name__ == "__main__":
    {"write": write, "read": read, "go-on": go_on}[sys.argv[1]](sys.argv[2])
