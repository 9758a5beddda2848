"""Applies files of topics and ACLs with the requests that Terraform's Kafka provider and Jikkou send.

Two brokers forward each change to a dedicated controller.
"""

import json
import warnings
from collections.abc import Callable, Mapping

from confluent_kafka import KafkaException
from confluent_kafka.admin import (
    AclBindingFilter,
    AclOperation,
    AclPermissionType,
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    ConfigSource,
    NewTopic,
    ResourcePatternType,
    ResourceType,
)

from tests.support import wire
from tests.support.nodes import Cluster, run_and_exit, until

from .shared import Shell

DAY = "86400000"
CONFIG = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
    "ottla.audit": "topic",
    "ottla.table.listener": "none",
    "min.insync.replicas": 1,
}
TENANT = "tenant create payments --prefix pay. --owner User:alice --rule retention.ms=1h..3d --rule default.retention.ms=1d"

type Settings = Mapping[str, str]


class Pipeline:
    """The tools, and an operator's commands beside them."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.admin = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
        self.shell = Shell(cluster, ["-b", cluster.bootstrap])

    def create(self, topic: str, file: Settings) -> None:
        self.admin.create_topics([NewTopic(topic, 1, -1, config=dict(file))])[topic].result(60)
        self.await_values(topic, file)

    def views(self, topic: str) -> list[dict[str, tuple[str, str]]]:
        """Returns each setting's value and source, as each broker describes it."""
        answers = [Shell(self.cluster, ["-b", wire.host_port(self.cluster.broker_address(node))]).run(f"config get topic:{topic} -o json") for node in self.cluster.brokers]
        return [{} if code else {item["key"]: (item["value"], item["source"]) for item in json.loads(text)["items"]} for code, text in answers]

    def await_values(self, topic: str, values: Settings, source: str = "topic") -> None:
        expected = {key: (value, source) for key, value in values.items()}.items()
        until(lambda: all(view and expected <= view.items() for view in self.views(topic)), 60, f"{topic} has {values} from {source}")

    def own(self, topic: str) -> dict[str, str]:
        (described,) = self.admin.describe_configs([ConfigResource("topic", topic)]).values()
        return {key: entry.value for key, entry in described.result(60).items() if ConfigSource(entry.source) == ConfigSource.DYNAMIC_TOPIC_CONFIG}

    def terraform(self, topic: str, file: Settings) -> None:
        """Replaces the topic's settings, and waits until its own equal the file."""
        (altered,) = self.admin.alter_configs([ConfigResource("topic", topic, set_config=dict(file))]).values()
        altered.result(60)
        self.await_no_drift(topic, file)

    def jikkou(self, topic: str, file: Settings) -> None:
        """Sets the file's settings, and deletes the topic's other own ones."""
        changes = [ConfigEntry(key, value, incremental_operation=AlterConfigOpType.SET) for key, value in file.items()]
        changes += [ConfigEntry(key, None, incremental_operation=AlterConfigOpType.DELETE) for key in self.own(topic).keys() - file.keys()]
        (altered,) = self.admin.incremental_alter_configs([ConfigResource("topic", topic, incremental_configs=changes)]).values()
        altered.result(60)
        self.await_no_drift(topic, file)

    def await_no_drift(self, topic: str, file: Settings) -> None:
        def has_settled() -> bool:
            return all({key: value for key, (value, source) in view.items() if source == "topic"} == file for view in self.views(topic))

        until(has_settled, 60, f"{topic} has only {file}")
        assert self.own(topic) == file

    def findings(self, check: str) -> list[str]:
        items = json.JSONDecoder().raw_decode(self.shell.run("doctor -o json")[1])[0]["items"]
        return sorted({item["finding"] for item in items if item["check"] == check})


type Apply = Callable[[str, Settings], None]


def features_outlast_an_apply(pipeline: Pipeline, apply: Apply) -> None:
    topic = f"sales_{apply.__name__}"
    shell = pipeline.shell
    pipeline.create(topic, {"segment.ms": DAY})
    shell.says(f"table enable {topic} value=string")
    pipeline.await_values(topic, {"ottla.table.mode": "append", "ottla.table.value": "string"}, "inherited")
    assert pipeline.own(topic) == {"segment.ms": DAY}
    # Release 0.5 stored all settings like these.
    by_hand = {"ottla.table.mode": "append", "confluent.key.schema.validation": "true", "ottla.erase.last.tombstone": "true"}
    shell.says(f"config set topic:{topic} segment.jitter.ms=5 " + " ".join(f"{key}={value}" for key, value in by_hand.items()))
    pipeline.await_values(topic, by_hand)

    apply(topic, {"segment.ms": DAY})
    pipeline.await_values(topic, by_hand | {"ottla.table.value": "string"}, "inherited")
    assert all("segment.jitter.ms" not in view for view in pipeline.views(topic))
    shell.refuses(f"produce {topic} --key plain --value v", "INVALID_RECORD")
    shell.says(f"produce {topic} --value v")
    shell.awaits(f"table flush {topic}", "1 row")

    shell.says(f"config unset topic:{topic} confluent.key.schema.validation")
    until(lambda: all("confluent.key.schema.validation" not in view for view in pipeline.views(topic)), 60, "validation is off")
    apply(topic, {"ottla.table.mode": "off"})
    shell.awaits(f"table describe {topic}", "disabled")

    letters = f"dlq.{apply.__name__}"
    pipeline.create(letters, {"errors.deadletterqueue.group.enable": "true"})
    apply(letters, {"segment.ms": DAY})
    pipeline.await_values(letters, {"errors.deadletterqueue.group.enable": "true"}, "inherited")


def a_tenants_default_outlasts_an_apply(pipeline: Pipeline, apply: Apply) -> None:
    topic = f"pay.{apply.__name__}"
    pipeline.create(topic, {"segment.ms": DAY})
    assert pipeline.own(topic) == {"segment.ms": DAY}
    for retention in (DAY, "7200000"):
        apply(topic, {"retention.ms": retention})
        apply(topic, {"segment.ms": DAY})
        pipeline.await_values(topic, {"retention.ms": DAY}, "inherited")


def copies_keep_the_retention_of_their_source(pipeline: Pipeline) -> None:
    file = {"segment.ms": DAY}
    shell = pipeline.shell
    with Cluster(config={"log.retention.ms": -1}) as source:
        for topic in ("mirrored", "imported"):
            source.create_topic(topic, [[0]], file)
        shell.says(f"import imported --from {source.bootstrap} --yes")
        shell.says(f"mirror create m --from {source.bootstrap} topics=mirrored sync.ms=200")
        pipeline.await_values("mirrored", file)
        pipeline.terraform("mirrored", {})
        pipeline.await_values("mirrored", file, "inherited")
        shell.says("mirror failover m --yes")
    for topic in ("mirrored", "imported"):
        pipeline.terraform(topic, file)
        pipeline.await_values(topic, {"retention.ms": "-1"}, "inherited")
    shell.says("config unset topic:imported retention.ms --yes")
    until(lambda: all("retention.ms" not in view for view in pipeline.views("imported")), 60, "the topic follows the brokers")


def pruning_skips_the_audit_log_and_reports_lost_owners(pipeline: Pipeline) -> None:
    shell = pipeline.shell
    shell.awaits("topic list --internal", "ottla-audit")
    assert "ottla-audit" not in shell.says("topic list")
    assert pipeline.findings("KafkaTenantWithoutOwners") == []
    everything = AclBindingFilter(ResourceType.ANY, None, ResourcePatternType.ANY, None, None, AclOperation.ANY, AclPermissionType.ANY)  # type: ignore[arg-type]
    assert len(pipeline.admin.delete_acls([everything])[everything].result(60)) == 4
    until(lambda: pipeline.findings("KafkaTenantWithoutOwners") == ["Tenant payments has no owners"], 60, "the tenant is reported")
    shell.says(TENANT)
    until(lambda: not pipeline.findings("KafkaTenantWithoutOwners"), 60, "the owner is back")
    shell.refuses(f"{TENANT} --contact other", "tenant payments exists")
    assert "differs" in shell.says(f"{TENANT} --contact other --if-not-exists")


def a_refused_topic_leaves_a_trace(pipeline: Pipeline) -> None:
    for topic, is_dry_run in (("pay.tried", True), ("pay.forever", False)):
        created = pipeline.admin.create_topics([NewTopic(topic, 1, -1, config={"retention.ms": "-1"})], validate_only=is_dry_run)
        assert isinstance(created[topic].exception(60), KafkaException)
    reason = "tenant payments allows retention.ms from 1h to 3d, not unlimited"
    assert pipeline.findings("KafkaTopicRefused") == [f"User:ANONYMOUS could not create topic pay.forever: {reason}"]

    def logged() -> list[str]:
        lines = (line for node in pipeline.cluster.nodes for line in pipeline.cluster.server_log(node).splitlines())
        return [line for line in lines if "refused to create a topic" in line]

    (line,) = until(logged, 60, "the refusal is logged")
    assert "pay.forever" in line and reason in line, line
    pipeline.create("pay.forever", {})
    assert pipeline.findings("KafkaTopicRefused") == []


def main() -> None:
    warnings.simplefilter("ignore", DeprecationWarning)
    cluster = Cluster(2, 1, CONFIG)
    cluster.config["ottla.table.storage"] = (cluster.dir / "tables").as_uri()
    (cluster.dir / "tables").mkdir()
    with cluster:
        pipeline = Pipeline(cluster)
        pipeline.shell.says(TENANT)
        for apply in (pipeline.terraform, pipeline.jikkou):
            features_outlast_an_apply(pipeline, apply)
            a_tenants_default_outlasts_an_apply(pipeline, apply)
        copies_keep_the_retention_of_their_source(pipeline)
        pruning_skips_the_audit_log_and_reports_lost_owners(pipeline)
        a_refused_topic_leaves_a_trace(pipeline)


if __name__ == "__main__":
    run_and_exit(main)
