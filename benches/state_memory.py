"""Measures the memory outside the budget that a connection, a committed offset and a producer take. See benches/README.md."""

import re
import socket
import ssl
import struct
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

from tests.support import wire
from tests.support.nodes import OTTLA, Cluster, run_and_exit, until
from tests.support.ports import free_port
from tests.support.wire import array, string

API_VERSIONS, OFFSET_COMMIT = 18, 8
CONNECTIONS, GROUPS, PARTITIONS, PRODUCERS = 900, 2_000, 100, 100_000
# Long enough for the node to free its idle buffers.
SETTLING_S = 15


def anonymous_bytes(node: Cluster) -> int:
    time.sleep(SETTLING_S)
    return int(re.findall(r"RssAnon:\s+(\d+)", Path(f"/proc/{node.processes[0].pid}/status").read_text())[0]) << 10


def call(connection: socket.socket, key: int, version: int, body: bytes) -> bytes:
    connection.sendall(wire.request_frame(key, version, body))
    with connection.makefile("rb") as stream:
        return stream.read(int.from_bytes(stream.read(4)))


def measure(node: Cluster, what: str, count: int, add: Callable[[int], object], per_step: int) -> None:
    """Leaves out the first tenth, which also pays for what all share."""
    kept = [add(number) for number in range(count // 10)]
    before = anonymous_bytes(node)
    kept += [add(number) for number in range(count // 10, count)]
    print(f"{what}: {(anonymous_bytes(node) - before) / (count - count // 10) / per_step:.0f} bytes", flush=True)


def main() -> None:
    node, tls_port = Cluster(), free_port()
    subprocess.run([OTTLA, "tls", "dev-certs", node.dir / "tls"], check=True, capture_output=True)
    node.config = {"listeners": f"{node.properties(0)['listeners']},SSL://localhost:{tls_port}", "ssl.keystore.location": node.dir / "tls/node.pem"}
    tls = ssl.create_default_context(cafile=node.dir / "tls/ca.pem")

    def greet(connection: socket.socket) -> socket.socket:
        assert call(connection, API_VERSIONS, 0, b"")
        return connection

    def commit(number: int) -> None:
        offsets = array([string("topic") + array(struct.pack(">iq", partition, 0) + string("") for partition in range(PARTITIONS))])
        body = string(f"group-{number}") + struct.pack(">ihq", -1, 0, -1) + offsets
        until(lambda: call(client, OFFSET_COMMIT, 2, body)[-2:] == b"\0\0", 60, "the offsets are committed")

    def produce(number: int) -> None:
        request = wire.produce_request("topic", number % PARTITIONS, 30, 1, (number, 0, 0))
        assert wire.produce_result(wire.Response(call(client, wire.PRODUCE, wire.PRODUCE_VERSION, request)))[0] == 0

    with node, socket.create_connection(node.broker_address(0)) as client:
        node.create_topic("topic", [[0]] * PARTITIONS)
        # FindCoordinator creates the topic of the offsets.
        call(client, 10, 0, string("group"))
        steps: dict[str, tuple[int, Callable[[int], object], int]] = {
            "idle connection": (CONNECTIONS, lambda _: greet(socket.create_connection(node.broker_address(0))), 1),
            "idle TLS connection": (CONNECTIONS, lambda _: greet(tls.wrap_socket(socket.create_connection(("localhost", tls_port)), server_hostname="localhost")), 1),
            "committed offset": (GROUPS, commit, PARTITIONS),
            "producer of a partition": (PRODUCERS, produce, 1),
        }
        for what, step in steps.items():
            measure(node, what, *step)


if __name__ == "__main__":
    run_and_exit(main)
