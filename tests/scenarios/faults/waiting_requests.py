"""Makes requests of each API wait on a broker with the smallest memory budget. They must leave room for others, and keep their connections.

The controller and the follower are paused, so whatever needs replication or the controller waits.
"""

import re
import select
import signal
import socket
import struct
import urllib.request
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from tests.support import wire
from tests.support.nodes import Cluster, run_and_exit, until
from tests.support.ports import free_port
from tests.support.wire import array, string

FETCH, OFFSET_COMMIT, FIND_COORDINATOR, JOIN_GROUP, SYNC_GROUP, DELETE_RECORDS = 1, 8, 10, 11, 14, 21
CONTROLLER, LEADER, FOLLOWER = 0, 1, 2
PARTITIONS, MEMBERS, LONG_MS = 200, 100, 600_000
# The subscriptions of all members exceed the share of request frames.
SUBSCRIPTION = struct.pack(">i", 50_000) + bytes(50_000)
METRICS_PORT = free_port()
SETTINGS = {
    "ottla.memory.budget.bytes": 16 << 20,
    "ottla.quick.fencing.enable": "false",
    "group.initial.rebalance.delay.ms": 3000,
    **dict.fromkeys(["broker.session.timeout.ms", "replica.lag.time.max.ms", "offsets.commit.timeout.ms"], LONG_MS),
}


class Nodes(Cluster):
    def properties(self, node: int) -> dict[str, object]:
        return super().properties(node) | ({"ottla.metrics.listener": f"127.0.0.1:{METRICS_PORT}"} if node == LEADER else {})

    def call(self, key: int, version: int, body: bytes) -> wire.Response:
        response = wire.call(self.broker_address(LEADER), key, version, body, 60)
        assert response, f"no response to API {key}"
        return response

    def own_group(self, prefix: str) -> str:
        """Returns a group whose coordinator is the leader, once that has loaded it."""

        def is_own(group: str) -> bool:
            is_found = self.call(FIND_COORDINATOR, 0, string(group)).take("hi") == (0, LEADER + 1)
            return is_found and self.call(OFFSET_COMMIT, 2, commit(group)).frame[-2:] == b"\0\0"

        return until(lambda: next(filter(is_own, (f"{prefix}-{number}" for number in range(12))), None), 60, "a group is loaded")

    def join(self, group: str) -> tuple[int, str, bool]:
        """Returns the generation, the member's id, and whether it is the group's leader."""
        response = self.call(JOIN_GROUP, 1, join(group, struct.pack(">i", 0)))
        error, generation = response.take("hi")
        _, leader, member = response.string(), response.string(), response.string()
        assert error == 0, error
        return generation, member, member == leader


def metric(name: str) -> float:
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://127.0.0.1:{METRICS_PORT}/metrics", timeout=60) as response:
        values = re.findall(rf"^{name}(?:{{.*}})? (\S+)$", response.read().decode(), re.MULTILINE)
    assert values, name
    return sum(map(float, values))


def partitions(entry: Callable[[int], bytes], times: int = 1) -> bytes:
    return array([string("wide") + array(struct.pack(">i", partition) + entry(partition) for partition in range(PARTITIONS))] * times)


def commit(group: str) -> bytes:
    return string(group) + struct.pack(">ihq", -1, 0, -1) + partitions(lambda _: struct.pack(">q", 0) + string("note" * 8))


def join(group: str, metadata: bytes) -> bytes:
    return string(group) + struct.pack(">ii", LONG_MS, LONG_MS) + string("") + string("other") + array([string("range") + metadata])


def prepare(cluster: Nodes) -> dict[str, tuple[int, int, list[bytes]]]:
    """Returns the key, the version and the requests of each API. With their reservations for decoding, they would exceed the budget."""
    cluster.create_topic("wide", [[LEADER, FOLLOWER]] * PARTITIONS)
    until(lambda: wire.produce(cluster.broker_address(LEADER), "wide", 0, 5) == 0, 60, "a record is committed")
    joining, syncing, committing = map(cluster.own_group, ["joining", "syncing", "committing"])
    with ThreadPoolExecutor(MEMBERS + 1) as pool:
        _, *members = pool.map(cluster.join, [joining] + [syncing] * MEMBERS)
    assignments = array([string("unused") + SUBSCRIPTION])
    syncs = [string(syncing) + struct.pack(">i", generation) + string(member) + assignments for generation, member, leads in members if not leads]
    fetch = struct.pack(">iiiib", -1, LONG_MS, 1 << 20, 1 << 20, 0) + partitions(lambda _: struct.pack(">qi", 0, 1 << 20))
    topic = struct.pack(">ihi", 1, 1, 0) + array([string("leader.replication.throttled.replicas") + string(",".join(["0:1"] * 2000))])
    return {
        "JoinGroup": (JOIN_GROUP, 1, [join(joining, SUBSCRIPTION)] * MEMBERS),
        "SyncGroup": (SYNC_GROUP, 0, syncs),
        "Fetch": (FETCH, 4, [fetch] * 25),
        "Produce": (wire.PRODUCE, wire.PRODUCE_VERSION, [wire.produce_request("wide", 1, LONG_MS / 1000)] * 100),
        "OffsetCommit": (OFFSET_COMMIT, 2, [commit(committing)] * 12),
        "DeleteRecords": (DELETE_RECORDS, 0, [partitions(lambda index: struct.pack(">q", index == 0)) + struct.pack(">i", LONG_MS)] * 32),
        "CreateTopics": (wire.CREATE_TOPICS, 4, [array([string(f"new-{n}") + topic]) + struct.pack(">ib", LONG_MS, 0) for n in range(30)]),
    }


def check(cluster: Nodes, key: int, version: int, requests: list[bytes]) -> None:
    connections = [socket.create_connection(cluster.broker_address(LEADER), timeout=60) for _ in requests]
    for connection, request in zip(connections, requests):
        connection.sendall(wire.request_frame(key, version, request))
    # Requests get their memory in order, so this one follows the others.
    for _ in range(3):
        assert cluster.metadata(LEADER, ["wide"] * 500, 60), "another request gets no memory"
    until(lambda: not metric("ottla_memory_waiting_requests"), 60, "no request waits for memory")
    ended, _, _ = select.select(connections, [], [], 0)
    assert not ended, f"{len(ended)} requests did not wait, or lost their connections: {ended[0].recv(100)!r}"
    for connection in connections:
        connection.close()


def main() -> None:
    with Nodes(2, 1, SETTINGS) as cluster:
        apis = prepare(cluster)
        for node in (CONTROLLER, FOLLOWER):
            cluster.processes[node].send_signal(signal.SIGSTOP)
        for name, (key, version, requests) in apis.items():
            print(name, flush=True)
            check(cluster, key, version, requests)
        assert metric("ottla_memory_evicted_connections_total") == 0


if __name__ == "__main__":
    run_and_exit(main)
