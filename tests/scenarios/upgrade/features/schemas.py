"""A subject of the schema registry that gains a version in each turn, and a topic that validates its records against it."""

import json
from functools import partial

from confluent_kafka.schema_registry import Schema, SchemaRegistryClient

from ..checks import assert_refused, eventually
from ..cluster import SPREAD, TIMEOUT_S
from .base import Feature

TOPIC, SUBJECT = "typed", "typed-value"


def schema_with(fields: list[str], field_type: str = "int", default: object = 0) -> Schema:
    declared = [{"name": name, "type": field_type, "default": default} for name in fields]
    return Schema(json.dumps({"type": "record", "name": "Event", "fields": declared}), "AVRO")


class Schemas(Feature):
    def set_up(self) -> None:
        self.cluster.create_topic(TOPIC, SPREAD[:1], {"confluent.value.schema.validation": "true"})
        self.ids: list[int] = []
        self.records: list[dict[str, int]] = []

    def registry(self, node: int) -> SchemaRegistryClient:
        """Returns a new client, which has nothing cached."""
        return SchemaRegistryClient({"url": f"http://127.0.0.1:{self.cluster.registry_ports[node]}", "timeout": TIMEOUT_S, "max.retries": 10})

    def listed_ids(self, node: int) -> list[int]:
        return [each["id"] for each in self.cluster.items("schema", "list", SUBJECT, node=node)]

    def use(self, turn: int, node: int) -> None:
        record = {f"field{index}": turn for index in range(turn)}
        schema_id = self.registry(node).register_schema(SUBJECT, schema_with(list(record)))
        assert schema_id not in self.ids, f"the schema id {schema_id} was issued twice"
        self.ids.append(schema_id)
        for broker in self.cluster.brokers:
            eventually(partial(self.listed_ids, broker), self.ids, "the schema ids")
        self.cluster.ottla("produce", TOPIC, "--value-schema", "latest", node=node, stdin=json.dumps(record))
        self.records.append(record)

    def check(self, node: int) -> None:
        eventually(partial(self.listed_ids, node), self.ids, "the schema ids")
        eventually(lambda: [json.loads(line) for line in self.cluster.ottla("consume", TOPIC, node=node).splitlines()], self.records, "the decoded records")
        assert not self.registry(node).test_compatibility(SUBJECT, schema_with(["field0"], "string", "")), "an incompatible schema passes"
        assert_refused(lambda: self.cluster.ottla("produce", TOPIC, node=node, stdin="no schema\n"), "INVALID_RECORD")
