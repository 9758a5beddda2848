"""Single requests to one node, without a client library's retries and caches. Each returns None if the node does not respond.

Nodes are numbered from 0: node i has `node.id` i + 1.
"""

import socket
import struct
import time
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

import crc32c

Address = tuple[str, int]
PRODUCE, METADATA, CREATE_TOPICS, DESCRIBE_QUORUM = 0, 3, 19, 55
PRODUCE_VERSION = 7
TOPIC_ALREADY_EXISTS = 36


@dataclass(frozen=True)
class Partition:
    leader: int | None
    epoch: int
    replicas: list[int]
    isr: list[int]


@dataclass(frozen=True)
class Metadata:
    brokers: list[int]
    topics: dict[str, list[Partition]]


class Response:
    def __init__(self, frame: bytes) -> None:
        self.frame = frame
        self.position = 4  # after the correlation id

    def take(self, form: str) -> tuple[Any, ...]:
        values = struct.unpack_from(">" + form, self.frame, self.position)
        self.position += struct.calcsize(">" + form)
        return values

    def string(self) -> str:
        length = max(self.take("h")[0], 0)
        return bytes(self.take(f"{length}s")[0]).decode()

    def array[T](self, item: Callable[[], T]) -> list[T]:
        return [item() for _ in range(self.take("i")[0])]

    def nodes(self) -> list[int]:
        return sorted(self.array(lambda: self.take("i")[0] - 1))


def host_port(address: Address) -> str:
    return f"{address[0]}:{address[1]}"


def string(text: str) -> bytes:
    return struct.pack(">h", len(text.encode())) + text.encode()


def array(items: Iterable[bytes]) -> bytes:
    listed = list(items)
    return struct.pack(">i", len(listed)) + b"".join(listed)


def request_frame(key: int, version: int, body: bytes) -> bytes:
    request = struct.pack(">hhi", key, version, 1) + string("faults") + body
    return struct.pack(">i", len(request)) + request


def call(address: Address, key: int, version: int, body: bytes, seconds: float) -> Response | None:
    try:
        with socket.create_connection(address, timeout=seconds) as connection, connection.makefile("rb") as stream:
            connection.sendall(request_frame(key, version, body))
            length = int.from_bytes(stream.read(4))
            frame = stream.read(length)
    except OSError:
        return None
    return Response(frame) if frame and len(frame) == length else None


def leader_epoch(address: Address, node: int) -> int | None:
    """Returns the epoch in which this controller claims to lead the quorum."""
    name = b"__cluster_metadata"
    response = call(address, DESCRIBE_QUORUM, 0, b"\0\2" + bytes([len(name) + 1]) + name + b"\2\0\0\0\0\0\0\0", 1)
    if response is None or response.take("bhb")[1:] != (0, 2):
        return None
    error, leader, epoch = response.take(f"{len(name) + 1}sbihii")[3:]
    return epoch if not error and leader == node + 1 else None


def metadata(address: Address, topics: list[str] | None, seconds: float) -> Metadata | None:
    names = struct.pack(">i", -1) if topics is None else array(map(string, topics))
    response = call(address, METADATA, 7, names + b"\0", seconds)
    if response is None:
        return None

    def broker() -> int:
        node_id = response.take("i")[0]
        response.string(), response.take("i"), response.string()  # host, port, rack
        return node_id - 1

    def partition() -> tuple[int, Partition]:
        _, index, leader, epoch = response.take("hiii")
        replicas, isr, _offline = response.nodes(), response.nodes(), response.nodes()
        return index, Partition(leader - 1 if leader > 0 else None, epoch, replicas, isr)

    response.take("i")  # throttle time
    brokers = sorted(response.array(broker))
    response.string(), response.take("i")  # cluster id, controller id
    rows = response.array(lambda: (response.take("h")[0], response.string(), response.take("b"), dict(response.array(partition))))
    return Metadata(brokers, {name: [states[index] for index in sorted(states)] for error, name, _, states in rows if not error})


def create_topic(address: Address, topic: str, replicas: list[list[int]], config: Mapping[str, object], seconds: float) -> int | None:
    """Returns the error code."""
    assignments = array(struct.pack(">i", index) + array(struct.pack(">i", node + 1) for node in nodes) for index, nodes in enumerate(replicas))
    configs = array(string(key) + string(str(value)) for key, value in config.items())
    body = array([string(topic) + struct.pack(">ih", -1, -1) + assignments + configs]) + struct.pack(">ib", int(seconds * 1000), 0)
    response = call(address, CREATE_TOPICS, 4, body, seconds + 1)
    if response is None:
        return None
    response.take("ii"), response.string()
    return response.take("h")[0]


def produce_request(topic: str, partition: int, seconds: float, acks: int = -1, producer: tuple[int, int, int] = (-1, -1, -1)) -> bytes:
    """Returns the body of a request with one record. `producer` has an id, an epoch and a sequence number."""
    record = b"\0\0\0\1\2x\0"
    now = int(time.time() * 1000)
    checked = struct.pack(">hiqqqhii", 0, 0, now, now, *producer, 1) + bytes([2 * len(record)]) + record
    batch = struct.pack(">qiibI", 0, len(checked) + 9, -1, 2, crc32c.crc32c(checked)) + checked
    topics = array([string(topic) + array([struct.pack(">ii", partition, len(batch)) + batch])])
    return struct.pack(">hhi", -1, acks, int(seconds * 1000)) + topics


def produce_result(response: Response) -> tuple[int, int]:
    """Returns the error code and the offset."""
    response.take("i"), response.string()
    _, _, code, offset = response.take("iihq")
    return code, offset


def produce(address: Address, topic: str, partition: int, seconds: float) -> int | None:
    """Sends one record with acks=all, and returns the error code."""
    response = call(address, PRODUCE, PRODUCE_VERSION, produce_request(topic, partition, seconds), seconds + 0.5)
    return produce_result(response)[0] if response else None
