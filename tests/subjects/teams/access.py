"""Groups, roles and tenants on every surface, with two brokers and a dedicated controller, so that each change is forwarded."""

import json
import socket
import struct
import subprocess
import time

from confluent_kafka import KafkaError, Producer

from tests.support.nodes import OTTLA, until

from .provider import Provider
from .shared import SharedCluster, Shell, request


class AccessCluster(SharedCluster):
    """The brokers accept delegation tokens, and have defaults for topics that the controller lacks."""

    def properties(self, node: int) -> dict[str, object]:
        of_brokers: dict[str, object] = {
            "sasl.enabled.mechanisms": "OAUTHBEARER,SCRAM-SHA-256,SCRAM-SHA-512",
            "log.retention.hours": 90 * 24,
            "message.max.bytes": 500000,
            "errors.deadletterqueue.auto.create.topics.enable": "true",
        }
        return super().properties(node) | (of_brokers if node in self.brokers else {})


def groups_decide(cluster: SharedCluster, provider: Provider) -> None:
    admin, member = cluster.admin(), cluster.with_token(provider.token("alice", groups=["/ops", *map(str, range(300))]))
    admin.says("acl create --principal Group:/ops --operation All --resource topic:ops-*")
    admin.says("acl create --principal Group:7 --operation Write --resource topic:ops-secret --deny")
    admin.refuses("acl create --principal Group:* --operation Read --resource topic:a --deny", "User:*")
    cluster.settle()
    member.says("topic create ops-log ops-secret -n 1")
    cluster.settle()
    member.says("produce ops-log --value a")
    member.refuses("produce ops-secret --value a", "TOPIC_AUTHORIZATION_FAILED")
    admin.refuses("acl check --principal User:alice --member-of /ops --member-of 7 --operation Write --resource topic:ops-secret", "Group:7")
    for token in (provider.token("alice"), provider.token("/ops")):
        cluster.with_token(token).refuses("produce ops-log --value a", "TOPIC_AUTHORIZATION_FAILED")
    for token in (provider.token("alice", groups=[1]), provider.token("alice", _claim_names={"groups": "src1"})):
        cluster.with_token(token).refuses("whoami", "invalid_token")
    cluster.with_token(provider.token("root", groups="platform")).says("topic create anything -n 1")

    member.refuses("token create", "DELEGATION_TOKEN_REQUEST_NOT_ALLOWED")
    cluster.with_token(provider.token("alice", groups=["/ops"])).says("token create")


def reauthentication_replaces_the_groups(cluster: SharedCluster, provider: Provider) -> None:
    def call(key: int, version: int, body: bytes, tags: bytes = b"") -> bytes:
        frame = struct.pack(">hhih", key, version, 0, 0) + tags + body
        connection.sendall(struct.pack(">i", len(frame)) + frame)
        return connection.recv(struct.unpack(">i", connection.recv(4, socket.MSG_WAITALL))[0], socket.MSG_WAITALL)

    with socket.create_connection(("127.0.0.1", cluster.client_ports[cluster.brokers[0]])) as connection:
        for groups in (["a"], ["b"]):
            message = f"n,,\x01auth=Bearer {provider.token('alice', groups=groups)}\x01\x01".encode()
            call(17, 1, b"\0\x0bOAUTHBEARER")
            call(36, 1, struct.pack(">i", len(message)) + message)
            who_am_i = call(20006, 0, b"\x01\x01\0", tags=b"\0")
            assert f'"groups":["{groups[0]}"]'.encode() in who_am_i, who_am_i


def owners_serve_themselves(cluster: SharedCluster, provider: Provider) -> Shell:
    admin, owner = cluster.admin(), cluster.with_token(provider.token("alice", groups=["pay-devs"]))
    analyst = cluster.with_token(provider.token("bob"))
    admin.says("topic create pay.old -n 9")
    admin.says("role add payments Group:pay-devs")
    admin.says("role add fraud User:bob")
    create = "tenant create payments --prefix pay. --owner Role:payments --rule partitions=1..4 --rule retention.ms=1h..30d --rule default.retention.ms=1d"
    assert "pay.old: tenant payments allows partitions from 1 to 4, not 9" in admin.says(f"{create} --dry-run")
    owner.refuses(create, "CLUSTER_AUTHORIZATION_FAILED")
    admin.says(create)
    admin.refuses("tenant create other --prefix pay_eu", "overlaps pay.")
    admin.says("acl create --principal User:eve --operation Read --resource topic:pay.* --deny")
    cluster.settle()

    assert owner.says("whoami") == "User:alice, groups: pay-devs, roles: payments, owns: payments\n"
    owner.refuses("topic create pay.orders --set retention.ms=-1", "tenant payments allows retention.ms from 1h to 30d, not unlimited")
    admin.refuses("topic create pay.orders -n 5 --dry-run", "POLICY_VIOLATION")
    owner.refuses("topic create shop.orders", "TOPIC_AUTHORIZATION_FAILED")
    owner.says("topic create pay.orders -n 1")
    owner.refuses("config set topic:pay.orders retention.ms=1m", "not 1m")
    owner.refuses("config set group:pay.queue errors.deadletterqueue.topic.name=dlq.shop", "starts with dlq.pay.")
    owner.says("config set group:pay.queue errors.deadletterqueue.topic.name=dlq.pay.queue")
    owner.says("acl create --principal Role:fraud --operation Read --resource topic:pay.*")
    for outside in ("topic:*", "topic:pay*", "cluster", "topic:pay.orders --deny"):
        owner.refuses(f"acl create --principal User:alice --operation Describe --resource {outside}", "start with pay.")
    assert "ops-" not in owner.says("acl list") and "fraud" not in owner.says("role list")
    owner.refuses("acl delete --principal User:eve --yes", "only ACLs that allow")
    owner.refuses("acl delete --principal Role:payments --yes", "not those of the owners")
    analyst.refuses("acl list", "CLUSTER_AUTHORIZATION_FAILED")
    cluster.settle()
    assert admin.says("acl list --resource topic:pay.*").count("Prefixed") == 3
    owner.says("produce pay.orders --value shared")
    assert analyst.says("consume pay.orders") == "shared\n"
    admin.says("role remove fraud User:bob")
    cluster.settle()
    analyst.refuses("consume pay.orders", "TOPIC_AUTHORIZATION_FAILED")

    for finding in ("tenant payments break its rules", "Role:fraud match no client"):
        admin.awaits("doctor", finding)
    for entry in ("an owner of the tenant", 'create tenant \\"payments\\"', 'remove from role \\"fraud\\"'):
        until(lambda: entry in cluster.logs(), 60, f"the audit log has {entry}")  # noqa: B023
    return owner


def auto_creation_meets_the_rules(cluster: SharedCluster, provider: Provider, owner: Shell) -> None:
    cluster.admin().says(r"tenant set payments --rule name=pay\.[a-z]+")
    token, errors = provider.token("alice", groups=["pay-devs"]), dict[str | None, KafkaError | None]()
    settings = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER", "oauth_cb": lambda _: (token, time.time() + 3600)}
    producer = Producer({"bootstrap.servers": cluster.for_clients, "log_level": 0, **settings})
    for topic in ("pay.auto", "pay.Auto"):
        producer.produce(topic, b"a", on_delivery=lambda error, record: errors.update({record.topic(): error}))
    until(lambda: producer.poll(0.1) >= 0 and len(errors) == 2, 60, "one record is delivered, and the other refused")
    assert errors["pay.auto"] is None and "TOPIC_EXCEPTION" in str(errors["pay.Auto"]), errors
    for entry in ("not pay.Auto", '"pay.Auto","allowed":false,"rule":"rejected with POLICY_VIOLATION'):
        until(lambda: entry in cluster.logs(), 60, f"the log has {entry}")  # noqa: B023
    assert '"Create","resource_type":"Topic","resource_name":"pay.Auto","allowed":true' not in cluster.logs()
    cluster.admin().awaits("doctor", "User:alice could not create topic pay.Auto: tenant payments allows a name")
    owner.awaits("config get topic:pay.auto -o json", "86400000")
    owner.refuses("produce pay.Auto --create --value a", "POLICY_VIOLATION")
    assert "pay.Auto" not in owner.says("topic list")


def revocations_bind_owners_and_tokens(cluster: SharedCluster, provider: Provider) -> None:
    admin, bob = cluster.admin(), cluster.with_token(provider.token("bob"))
    carl = cluster.with_token(provider.token("carl", groups=["contractors"]))
    admin.says("role add shop Group:contractors")
    admin.says("tenant create shop --prefix shop. --owner Role:shop --owner User:bob")
    carl.says(f"token create --to {cluster.dir / 'job.properties'}")
    job = Shell(cluster, ["--config", str(cluster.dir / "job.properties")])
    cluster.settle()
    job.says("topic create shop.orders -n 1")
    grant = "acl create --principal User:* --operation Read --resource topic:shop.*"
    admin.says("acl create --principal Group:contractors --operation All --resource topic:shop.orders --deny")
    admin.says("acl delete --principal User:bob --yes")
    bob.refuses(grant, "CLUSTER_AUTHORIZATION_FAILED")
    carl.refuses(grant, "Group:contractors")
    admin.says("tenant set shop --contact chat")
    cluster.settle()
    for revoked in (bob, job):
        revoked.refuses("consume shop.orders", "TOPIC_AUTHORIZATION_FAILED")
    assert "User:bob" not in admin.says("tenant describe shop")
    admin.says("acl delete --principal Group:contractors --yes")


def rules_see_the_brokers_defaults(admin: Shell) -> None:
    admin.says("tenant create logs --prefix logs. --rule retention.ms=1h..30d --rule max.message.bytes=..1000000")
    admin.refuses("topic create logs.a -n 1", "not 90d (the default of broker")
    admin.says("topic create logs.a -n 1 --set retention.ms=1d")
    admin.refuses("config unset topic:logs.a retention.ms", "not 90d")


def dead_letters_wait_for_a_refused_topic(cluster: SharedCluster) -> None:
    admin = cluster.admin()
    admin.says("topic create jobs.in -n 1")
    admin.says("tenant create jobs --prefix jobs. --rule partitions=5..6 --rule partitions.total=1")
    for group in ("jobs.fitted", "jobs.manual"):
        admin.says(f"config set group:{group} share.auto.offset.reset=earliest errors.deadletterqueue.topic.name=dlq.{group} errors.deadletterqueue.copy.record.enable=true")
    cluster.settle()
    admin.says("produce jobs.in --value poison")
    admin.says("consume jobs.in --share-group jobs.fitted -n 1 --ack reject")
    admin.awaits("doctor", "tenant jobs allows partitions.total up to 1, not 6")
    admin.says("tenant set jobs --rule partitions.total=6")
    admin.awaits("consume dlq.jobs.fitted", "poison")

    admin.says("tenant set jobs --remove-rule partitions.total --rule retention.ms=..1d")
    admin.says("consume jobs.in --share-group jobs.manual -n 1 --ack reject")
    admin.awaits("doctor", "failed to create topic dlq.jobs.manual")
    admin.says("topic create dlq.jobs.manual -n 5 --set retention.ms=1d")
    until(lambda: "does not accept dead letters" in cluster.logs(), 60, "the broker sees the incomplete repair")
    admin.says("config set topic:dlq.jobs.manual errors.deadletterqueue.group.enable=true")
    admin.awaits("consume dlq.jobs.manual", "poison")


def http_apis_know_the_groups(cluster: SharedCluster, provider: Provider, owner: Shell) -> None:
    def status(node: int, port: int, path: str, groups: list[str], body: object = None) -> int:
        return request(cluster.host(node), port, path, {"Authorization": f"Bearer {provider.token('alice', groups=groups)}"}, body).status

    owner.refuses("table enable pay.orders name=shop_orders", "starts with pay_")
    owner.says("table enable pay.orders value=string")
    owner.awaits("table flush pay_orders", "pay_orders")
    namespace = json.loads(owner.says("table describe pay_orders -o json"))["items"][0]["namespace"]
    # One of the brokers must forward the schema to the other.
    for node in cluster.brokers:
        schema = (cluster.registry_port, f"/subjects/pay.s{node}-value/versions", {"schema": '"string"'})
        for port, path, body in (schema, (cluster.catalog_port, f"/v1/namespaces/{namespace}/tables/pay_orders", None)):
            until(lambda: status(node, port, path, ["pay-devs"], body) == 200, 60, f"a member is served {path}")  # noqa: B023
            assert status(node, port, path, [], body) in (403, 404), path


def state_outlives_a_restart_and_blocks_a_lossy_export(cluster: SharedCluster, owner: Shell) -> None:
    def export() -> str:
        cluster.stop(*cluster.brokers)
        cluster.stop(0)
        command = [OTTLA, "storage", "export-to-kafka", "--config", str(cluster.dir / "1/server.properties"), str(cluster.dir / "exported")]
        return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False).stdout

    assert "denies access to Group:7" in (output := export()), output
    cluster.start()
    owner.awaits("whoami", "owns: payments")
    cluster.admin().says("acl delete --principal Group:7 --yes")
    assert "this permission is lost: Role:payments All on Topic pay.*" in (output := export()), output


def main() -> None:
    with Provider() as provider, AccessCluster(2, 1, provider.url, f"{provider.url}/keys", {"ottla.audit": "log", "ottla.table.storage": f"file://{provider.directory.name}"}) as cluster:
        groups_decide(cluster, provider)
        reauthentication_replaces_the_groups(cluster, provider)
        owner = owners_serve_themselves(cluster, provider)
        auto_creation_meets_the_rules(cluster, provider, owner)
        revocations_bind_owners_and_tokens(cluster, provider)
        rules_see_the_brokers_defaults(cluster.admin())
        dead_letters_wait_for_a_refused_topic(cluster)
        http_apis_know_the_groups(cluster, provider, owner)
        state_outlives_a_restart_and_blocks_a_lossy_export(cluster, owner)


if __name__ == "__main__":
    main()
