"""Checks the columns and values of tables on one node without any table setting. Argument: a seed."""

import base64
import datetime
import json
import random
import shutil
import sys
import uuid
from decimal import Decimal
from typing import Any

from confluent_kafka import Producer
from confluent_kafka.schema_registry import Schema
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from pyiceberg.expressions import EqualTo

from tests.support.nodes import until

from . import generated
from .lake import Lake, Row, assert_same, stored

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
        expected += stored(values)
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
    nulls = dict.fromkeys(["size", "name_2", "either", "tree"])
    of_first = nulls | {"n": 1, "size": 2, "Name": "x", "in": {"a": 0.5, "b": None}}
    of_second = nulls | {"n": 2**40, "size": 0.5, "Name": "y", "name_2": "z", "in": {"a": 0.1, "b": 3}}
    of_second |= {"either": {"int": None, "string": "s"}, "tree": {"next": '{"next":null}'}}
    rows = lake.flushed_rows("evolving")
    assert_same(own(rows), [of_first, of_first, of_second, of_first, of_second], "evolving")
    assert [row["_kafka_offset_2"] for row in rows] == [7, 7, None, 7, None]
    assert len(lake.rows("evolving", "n = 1")) == 3

    ids = [lake.registry().register_schema("renamed-value", Schema(f'syntax = "proto3"; message M {{ {it} }}', "PROTOBUF")) for it in ("int32 a = 1;", "int64 b = 1; int32 a = 2;")]
    write(lake, "renamed", [b"\0" + ids[0].to_bytes(4) + b"\0\x08\x01", b"\0" + ids[1].to_bytes(4) + b"\0\x08\x02\x10\x03"])
    lake.ottla("config", "set", "topic:renamed", "ottla.table.mode=append")
    assert_same(own(lake.flushed_rows("renamed")), [{"a": 1, "b": None}, {"a": 3, "b": 2}], "renamed")

    second = lake.registry().register_schema("second-value", Schema('syntax = "proto3"; message A { string id = 1; } message B { int32 id = 1; }', "PROTOBUF"))
    write(lake, "second", [b"\0" + second.to_bytes(4) + b"\x02\x02\x08\x07"])
    lake.ottla("table", "enable", "second")
    assert_same(own(lake.flushed_rows("second")), [{"id": 7}], "second")

    captured = 'syntax = "proto3"; package shop-db.2026_orders; message Value { bool deleted = 1; string __deleted = 2; int32 unit-price = 3; }'
    captured_id = lake.registry().register_schema("captured-value", Schema(captured, "PROTOBUF"))
    write(lake, "captured", [b"\0" + captured_id.to_bytes(4) + b"\0\x08\x01\x12\x02no\x18\x05"])
    lake.ottla("table", "enable", "captured")
    assert_same(own(lake.flushed_rows("captured")), [{"deleted": True, "__deleted": "no", "unit-price": 5}], "captured")


def text_and_bytes(lake: Lake) -> None:
    """Avro lets a field change between the two, in either direction."""
    lake.ottla("topic", "create", "promoted", "-n", "1")
    lake.ottla("table", "enable", "promoted")
    old = avro(lake, "promoted", record(("a", "string"), ("b", "bytes")))
    new = avro(lake, "promoted", record(("a", "bytes"), ("b", "string")))
    write(lake, "promoted", [old({"a": "text", "b": b"\xff"})])
    lake.ottla("table", "flush", "promoted")
    write(lake, "promoted", [new({"a": b"\xfe", "b": "more"})])
    expected = [{"a": "text", "b": b"\xff", "a_2": None, "b_2": None}, {"a": None, "b": None, "a_2": b"\xfe", "b_2": "more"}]
    assert_same(own(lake.flushed_rows("promoted")), expected, "promoted")
    assert "field a is split into the columns a (string) and a_2 (binary)" in str(lake.report("promoted")["notes"])


def plain_json(lake: Lake) -> None:
    write(lake, "plain", [b'{"a": 1.10}'])
    lake.ottla("table", "enable", "plain", "value=latest")
    lake.registry().register_schema("plain-value", Schema('{"properties": {"a": {"type": ["number", "string"]}, "any": {}}}', "JSON"))
    write(lake, "plain", [b'{"unknown": [{}], "a": 2, "any": {"b": [1, null]}}', b'{"a": true}'])
    rows = lake.flushed_rows("plain")
    nulls = dict.fromkeys(["value", "a", "any"])
    assert_same(own(rows), [nulls | {"value": '{"a": 1.10}'}, nulls | {"a": {"number": 2.0, "string": None}, "any": '{"b":[1,null]}'}, nulls], "plain")
    assert (rows[2]["_kafka_error"], rows[2]["_kafka_extra"]) == (None, '{"a":{"boolean":true}}') and rows[1]["_kafka_extra"] == '{"unknown":[{}]}'


def declared_json(lake: Lake) -> None:
    """Alternatives and conditions declare columns too, and a value that too many subschemas describe is JSON text."""
    events = [{"properties": {"data": {"properties": {f"f{n}": {"type": "integer"}}}}} for n in range(40)]
    many = {"anyOf": [{"properties": {"a": {"const": n}}} for n in range(1100)]}
    schema = {"oneOf": events, "properties": {"many": many}, "if": {"required": ["data"]}, "then": {"properties": {"card": {"type": "string"}}}}
    head = b"\0" + lake.registry().register_schema("declared-value", Schema(json.dumps(schema), "JSON")).to_bytes(4)
    write(lake, "declared", [head + b'{"data": {"f39": 1, "other": 1.10}, "card": "c", "many": {"a": 1}}'])
    lake.ottla("table", "enable", "declared")
    (row,) = lake.flushed_rows("declared")
    assert (row["data"]["f39"], row["card"], row["many"], row["_kafka_extra"]) == (1, "c", '{"a":1}', '{"data":{"other":1.10}}'), row


def inferred_json(lake: Lake) -> None:
    first = [{"id": 1, "price": 10, "n": 1, "tags": [], "none": None}, {"id": 2**62, "price": 10.5, "tags": ["a", 1], "user": {"name": "x", "age": None}}]
    later = [{"id": "three", "price": 2**62, "n": 0.5, "user": {"age": 7, "name": {}}, "items": [{"a": True}, {"b": 1}]}, {"n": 2}, "text"]
    write(lake, "inferred", [json.dumps(it).encode() for it in first])
    assert "5 columns" in lake.ottla("table", "enable", "inferred")
    lake.ottla("table", "flush", "inferred")
    write(lake, "inferred", [json.dumps(it).encode() for it in later])
    rows, nulls = lake.flushed_rows("inferred"), dict.fromkeys(["id", "price", "n", "tags", "user", "items", "value"])
    expected: list[Row] = [
        {"id": "1", "price": "10", "n": 1, "tags": []},
        {"id": str(2**62), "price": "10.5", "tags": ["a", "1"], "user": {"name": "x", "age": None}},
        {"id": "three", "price": str(2**62), "n": 0.5, "user": {"name": "{}", "age": 7}, "items": [{"a": True, "b": None}, {"a": None, "b": 1}]},
        {"n": 2.0},
        {"value": "text"},
    ]
    assert_same(own(rows), [nulls | it for it in expected], "inferred")
    assert not any(row["_kafka_extra"] for row in rows), rows


def connect_envelope(lake: Lake) -> None:
    """Debezium's events in Connect's JSON. `tests.subjects.tables.debezium` has them from a real database."""
    amount = {"type": "bytes", "name": "org.apache.kafka.connect.data.Decimal", "parameters": {"scale": "2", "connect.decimal.precision": "9"}}
    fields = {"id": {"type": "int32"}, "body": {"type": "string"}, "amount": amount, "day": {"type": "int32", "name": "io.debezium.time.Date"}}

    def struct(fields: dict[str, Any]) -> dict[str, Any]:
        return {"type": "struct", "fields": [of | {"field": name} for name, of in fields.items()]}

    def commit(*changes: tuple[str, int | None, str | None]) -> list[Any]:
        rows = [body and {"id": id, "body": body, "amount": base64.b64encode(b"\xff\x00").decode(), "day": -1} for _, id, body in changes]
        events = [{"schema": struct({"after": struct(fields), "op": {"type": "string"}}), "payload": {"after": row, "op": op}} for row, (op, *_) in zip(rows, changes)]
        keys = [id and json.dumps({"schema": struct({"id": fields["id"]}) | {"name": op}, "payload": {"id": id}}) for op, id, _ in changes]
        write(lake, "envelopes", [json.dumps(it).encode() for it in events], key=keys)
        lake.ottla("table", "enable", "envelopes", "mode=upsert", "unwrap=debezium")
        return lake.flushed_rows("envelopes")

    gone = "__debezium_unavailable_value"
    rows = commit(("c", 1, "a"), ("c", 2, "b"), ("u", 2, gone), ("u", 2, gone), ("c", 3, "c"), ("d", 3, None))
    assert own(rows)[0] == {"id": 1, "body": "a", "amount": Decimal("-2.56"), "day": datetime.date(1969, 12, 31)} and rows[0]["_kafka_key"] == {"id": 1}, rows
    # Each placeholder leads to another, and the first to a committed row.
    assert [row["body"] for row in commit(*[("u", 1, gone), ("u", 2, gone)] * 100)] == ["a", "b"]
    assert [row["body"] for row in commit(("c", 4, "d"), ("t", None, None), ("c", 2, "e"))] == ["e"]
    assert lake.report("envelopes")["invalid_records"] == 0
    lake.ottla("config", "set", "topic:envelopes", "ottla.table.invalid=skip")
    assert [row["body"] for row in commit(("u", 5, gone))] == ["e"] and lake.report("envelopes")["invalid_records"] == 1


def connect_types(lake: Lake) -> None:
    """Avro and JSON Schema name Debezium's types in their own ways. A column that was created for the plain type keeps it."""
    names = {"day": "Date", "at": "MicroTimestamp", "clock": "Time", "zoned": "ZonedTimestamp"}
    value = {"day": 19000, "at": 1_641_600_000_000_001, "clock": 1500, "zoned": "2022-01-08T02:00:00+02:00"}
    midnight = datetime.datetime(2022, 1, 8, tzinfo=datetime.UTC)
    expected = {"day": midnight.date(), "at": midnight.replace(microsecond=1, tzinfo=None), "clock": "00:00:01.500000", "zoned": midnight}
    encoded = {"day": "int", "at": "long", "clock": "int", "zoned": "string"}
    annotated = [(name, ["null", {"type": encoded[name], "connect.name": f"io.debezium.time.{names[name]}"}]) for name in names]
    decimal = record(("scale", "int"), ("value", "bytes"), name="Variable") | {"connect.name": "io.debezium.data.VariableScaleDecimal"}
    properties: Row = {name: {"type": "string" if name == "zoned" else "integer", "title": f"io.debezium.time.{names[name]}"} for name in names}
    variable = {"type": "object", "title": decimal["connect.name"], "properties": {"scale": {"type": "integer"}, "value": {"type": "string"}}}
    properties["paid"] = variable
    head = b"\0" + lake.registry().register_schema("titled-value", Schema(json.dumps({"properties": properties}), "JSON")).to_bytes(4)
    topics = {
        "named": ([avro(lake, "named", record(*annotated, ("paid", decimal)))(value | {"paid": {"scale": 3, "value": b"\x4e\x1f"}})], [expected | {"paid": Decimal("19.999")}]),
        "titled": ([head + json.dumps(value | {"paid": {"scale": 3, "value": "Th8="}}).encode()], [expected | {"paid": Decimal("19.999")}]),
    }
    for topic, (records, rows) in topics.items():
        lake.ottla("topic", "create", topic, "-n", "1")
        write(lake, topic, list(records))
        lake.ottla("table", "enable", topic)
        assert_same(own(lake.flushed_rows(topic)), rows, topic)
        found = lake.ottla("sql", f"select day, year(day), at > '2022-01-08', hour(zoned) from {topic}", "-o", "csv")
        assert found.splitlines()[1] == "2022-01-08,2022,true,0", found
        assert json.loads(lake.ottla("consume", topic))["day"] == 19000
    assert lake.ottla("sql", "select sum(paid), max(paid.scale) from named", "-o", "csv").splitlines()[1] == "19.999,3"

    lake.ottla("topic", "create", "unnamed", "-n", "1")
    write(lake, "unnamed", [avro(lake, "unnamed", record(*encoded.items()))(value)])
    lake.ottla("table", "enable", "unnamed")
    write(lake, "unnamed", [avro(lake, "unnamed", record(*annotated))(value)])
    assert_same(own(lake.flushed_rows("unnamed")), [value, value], "unnamed")


def odd_values(lake: Lake) -> None:
    """Values that their declared types cannot hold widen the columns."""
    schema = {"properties": {"n": {"type": "integer"}, "x": {"type": "number"}, "s": {"type": "string"}}}
    head = b"\0" + lake.registry().register_schema("odd-value", Schema(json.dumps(schema), "JSON")).to_bytes(4)
    lake.registry().set_compatibility("odd-value", "NONE")
    # The serializer refuses an invalid UUID, so this record is encoded by hand.
    with_uuid = record(("s", "string"), ("id", generated.logical("string", "uuid")))
    invalid_uuid = b"\0" + lake.registry().register_schema("odd-value", Schema(json.dumps(with_uuid), "AVRO")).to_bytes(4) + b"\x08avro\x08none"
    lake.ottla("topic", "create", "odd", "-n", "1")
    values: list[bytes | None] = [head + b'{"n": 1, "x": 1, "s": "old"}', head + b'{"n": 18446744073709551615, "x": NaN, "s": "new"}', invalid_uuid]
    write(lake, "odd", values, key=["a", "a", "b"])
    lake.ottla("table", "enable", "odd", "mode=upsert")
    rows = lake.flushed_rows("odd")
    assert_same(own(rows), [{"n": 2**64 - 1, "x": "NaN", "s": "new", "id": None}, {"n": None, "x": None, "s": "avro", "id": "none"}], "odd")
    assert not any(row["_kafka_extra"] for row in rows), rows


def placeholders_after_a_schema_change(lake: Lake) -> None:
    """A new schema ends the batch, so the previous rows are in the open file. Their arrays have the narrower type."""

    def event(id: int, items: str, numbers: list[int] | None, body: str) -> bytes:
        fields = [{"field": "id", "type": "int32"}, {"field": "numbers", "type": "array", "optional": True, "items": {"type": items}}, {"field": "body", "type": "string"}]
        schema = {"type": "struct", "fields": [{"field": "after", "type": "struct", "fields": fields}, {"field": "op", "type": "string"}]}
        return json.dumps({"schema": schema, "payload": {"after": {"id": id, "numbers": numbers, "body": body}, "op": "u"}}).encode()

    gone = "__debezium_unavailable_value"
    arrays: list[list[int] | None] = [[1, 2], None, [], [3, 4, 5]]
    events: list[bytes | None] = [event(id, "int32", numbers, "old") for id, numbers in enumerate(arrays)]
    events += [event(id, "int64", list(gone.encode()), body) for body in ("new", gone) for id in range(len(arrays))]
    lake.ottla("topic", "create", "widened", "-n", "1")
    write(lake, "widened", events, key=[str(id) for id in range(len(arrays))] * 3)
    lake.ottla("table", "enable", "widened", "mode=upsert", "unwrap=debezium", "key=string", "partition.by=bucket(2, id)")
    assert_same(own(lake.flushed_rows("widened")), [{"id": id, "numbers": numbers, "body": "new"} for id, numbers in enumerate(arrays)], "widened")


def a_commit_waits_for_the_end_of_a_key_change(lake: Lake) -> None:
    def send(key: str, op: str, body: str, header: str) -> None:
        write(lake, "rekeyed", [json.dumps({"op": op, "after": {"body": body}}).encode()], key=[key], headers=[[(header, b"")]])

    lake.ottla("topic", "create", "rekeyed", "-n", "1")
    send("old", "c", "large", "other")
    lake.ottla("table", "enable", "rekeyed", "mode=upsert", "unwrap=debezium", "key=string", "commit.ms=100")
    send("old", "d", "", "__debezium.newkey")
    until(lambda: "change of a primary key" in str(lake.report("rekeyed")), 30, "the table waits")
    send("new", "c", "__debezium_unavailable_value", "__debezium.oldkey")
    assert [(row["_kafka_key"], row["body"]) for row in lake.flushed_rows("rekeyed")] == [("new", "large")]


def keys_in_two_partitions(lake: Lake) -> None:
    """A backfill of several commits must not read a key's tombstone in one, and its older record of another partition in the next."""
    lake.ottla("topic", "create", "spread", "-n", "2")
    producer, now_ms = Producer({"bootstrap.servers": lake.bootstrap, "log_level": 0}), int(datetime.datetime.now(datetime.UTC).timestamp() * 1000)
    for key in range(400):
        producer.produce("spread", b"x" * 50_000, str(key), partition=1, timestamp=now_ms - 1_000)
        producer.produce("spread", b"new" if key == 399 else None, str(key), partition=0, timestamp=now_ms)
    assert producer.flush(30) == 0
    lake.ottla("table", "enable", "spread", "mode=upsert", "value=string")
    assert own(lake.flushed_rows("spread")) == [{"value": "new"}]


def every_type(lake: Lake) -> list[tuple[str, Any, int]]:
    """Writes the table `types`, with a column for each type. Returns a column, a value and its row's offset for each predicate."""
    leaves = [leaf for leaf in generated.LEAVES if leaf.avro]
    fields = [(f"c{index}", ["null", leaf.avro]) for index, leaf in enumerate(leaves)]
    uuids = [uuid.UUID(int=it << 120) for it in (0x01, 0x7F, 0x80, 0xFF)]
    columns = {name: uuids if isinstance(leaf.values[0], uuid.UUID) else leaf.values for (name, _), leaf in zip(fields, leaves)}
    values = [{name: each[row] if row < len(each) else None for name, each in columns.items()} for row in range(6)]
    lake.ottla("topic", "create", "types", "-n", "1")
    write(lake, "types", [avro(lake, "types", record(*fields))(it) for it in values])
    lake.ottla("table", "enable", "types", "partition.by=bucket(1, c1)")
    lake.ottla("table", "flush", "types")
    # A later field has the name of the partition field.
    lake.registry().set_compatibility("types-value", "NONE")
    write(lake, "types", [avro(lake, "types", record(("c1_bucket_1", "int")))({"c1_bucket_1": 1})])
    lake.ottla("table", "flush", "types")
    return [(name, value, row) for row, each in enumerate(stored(values)) for name, value in each.items() if value not in (None, "NaN", float("inf"))]


def predicates(lake: Lake) -> None:
    wanted, table, duckdb = every_type(lake), lake.catalog().load_table("ottla.types"), lake.duckdb()
    for name, value, offset in wanted:
        literal = value.isoformat() if isinstance(value, datetime.date) else value
        first = table.scan(row_filter=EqualTo(name, literal), selected_fields=("_kafka_offset",)).to_arrow()["_kafka_offset"].to_pylist()
        second = [row[0] for row in duckdb.execute(f"SELECT _kafka_offset FROM lake.ottla.types WHERE {name} = ?", [value]).fetchall()]
        assert first == second == [offset], (name, value, first, second)


def moved_directory(lake: Lake) -> None:
    """Deletes name their data files by URL. A disabled table follows too."""
    before = {table: lake.rows(table) for table in ("changes", "pruned")}
    lake.ottla("table", "disable", "pruned")
    lake.stop()
    moved = shutil.copytree(lake.log_dir(0), lake.dir / "moved")
    shutil.rmtree(lake.log_dir(0))
    lake.config["log.dirs"] = moved
    lake.start()
    until(lambda: all("/moved/" in lake.report(table)["location"] for table in before), 60, "the tables have moved")
    for table, rows in before.items():
        assert_same(lake.rows(table), rows, table)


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
        lake.ottla("topic", "create", "second", "captured", "declared", "inferred", "envelopes", "-n", "1")
        first_table(lake)
        for format in ("avro", "protobuf", "json"):
            random_types(lake, rng, format)
        evolution(lake)
        text_and_bytes(lake)
        plain_json(lake)
        declared_json(lake)
        inferred_json(lake)
        pruning(lake, rng)
        predicates(lake)
        debezium(lake)
        connect_envelope(lake)
        connect_types(lake)
        odd_values(lake)
        placeholders_after_a_schema_change(lake)
        a_commit_waits_for_the_end_of_a_key_change(lake)
        keys_in_two_partitions(lake)
        moved_directory(lake)


if __name__ == "__main__":
    main()
