"""The clients under test. Each exception is explained under "Known client problems" in docs/clients.md."""

from collections.abc import Collection
from dataclasses import dataclass
from typing import Literal

from .commands import (
    Launcher,
    console_consumer,
    go,
    java,
    kcat,
    mirror_maker,
    node,
    python,
    rust,
)

COMMITTED, UNCOMMITTED = "read_committed", "read_uncommitted"
WITH_MARKERS = ["marker-last", "transactions", "tiered-transactions"]


@dataclass(frozen=True)
class Client:
    launch: Launcher
    # A `table` reader prints only the newest value of each key. Only a `log` reader prints in offset order.
    kind: Literal["log", "share", "table"] = "log"
    isolations: Collection[str] = (COMMITTED, UNCOMMITTED)
    seeks: bool = True
    has_position: bool = True
    # The client's default for the time that a fetch waits for records.
    fetch_wait_s: float = 0.5
    # The client delivers markers and aborted records at both isolation levels.
    ignores_transactions: bool = False
    unreadable_topics: Collection[str] = ()


CLIENTS = {
    "java": Client(java("AgedReader.java")),
    "confluent-kafka": Client(python("confluent-kafka")),
    "aiokafka": Client(python("aiokafka")),
    "kafka-python": Client(python("kafka-python")),
    "kafkajs": Client(node("kafkajs"), fetch_wait_s=5, unreadable_topics=["all-codecs"]),
    "confluent-js": Client(node("confluent-js"), unreadable_topics=["all-codecs"]),
    "franz-go": Client(go("franz-go"), fetch_wait_s=5, has_position=False),
    "sarama": Client(go("sarama"), has_position=False),
    "kafka-go": Client(go("kafka-go"), fetch_wait_s=9, has_position=False, ignores_transactions=True),
    "rdkafka": Client(rust("rdkafka")),
    "rskafka": Client(rust("rskafka"), isolations=[COMMITTED], has_position=False, unreadable_topics=WITH_MARKERS),
    "kcat": Client(kcat),
    "confluent-kafka-share": Client(python("confluent-kafka-share"), "share", seeks=False, has_position=False),
    "franz-go-share": Client(go("franz-go-share"), "share", seeks=False, has_position=False),
}

WIDE_CLIENTS = {
    "streams": Client(java("AgedTables.java"), "table", isolations=[COMMITTED], seeks=False, has_position=False),
    "mirror-maker": Client(mirror_maker, seeks=False, has_position=False),
    "console-consumer": Client(console_consumer, isolations=[COMMITTED], seeks=False, has_position=False),
}
