"""Secures the running cluster and renews its certificates, with the settings and commands of the manual's own code blocks."""

import re
import socket
import ssl
import urllib.error
import urllib.request
from functools import partial

from tests.distribution.docs.pages import find_block
from tests.support import wire
from tests.support.nodes import until

from .applications import USER
from .cluster import TIMEOUT_S, RackCluster
from .judge import Judge
from .operations import elect, restart_node, settle


def block(fragment: str) -> str:
    return find_block("security.md#secure-a-running-cluster", fragment).text


def reconfigure(judge: Judge, nodes: list[int], settings: str) -> None:
    """Restarts each node with further settings, which the manual shows for the first node."""
    for node in nodes:
        for line in settings.replace("\\\n", "").split("\n"):
            key, _, value = line.partition("=")
            if key != "controller.quorum.bootstrap.servers":
                value = re.sub(r"host-1:|(?<=//):", f"host-{node + 1}:", value).replace("node.pem", f"node-{node + 1}.pem")
            if key:
                judge.cluster.overrides[node][key] = judge.cluster.localize(value)
        restart_node(judge, node)


def issue_certificate(cluster: RackCluster, node: int) -> bytes:
    """Replaces a node's key and certificate, and returns the certificate in DER."""
    create_ca, _, issue = find_block("tls.md#use-your-own-certificates").text.partition("\n")
    if not (cluster.dir / "ca.pem").exists():
        cluster.shell(create_ca)
    cluster.shell(f"{issue.replace('node-1', f'node-{node + 1}')}\nmv node.pem node-{node + 1}.pem")
    return ssl.PEM_cert_to_DER_cert((cluster.dir / "node.crt").read_text())


def secure(judge: Judge) -> None:
    cluster = judge.cluster
    for node in cluster.nodes:
        issue_certificate(cluster, node)
    cluster.shell(block("ottla user create"))
    reconfigure(judge, cluster.nodes, block("authorizer.class.name"))
    reconfigure(judge, cluster.nodes, block("inter.broker.listener.name=SECURE"))
    cluster.shell(block("ottla profile create"))
    del cluster.environment["OTTLA_BROKERS"]
    cluster.environment["OTTLA_PROFILE"] = "admin"
    grants = {
        "Read": ["topic:input", "group:secure.*"],
        "Write": ["topic:input", "topic:output", "topic:secure.*", "transactional-id:secure.*"],
        "Describe": ["topic:idle", "group:idle-*"],
    }
    for operation, resources in grants.items():
        for resource in resources:
            cluster.shell(f"ottla acl create --principal User:{USER} --operation {operation} --resource '{resource}'")
    registry = block("ottla.registry.listener")
    reconfigure(judge, cluster.nodes[-1:], registry)
    # No client can change its protocol while it runs, so this is a step of the procedure.
    judge.deploy(is_secure=True)
    reconfigure(judge, cluster.nodes, registry + "\n" + block("\nadvertised.listeners=SECURE"))
    elect(judge)
    cluster.shell(block("ottla acl list"))
    check_is_secured(cluster)


def check_is_secured(cluster: RackCluster) -> None:
    https = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=cluster.dir / "ca.pem"))
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), https)
    for node in cluster.nodes:
        for port in (9092, 9093, 8081, 8082):
            with socket.socket() as probe:
                assert probe.connect_ex(cluster.address(node, port)) != 0, f"node {node + 1} still has the plaintext port {port}"
        for port, path in {8091: "subjects", 8092: "topics"}.items():
            try:
                status = opener.open(f"https://{wire.host_port(cluster.address(node, port))}/{path}", timeout=TIMEOUT_S).status
            except urllib.error.HTTPError as error:
                status = error.code
            assert status == 401, f"port {port} of node {node + 1} gave an anonymous request the status {status}"
    output = cluster.shell("! env -u OTTLA_PROFILE ottla topic create other --config secure.properties 2>&1")
    assert re.search("authoriz|denied", output, re.IGNORECASE), output


def serves(address: wire.Address, certificate: bytes) -> bool:
    return ssl.PEM_cert_to_DER_cert(ssl.get_server_certificate(address, timeout=TIMEOUT_S)) == certificate


def certificates(judge: Judge) -> None:
    cluster = judge.cluster
    for node, certificate in {node: issue_certificate(cluster, node) for node in cluster.nodes}.items():
        for port in (9094, 9095, 8091, 8092):
            until(partial(serves, cluster.address(node, port), certificate), TIMEOUT_S, f"node {node + 1} serves its new certificate on {port}")
    settle(judge, "the nodes serve their new certificates")
