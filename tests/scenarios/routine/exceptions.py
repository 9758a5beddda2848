"""The problems that clients also have with Apache Kafka. Each has a row under "Known client problems" in docs/clients.md.

Add one only after `SUBJECT=kafka` has shown the same failure.
"""

import re
from collections.abc import Collection
from dataclasses import dataclass


@dataclass(frozen=True)
class KnownProblem:
    # A pattern for `CLIENT.ROLE`.
    applications: str
    operations: Collection[str]
    # A pattern for the start of `KIND TEXT`.
    problem: str


RESTARTS = ("restart", "secure")
# Kafka has no maintenance mode, but its rolling restart moves the coordinators too.
COORDINATOR_MOVES = (*RESTARTS, "maintenance", "add-broker", "balance", "decommission")

KNOWN_PROBLEMS = [
    KnownProblem(r"(kafkajs|kafka-go)\..*", COORDINATOR_MOVES, "rebalanced"),
    KnownProblem(r"kafkajs\.exactly-once", COORDINATOR_MOVES, "fatal .*coordinator"),
    KnownProblem(r"kafkajs\.exactly-once", RESTARTS, "fatal .*NumberOfRetriesExceeded: Connection error"),
    KnownProblem(r"(confluent-kafka|confluent-js|rdkafka)\.rack", RESTARTS, "rebalanced"),
    # librdkafka's loops can hang with Kafka too. They have no exception, because a stopping broker stays listed to prevent that.
    KnownProblem(r"kafka-python\.exactly-once", RESTARTS, r"stalled when node \d is down"),
    KnownProblem(r"kafkajs\.rack", (*RESTARTS, "balance", "decommission"), "stalled"),
    KnownProblem(r"kafka-go\.group", ["partitions"], "stalled when the new partitions count"),
    KnownProblem(r"(java|confluent-kafka|confluent-js|rdkafka|kafka-go)\.(group|rack|exactly-once)", ["recreate"], "stalled"),
    KnownProblem(r"(confluent-kafka|confluent-js|rdkafka)\.producer|aiokafka\.exactly-once|franz-go\.(?!registry).*", ["recreate"], "stalled"),
    KnownProblem(r"kcat\.producer", ["recreate"], "fatal .*Unknown topic"),
]


def is_known(label: str, operation: str, problem: str) -> bool:
    return any(re.fullmatch(each.applications, label) and operation in each.operations and re.match(each.problem, problem) for each in KNOWN_PROBLEMS)
