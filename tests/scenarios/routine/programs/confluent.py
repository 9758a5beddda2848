"""The applications of confluent-kafka."""

import os
from functools import partial

from confluent_kafka import Consumer, KafkaException, Producer, ShareConsumer

from .common import CA, KEYS, LIBRDKAFKA, PASSWORD, RACK, USER, play, report, rounds


def report_error(name, error):
    report("fatal" if error.fatal() else "error", name, error)


def report_record(name, error, record):
    if error:
        report_error(name, error)
    else:
        report("progress", name, record.partition(), record.value())


def produce(name, topic="output", settings=None, flush_timeout_s=-1):
    producer = Producer(LIBRDKAFKA | (settings or {"enable.idempotence": True}))
    for value in rounds():
        try:
            for key in KEYS:
                producer.produce(topic, value, key, on_delivery=partial(report_record, name))
        except KafkaException as error:
            report_error(name, error.args[0])
        if producer.flush(flush_timeout_s):
            return


def feed(name):
    """Writes the consumers' input. This producer is part of the harness, and retries quickly so that it adds little to their pauses."""
    backoffs = {f"{kind}.backoff{bound}.ms": ms for kind in ("retry", "reconnect") for bound, ms in (("", 20), (".max", 100))}
    # librdkafka can stall when its topic is recreated, which would leave every consumer without input.
    while True:
        produce(name, "input", backoffs | {"topic.metadata.refresh.interval.ms": 1000}, flush_timeout_s=15)
        report("error", name, "the producer has stalled, and is replaced")


def subscribe(name, settings):
    consumer = Consumer(LIBRDKAFKA | {"group.id": name} | settings)
    consumer.subscribe(["input"], on_assign=lambda *_: report("assigned", name))
    return consumer


def consume(settings, name):
    consumer = subscribe(name, settings)
    while True:
        if (record := consumer.poll(1)) is not None:
            report_record(name, record.error(), record)


def retry(name, call, *arguments):
    while True:
        try:
            return call(*arguments)
        except KafkaException as error:
            if not error.args[0].retriable():
                raise
            report("error", name, error)


def commit(name, producer, consumer, records):
    """Returns whether the transaction was committed."""
    producer.begin_transaction()
    try:
        for record in records:
            producer.produce("output", record.value(), record.key())
        retry(name, producer.send_offsets_to_transaction, consumer.position(consumer.assignment()), consumer.consumer_group_metadata())
        retry(name, producer.commit_transaction)
    except KafkaException as error:
        if error.args[0].fatal():
            raise
        report("error", name, error)
        retry(name, producer.abort_transaction)
        return False
    return True


def transact(name):
    producer = Producer(LIBRDKAFKA | {"transactional.id": name})
    retry(name, producer.init_transactions)
    consumer, records = subscribe(name, {"enable.auto.commit": False}), []
    for _ in rounds():
        for record in consumer.consume(1000, 0.01):
            if record.error():
                report_error(name, record.error())
            else:
                records.append(record)
        if records and commit(name, producer, consumer, records):
            for record in records:
                report_record(name, None, record)
            records.clear()


def work(name):
    consumer = ShareConsumer(LIBRDKAFKA | {"group.id": name})
    consumer.subscribe(["input"])
    while True:
        try:
            for record in consumer.poll(1):
                report_record(name, record.error(), record)
        except KafkaException as error:
            report_error(name, error.args[0])


def register(name):
    from confluent_kafka.schema_registry import Schema, SchemaRegistryClient

    security = {"ssl.ca.location": CA, "basic.auth.user.info": f"{USER}:{PASSWORD}"} if CA else {}
    client = SchemaRegistryClient({"url": os.environ["ROUTINE_REGISTRIES"], **security})
    for value in rounds(1):
        client.register_schema(f"{name}-{value.decode()}-value", Schema('"long"', "AVRO"))
        report("progress", name, 0, value)


play(
    {
        "feeder": feed,
        "producer": produce,
        "group": partial(consume, {}),
        "rack": partial(consume, {"client.rack": RACK}),
        "exactly-once": transact,
        "queue": work,
        "registry": register,
    }
)
