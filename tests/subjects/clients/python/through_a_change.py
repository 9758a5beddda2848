"""Clients that keep running while their brokers are replaced: through_a_change.py BOOTSTRAP REPLICAS DIR.

They start a transaction, an idempotent producer and a group, create DIR/ready, wait for DIR/changed, and continue. Prints what
can be read at the end.
"""

import sys
import time
from pathlib import Path

from confluent_kafka import Consumer, KafkaException, Message, Producer
from confluent_kafka.admin import AdminClient, NewTopic

bootstrap, replicas, place = sys.argv[1], int(sys.argv[2]), Path(sys.argv[3])
common: dict[str, str | int | float | bool] = {"bootstrap.servers": bootstrap, "reconnect.backoff.max.ms": 200, "enable.metrics.push": False, "log_level": 0}
BEFORE, AFTER = range(10), range(10, 20)


def made(error: object, _: Message) -> None:
    assert error is None, error


def write(producer: Producer, numbers: range) -> None:
    for number in numbers:
        producer.produce("sequence", str(number), partition=0, on_delivery=made)
        producer.flush(60)


def read(reader: Consumer, count: int) -> list[str]:
    found: list[str] = []
    deadline = time.monotonic() + 90
    while len(found) < count and time.monotonic() < deadline:
        message = reader.poll(0.2)
        if message is None:
            continue
        error = message.error()
        if error is None:
            found.append((message.value() or b"").decode())
        elif error.fatal():
            raise KafkaException(error)
    reader.commit(asynchronous=False)
    return found


admin = AdminClient(common)
for created in admin.create_topics([NewTopic(name, 1, replicas) for name in ["sequence", "transacted"]]).values():
    created.result(60)
idempotent = Producer(common | {"enable.idempotence": True})
transactional = Producer(common | {"transactional.id": "t", "transaction.timeout.ms": 300000})
group = common | {"group.id": "g", "auto.offset.reset": "earliest", "enable.auto.commit": False}
member = Consumer(group)
member.subscribe(["sequence"])
write(idempotent, BEFORE)
transactional.init_transactions(60)
transactional.begin_transaction()
transactional.produce("transacted", "before", partition=0, on_delivery=made)
transactional.flush(60)
print("before:", *read(member, len(BEFORE)))
(place / "ready").touch()
while not (place / "changed").exists():
    time.sleep(0.1)
write(idempotent, AFTER)
transactional.produce("transacted", "after", partition=0, on_delivery=made)
transactional.commit_transaction(60)
print("after:", *read(member, len(AFTER)))
member.close()
committed = Consumer(group | {"group.id": "h", "isolation.level": "read_committed"})
committed.subscribe(["transacted"])
print("transacted:", *read(committed, 2))
committed.close()
