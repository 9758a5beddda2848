"""Dedicated controllers, TLS, SCRAM users, ACLs, racks, load balancers, the console, the registry and monitoring together."""

import base64
import ssl

from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient

from tests.distribution.kubernetes import monitoring
from tests.distribution.kubernetes.certificates import Authority
from tests.distribution.kubernetes.cluster.control_plane import ZONE_LABEL
from tests.distribution.kubernetes.load import Load
from tests.distribution.kubernetes.release import NEXT_TAG, Release
from tests.distribution.kubernetes.support import Json, say, until
from tests.distribution.kubernetes.web import Browser

# It has the characters that a shell, JAAS, a properties file or Kubernetes would treat specially.
PASSWORD = "a \"b\" $(HOME) ${c},d=[e]\\'"
LOAD_BALANCERS = [f"10.97.0.{host}" for host in range(1, 33)]
VALUES = {
    "controllers": {"dedicated": True},
    "listeners": {"internal": {"tls": True, "authentication": "scram"}, "external": {"enabled": True}},
    "tls": {"secretName": "kafka-tls"},
    "users": [{"name": "admin", "secretName": "admin"}, {"name": "alice", "secretName": "alice"}],
    "authorization": {"enabled": True, "superUsers": ["User:admin"]},
    "rack": {"enabled": True},
    "console": {"remote": True},
    "metrics": {"serviceMonitor": {"enabled": True}, "prometheusRule": {"enabled": True}},
}


def run(release: Release) -> None:
    authority = Authority()
    issue_certificate(release, authority)
    release.put_secret("admin", {"password": PASSWORD})
    release.put_secret("alice", {"password": "first"})
    monitoring.define_resources(release)
    release.install(VALUES)
    release.wait_for_nodes(6)
    assert release.voters() == {1000, 1001, 1002}

    external = f"{load_balancer(release, 'bootstrap')}:9094"
    inside = Load(release.bootstrap, "inside", client(authority, "admin", PASSWORD))
    outside = Load(external, "outside", client(authority, "admin", PASSWORD))
    for broker in outside.admin.describe_cluster().result().nodes:
        assert (broker.host, broker.port) == (load_balancer(release, broker.id), 9094)
        assert broker.rack == release.node_of(f"ottla-{broker.id}")["metadata"]["labels"][ZONE_LABEL]
    assert topics(external, client(authority, "alice", "first")) == [], "alice has no ACLs"
    assert topics(external, client(authority, "alice", "wrong")) is None
    check_http(release, authority)
    monitoring.check(release)
    check_renewal(release, authority)

    release.put_secret("alice", {"password": "second"})
    before = release.uids()
    release.upgrade(f"image.tag={NEXT_TAG}")
    assert not before.items() & release.uids().items()
    release.wait_for_nodes(6)
    until("alice's new password works", lambda: topics(external, client(authority, "alice", "second")) == [])
    assert topics(external, client(authority, "alice", "first")) is None

    release.upgrade("controllers.replicas=5")
    until("the new controllers vote", lambda: release.voters() == set(range(1000, 1005)))
    release.upgrade("controllers.replicas=3")
    release.wait_for_nodes(6)
    assert release.voters() == {1000, 1001, 1002}
    inside.finish()
    outside.finish()


def issue_certificate(release: Release, authority: Authority) -> str:
    secret = authority.issue([f"ottla.{release.domain}", f"*.ottla-nodes.{release.domain}", *LOAD_BALANCERS])
    release.put_secret("kafka-tls", secret, "kubernetes.io/tls")
    return secret["tls.crt"]


def load_balancer(release: Release, broker: int | str) -> str:
    return release.get("service", f"ottla-external-{broker}")["status"]["loadBalancer"]["ingress"][0]["ip"]


def client(authority: Authority, user: str, password: str) -> Json:
    return {"security.protocol": "SASL_SSL", "ssl.ca.pem": authority.pem, "sasl.mechanism": "SCRAM-SHA-512", "sasl.username": user, "sasl.password": password}


def topics(bootstrap: str, settings: Json) -> list[str] | None:
    """Returns the topics that a client can see, or None if it cannot authenticate."""
    errors: list[object] = []
    config: Json = {"bootstrap.servers": bootstrap, "log_level": 0, "error_cb": errors.append}
    admin = AdminClient(config | settings)
    while not any("_AUTHENTICATION" in str(error) for error in errors):
        try:
            return list(admin.list_topics(timeout=2).topics)
        except KafkaException:
            admin.poll(0)
            assert len(errors) < 100, errors
    return None


def check_http(release: Release, authority: Authority) -> None:
    browser, host = Browser(authority.pem), f"https://ottla.{release.domain}"
    basic = {"Authorization": "Basic " + base64.b64encode(f"admin:{PASSWORD}".encode()).decode()}
    assert browser.fetch(f"{host}:8081/subjects")[0] == 401
    status, text = browser.fetch(f"{host}:8081/subjects/orders-value/versions", {"schema": '"string"'}, basic)
    assert status == 200, text
    assert browser.fetch(f"{host}:8082/records/webhooks", {"id": 1})[0] == 401
    status, text = browser.fetch(f"{host}:8082/records/webhooks", {"id": 1}, basic)
    assert status == 200, text

    for name, expected in {"ottla": 401, f"ottla.{release.namespace}.svc": 401, "other.example.com": 421}.items():
        assert browser.fetch(f"{host}:9645/api/topics", headers={"Host": f"{name}:9645"})[0] == expected, name
    console = f"{host}:9645/api"
    assert browser.fetch(f"{console}/topics")[0] == 401
    status, text = browser.fetch(f"{console}/login", {"user": "admin", "password": PASSWORD})
    assert status == 200, text
    # A page waits only three seconds for a broker. Any other reason for a missing broker fails at once.
    log_dirs = until("the brokers respond in time", lambda: None if "no response within" in (page := browser.get(f"{console}/log-dirs")) else page)
    assert '"missing":[]' in log_dirs, log_dirs
    assert '"offset":' in browser.get(f"{console}/topics/inside/messages")


def check_renewal(release: Release, authority: Authority) -> None:
    say("  the certificate is renewed")
    renewed = issue_certificate(release, authority)
    brokers = [(f"ottla-{broker}.ottla-nodes.{release.domain}", 9092) for broker in range(3)]
    until("the brokers serve the new certificate", lambda: all(ssl.get_server_certificate(broker) == renewed for broker in brokers))
