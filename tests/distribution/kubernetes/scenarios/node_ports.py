"""Node ports with mutual TLS, and a certificate from a Secret between the nodes. A pod that moves advertises its new node."""

from confluent_kafka.admin import AdminClient

from tests.distribution.kubernetes.certificates import Authority
from tests.distribution.kubernetes.load import Load
from tests.distribution.kubernetes.release import Release
from tests.distribution.kubernetes.support import Json, until

VALUES = {
    "listeners": {"external": {"enabled": True, "type": "NodePort", "authentication": "mtls", "externalTrafficPolicy": "Local"}},
    "tls": {"secretName": "kafka-tls", "interNode": {"secretName": "nodes-tls"}},
    "authorization": {"enabled": True, "superUsers": ["User:CN=client"]},
}


def run(release: Release) -> None:
    authority = Authority()
    hosts = [address["address"] for node in release.objects.nodes.all() for address in node["status"]["addresses"]]
    release.put_secret("kafka-tls", authority.issue(hosts), "kubernetes.io/tls")
    release.put_secret("nodes-tls", Authority().issue([f"*.ottla-nodes.{release.domain}"], "CN=ottla-node"), "kubernetes.io/tls")
    release.install(VALUES)
    release.wait_for_nodes(3)

    identity = authority.issue(["client"], "CN=client")
    client = {"security.protocol": "SSL", "ssl.ca.pem": authority.pem, "ssl.certificate.pem": identity["tls.crt"], "ssl.key.pem": identity["tls.key"]}
    load = Load(f"{external_ip(release, 0)}:{node_port(release, 'bootstrap')}", client=client)
    check_addresses(release, load)

    twin = authority.issue(["client"], "CN=ottla-node")
    settings: Json = client | {"ssl.certificate.pem": twin["tls.crt"], "ssl.key.pem": twin["tls.key"], "log_level": 0}
    admin = AdminClient(settings | {"bootstrap.servers": f"{external_ip(release, 0)}:{node_port(release, 0)}"})
    assert not admin.list_topics(timeout=60).topics, "the clients' CA made a super user"
    del admin

    moved, node = release.pod("ottla-1"), release.node_of("ottla-1")["metadata"]["name"]
    release.kubectl("drain", node, "--delete-emptydir-data")
    until("ottla-1 is replaced", lambda: release.pod("ottla-1") is not moved)
    release.wait_for_nodes(3)
    release.kubectl("uncordon", node)
    check_addresses(release, load)
    release.ottla("partition", "elect")
    until("broker 1 leads again", lambda: any(partition.leader == 1 for partition in load.partitions()))
    load.finish()


def external_ip(release: Release, broker: int) -> str:
    return next(entry["address"] for entry in release.node_of(f"ottla-{broker}")["status"]["addresses"] if entry["type"] == "ExternalIP")


def node_port(release: Release, broker: int | str) -> int:
    return release.get("service", f"ottla-external-{broker}")["spec"]["ports"][0]["nodePort"]


def check_addresses(release: Release, load: Load) -> None:
    expected = {broker: (external_ip(release, broker), node_port(release, broker)) for broker in range(3)}
    until(f"the brokers advertise {expected}", lambda: {b.id: (b.host, b.port) for b in load.metadata().brokers.values()} == expected)
