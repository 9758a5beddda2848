"""The sweep's single requests. Each is offered to the brokers in turn, and returns None or False if none of them accepts it."""

import struct
from collections.abc import Iterator

from tests.support import wire
from tests.support.nodes import Cluster

from .ledger import Log

LIST_OFFSETS, OFFSET_COMMIT, OFFSET_FETCH, DELETE_RECORDS, INIT_PRODUCER_ID, ELECT_LEADERS = 2, 8, 9, 21, 22, 43
EARLIEST = -2
TIMEOUT_SECONDS = 10


def responses(cluster: Cluster, key: int, version: int, body: bytes) -> Iterator[wire.Response]:
    for node in cluster.brokers:
        if response := wire.call(cluster.broker_address(node), key, version, body, TIMEOUT_SECONDS):
            yield response


def one_partition(log: Log, fields: bytes) -> bytes:
    return wire.array([wire.string(log.topic) + wire.array([struct.pack(">i", log.partition) + fields])])


def has_succeeded(response: wire.Response) -> bool:
    """Checks a response whose last field is its error code."""
    return response.frame.endswith(b"\0\0")


def list_offset(cluster: Cluster, log: Log, timestamp: int) -> int | None:
    for response in responses(cluster, LIST_OFFSETS, 1, struct.pack(">i", -1) + one_partition(log, struct.pack(">q", timestamp))):
        response.take("i"), response.string(), response.take("ii")
        error, _, offset = response.take("hqq")
        if not error:
            return offset
    return None


def commit_offset(cluster: Cluster, group: str, log: Log, offset: int) -> bool:
    no_member = struct.pack(">ihq", -1, 0, -1)  # generation, member id, retention time
    body = wire.string(group) + no_member + one_partition(log, struct.pack(">q", offset) + wire.string(""))
    return any(map(has_succeeded, responses(cluster, OFFSET_COMMIT, 2, body)))


def committed_offsets(cluster: Cluster, group: str) -> dict[int, int] | None:
    """Returns the offsets of a group that reads one topic, by partition."""
    for response in filter(has_succeeded, responses(cluster, OFFSET_FETCH, 2, wire.string(group) + struct.pack(">i", -1))):
        if response.take("i") == (0,):
            return {}
        response.string()
        return dict(response.take("iqhh")[:2] for _ in range(response.take("i")[0]))
    return None


def delete_records(cluster: Cluster, log: Log, before: int) -> bool:
    body = one_partition(log, struct.pack(">q", before)) + struct.pack(">i", TIMEOUT_SECONDS * 1000)
    return any(map(has_succeeded, responses(cluster, DELETE_RECORDS, 1, body)))


def init_producer(cluster: Cluster, transactional_id: str) -> tuple[int, int] | None:
    """Returns the producer id and its next epoch."""
    for response in responses(cluster, INIT_PRODUCER_ID, 1, wire.string(transactional_id) + struct.pack(">i", 60000)):
        _, error, producer_id, epoch = response.take("ihqh")
        if not error:
            return producer_id, epoch
    return None


def elect_preferred_leaders(cluster: Cluster) -> None:
    next(responses(cluster, ELECT_LEADERS, 1, struct.pack(">bii", 0, -1, TIMEOUT_SECONDS * 1000)), None)
