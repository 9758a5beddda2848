"""The applications of aiokafka."""

import asyncio
import ssl

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, ConsumerRebalanceListener
from aiokafka.errors import KafkaError

from .common import (
    BOOTSTRAP,
    CA,
    INTERVAL_S,
    KEYS,
    PASSWORD,
    RACK,
    USER,
    now,
    play,
    report,
)

CONNECTION: dict[str, object] = {"bootstrap_servers": BOOTSTRAP.split(",")}
if CA:
    CONNECTION.update(security_protocol="SASL_SSL", ssl_context=ssl.create_default_context(cafile=CA))
    CONNECTION.update(sasl_mechanism="SCRAM-SHA-512", sasl_plain_username=USER, sasl_plain_password=PASSWORD)


class Listener(ConsumerRebalanceListener):
    def __init__(self, name):
        self.name = name

    def on_partitions_assigned(self, assigned):
        report("assigned", self.name)

    def on_partitions_revoked(self, revoked):
        pass


async def produce(name):
    producer = AIOKafkaProducer(**CONNECTION, enable_idempotence=True)
    await producer.start()
    while True:
        value = now()
        for future in [await producer.send("output", value, key) for key in KEYS]:
            try:
                report("progress", name, (await future).partition, value)
            except KafkaError as error:
                report("error", name, repr(error))
        await asyncio.sleep(INTERVAL_S)


async def subscribe(name, **settings):
    consumer = AIOKafkaConsumer(**CONNECTION, group_id=name, **settings)
    consumer.subscribe(["input"], listener=Listener(name))
    await consumer.start()
    return consumer


async def consume(name, **settings):
    async for record in await subscribe(name, **settings):
        report("progress", name, record.partition, record.value)


async def transact(name):
    producer = AIOKafkaProducer(**CONNECTION, transactional_id=name)
    await producer.start()
    consumer, records = await subscribe(name, enable_auto_commit=False, isolation_level="read_committed"), []
    while True:
        await asyncio.sleep(INTERVAL_S)
        records += [(partition, record) for partition, batch in (await consumer.getmany(timeout_ms=1000)).items() for record in batch]
        if not records:
            continue
        await producer.begin_transaction()
        try:
            futures = [await producer.send("output", record.value, record.key) for _, record in records]
            await producer.send_offsets_to_transaction({partition: record.offset + 1 for partition, record in records}, name)
            await asyncio.gather(*futures)
            await producer.commit_transaction()
        except KafkaError as error:
            report("error", name, repr(error))
            await producer.abort_transaction()  # Raises if the error was fatal.
            continue
        for _, record in records:
            report("progress", name, record.partition, record.value)
        records.clear()


play(
    {
        "producer": lambda name: asyncio.run(produce(name)),
        "group": lambda name: asyncio.run(consume(name)),
        "rack": lambda name: asyncio.run(consume(name, client_rack=RACK)),
        "exactly-once": lambda name: asyncio.run(transact(name)),
    }
)
