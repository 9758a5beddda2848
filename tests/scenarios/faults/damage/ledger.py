"""The sweep's topics, and what the cluster has acknowledged in them."""

from dataclasses import dataclass, field
from itertools import count, product
from typing import NamedTuple

OFFSETS_TOPIC, TRANSACTIONS_TOPIC = "__consumer_offsets", "__transaction_state"
DATA_TOPICS = ("plain", "compacted", "transactional", "both")
TOPICS = (*DATA_TOPICS, OFFSETS_TOPIC, TRANSACTIONS_TOPIC)
COMPACTED_TOPICS = ("compacted", "both", OFFSETS_TOPIC, TRANSACTIONS_TOPIC)
TRANSACTIONAL_TOPICS = ("transactional", "both")


class Log(NamedTuple):
    """A partition. As a string, it is the name of its directory."""

    topic: str
    partition: int

    def __str__(self) -> str:
        return f"{self.topic}-{self.partition}"


class Record(NamedTuple):
    key: bytes | None
    value: bytes | None
    timestamp: int


def logs_of(topics: tuple[str, ...], partitions: int) -> list[Log]:
    return [Log(*each) for each in product(topics, range(partitions))]


def coordinator_key(partition: int, partitions: int) -> str:
    """Returns a group id or transactional id that Kafka's hash assigns to this partition of an internal topic."""
    names = (f"n{number}" for number in count())
    return next(name for name in names if sum(ord(char) * 31**power for power, char in enumerate(reversed(name))) % partitions == partition)


@dataclass
class Ledger:
    # The records that a `read_committed` consumer may receive, by offset.
    records: dict[Log, dict[int, Record]]
    # The offsets that a trial has destroyed on every replica. Their records may be missing.
    destroyed: dict[Log, range] = field(default_factory=dict)
    # The logs in which an open transaction hides all later records.
    blocked: set[Log] = field(default_factory=set)
    # The offsets that every group has committed, by partition of `plain`.
    group_offsets: dict[int, int] = field(default_factory=dict)
    # The producer id and epoch of each transactional id.
    producers: dict[str, tuple[int, int]] = field(default_factory=dict)

    def intact_offsets(self, log: Log) -> list[int]:
        return sorted(offset for offset in self.records[log] if offset not in self.destroyed.get(log, ()))

    def required_offsets(self, log: Log) -> set[int]:
        """Returns the intact offsets that compaction must keep."""
        offsets = set(self.intact_offsets(log))
        if log.topic in COMPACTED_TOPICS:
            offsets &= set({record.key: offset for offset, record in sorted(self.records[log].items())}.values())
        return offsets
