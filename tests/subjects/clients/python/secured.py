"""confluent-kafka (librdkafka) with the given configuration.

secured.py user NAME PASSWORD KEY=VALUE...   gives a user both SCRAM passwords
secured.py talk KEY=VALUE...                 sends a record and reads it back; on failure, prints librdkafka's error and exits with 1
secured.py read TOPIC TEXT... KEY=VALUE...   prints the records of partition 0, until each TEXT has appeared
"""

import sys
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import (
    AdminClient,
    NewTopic,
    ScramCredentialInfo,
    ScramMechanism,
    UserScramCredentialUpsertion,
)

TOPIC = "secured"
errors: list[str] = []


def add_user(config, name, password):
    admin = AdminClient(config)
    for mechanism in (ScramMechanism.SCRAM_SHA_256, ScramMechanism.SCRAM_SHA_512):
        info = ScramCredentialInfo(mechanism, 4096)
        asked = admin.alter_user_scram_credentials([UserScramCredentialUpsertion(name, info, password.encode())])
        asked[name].result(30)


def talk(config):
    config |= {"error_cb": lambda error: errors.append(error.str())}
    producer = Producer(config)
    admin = AdminClient(config)
    deadline = time.monotonic() + 20
    while not errors:
        try:
            if TOPIC in admin.list_topics(timeout=1).topics:
                break
            admin.create_topics([NewTopic(TOPIC, 1, 1)])[TOPIC].result(10)
        except KafkaException as error:
            if time.monotonic() > deadline:
                sys.exit(str(error))
        producer.poll(0)
    if errors:
        sys.exit("\n".join(errors))
    offsets = []
    producer.produce(TOPIC, b"hello", on_delivery=lambda error, message: offsets.append(error or message.offset()))
    assert producer.flush(20) == 0, errors
    consumer = Consumer(config | {"group.id": "secured"})
    consumer.assign([TopicPartition(TOPIC, 0, offsets[0])])
    message = consumer.poll(20)
    assert message is not None and message.value() == b"hello", (message, errors)
    consumer.close()


def read(topic, texts, config):
    consumer = Consumer(config | {"group.id": "secured", "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, 0)])
    while texts:
        message = consumer.poll(30)
        if message is None or message.error():
            sys.exit(f"{message and message.error()}; not found: {texts}")
        value = message.value().decode()
        print(value)
        texts = [text for text in texts if text not in value]
    consumer.close()


def settings(pairs):
    return dict(pair.split("=", 1) for pair in pairs if "=" in pair)


if sys.argv[1] == "user":
    add_user(settings(sys.argv[4:]), *sys.argv[2:4])
elif sys.argv[1] == "read":
    read(sys.argv[2], [text for text in sys.argv[3:] if "=" not in text], settings(sys.argv[3:]))
else:
    talk(settings(sys.argv[2:]))
