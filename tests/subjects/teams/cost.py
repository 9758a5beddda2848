"""Measures the broker's CPU time per produce request for a user with 300 groups among 50,000 ACLs, and for a plain user with one ACL.

Both brokers run throughout, and take turns. Each request has one small record and is not flushed, so authorization has its largest share.

    OTTLA_BIN=target/release/ottla ~/.cache/ottla/venv/bin/python -m tests.subjects.teams.cost
"""

import statistics
import time
from pathlib import Path

from confluent_kafka import Producer
from confluent_kafka.admin import (
    AclBinding,
    AclOperation,
    AclPermissionType,
    AdminClient,
    ResourcePatternType,
    ResourceType,
)

from .provider import Provider
from .shared import SharedCluster

ROUNDS, REQUESTS, GROUPS, ACLS = 15, 30_000, 300, 50_000


def add_acls(cluster: SharedCluster) -> None:
    """Half of the ACLs are prefixed. They name the user's groups, other groups, roles and users."""
    admin, patterns = AdminClient({"bootstrap.servers": cluster.bootstrap}), [ResourcePatternType.LITERAL, ResourcePatternType.PREFIXED]
    for first in range(0, ACLS, 5_000):
        acls = [
            AclBinding(ResourceType.TOPIC, f"team-{n}.", patterns[n % 2], f"{('Group', 'Role', 'User')[n % 3]}:g{n % 1000}", "*", AclOperation.WRITE, AclPermissionType.ALLOW)
            for n in range(first, first + 5_000)
        ]
        for future in admin.create_acls(acls).values():
            future.result()
    for number in range(0, GROUPS, 10):
        cluster.admin().says(f"role add g{number} Group:g{number} Group:other User:bob")


def connect(cluster: SharedCluster, token: str) -> Producer:
    cluster.admin().says("topic create team-25000x.orders -n 1 --set flush.messages=1000000000")
    settings = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER", "oauth_cb": lambda _: (token, time.time() + 3600)}
    return Producer({"bootstrap.servers": cluster.for_clients, "batch.num.messages": 1, "linger.ms": 0, "max.in.flight": 1, **settings})


def microseconds_per_request(cluster: SharedCluster, producer: Producer) -> float:
    def cpu_ns() -> int:
        return sum(int(file.read_text().split()[0]) for file in Path(f"/proc/{cluster.processes[0].pid}/task").glob("*/schedstat"))

    errors, before = list[object](), cpu_ns()
    for _ in range(REQUESTS):
        producer.produce("team-25000x.orders", b"x" * 100, on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    assert errors == [None] * REQUESTS
    return (cpu_ns() - before) / REQUESTS / 1000


def main() -> None:
    with Provider() as provider, SharedCluster(1, 0, provider.url, f"{provider.url}/keys") as plain, SharedCluster(1, 0, provider.url, f"{provider.url}/keys") as shared:
        plain.admin().says("acl create --principal User:alice --operation Write --resource topic:team-25000x.*")
        add_acls(shared)
        shared.admin().says("acl create --principal Role:g290 --principal Role:g1 --principal Group:other --operation Write --resource topic:team-25000x.*")
        runs = [(plain, connect(plain, provider.token("alice"))), (shared, connect(shared, provider.token("alice", groups=[f"g{n}" for n in range(GROUPS)])))]
        rounds = [[microseconds_per_request(*run) for run in runs] for _ in range(ROUNDS + 1)][1:]
    ratios = sorted(with_groups / without for without, with_groups in rounds)
    medians = [statistics.median(times) for times in zip(*rounds)]
    print(f"{medians[0]:.2f} µs and {medians[1]:.2f} µs per request; median ratio {statistics.median(ratios):.3f}, from {ratios[0]:.3f} to {ratios[-1]:.3f}")


if __name__ == "__main__":
    main()
