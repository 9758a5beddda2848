"""A mirror of a distant source: a backlog beside a live topic, and forwarded producers."""

import itertools
import json
import socket
from collections.abc import Iterator

from tests.support import wire
from tests.support.nodes import Cluster, until

from .link import Exchange, Link, frames
from .transfers import COST_MAX, MB, STALL_S, Backlog, follow, log_bytes, ottla

FETCH = 1
NOT_LEADER_OR_FOLLOWER, NOT_ENOUGH_REPLICAS = 6, 19
BACKLOG_CONNECTIONS = 11
PIPELINED = 50


def await_mirroring(target: Cluster, topics: int) -> None:
    def states() -> list[str]:
        return [topic["state"] for topic in json.loads(target.run_ottla("mirror", "describe", "main", "-o", "json").stdout)["items"][0]["topics"]]

    until(lambda: states() == ["mirroring"] * topics, STALL_S, "the topics have caught up")


def backlog_beside_a_live_topic(source: Cluster, link: Link, target: Cluster) -> None:
    def is_of_backlog(exchange: Exchange) -> bool:
        return exchange.api_key == FETCH and exchange.response_bytes > MB // 2

    clicks = Backlog(source, "clicks", 24, 240 * MB)
    source.create_topic(clicks.topic, [[0]] * clicks.partitions)
    clicks.write(batch_bytes=100_000)
    with link.gate.holding(is_of_backlog) as held:
        ottla(target, "mirror", "set", "main", "topics=orders,clicks")
        until(lambda: len({it.connection for it in held}) >= BACKLOG_CONNECTIONS, STALL_S, "the backlog is fetched on all connections at once")
        assert wire.produce(source.broker_address(0), "orders", 0, STALL_S) == 0
        until(lambda: log_bytes(target.log_dir(0), "orders"), STALL_S, "a live record overtakes the backlog")
    follow(lambda: log_bytes(target.log_dir(0), clicks.topic), clicks.size)
    await_mirroring(target, 2)
    cost = sum(it.response_bytes for it in link.exchanges if it.api_key == FETCH) / clicks.size
    requests = sum(map(is_of_backlog, link.exchanges))
    print(f"backlog: {cost:.2f} bytes fetched per byte, in {requests} requests")
    assert cost <= COST_MAX and requests <= clicks.size // (2 * MB)


def send(connection: socket.socket, requests: list[bytes]) -> Iterator[tuple[int, int]]:
    """Sends produce requests together. The result reads their error codes and offsets."""
    connection.sendall(b"".join(wire.request_frame(wire.PRODUCE, wire.PRODUCE_VERSION, body) for body in requests))
    return (wire.produce_result(wire.Response(frame)) for frame in itertools.islice(frames(connection), len(requests)))


def requests_share_a_round_trip(link: Link, connection: socket.socket, offsets: Iterator[int]) -> None:
    for acks in 0, 1, -1:
        link.exchanges.clear()
        with link.gate.holding(lambda it: it.api_key == wire.PRODUCE):
            results = send(connection, [wire.produce_request("orders", 0, STALL_S, acks)] * PIPELINED)
            until(lambda: sum(it.api_key == wire.PRODUCE for it in link.exchanges) == PIPELINED, STALL_S, "all requests precede the first response")
        expected = [(0, next(offsets)) for _ in range(PIPELINED)]
        assert acks == 0 or list(results) == expected


def no_batch_overtakes_a_lost_one(link: Link, connection: socket.socket, offsets: Iterator[int]) -> None:
    def to_unknown_topic(request: bytes) -> bytes:
        # The header ends with the client id and a byte for tags. The first topic id is 8 bytes into the body.
        start = 10 + int.from_bytes(request[8:10]) + 1 + 8
        return request[:start] + b"?" * 16 + request[start + 16 :]

    # The source knows the producer only the second time.
    for sequences in range(3), range(3, 6):
        requests = [wire.produce_request("orders", 0, STALL_S, producer=(1_000_000, 0, sequence)) for sequence in sequences]
        link.edits[wire.PRODUCE] = to_unknown_topic
        assert (results := list(send(connection, requests))) == [(NOT_LEADER_OR_FOLLOWER, -1)] + [(NOT_ENOUGH_REPLICAS, -1)] * 2, results
        assert (results := list(send(connection, requests))) == [(0, next(offsets)) for _ in requests], results


def main() -> None:
    source = Cluster()
    link = Link(source.broker_address(0))
    source.config = {"advertised.listeners": f"PLAINTEXT://{link.address}"}
    with source, Cluster(config={"ottla.memory.budget.bytes": 512 << 20}) as target:
        source.create_topic("orders", [[0]])
        created = target.run_ottla("mirror", "create", "main", "--from", link.address, "topics=orders")
        assert created.returncode == 0 and "socket.send.buffer.bytes" not in created.stdout + created.stderr, created
        await_mirroring(target, 1)
        backlog_beside_a_live_topic(source, link, target)
        ottla(target, "mirror", "forward", "main")
        with socket.create_connection(target.broker_address(0), STALL_S) as connection:
            offsets = itertools.count(1)
            requests_share_a_round_trip(link, connection, offsets)
            no_batch_overtakes_a_lost_one(link, connection, offsets)


if __name__ == "__main__":
    main()
