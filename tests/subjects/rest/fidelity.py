"""Writes every format over HTTP, and has other implementations judge the records.

Confluent's deserializers read the same values. Avro's own encoders give the same bytes and the same JSON. Jackson and Java's producer put
the same key bytes in the same partitions.
"""

import base64
import http.client
import json
import os
import struct
import subprocess
from contextlib import closing
from decimal import Decimal
from pathlib import Path
from typing import Any

from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import (
    descriptor_pb2,
    descriptor_pool,
    json_format,
    message_factory,
    text_format,
)

from tests.support.nodes import kafka_home, read_all, run_and_exit
from tests.support.ports import free_port

from .cluster import TIMEOUT_S, HttpCluster, call

CACHE = Path(os.environ.get("OTTLA_CACHE", Path.home() / ".cache/ottla"))
KEY_PARTITIONS = 13
KEYS = [
    *range(50),
    *(f"key-{number}" for number in range(50)),
    *("", "Zoë", "日本", "😀", "a/b", 'tab\t"quote"\\', "\x01\x1f\x7f"),
    True,
    [1, "é"],
    {"z": 1, "a": {"é": [None, -12345678901234567890]}},
]
PRIMITIVES = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"]
EVERY_TYPE = {
    "type": "record",
    "name": "shop.Everything",
    "fields": [
        *({"name": f"a_{name}", "type": name} for name in PRIMITIVES),
        {
            "name": "kind",
            "type": {"type": "enum", "name": "Kind", "symbols": ["A", "B"]},
        },
        {"name": "hash", "type": {"type": "fixed", "name": "Hash", "size": 4}},
        {
            "name": "price",
            "type": {
                "type": "bytes",
                "logicalType": "decimal",
                "precision": 30,
                "scale": 2,
            },
        },
        {
            "name": "at",
            "type": ["null", {"type": "long", "logicalType": "timestamp-millis"}],
        },
        {
            "name": "line",
            "type": {
                "type": "record",
                "name": "Line",
                "fields": [{"name": "string", "type": ["null", "string"]}],
            },
        },
        {
            "name": "any",
            "type": {
                "type": "array",
                "items": [
                    *PRIMITIVES,
                    "Kind",
                    "Hash",
                    "Line",
                    {"type": "map", "values": "bytes"},
                ],
            },
        },
    ],
}
AVRO = {
    "type": "record",
    "name": "shop.Order",
    "fields": [
        {"name": "id", "type": "long"},
        {"name": "note", "type": ["null", "string"]},
        {"name": "raw", "type": "bytes"},
        {
            "name": "price",
            "type": {
                "type": "bytes",
                "logicalType": "decimal",
                "precision": 9,
                "scale": 2,
            },
        },
    ],
}
JSON_SCHEMA = {
    "title": "Order",
    "type": "object",
    "properties": {"id": {"type": "integer"}, "note": {"type": "string"}},
}
PROTOBUF = 'syntax = "proto3"; package shop; message Order { int64 id = 1; string note = 2; bytes raw = 3; } message Other {}'
PROTOBUF_DESCRIPTOR = """name: "order.proto" package: "shop" syntax: "proto3" message_type { name: "Order"
    field { name: "id" number: 1 type: TYPE_INT64 } field { name: "note" number: 2 type: TYPE_STRING }
    field { name: "raw" number: 3 type: TYPE_BYTES } }"""
# Beyond the integers that a double has.
ID = 2**53 + 1


class Broker(HttpCluster):
    def __init__(self) -> None:
        super().__init__()
        self.registry_port = free_port()
        self.config["ottla.registry.listener"] = f"127.0.0.1:{self.registry_port}"

    def post(
        self, path: str, body: object, media_type: str = "application/json"
    ) -> Any:
        return call(self.http_ports[0], path, body, {"Content-Type": media_type}).json()

    def records(self, topic: str) -> list[tuple[int, bytes | None, bytes | None]]:
        found = read_all(self.bootstrap, topic, len(self.partitions(topic)))
        return [
            (partition, key, value)
            for (partition, _), (key, value) in sorted(found.items())
        ]


def v2_type(name: str) -> str:
    return f"application/vnd.kafka.{name}.v2+json"


def check_deserializers(broker: Broker) -> None:
    registry = SchemaRegistryClient({"url": f"http://127.0.0.1:{broker.registry_port}"})
    pool = descriptor_pool.DescriptorPool()
    pool.Add(
        text_format.Parse(PROTOBUF_DESCRIPTOR, descriptor_pb2.FileDescriptorProto())
    )
    order = message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order"))
    cluster_id = call(broker.http_ports[0], "/v3/clusters").json()["data"][0][
        "cluster_id"
    ]
    avro = {"id": ID, "note": {"string": "Zoë"}, "raw": "\x00\xff", "price": "\x04\xd2"}
    plain = {"id": ID, "note": "Zoë"}
    protobuf = {"id": str(ID), "note": "Zoë", "raw": "AP8="}
    # The format, its schema and deserializer, the value for Confluent's APIs and for /records, and the value that must be read.
    cases: list[tuple[str, str, Any, object, object, object]] = [
        ("avro", json.dumps(AVRO), AvroDeserializer(registry), avro, plain | {"raw": {"base64": "AP8="}, "price": "12.34"},
         plain | {"raw": b"\x00\xff", "price": Decimal("12.34")}),
        ("jsonschema", json.dumps(JSON_SCHEMA), JSONDeserializer(None, schema_registry_client=registry), plain, plain, plain),
        ("protobuf", PROTOBUF, ProtobufDeserializer(order), protobuf, protobuf, json_format.ParseDict(protobuf, order())),
    ]  # fmt: skip
    for name, schema, deserialize, value, readable, expected in cases:
        body = {
            "key_schema": schema,
            "value_schema": schema,
            "records": [{"key": value, "value": value}],
        }
        broker.post(f"/topics/{name}", body, v2_type(name))
        data = {"type": name.upper(), "schema": schema, "data": value}
        broker.post(
            f"/v3/clusters/{cluster_id}/topics/{name}/records",
            {"key": data, "value": {"data": value}},
        )
        broker.post(f"/records/{name}?schema=latest", readable)
        records = broker.records(name)
        keys = [
            deserialize(key, SerializationContext(name, MessageField.KEY))
            for _, key, _ in records
        ]
        values = [
            deserialize(value, SerializationContext(name, MessageField.VALUE))
            for _, _, value in records
        ]
        assert keys == [expected, expected, None] and values == [expected] * 3, (
            name,
            keys,
            values,
        )


def ask_java(broker: Broker) -> list[dict[str, str]]:
    """Has Java write the keys to the topic `java`, and returns its random values."""
    class_path = f"{CACHE}/avro/*:{kafka_home()}/lib/*"
    command: list[str | Path] = [
        "java",
        "-XX:TieredStopAtLevel=1",
        "-Dorg.apache.logging.log4j.level=OFF",
        "-cp",
        class_path,
    ]
    command += [Path(__file__).with_name("Oracle.java"), broker.bootstrap, "java"]
    given = json.dumps({"schema": EVERY_TYPE, "keys": KEYS}).encode()
    done = subprocess.run(
        command, input=given, stdout=subprocess.PIPE, check=True, timeout=TIMEOUT_S
    )
    return [json.loads(line) for line in done.stdout.split(b"\n") if line]


def check_keys(broker: Broker) -> None:
    expected = sorted(broker.records("java"))
    assert (
        len(expected) == len(KEYS)
        and len({partition for partition, _, _ in expected}) == KEY_PARTITIONS
    )
    # Python escapes all other text than ASCII, and puts spaces between tokens.
    broker.post(
        "/topics/json",
        {"records": [{"key": key, "value": index} for index, key in enumerate(KEYS)]},
        v2_type("json"),
    )
    assert sorted(broker.records("json")) == expected
    for partition, key, _ in expected:
        assert key is not None
        assert (
            broker.post(
                f"/records/json?key={''.join(f'%{byte:02x}' for byte in key)}", 0
            )["partition"]
            == partition
        )
    records = [{"key": base64.b64encode(key or b"").decode()} for _, key, _ in expected]
    offsets = broker.post("/topics/json", {"records": records}, v2_type("binary"))[
        "offsets"
    ]
    assert [each["partition"] for each in offsets] == [
        partition for partition, _, _ in expected
    ]


def comparable(value: Any, name: str = "") -> Any:
    """Rounds floats, whose shortest digits may differ between languages."""
    if isinstance(value, dict):
        return {key: comparable(member, key) for key, member in value.items()}
    if isinstance(value, list):
        return [comparable(item) for item in value]
    return (
        struct.pack("f", value)
        if name in ("float", "a_float") and isinstance(value, int | float)
        else value
    )


def check_avro(broker: Broker, values: list[dict[str, str]]) -> None:
    # Java's text is sent as it is.
    records = ",".join(f'{{"value":{each["json"]}}}' for each in values)
    body = (
        f'{{"value_schema":{json.dumps(json.dumps(EVERY_TYPE))},"records":[{records}]}}'
    )
    with closing(
        http.client.HTTPConnection("127.0.0.1", broker.http_ports[0], timeout=TIMEOUT_S)
    ) as connection:
        connection.request(
            "POST",
            "/topics/everything",
            body.encode(),
            {"Content-Type": v2_type("avro")},
        )
        response = connection.getresponse()
        assert response.status == 200, response.read()
    stored = [(value or b"")[5:] for _, _, value in broker.records("everything")]
    assert values and stored == [base64.b64decode(each["binary"]) for each in values]
    read = call(
        broker.http_ports[0],
        "/topics/everything/partitions/0/records",
        headers={"Accept": v2_type("avro")},
    ).json()
    for record, each in zip(read, values, strict=True):
        assert comparable(record["value"]) == comparable(json.loads(each["json"])), (
            record,
            each,
        )


def main() -> None:
    with Broker() as broker:
        for topic in ("java", "json"):
            broker.create_topic(topic, [[0]] * KEY_PARTITIONS)
        check_deserializers(broker)
        values = ask_java(broker)
        check_keys(broker)
        check_avro(broker, values)


if __name__ == "__main__":
    run_and_exit(main)
