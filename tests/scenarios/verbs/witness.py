"""Describes the cluster as kafka-python and the registry's HTTP API see it. None of Ottla's client code is involved."""

import ssl
import sys
import threading
from collections.abc import Iterator
from functools import cache
from typing import Any

import requests
from kafka import KafkaAdminClient, TopicPartition
from kafka.admin import (
    ACLFilter,
    ACLOperation,
    ACLPermissionType,
    ACLResourcePatternType,
    ConfigResource,
    OffsetSpec,
    ResourcePatternFilter,
    ResourceType,
)
from kafka.protocol.api_message import ApiMessage

from tests.distribution.docs.production import NODES
from tests.support.nodes import kafka_home, until

ALL_ACLS = ACLFilter(None, None, ACLOperation.ANY, ACLPermissionType.ANY, ResourcePatternFilter(ResourceType.ANY, None, ACLResourcePatternType.ANY))
# A setting without consequences, whose value counts the calls of `Witness.settle`.
CLOCK = "log.cleaner.backoff.ms"


def connect(settings: dict[str, str]) -> KafkaAdminClient:
    return KafkaAdminClient(
        bootstrap_servers=settings["bootstrap.servers"],
        security_protocol=settings["security.protocol"],
        ssl_context=ssl.create_default_context(cafile=settings["ssl.ca.location"]),
        sasl_mechanism=settings["sasl.mechanism"],
        sasl_plain_username=settings["sasl.username"],
        sasl_plain_password=settings["sasl.password"],
        # The scenes share one client, which fails a request instead of queueing it.
        max_in_flight_requests_per_connection=1000,
    )


@cache
def messages() -> dict[str, Any]:
    """Builds the messages that kafka-python has no method for, from the definitions in Apache Kafka's jar."""
    sys.path.append(str(next((kafka_home() / "lib").glob("kafka-clients-*[0-9].jar"))))
    names = [api + kind for api in ("DescribeClientQuotas", "DescribeDelegationToken", "DescribeShareGroupOffsets") for kind in ("Request", "Response")]
    return {name: type(ApiMessage)(name, (ApiMessage,), {}, load_json="common.message") for name in names}


def is_set(key: str, source: str) -> bool:
    """Returns whether a setting is the resource's own, or one that a topic has inherited from `ottla table enable`."""
    if source == "DYNAMIC_DEFAULT_BROKER_CONFIG":
        return key.startswith("ottla.table.")
    return source not in ("STATIC_BROKER_CONFIG", "DEFAULT_CONFIG")


class Witness:
    def __init__(self, settings: dict[str, str], registry: str) -> None:
        self.admin = connect(settings)
        self.settings = settings
        self.registry_url = registry
        self.messages = messages()
        self.ticks = 15_000
        self.lock = threading.Lock()

    def send(self, name: str, node: int | None = None, **fields: object) -> Any:
        async def send() -> Any:
            return await self.admin._manager.send(self.messages[f"{name}Request"](**fields), node_id=node)

        return self.admin._manager.run(send).to_dict()

    def registry(self, path: str) -> Any:
        credentials = (self.settings["sasl.username"], self.settings["sasl.password"])
        return requests.get(self.registry_url + path, auth=credentials, timeout=60).json()

    def settle(self) -> None:
        """Waits until every broker has applied the changes so far."""
        with self.lock:
            self.ticks += 1
            tick = self.ticks
            request = self.admin._alter_configs_request([ConfigResource("broker", "", {CLOCK: str(tick)})], incremental=True)

            async def send() -> Any:
                return await self.admin._manager.send(request)

            assert self.admin._manager.run(send).responses[0].error_code == 0

        def has_applied() -> bool:
            brokers = self.admin.describe_configs([ConfigResource("broker", str(node), [CLOCK]) for node in NODES], config_filter="all")["broker"]
            return all(int(each[CLOCK]["value"]) >= tick for each in brokers.values())

        until(has_applied, 60, "the brokers have the newest metadata")
        self.admin._manager.run(self.admin._manager.cluster.refresh_metadata, NODES[0])

    def topics(self, prefix: str) -> Iterator[str]:
        names = [name for name in self.admin.list_topics() if prefix in name]
        led = []
        for topic in self.admin.describe_topics(names) if names else []:
            yield f"topic {topic['name']}"
            for each in topic["partitions"]:
                partition = TopicPartition(topic["name"], each["partition_index"])
                yield f"{partition.topic}-{partition.partition} is on {','.join(map(str, each['replica_nodes']))}"
                yield f"{partition.topic}-{partition.partition} is led by {each['leader_id']}"
                led += [partition] if each["leader_id"] >= 0 else []
        starts, ends = (self.admin.list_partition_offsets(dict.fromkeys(led, spec)) for spec in (OffsetSpec.EARLIEST, OffsetSpec.LATEST))
        yield from (f"{each.topic}-{each.partition} holds {starts[each].offset}..{ends[each].offset}" for each in led)

    def settings_of(self, prefix: str) -> Iterator[str]:
        listed = self.admin.list_config_resources(["topic", "group", "client_metrics"])
        resources = [ConfigResource(kind, name) for kind, names in listed.items() for name in names if prefix in name]
        for kind, described in self.admin.describe_configs(resources, config_filter="all").items():
            for name, values in described.items():
                yield from (f"{kind} {name} has {key}={each['value']}" for key, each in values.items() if is_set(key, each["config_source"]))

    def groups(self, prefix: str) -> Iterator[str]:
        for group in (each for each in self.admin.list_groups() if prefix in each["group_id"]):
            name = group["group_id"]
            yield f"group {name} is {group['group_state']}"
            if group["group_type"] == "share":
                wanted = self.messages["DescribeShareGroupOffsetsRequest"].DescribeShareGroupOffsetsRequestGroup(group_id=name, topics=None)
                for topic in (each for node in NODES for each in self.send("DescribeShareGroupOffsets", node, groups=[wanted])["groups"][0]["topics"]):
                    yield from (f"group {name} is at {topic['topic_name']}-{each['partition_index']}:{each['start_offset']}" for each in topic["partitions"])
                    # The stored start offset can trail the last acknowledgement.
                    yield from (f"group {name} has lag {each['lag']}" for each in topic["partitions"] if each["lag"] == 0)
            else:
                yield from (f"group {name} is at {at.topic}-{at.partition}:{each.offset}" for at, each in self.admin.list_group_offsets([name])[name].items())
                yield from (f"group {name} has member {each['member_id']}" for each in self.admin.describe_groups([name])[name]["members"])
        listed = [each for broker in self.admin.list_transactions().values() for each in broker if prefix in each.transactional_id]
        yield from (f"transaction {each.transactional_id} is {each.state.value}" for each in listed)

    def access(self, prefix: str) -> Iterator[str]:
        facts = [f"user {name} has {len(each['credential_infos'])} credentials" for name, each in self.admin.describe_user_scram_credentials().items()]
        for acl in self.admin.describe_acls(ALL_ACLS)[0]:
            on = acl.resource_pattern
            facts.append(f"acl {acl.permission_type.name} {acl.principal} {acl.operation.name} {on.resource_type.name}:{on.resource_name}")
        for entry in self.send("DescribeClientQuotas", components=[], strict=False)["entries"]:
            facts += [f"quota {entry['entity'][0]['entity_name']} {each['key']}={each['value']:.0f}" for each in entry["values"]]
        for token in self.send("DescribeDelegationToken", owners=None)["tokens"]:
            renewers = ",".join(each["principal_name"] for each in token["renewers"])
            hours = (token["expiry_timestamp"] - token["issue_timestamp"]) // 3_600_000
            facts.append(f"token of {token['principal_name']} for {renewers} lasts {hours}h as {token['token_id']}")
        return (fact for fact in facts if prefix in fact)

    def schemas(self, prefix: str) -> Iterator[str]:
        for subject in self.registry(f"/subjects?deleted=true&subjectPrefix={prefix}"):
            for word, query in (("has", ""), ("keeps", "?deleted=true")):
                versions = self.registry(f"/subjects/{subject}/versions{query}")
                yield from (f"subject {subject} {word} version {each}" for each in versions if isinstance(versions, list))
            for route in ("config", "mode"):
                yield from (f"subject {subject} has {key}={value}" for key, value in self.registry(f"/{route}/{subject}?defaultToGlobal=true").items())

    def nodes(self) -> Iterator[str]:
        brokers = self.admin.describe_cluster()["brokers"]
        yield from (f"broker {each['broker_id']} is {'down' if each['is_fenced'] else 'up'}" for each in brokers)
        yield from (f"voter {each['replica_id']}" for each in self.admin.describe_metadata_quorum()["topics"][0]["partitions"][0]["current_voters"])
        yield from (f"feature {name}={each.get('finalized', (0, 0))[1]}" for name, each in self.admin.describe_features().items())
        running = [ConfigResource("broker", str(each["broker_id"]), ["cordoned.log.dirs", "ottla.restored.brokers"]) for each in brokers if not each["is_fenced"]]
        for name, values in self.admin.describe_configs(running, config_filter="all")["broker"].items():
            yield from (f"broker {name} has {key}={each['value']}" for key, each in values.items() if each["value"])
        yield from (f"{each.topic}-{each.partition} is moving" for each in self.admin.list_partition_reassignments())
