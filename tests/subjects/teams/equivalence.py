"""Compares what users may do through random groups and roles with the decisions of Apache Kafka's authorizer, which gets the ACLs expanded per user.

    ~/.cache/ottla/venv/bin/python -m tests.subjects.teams.equivalence [SEED]
"""

import itertools
import random
import subprocess
import sys
import time
from pathlib import Path
from typing import Any, NamedTuple

from confluent_kafka import KafkaError, KafkaException, TopicCollection
from confluent_kafka.admin import (
    AclBinding,
    AclBindingFilter,
    AclOperation,
    AclPermissionType,
    AdminClient,
    ResourcePatternType,
    ResourceType,
)

from tests.support.nodes import kafka_home

from .provider import Provider
from .shared import SharedCluster

# Users, groups and roles share their names, so that a confusion of the types shows.
NAMES = ["p", "q", "r", "s", "t"]
TOPICS = ["".join(letters) for length in (1, 2, 3) for letters in itertools.product("ab", repeat=length)]
OPERATIONS = ["READ", "WRITE", "CREATE", "DELETE", "ALTER", "DESCRIBE", "DESCRIBE_CONFIGS", "ALTER_CONFIGS"]
ROUNDS = 12

Permission = tuple[str, str, str]
"""A topic, a user and an operation."""


class Acl(NamedTuple):
    name: str
    pattern: str
    principal: str
    host: str
    operation: str
    permission: str


def random_acl(chance: random.Random) -> Acl:
    name, pattern = ("*", "LITERAL") if chance.random() < 0.05 else (chance.choice(TOPICS), chance.choice(["LITERAL", "PREFIXED"]))
    principal = chance.choice(["User:*", *(f"{kind}:{each}" for kind in ("User", "Group", "Role") for each in NAMES)])
    host = chance.choice(["*", "*", "127.0.0.1", "192.0.2.7"])
    return Acl(name, pattern, principal, host, chance.choice([*OPERATIONS, "ALL", "ALL"]), chance.choice(["ALLOW"] * 4 + ["DENY"]))


def allowed_by_kafka(acls: list[Acl], principals: dict[str, set[str]], is_open: bool) -> set[Permission]:
    # An ACL that applies to none of the users still closes its topics.
    users = [[user for user in NAMES if acl.principal in principals[user]] or ["nobody"] for acl in acls]
    lines = {("acl", *acl._replace(principal=f"User:{user}")) for acl, named in zip(acls, users) for user in named}
    questions = list(itertools.product(TOPICS, NAMES, OPERATIONS))
    text = "".join(" ".join(line) + "\n" for line in [*lines, *(("ask", *question) for question in questions)])
    command = ["java", "-cp", str(kafka_home() / "lib/*"), str(Path(__file__).with_name("KafkaDecisions.java")), str(is_open)]
    answers = subprocess.run(command, input=text, stdout=subprocess.PIPE, text=True, check=True).stdout.split()
    allowed = {question for question, answer in zip(questions, answers, strict=True) if answer == "ALLOWED"}
    # Metadata lists the operations only of the topics that the user may describe.
    return {(topic, user, operation) for topic, user, operation in allowed if (topic, user, "DESCRIBE") in allowed}


def allowed_by_ottla(cluster: SharedCluster, user: str, token: str) -> set[Permission]:
    settings: dict[str, Any] = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER", "oauth_cb": lambda _: (token, time.time() + 3600)}
    client, allowed = AdminClient({"bootstrap.servers": cluster.for_clients, **settings}), set[Permission]()
    client.poll(0)
    for topic, future in client.describe_topics(TopicCollection(TOPICS), include_authorized_operations=True).items():
        try:
            allowed |= {(topic, user, operation.name) for operation in future.result().authorized_operations}
        except KafkaException as error:
            assert error.args[0].code() == KafkaError.TOPIC_AUTHORIZATION_FAILED, error
    return allowed


def compare_once(cluster: SharedCluster, provider: Provider, chance: random.Random, is_open: bool) -> int:
    """Replaces the roles and ACLs, and returns the number of permissions on which both agree."""
    groups = {user: chance.sample(NAMES, chance.randrange(4)) for user in NAMES}
    roles = {role: chance.sample([f"{kind}:{name}" for kind in ("User", "Group") for name in NAMES], 2) for role in NAMES}
    principals = {user: {"User:*", f"User:{user}", *(f"Group:{group}" for group in groups[user])} for user in NAMES}
    principals = {user: own | {f"Role:{role}" for role, members in roles.items() if own & set(members)} for user, own in principals.items()}
    acls = sorted({random_acl(chance) for _ in range(chance.choice([8, 30, 80]))})

    admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
    for role, members in roles.items():
        cluster.admin().says(f"role add {role} {' '.join(members)}")
    bindings = [
        AclBinding(ResourceType.TOPIC, it.name, ResourcePatternType[it.pattern], it.principal, it.host, AclOperation[it.operation], AclPermissionType[it.permission])
        for it in acls
    ]
    for created in admin.create_acls(bindings).values():
        created.result()
    cluster.settle()
    actual = set[Permission]().union(*(allowed_by_ottla(cluster, user, provider.token(user, groups=groups[user])) for user in NAMES))
    expected = allowed_by_kafka(acls, principals, is_open)
    assert actual == expected, f"only Ottla allows {actual - expected}, only Kafka {expected - actual}; {acls=}, {principals=}"

    unset: Any = None
    everything = AclBindingFilter(ResourceType.ANY, unset, ResourcePatternType.ANY, unset, unset, AclOperation.ANY, AclPermissionType.ANY)
    admin.delete_acls([everything])[everything].result()
    for role, members in roles.items():
        cluster.admin().says(f"role remove {role} {' '.join(members)}")
    return len(actual)


def main() -> None:
    chance = random.Random(int(sys.argv[1]) if sys.argv[1:] else 0)
    for is_open in (False, True):
        config = {"allow.everyone.if.no.acl.found": str(is_open).lower()}
        with Provider() as provider, SharedCluster(1, 0, provider.url, f"{provider.url}/keys", config) as cluster:
            cluster.admin().says(f"topic create {' '.join(TOPICS)} -n 1")
            allowed = sum(compare_once(cluster, provider, chance, is_open) for _ in range(ROUNDS))
        total = ROUNDS * len(TOPICS) * len(NAMES) * len(OPERATIONS)
        assert 0 < allowed < total
        print(f"ok: {total} decisions agree, of which {allowed} allow; {config}")


if __name__ == "__main__":
    main()
