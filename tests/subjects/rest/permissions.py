"""For random ACLs, compares each result over HTTP with that of the same user's Kafka client.

The node keeps its HTTP callers' clients between the rounds, so a cache that outlives an ACL shows too.

    python -m tests.subjects.rest.permissions [ROUNDS [SEED]]
"""

import base64
import contextlib
import itertools
import random
import sys
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from confluent_kafka import (
    AcknowledgeType,
    KafkaError,
    KafkaException,
    Producer,
    ShareConsumer,
)
from confluent_kafka.admin import (
    AclBinding,
    AclBindingFilter,
    AclOperation,
    AclPermissionType,
    AdminClient,
    ResourcePatternType,
    ResourceType,
)
from kafka import KafkaConsumer, TopicPartition
from kafka.errors import TopicAuthorizationFailedError

from tests.support.nodes import run_and_exit, until
from tests.support.ports import free_port

from .cluster import TIMEOUT_S, V2_JSON, HttpCluster, Response, call

USERS = ["alice", "bob"]
TOPICS = ["a", "ab", "b"]
# Each side has its own groups and new topics, which start with one of these. ACLs on groups are prefixed, so they cover both sides.
PREFIXES = ["a", "b"]
DENIED = {KafkaError.TOPIC_AUTHORIZATION_FAILED, KafkaError.GROUP_AUTHORIZATION_FAILED}
MISSING = {KafkaError.UNKNOWN_TOPIC_OR_PART, KafkaError._UNKNOWN_TOPIC}


class SecuredCluster(HttpCluster):
    """One node. Users authenticate on a second listener; the administrator is anonymous on the first."""

    def __init__(self) -> None:
        super().__init__()
        self.users_address = f"127.0.0.1:{free_port()}"

    def properties(self, node: int) -> dict[str, object]:
        properties = super().properties(node)
        passwords = " ".join(f'user_{user}="{user}-secret"' for user in USERS)
        return properties | {
            "listeners": f"{properties['listeners']},USERS://{self.users_address}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT",
            "sasl.enabled.mechanisms": "PLAIN",
            "listener.name.users.plain.sasl.jaas.config": f"org.apache.kafka.common.security.plain.PlainLoginModule required {passwords};",
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:ANONYMOUS",
            "group.share.min.heartbeat.interval.ms": 200,
            "group.share.heartbeat.interval.ms": 200,
        }


class HttpUser:
    side = "http"

    def __init__(self, cluster: SecuredCluster, user: str) -> None:
        self.port = cluster.http_ports[0]
        self.headers = {"Authorization": "Basic " + base64.b64encode(f"{user}:{user}-secret".encode()).decode()}

    def call(self, path: str, body: object = None, **headers: str) -> Response:
        return call(self.port, path, body, self.headers | headers)

    @staticmethod
    def verdict(response: Response) -> str:
        assert response.status in (200, 403, 404), response
        return {200: "allowed", 403: "denied", 404: "missing"}[response.status]

    def list_topics(self) -> str:
        return " ".join(sorted(set(self.call("/topics").json()) & set(TOPICS)))

    def describe(self, topic: str) -> str:
        return self.verdict(self.call(f"/topics/{topic}/partitions"))

    def write(self, topic: str) -> str:
        return self.verdict(self.call(f"/records/{topic}", {}))

    def read(self, topic: str) -> str:
        return self.verdict(self.call(f"/topics/{topic}/partitions/0/records?offset=0", Accept=V2_JSON))

    def work(self, group: str, topic: str) -> str:
        response = self.call(f"/queues/{group}/receive", {"topics": [topic], "wait_ms": 30_000})
        if response.status == 200:
            (job,) = response.json()["jobs"]
            assert self.call(f"/queues/{group}/acknowledge", {"accept": [job["receipt"]]}).json() == {"failed": []}
        return self.verdict(response)


class KafkaUser:
    side = "kafka"

    def __init__(self, cluster: SecuredCluster, user: str) -> None:
        login = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.username": user, "sasl.password": f"{user}-secret"}
        self.settings: dict[str, Any] = {"bootstrap.servers": cluster.users_address, "log_level": 0, **login}

    @staticmethod
    def verdict(error: KafkaError | None) -> str:
        assert error is None or error.code() in DENIED | MISSING, error
        return "allowed" if error is None else "denied" if error.code() in DENIED else "missing"

    def list_topics(self) -> str:
        return " ".join(sorted(AdminClient(self.settings).list_topics(timeout=TIMEOUT_S).topics.keys() & TOPICS))

    def describe(self, topic: str) -> str:
        return self.verdict(AdminClient(self.settings).list_topics(topic, TIMEOUT_S).topics[topic].error)

    def write(self, topic: str) -> str:
        results: list[KafkaError | None] = []
        producer = Producer(self.settings)
        producer.produce(topic, b"{}", on_delivery=lambda error, _: results.append(error))
        producer.flush(TIMEOUT_S)
        return self.verdict(results[0])

    def read(self, topic: str) -> str:
        """Uses kafka-python, which needs no group."""
        # A consumer that may not describe the topic waits silently for a leader.
        if self.describe(topic) == "denied":
            return "denied"
        login = {"sasl_mechanism": "PLAIN", "sasl_plain_username": self.settings["sasl.username"], "sasl_plain_password": self.settings["sasl.password"]}
        with contextlib.closing(KafkaConsumer(bootstrap_servers=self.settings["bootstrap.servers"], security_protocol="SASL_PLAINTEXT", **login)) as consumer:
            try:
                consumer.assign([TopicPartition(topic, 0)])
                consumer.seek(TopicPartition(topic, 0), 0)
                until(lambda: consumer.poll(100), TIMEOUT_S, f"{topic} is read or denied")
            except TopicAuthorizationFailedError:
                return "denied"
        return "allowed"

    def work(self, group: str, topic: str) -> str:
        deadline = time.monotonic() + TIMEOUT_S
        try:
            with ShareConsumer(self.settings | {"group.id": group, "share.acknowledgement.mode": "explicit"}) as consumer:
                consumer.subscribe([topic])
                while not (records := consumer.poll(0.1)):
                    assert time.monotonic() < deadline, f"no result for {group} and {topic}"
                if (error := next(iter(records)).error()) is None:
                    for record in records:
                        consumer.acknowledge(record, AcknowledgeType.ACCEPT)
                return self.verdict(error)
        except KafkaException as failure:
            return self.verdict(failure.args[0])


def random_acl(chance: random.Random) -> AclBinding:
    if chance.random() < 0.3:
        resource = ResourceType.GROUP
        name, pattern = chance.choice([("*", "LITERAL"), *((prefix, "PREFIXED") for prefix in PREFIXES)])
        operation = chance.choice(["READ", "READ", "DESCRIBE", "ALL"])
    else:
        resource = ResourceType.TOPIC
        name, pattern = chance.choice([("*", "LITERAL"), *((topic, kind) for topic in TOPICS for kind in ("LITERAL", "PREFIXED"))])
        operation = chance.choice(["READ", "READ", "WRITE", "WRITE", "CREATE", "DESCRIBE", "ALL"])
    principal = f"User:{chance.choice([*USERS, '*'])}"
    host = chance.choice(["*", "*", "127.0.0.1", "192.0.2.7"])
    permission = chance.choice(["ALLOW"] * 5 + ["DENY"])
    return AclBinding(resource, name, ResourcePatternType[pattern], principal, host, AclOperation[operation], AclPermissionType[permission])


def replace_acls(admin: AdminClient, acls: set[AclBinding]) -> None:
    anything: Any = None
    every = AclBindingFilter(ResourceType.ANY, anything, ResourcePatternType.ANY, anything, anything, AclOperation.ANY, AclPermissionType.ANY)
    for future in admin.delete_acls([every]).values():
        future.result()
    for future in admin.create_acls(list(acls)).values():
        future.result()
    until(lambda: set(admin.describe_acls(every).result()) == acls, TIMEOUT_S, "the node has the ACLs")


def group_of(prefix: str, user: str, side: str) -> str:
    return f"{prefix}-{user}-{side}"


class Comparison:
    def __init__(self, cluster: SecuredCluster) -> None:
        self.producer = Producer({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
        self.clients = {user: (HttpUser(cluster, user), KafkaUser(cluster, user)) for user in USERS}
        for topic in TOPICS:
            cluster.create_topic(topic, [[0]])
        for prefix, user, side in itertools.product(PREFIXES, USERS, (HttpUser.side, KafkaUser.side)):
            cluster.ottla("config", "set", f"group:{group_of(prefix, user, side)}", "share.auto.offset.reset=earliest")

    def results(self, client: HttpUser | KafkaUser, user: str, round_number: int) -> dict[str, str]:
        for topic in TOPICS:
            self.producer.produce(topic, b"{}")
        assert self.producer.flush(TIMEOUT_S) == 0
        found = {"list": client.list_topics()}
        for topic in TOPICS:
            found |= {f"describe {topic}": client.describe(topic), f"write {topic}": client.write(topic), f"read {topic}": client.read(topic)}
        for prefix in PREFIXES:
            # HTTP answers 404 for a topic that the caller may describe but not create.
            found[f"create {prefix}"] = client.write(f"{prefix}-{user}-{client.side}-{round_number}").replace("missing", "denied")
            for topic in TOPICS:
                found[f"work {prefix} {topic}"] = client.work(group_of(prefix, user, client.side), topic)
        return found

    def compare(self, user: str, round_number: int, acls: set[AclBinding]) -> dict[str, str]:
        http_user, kafka_user = self.clients[user]
        expected = self.results(kafka_user, user, round_number)
        # Only metadata requests check Describe, so a running client of either kind notices its denial at its next refresh.
        may_lag = any(acl.operation == AclOperation.DESCRIBE and acl.permission_type == AclPermissionType.DENY for acl in acls)
        deadline = time.monotonic() + TIMEOUT_S
        while differences := self.results(http_user, user, round_number).items() - expected.items():
            assert may_lag and time.monotonic() < deadline, f"round {round_number}, {user}: only over HTTP: {differences}\n" + "\n".join(map(str, acls))
            time.sleep(1)
        return expected


def main() -> None:
    rounds = int(sys.argv[1]) if len(sys.argv) > 1 else 30
    chance = random.Random(int(sys.argv[2]) if len(sys.argv) > 2 else 1)
    seen: Counter[str] = Counter()
    with SecuredCluster() as cluster, ThreadPoolExecutor() as pool:
        admin = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
        comparison = Comparison(cluster)
        for round_number in range(rounds):
            acls = {random_acl(chance) for _ in range(chance.randint(8, 20))}
            replace_acls(admin, acls)
            for future in [pool.submit(comparison.compare, user, round_number, acls) for user in USERS]:
                seen.update(f"{action.split()[0]} {verdict}" for action, verdict in future.result().items() if action != "list")
    print(dict(sorted(seen.items())))
    for action in ("describe", "write", "read", "create", "work"):
        assert seen[f"{action} allowed"] and seen[f"{action} denied"], f"these ACLs never both allow and deny {action}; choose another seed"


if __name__ == "__main__":
    run_and_exit(main)
