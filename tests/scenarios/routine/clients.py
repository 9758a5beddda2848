"""The clients under test, and the roles that each can play."""

import sys
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from tests.subjects.clients.aged.programs import CACHE

PROGRAMS = Path(__file__).resolve().with_name("programs")
GO, RUST = CACHE / "go/bin/routine", CACHE / "rust/debug/routine"
COMMON_ROLES = ("producer", "group", "rack", "exactly-once")


@dataclass(frozen=True)
class Client:
    command: Sequence[str | Path]
    roles: Sequence[str] = COMMON_ROLES
    # tests/install.sh builds the Rust clients without TLS.
    has_tls: bool = True
    discovers_partitions: bool = True


def python(module: str) -> list[str]:
    return [sys.executable, "-B", "-m", f"tests.scenarios.routine.programs.{module}"]


FEEDER = {"harness": Client(python("confluent"), ["feeder"])}
CLIENTS = {
    "java": Client(["kafka-run-class.sh", PROGRAMS / "Applications.java"], [*COMMON_ROLES, "queue"]),
    "confluent-kafka": Client(python("confluent"), [*COMMON_ROLES, "queue", "registry"]),
    "aiokafka": Client(python("aio")),
    "kafka-python": Client(python("kafka_python")),
    "franz-go": Client([GO, "franz-go"], [*COMMON_ROLES, "queue", "registry"]),
    "sarama": Client([GO, "sarama"]),
    "kafka-go": Client([GO, "kafka-go"], ["producer", "group"]),
    "kafkajs": Client(["node", PROGRAMS / "applications.js", "kafkajs"]),
    "confluent-js": Client(["node", PROGRAMS / "applications.js", "confluent-js"]),
    "rdkafka": Client([RUST, "rdkafka"], has_tls=False),
    "rskafka": Client([RUST, "rskafka"], ["producer", "reader"], has_tls=False, discovers_partitions=False),
    "kcat": Client(python("kcat"), ["producer", "group", "rack"]),
    "group-tool": Client(python("group_tool"), ["ottla", "kafka"]),
}
# The roles without partitions. They report their progress as that of partition 0.
UNPARTITIONED_ROLES = ("registry", "ottla", "kafka")
