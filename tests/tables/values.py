"""Checks the columns and values of tables on one node without any table setting. Argument: a seed."""

import datetime
import json
import random
import sys
from decimal import Decimal
from typing import Any

from confluent_kafka import Producer
from confluent_kafka.schema_registry import Schema
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext

from . import generated
from .lake import Lake, Row, assert_same, plain

DAY_MS = 86_400_000


def context(topic: str) -> SerializationContext:
    return SerializationContext(topic, MessageField.VALUE)


def record(*fields: tuple[str, Any], name: str = "Row") -> dict[str, Any]:
    return {"type": "record", "name": name, "fields": [{"name": key, **of} if "aliases" in of else {"name": key, "type": of} for key, of in fields]}


def avro(lake: Lake, topic: str, schema: Any) -> Any:
    serializer = AvroSerializer(lake.registry(), json.dumps(schema))
    return lambda value: serializer(value, context(topic))


def write(lake: Lake, topic: str, values: list[bytes | None], **columns: list[Any]) -> None:
    producer = Producer({"bootstrap.servers": lake.bootstrap, "compression.type": "lz4"})
    for index, value in enumerate(values):
        producer.produce(topic, value, partition=0, **{name: column[index] for name, column in columns.items()})
    assert producer.flush(30) == 0


def own(rows: list[Row]) -> list[Row]:
    return [{key: value for key, value in row.items() if not key.startswith("_kafka_")} for row in rows]


def first_table(lake: Lake) -> None:
    encode = avro(lake, "orders", record(("id", "long"), ("item", "string")))
    write(lake, "orders", [encode({"id": 1, "item": "tea"}), None, b"junk"], key=[b"a", None, b"c"], headers=[[("h", b"1"), ("h", None)], [], []])
    assert lake.ottla("table", "enable", "orders") == "table ottla.orders: 2 columns from subject orders-value, 3 records to backfill\n"
    valid, tombstone, invalid = rows = lake.rows("orders")
    assert own(rows) == [{"id": 1, "item": "tea"}] + [{"id": None, "item": None}] * 2
    assert (valid["_kafka_key"], valid["_kafka_headers"]) == (b"a", [{"key": "h", "value": b"1"}, {"key": "h", "value": None}])
    assert (tombstone["_kafka_error"], invalid["_kafka_value"], invalid["_kafka_key"]) == (None, b"junk", b"c") and "schema id" in invalid["_kafka_error"]
    catalog = lake.catalog()
    assert (catalog.list_namespaces(), catalog.list_tables("ottla")) == ([("ottla",)], [("ottla", "orders")])
    assert catalog.table_exists("ottla.orders") and not catalog.table_exists("ottla.other")


def random_types(lake: Lake, rng: random.Random, format: str) -> None:
    """Each round is a commit, so that compaction copies the nested columns too."""
    of, registry, expected = generated.random_struct(rng, format), lake.registry(), []
    if format == "protobuf":
        message = generated.protobuf_class(of, "generated")
        serializer: Any = ProtobufSerializer(message, registry)
    else:
        schema = generated.avro_schema(of) if format == "avro" else {"title": "Row", **generated.json_schema(of)}
        serializer = AvroSerializer(registry, json.dumps(schema)) if format == "avro" else JSONSerializer(json.dumps(schema), registry)
    lake.ottla("table", "enable", format, "partition.by=none")
    for _ in range(7):
        values = [generated.random_value(rng, of, format) for _ in range(12)]
        write(lake, format, [serializer(generated.fill(message(), it) if format == "protobuf" else it, context(format)) for it in values])
        expected += plain(values)
        lake.ottla("table", "flush", format)
    assert_same(own(lake.rows(format)), expected, format)
    assert lake.report(format)["files"] < 7


def evolution(lake: Lake) -> None:
    """Old and new versions alternate, in one batch."""
    lake.ottla("table", "enable", "evolving")
    lake.registry().set_compatibility("evolving-value", "NONE")
    node = record(("next", ["null", "Node"]), name="Node")
    old = avro(lake, "evolving", record(("n", "int"), ("size", "long"), ("Name", "string"), ("_kafka_offset", "int"), ("in", record(("a", "float"), name="In"))))
    new = avro(lake, "evolving", record(
        ("n", "long"), ("size", "double"), ("label", {"type": "string", "aliases": ["Name"]}), ("name", "string"),
        ("in", record(("a", "double"), ("b", "int"), name="In")), ("either", ["null", "int", "string"]), ("tree", node),
    ))  # fmt: skip
    first = old({"n": 1, "size": 2, "Name": "x", "_kafka_offset": 7, "in": {"a": 0.5}})
    second = new({"n": 2**40, "size": 0.5, "label": "y", "name": "z", "in": {"a": 0.1, "b": 3}, "either": "s", "tree": {"next": {"next": None}}})
    write(lake, "evolving", [first])
    lake.ottla("table", "flush", "evolving")
    write(lake, "evolving", [first, second, first, second])
    nulls = dict.fromkeys(["size", "size_2", "name_2", "either", "tree"])
    of_first = nulls | {"n": 1, "size": 2, "Name": "x", "in": {"a": 0.5, "b": None}}
    of_second = nulls | {"n": 2**40, "size_2": 0.5, "Name": "y", "name_2": "z", "in": {"a": 0.1, "b": 3}}
    of_second |= {"either": {"int": None, "string": "s"}, "tree": {"next": '{"next":null}'}}
    rows = lake.flushed_rows("evolving")
    assert_same(own(rows), [of_first, of_first, of_second, of_first, of_second], "evolving")
    assert [row["_kafka_offset_2"] for row in rows] == [7, 7, None, 7, None]
    assert len(lake.rows("evolving", "n = 1")) == 3

    ids = [lake.registry().register_schema("renamed-value", Schema(f'syntax = "proto3"; message M {{ {it} }}', "PROTOBUF")) for it in ("int32 a = 1;", "int64 b = 1; int32 a = 2;")]
    write(lake, "renamed", [b"\0" + ids[0].to_bytes(4) + b"\0\x08\x01", b"\0" + ids[1].to_bytes(4) + b"\0\x08\x02\x10\x03"])
    lake.ottla("config", "set", "topic:renamed", "ottla.table.mode=append")
    by_number = [list(row.values()) for row in own(lake.flushed_rows("renamed"))]
    assert by_number == [[1, None], [2, 3]], by_number


def plain_json(lake: Lake) -> None:
    write(lake, "plain", [b'{"a": 1.10}'])
    lake.ottla("table", "enable", "plain")
    lake.registry().register_schema("plain-value", Schema('{"properties": {"a": {"type": ["number", "string"]}, "any": {}}}', "JSON"))
    write(lake, "plain", [b'{"unknown": [{}], "a": 2, "any": {"b": [1, null]}}', b'{"a": true}'])
    rows = lake.flushed_rows("plain")
    nulls = dict.fromkeys(["value", "a", "any"])
    assert_same(own(rows), [nulls | {"value": '{"a": 1.10}'}, nulls | {"a": {"number": 2.0, "string": None}, "any": '{"b":[1,null]}'}, nulls], "plain")
    assert "field a" in rows[2]["_kafka_error"]


def pruning(lake: Lake, rng: random.Random) -> None:
    """Wrong bounds or partition values would lose rows silently."""
    amount, day = generated.logical("bytes", "decimal", precision=20, scale=2), generated.logical("int", "date")
    encode = avro(lake, "pruned", record(("id", "long"), ("text", ["null", "string"]), ("amount", amount), ("ratio", "double"), ("born", day)))
    lake.ottla("table", "enable", "pruned", "partition.by=day(_kafka_time), bucket(3, id), truncate(1, text), month(born)")
    now_ms = int(datetime.datetime.now(datetime.UTC).timestamp() * 1000)
    values = [
        {"id": id, "text": rng.choice([None, *generated.TEXTS]), "amount": Decimal(rng.randint(-999, 999)) / 100, "ratio": rng.choice(generated.DOUBLES[:4]),
         "born": rng.choice(generated.TIMES[1:3]).date()}
        for id in range(-40, 40)
    ]  # fmt: skip
    write(lake, "pruned", [encode(value) for value in values], timestamp=[now_ms - rng.randrange(2) * DAY_MS for _ in values])
    rows, table = lake.flushed_rows("pruned"), lake.catalog().load_table("ottla.pruned")
    assert_same(own(rows), values, "pruned")
    files, midnight = len(list(table.scan().plan_files())), generated.EPOCH + datetime.timedelta(days=now_ms // DAY_MS)
    conditions = {
        "id = -7": lambda row: row["id"] == -7,
        "id >= 30": lambda row: row["id"] >= 30,
        "text IS NULL": lambda row: row["text"] is None,
        f"text = '{'x' * 17}'": lambda row: row["text"] == "x" * 17,
        f"text >= '{generated.TEXTS[2]}'": lambda row: row["text"] == generated.TEXTS[2],
        "amount < -8.00": lambda row: row["amount"] < -8,
        "ratio < 0.0": lambda row: row["ratio"] < 0,
        "born < '1970-01-01'": lambda row: row["born"].year == 1969,
        f"_kafka_time >= '{midnight.isoformat()}'": lambda row: row["_kafka_time"] >= midnight,
    }
    for condition, matches in conditions.items():
        assert_same(lake.rows("pruned", condition), [row for row in rows if matches(row)], condition)
        assert 0 < len(list(table.scan(row_filter=condition).plan_files())) < files, condition


def debezium(lake: Lake) -> None:
    """One key is updated twice and deleted within one commit. Its schema id changes, and it is still the same key."""
    row = record(("id", "int"), ("name", "string"), name="Value")
    encode = avro(lake, "changes", record(("before", ["null", row]), ("after", ["null", "Value"]), ("op", "string")))
    key_schemas = [json.dumps(record(("id", "int"), name="Key") | {"doc": doc}) for doc in "ab"]
    keys = [AvroSerializer(lake.registry(), schema) for schema in key_schemas]
    lake.ottla("table", "enable", "changes", "mode=upsert", "unwrap=debezium", "key=schema")
    commits: list[list[Any]] = [[(1, "r", "a"), (2, "c", "b"), (3, "c", "c")], [(1, "u", "d"), (2, "u", "e"), (2, "u", "f"), (2, "d", None), (4, "c", "g"), (4, "d", None)]]
    for key, changes in zip(keys, commits):
        events = [encode({"before": {"id": id, "name": "old"}, "after": name and {"id": id, "name": name}, "op": op}) for id, op, name in changes]
        write(lake, "changes", events, key=[key({"id": id}, SerializationContext("changes", MessageField.KEY)) for id, *_ in changes])
        lake.ottla("table", "flush", "changes")
    rows = lake.rows("changes")
    assert (own(rows), rows[0]["_kafka_key"]) == ([{"id": 3, "name": "c"}, {"id": 1, "name": "d"}], {"id": 3}), rows


def main() -> None:
    rng = random.Random(int(sys.argv[1]) if sys.argv[1:] else 1)
    with Lake() as lake:
        lake.ottla("topic", "create", "orders", "avro", "protobuf", "json", "evolving", "renamed", "plain", "pruned", "changes", "-n", "1")
        first_table(lake)
        for format in ("avro", "protobuf", "json"):
            random_types(lake, rng, format)
        evolution(lake)
        plain_json(lake)
        pruning(lake, rng)
        debezium(lake)


if __name__ == "__main__":
    main()
