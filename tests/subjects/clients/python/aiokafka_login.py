"""Authenticates with aiokafka, like members/go/franz_login. Usage: aiokafka_login.py HOST:PORT MECHANISM USER PASSWORD [CA]"""

import asyncio
import ssl
import sys

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition
from aiokafka.errors import KafkaError

bootstrap, mechanism, user, password, *authority = sys.argv[1:]
settings = {
    "bootstrap_servers": bootstrap,
    "security_protocol": "SASL_SSL" if authority else "SASL_PLAINTEXT",
    "sasl_mechanism": mechanism,
    "sasl_plain_username": user,
    "sasl_plain_password": password,
    "ssl_context": ssl.create_default_context(cafile=authority[0]) if authority else None,
}


async def main():
    async with AIOKafkaProducer(**settings) as producer:
        sent = await producer.send_and_wait("secured", b"hello", partition=0)
    async with AIOKafkaConsumer(**settings, enable_auto_commit=False) as consumer:
        partition = TopicPartition("secured", 0)
        consumer.assign([partition])
        consumer.seek(partition, sent.offset)
        record = await asyncio.wait_for(consumer.getone(), 20)
        assert record.value == b"hello", record


# The cause of an authentication failure appears only in the log, which goes to stderr.
try:
    asyncio.run(main())
except KafkaError as error:
    sys.exit(str(error))
