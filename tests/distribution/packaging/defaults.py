"""Checks that each way of deploying keeps records and secrets without any optional setting: replicas, file modes, listening addresses, and
what an anonymous client on another host can learn on each port.

    python -m tests.distribution.packaging.defaults [DEPLOYMENT…]
"""

import contextlib
import http.client
import ipaddress
import json
import ssl
import stat
import sys
from collections.abc import Callable
from enum import Enum
from typing import Any

from tests.support import wire
from tests.support.nodes import run_and_exit

from . import deployments
from .deployments import Deployment
from .hosts import Host, Network

# The name of a topic, of a group, and the start of a subject's name.
SECRET = "salaries"
DESCRIBE_ACLS = 29
HTTP_PATHS = ["/", "/metrics", "/readyz", "/caught-up", "/safe-to-stop", "/subjects", "/topics", "/api/topics", "/api/groups"]


class Access(Enum):
    LOOPBACK = "only the host itself can connect"
    NOTHING = "another host can connect, but learns no names"
    NAMES = "another host learns names"


LOOPBACK, NOTHING, NAMES = Access
LOCAL = {8081: LOOPBACK, 8082: LOOPBACK, 9092: LOOPBACK, 9644: LOOPBACK, 9645: LOOPBACK}
# Where the Kafka listener admits anyone, the HTTP ports may tell the same names. Docker decides who reaches a container's ports.
EXPECTED: dict[Callable[[Network], Deployment], dict[int, Access]] = {
    deployments.alone: LOCAL,
    deployments.package: LOCAL,
    deployments.three_nodes: LOCAL | {9092: NAMES, 9093: NAMES},
    deployments.image: {8081: NAMES, 8082: NAMES, 9092: NAMES, 9644: NAMES, 9645: NOTHING},
    deployments.compose: dict.fromkeys([8081, 8082, 9092, 9093, 9644, 9645, 29092], NAMES),
    deployments.secure_compose: dict.fromkeys([8081, 8082, 9092, 9093, 9644, 9645, 29092], NOTHING),
    deployments.chart: {8081: NAMES, 8082: NAMES, 9090: NOTHING, 9091: NOTHING, 9092: NAMES, 9093: NOTHING, 9644: NOTHING, 9645: LOOPBACK},
}


def use(deployment: Deployment) -> None:
    """Creates a topic, a record, a group and a schema, all named `SECRET`."""
    node = deployment.nodes[0]
    node.write("/tmp/schema.avsc", '"string"')
    node.ottla("topic", "create", SECRET, *deployment.client_options)
    node.ottla("produce", SECRET, *deployment.client_options, stdin="record\n")
    node.ottla("consume", SECRET, f"--group={SECRET}", "--from=earliest", "--count=1", *deployment.client_options)
    node.ottla("schema", "register", f"{SECRET}-other", "/tmp/schema.avsc", *deployment.client_options)


def check_replicas(deployment: Deployment) -> None:
    node = deployment.nodes[0]
    expected = (3, "2") if len(deployment.nodes) == 3 else (1, "1")

    def query(*arguments: str) -> list[dict[str, Any]]:
        return json.loads(node.ottla(*arguments, "--output=json", *deployment.client_options))["items"]

    def replication(topic: str) -> tuple[int, str]:
        (described,) = query("topic", "describe", topic)
        (min_isr,) = query("config", "get", f"topic:{topic}", "min.insync.replicas")
        return min(len(partition["replicas"]) for partition in described["partitions"]), min_isr["value"]

    for topic in (SECRET, "__consumer_offsets", "_schemas"):
        assert (found := replication(topic)) == expected, f"{topic} has the replicas and minimum ISR {found}"


def check_modes(node: Host, data_dir: str) -> None:
    root = node.path(data_dir)
    assert any(root.glob(f"{SECRET}-0/*.log")) and any(root.glob("__cluster_metadata-0/*.log")), f"{node.name} has no data in {data_dir}"
    for path in [root, *root.rglob("*")]:
        is_metadata = "__cluster_metadata-0" in path.parts or path.name == "bootstrap.checkpoint"
        # A temporary file may be gone by now.
        with contextlib.suppress(FileNotFoundError):
            mode = path.lstat().st_mode
            assert not mode & (0o077 if is_metadata else 0o007), f"{node.name}: {stat.filemode(mode)} {path.relative_to(root)}"


def listening_ports(node: Host) -> dict[int, bool]:
    """Returns for each port whether it is bound to loopback only."""
    ports: dict[int, bool] = {}
    for line in node.namespace.run("ss", "-Hltn").splitlines():
        host, _, port = line.split()[3].rpartition(":")
        is_loopback = host != "*" and ipaddress.ip_address(host.strip("[]")).is_loopback
        ports[int(port)] = ports.get(int(port), True) and is_loopback
    return ports


def names_over_http(address: wire.Address, host_header: str) -> bool:
    """Returns whether any path, with or without TLS, tells a client without credentials the secret name."""
    unverified = ssl.create_default_context()
    unverified.check_hostname = False
    unverified.verify_mode = ssl.CERT_NONE
    for path in HTTP_PATHS:
        for connection in (http.client.HTTPConnection(*address, timeout=10), http.client.HTTPSConnection(*address, timeout=10, context=unverified)):
            with contextlib.closing(connection), contextlib.suppress(ConnectionError, ssl.SSLError, http.client.HTTPException):
                connection.request("GET", path, headers={"Host": host_header, "X-Ottla-Console": "1"})
                if SECRET.encode() in connection.getresponse().read():
                    return True
    return False


def serves_kafka_requests(address: wire.Address) -> bool:
    """Returns whether the port answers a request that brokers and controllers refuse before authentication. Without ACLs, a broker then
    lists its topics, and a controller serves its metadata log."""
    any_acl = b"\1\xff\xff\1\xff\xff\xff\xff\1\1"
    return wire.call(address, DESCRIBE_ACLS, 1, any_acl, 10) is not None


def access(network: Network, node: Host, port: int, is_loopback: bool) -> Access:
    """Tries each protocol that a port may speak."""
    with network.inside(node):
        assert not names_over_http(("127.0.0.1", port), "rebound.example.com"), f"port {port} tells names to a web page"
    if is_loopback:
        return LOOPBACK
    address = (node.address, port)
    return NAMES if names_over_http(address, wire.host_port(address)) or serves_kafka_requests(address) else NOTHING


def check(start: Callable[[Network], Deployment], network: Network) -> None:
    deployment = start(network)
    for node in deployment.nodes:
        node.wait_until_ready()
    use(deployment)
    check_replicas(deployment)
    for node in deployment.nodes:
        check_modes(node, deployment.data_dir)
    first = deployment.nodes[0]
    found = {port: access(network, first, port, is_loopback) for port, is_loopback in listening_ports(first).items()}
    assert found == EXPECTED[start], {port: found[port].name for port in sorted(found)}


def main() -> None:
    chosen = [start for start in EXPECTED if start.__name__ in sys.argv[1:] or len(sys.argv) == 1]
    assert chosen, f"choose from {[start.__name__ for start in EXPECTED]}"
    for start in chosen:
        print(start.__name__, flush=True)
        with Network() as network:
            check(start, network)


if __name__ == "__main__":
    run_and_exit(main)
