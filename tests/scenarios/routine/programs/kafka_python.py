"""The applications of kafka-python."""

import logging
from functools import partial

from kafka import ConsumerRebalanceListener, KafkaConsumer, KafkaProducer
from kafka.errors import KafkaError
from kafka.structs import OffsetAndMetadata

from .common import BOOTSTRAP, CA, KEYS, PASSWORD, RACK, USER, play, report, rounds

CONNECTION: dict[str, object] = {"bootstrap_servers": BOOTSTRAP.split(",")}
if CA:
    CONNECTION.update(security_protocol="SASL_SSL", ssl_cafile=CA)
    CONNECTION.update(sasl_mechanism="SCRAM-SHA-512", sasl_plain_username=USER, sasl_plain_password=PASSWORD)
# The long poll and `partitions_for_topic` are the workaround in docs/clients.md.
POLL_MS = 60_000


class Listener(ConsumerRebalanceListener):
    def __init__(self, name):
        self.name = name

    def on_partitions_assigned(self, assigned):
        report("assigned", self.name)

    def on_partitions_revoked(self, revoked):
        pass


def produce(name):
    producer = KafkaProducer(**CONNECTION, enable_idempotence=True)
    for value in rounds():
        for future in [producer.send("output", value, key) for key in KEYS]:
            try:
                report("progress", name, future.get().partition, value)
            except KafkaError as error:
                report("error", name, repr(error))


def subscribe(name, **settings):
    consumer = KafkaConsumer(**CONNECTION, group_id=name, **settings)
    consumer.subscribe(["input"], listener=Listener(name))
    consumer.partitions_for_topic("input")
    return consumer


def consume(name, **settings):
    consumer = subscribe(name, **settings)
    while True:
        for records in consumer.poll(POLL_MS).values():
            report("progress", name, records[-1].partition, records[-1].value)


def transact(name):
    producer = KafkaProducer(**CONNECTION, transactional_id=name)
    producer.init_transactions()
    consumer, records = subscribe(name, enable_auto_commit=False, isolation_level="read_committed"), []
    for _ in rounds():
        records += [(partition, record) for partition, batch in consumer.poll(POLL_MS).items() for record in batch]
        if not records:
            continue
        producer.begin_transaction()
        try:
            for _, record in records:
                producer.send("output", record.value, record.key)
            offsets = {partition: OffsetAndMetadata(record.offset + 1, "", -1) for partition, record in records}
            producer.send_offsets_to_transaction(offsets, consumer.group_metadata())
            producer.commit_transaction()
        except KafkaError as error:
            report("error", name, repr(error))
            producer.abort_transaction()  # Raises if the error was fatal.
            continue
        for _, record in records:
            report("progress", name, record.partition, record.value)
        records.clear()


logging.basicConfig(level=logging.INFO)
play({"producer": produce, "group": consume, "rack": partial(consume, client_rack=RACK), "exactly-once": transact})
