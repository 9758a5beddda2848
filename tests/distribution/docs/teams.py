"""Follows the recipe of teams.md on the cluster of security.md, with an identity provider that the test controls."""

import json
import re
import shlex

from tests.distribution.docs.pages import ROOT
from tests.distribution.docs.pages import find_block as block
from tests.distribution.docs.production import NODES, SECURED, configure_secured_nodes
from tests.distribution.docs.session import Failure, Session
from tests.subjects.teams.provider import Provider
from tests.subjects.teams.shared import request
from tests.support.nodes import kafka_home

RECIPE = "teams.md#set-it-up"
APPLICATIONS = "teams.md#applications"
ISSUER = "https://id.example.com/realms/company"
GROUPS = {"alice": ["pay-devs"], "bob": ["analysts"], "admin": []}
# Kafka Streams' names for the topics of a repartitioning, a foreign-key join, and a named one. `team_applications` checks them.
REPARTITION_TOPICS = [
    "pay.enricher-totals-repartition",
    "pay.enricher-KTABLE-FK-JOIN-SUBSCRIPTION-REGISTRATION-0000000006-topic",
    "pay.enricher-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-0000000014-topic",
    "pay.enricher-named-subscription-registration-topic",
    "pay.enricher-named-subscription-response-topic",
]
JAVA_CLIENT = [
    "bootstrap.servers=localhost:19092",
    "security.protocol=SASL_SSL",
    "ssl.truststore.type=PEM",
    "ssl.truststore.location=certificates/ca.pem",
    "sasl.mechanism=SCRAM-SHA-512",
    'sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="checkout" password="checkout-secret";',
]


def write(s: Session, name: str, *lines: str) -> None:
    (s.directory / name).write_text(s.localize("\n".join(lines)) + "\n", encoding="utf-8")


def settle(s: Session) -> None:
    """Waits until every broker has applied the changes so far."""
    role = f"settled-{s.scripts}"
    s.run(f"ottla role add {role} User:nobody -p admin")
    for node in NODES:
        s.retry(f"ottla role list -p admin -b localhost:{node}9092", role)


def refused(s: Session, command: str, reason: str) -> str:
    return s.run(command, reason, fails=command)


def log_in(s: Session, provider: Provider, user: str) -> None:
    provider.user = user
    s.run("ottla login")


def follow_recipe(s: Session, provider: Provider) -> None:
    """Leaves the shell signed in as alice."""
    provider.url = provider.issuer = f"http://localhost:{provider.server_port}"
    s.ports[provider.url.removeprefix("http://")] = provider.server_port
    provider.claims = {user: {"sub": f"id-of-{user}", "preferred_username": user, "groups": groups} for user, groups in GROUPS.items()}
    configure_secured_nodes(s)
    keys = s.prepare(block(RECIPE, "jwks"), "localhost", {ISSUER: provider.url, "/protocol/openid-connect/certs": "/keys"})
    # The registry needs a group coordinator. With one partition, any group's first commit proves that it is ready.
    keys += "\noffsets.topic.num.partitions=1"
    for node in NODES:
        file = s.directory / f"{node}.properties"
        kept = re.sub("sasl.enabled.mechanisms=.*", "", file.read_text(encoding="utf-8"))
        file.write_text(f"{kept}{keys}\nottla.console.listener={s.address(f'host-{node}:9645')}\n", encoding="utf-8")
    s.run("unset KAFKA_OTTLA_CONSOLE_LISTENER")
    s.run(block(SECURED, "storage format"))
    s.run(block(SECURED, "profile create"), "healthy: 3 brokers")
    s.run(block(RECIPE, "tenant set default"))
    s.run(block(RECIPE, "tenant create"))
    settle(s)
    provider.user = "alice"
    s.run(block(RECIPE, "ottla login"), replace={ISSUER: provider.url})
    lines = block(RECIPE, "ottla whoami").text.splitlines()
    printed = [f"^{re.escape(line)}$" for line in lines if not line.startswith("$ ")]
    s.run("\n".join(line[2:] for line in lines if line.startswith("$ ")), *printed)
    settle(s)


def rules_fit_streams(s: Session) -> None:
    s.run(f"ottla topic create {' '.join(REPARTITION_TOPICS)} --set retention.ms=-1 --dry-run")
    changelog = "ottla topic create pay.enricher-totals-changelog --set cleanup.policy=compact --dry-run"
    s.run(changelog)
    refused(s, f"{changelog} --replicas 1", "allows replicas of 3, not 1")
    refused(s, "ottla topic create pay.some-topic --set retention.ms=-1 --dry-run", "from 1h to 30d, not unlimited")


def names_fit_the_prefix(s: Session) -> None:
    s.run("ottla produce pay.orders --value paid")
    refused(s, "ottla consume pay.orders --group connect-archive", "GROUP_AUTHORIZATION_FAILED")
    group = block(APPLICATIONS, "consumer.override").text.partition("=")[2]
    s.run(f"ottla group seek {group} --topic pay.orders --to end --yes")
    write(s, "order.avsc", json.dumps({"type": "record", "name": "com.example.pay.Order", "fields": []}))
    s.run("for subject in pay.orders-value pay.orders-com.example.pay.Order; do ottla schema register $subject order.avsc; done")
    register = "ottla schema register com.example.pay.Order order.avsc"
    refused(s, register, "denied")
    s.run(block(APPLICATIONS, "acl create"))
    settle(s)
    s.run(register)
    refused(s, "ottla topic create com.example.pay.topic", "partitions.total up to 0")


def commands_do_not_complain(s: Session) -> None:
    verbs = ["topic list", "topic describe pay.orders", "group lag", "broker list", "schema list", "doctor"]
    output = s.run("\n".join(f"ottla {verb}" for verb in verbs), "^pay.orders ", "only for users with Describe on the cluster")
    if "AUTHORIZATION" in output:
        raise Failure(f"a member's commands report a denial:\n{output}")
    s.run("ottla doctor -o json", "KafkaCheckSkipped")
    for denied in ("ottla topic create other", "ottla user list"):
        s.run("\n".join(re.findall(r"\bottla \w+", refused(s, denied, "AUTHORIZATION_FAILED"))), "User:sso:alice")


def console_does_not_complain(s: Session, provider: Provider) -> None:
    cookies: list[str] = []

    def get(path: str) -> tuple[str, str]:
        """Returns the body and the target of a redirect. The headers are those of a TLS proxy."""
        proxy = {"Host": "console.example.com", "X-Forwarded-Proto": "https", "X-Forwarded-For": "127.0.0.1"}
        response = request("localhost", s.ports["host-1:9645"], path, proxy | {"Cookie": "; ".join(cookies)})
        if response.status >= 400:
            raise Failure(f"{path}: {response}")
        cookies.extend(cookie.split(";")[0] for cookie in response.header("set-cookie"))
        return response.text, "".join(response.header("location"))

    (callback,) = request("127.0.0.1", provider.server_port, get("/sso/start")[1].removeprefix(provider.url), {}).header("location")
    get(callback.removeprefix("https://console.example.com"))
    paths = ["", "brokers", "topics", "groups", "share-groups", "transactions", "schemas", "schemas/pay.orders-value", "tables", "acls", "teams", "deleted-topics"]
    paths += [f"topics/pay.orders{tab}" for tab in ("", "/charts", "/history", "/messages", "/produce", "/groups", "/configs", "/schemas", "/manage")]
    pages = {path: json.loads(get(f"/api/{path}")[0]) for path in paths}
    # A slow broker causes gaps too, which must not fail the test.
    denials = {path: page["missing"] for path, page in pages.items() if re.search("(?i)authoriz|denied|permission", str(page["missing"]))}
    if denials or not pages[""]["is_restricted"]:
        raise Failure(f"a member's pages report denials: {denials}; overview: {pages['']}")
    if not json.loads(get("/api/log-dirs")[0])["missing"]:
        raise Failure("the page of log directories does not say why it is empty")


def teams(s: Session) -> None:
    with Provider() as provider:
        follow_recipe(s, provider)
        rules_fit_streams(s)
        names_fit_the_prefix(s)
        commands_do_not_complain(s)
        console_does_not_complain(s, provider)
        log_in(s, provider, "bob")
        s.run("ottla consume pay.orders; ottla schema get com.example.pay.Order", "^paid$")
        log_in(s, provider, "admin")
        s.run("ottla whoami", "^User:sso:admin$")
        refused(s, "ottla consume pay.orders", "TOPIC_AUTHORIZATION_FAILED")
        s.run("export OTTLA_PROFILE=admin")
        s.run(block("teams.md#roles"), confirm=True)
        s.run(block("teams.md#tenants"), replace={" --dry-run": ""}, confirm=True)


def team_applications(s: Session) -> None:
    """Runs foreign-key joins in Kafka Streams, and writes their results to a file with a sink of Kafka Connect."""
    with Provider() as provider:
        follow_recipe(s, provider)
        (s.directory / "kafka").symlink_to(kafka_home())
        s.run("ottla topic create pay.customers pay.enriched")
        s.run("ottla produce pay.customers --key c1 --value Ada; ottla produce pay.orders --key o1 --value c1")
        write(s, "streams.properties", *JAVA_CLIENT, block(APPLICATIONS, "application.id").text, "state.dir=state")
        streams = s.start(f"kafka/bin/kafka-run-class.sh {shlex.quote(str(ROOT / 'tests/distribution/docs/Enricher.java'))} streams.properties")
        streams.expect("RUNNING")
        results = ["^joined Ada$", "^named Ada$", "^counted 1$"]
        s.retry("ottla consume pay.enriched", *results)
        s.run("ottla topic list", *(f"^{topic} +1 +3 " for topic in [*REPARTITION_TOPICS, "pay.enricher-totals-changelog"]))

        worker = [f"{part}.converter=org.apache.kafka.connect.storage.StringConverter" for part in ("key", "value")]
        worker += [f"consumer.{line}" for line in JAVA_CLIENT] + ["listeners=http://localhost:8083", "plugin.discovery=service_load"]
        write(s, "worker.properties", *JAVA_CLIENT, *worker, block(APPLICATIONS, "config.storage.topic").text)
        s.start("kafka/bin/connect-distributed.sh worker.properties")
        key, group = block(APPLICATIONS, "consumer.override").text.split("=")
        write(s, "sink.json", json.dumps({"connector.class": "FileStreamSink", "topics": "pay.enriched", "file": "archive.txt", key: group}))
        s.retry("curl -fsS -X PUT --json @sink.json http://localhost:8083/connectors/archive/config")
        s.retry("cat archive.txt", *results)
        s.run("ottla group list; ottla tenant list -o json", f"^{group} ", '"violation_count":0')
