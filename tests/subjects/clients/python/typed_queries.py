"""Compares `ottla sql` and `ottla consume --filter` with DuckDB, on random typed records that other libraries encode.

Arguments: the ottla binary, the bootstrap address, the registry's URL, and a seed.
"""

import datetime
import io
import json
import random
import struct
import subprocess
import sys
from decimal import Decimal

import duckdb
import fastavro
from confluent_kafka import Producer
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient

ottla, bootstrap, url, seed = sys.argv[1:]
rng = random.Random(int(seed))

RECORDS, CONDITIONS, FILTERS = 60, 60, 8
EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)
START = datetime.datetime(2026, 7, 1, tzinfo=datetime.UTC)
CHOICES: dict[str, list] = {
    "big": [-(2**63), -1200, 9, 25, 99, 250, 1200, 2**53, 2**53 + 1, 2**63 - 1],
    "amount": [Decimal(text) for text in ["-0.10", "0.00", "0.10", "9.00", "25.50", "99.99", "250.00", "1200.25"]],
    "ratio": [-2.5, 0.1, 0.5, 7.0, 9.0, 25.5, 100.0],
    "day": [START.date() + datetime.timedelta(days=days) for days in [-25000, -1, 0, 1, 400]],
    "seen": [START + datetime.timedelta(microseconds=micros) for micros in [-1, 0, 1, 999, 1000, 3_600_000_000, 86_400_000_000]],
    "label": ["", "a", "ab", "B", "é"],
    "flag": [False, True],
}
COMPARABLE = [["big", "amount", "ratio"], ["amount", "ratio", "nested.n"], ["big", "nested.n"], ["day", "seen"], ["label"], ["flag"]]
AVRO_TYPES = {
    "big": "long",
    "amount": {"type": "bytes", "logicalType": "decimal", "precision": 20, "scale": 2},
    "ratio": "double",
    "day": {"type": "int", "logicalType": "date"},
    "seen": {"type": "long", "logicalType": "timestamp-micros"},
    "label": "string",
    "flag": "boolean",
    "nested": {"type": "record", "name": "Nested", "fields": [{"name": "n", "type": "long"}]},
}
AVRO = {"type": "record", "name": "Row", "fields": [{"name": name, "type": ["null", of]} for name, of in AVRO_TYPES.items()]}
PROTOBUF = """syntax = "proto3"; import "google/protobuf/timestamp.proto";
message Row { optional int64 big = 1; optional double amount = 2; optional double ratio = 3; google.protobuf.Timestamp day = 4;
  google.protobuf.Timestamp seen = 5; optional string label = 6; optional bool flag = 7; Nested nested = 8; }
message Nested { int64 n = 1; }"""


def avro(row):
    out = io.BytesIO()
    fastavro.schemaless_writer(out, AVRO, row)
    return out.getvalue()


def varint(number):
    number %= 2**64
    return bytes([number]) if number < 128 else bytes([number % 128 + 128]) + varint(number >> 7)


def protobuf_field(number, value):
    if isinstance(value, int):
        return varint(number << 3) + varint(value)
    if isinstance(value, (float, Decimal)):
        return varint(number << 3 | 1) + struct.pack("<d", float(value))
    if isinstance(value, str):
        content = value.encode()
    elif isinstance(value, dict):
        content = protobuf_field(1, value["n"])
    else:
        time = value if isinstance(value, datetime.datetime) else datetime.datetime.combine(value, START.timetz())
        seconds, micros = divmod((time - EPOCH) // datetime.timedelta(microseconds=1), 10**6)
        content = protobuf_field(1, seconds) + protobuf_field(2, micros * 1000)
    return varint(number << 3 | 2) + varint(len(content)) + content


def protobuf(row):
    return b"\0" + b"".join(protobuf_field(number, value) for number, value in enumerate(row.values(), 1) if value is not None)


def plain(row):
    def convert(value):
        if isinstance(value, datetime.datetime):
            value = value.astimezone(datetime.timezone(datetime.timedelta(hours=rng.choice([-5, 0, 2]))))
        return float(value) if isinstance(value, Decimal) else value.isoformat()

    return json.dumps({name: value for name, value in row.items() if value is not None or rng.random() < 0.5}, default=convert).encode()


def literal(column):
    value = rng.choice(CHOICES.get(column, CHOICES["big"][1:7]))
    if isinstance(value, datetime.datetime):
        value = value.replace(tzinfo=None).isoformat()
    return f"'{value}'" if isinstance(value, (str, datetime.date)) else str(value).lower()


def condition(depth):
    """Returns a condition in SQL and as a filter."""
    if depth > 0 and rng.random() < 0.6:
        (a, x), (b, y), word = condition(depth - 1), condition(depth - 1), rng.choice(["and", "or"])
        negation = rng.choice(["", "not "])
        return f"{negation}(({a}) {word} ({b}))", f"{negation}(({x}) {word} ({y}))"
    columns = rng.choice(COMPARABLE)
    column, other, sign = rng.choice(columns), rng.choice(columns), rng.choice(["==", "!=", "<", "<=", ">", ">="])
    if rng.random() < 0.1:
        return (f"{column} is null", f"value.{column} == null") if sign < "==" else (f"{column} is not null", f"value.{column} != null")
    if rng.random() < 0.4:
        return f"{column} {sign} {other}", f"value.{column} {sign} value.{other}"
    # DuckDB would cut a time that is compared with a date.
    text = literal(column if column == "day" else other)
    return f"{column} {sign} {text}", f"value.{column} {sign} {text}"


def run(*arguments):
    done = subprocess.run([ottla, *arguments, "-b", bootstrap], capture_output=True, text=True, check=False)
    assert done.returncode == 0 and not done.stderr, (arguments, done.stderr)
    return done.stdout


def check(db, topic, statement):
    """Returns the rows, which are the same in both. Only a float may differ, by its rounding."""
    items = json.loads(run("sql", statement.format(topic), "-o", "json"), parse_float=Decimal)["items"]
    expected = db.execute(statement.format("t")).fetchall()
    assert len(items) == len(expected), (topic, statement, items, expected)
    for item, row in zip(items, expected, strict=True):
        for (name, ours), theirs in zip(item.items(), row, strict=True):
            is_close = isinstance(theirs, float) and ours is not None and abs(float(ours) - theirs) <= 1e-9 * max(1, abs(theirs))
            assert ours == theirs or is_close, (topic, name, ours, theirs, row[0], statement)
    return expected


def compare(topic, schema, encode):
    rows = [
        {name: rng.choice([*choices, None]) for name, choices in CHOICES.items()} | {"nested": rng.choice([None, {"n": 9}, {"n": 250}])}
        for _ in range(RECORDS)
    ]
    run("topic", "create", topic, "--partitions", "1")
    prefix = b"\0" + struct.pack(">i", SchemaRegistryClient({"url": url}).register_schema(f"{topic}-value", schema)) if schema else b""
    producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True})
    db = duckdb.connect(config={"threads": 1, "autoinstall_known_extensions": False})
    db.execute(f"""create table t(_offset int, big bigint, amount {"decimal(20, 2)" if topic == "avro" else "double"}, ratio double,
                   day date, seen timestamp, label text, flag boolean, nested struct(n bigint))""")
    for offset, row in enumerate(rows):
        producer.produce(topic, prefix + encode(row))
        naive = row | {"seen": row["seen"] and row["seen"].replace(tzinfo=None)}
        db.execute(f"insert into t values (?{', ?' * len(row)})", [offset, *naive.values()])
    assert producer.flush(60) == 0

    conditions = [condition(2) for _ in range(CONDITIONS)]
    check(db, topic, f"select _offset, {', '.join(sql for sql, _ in conditions)} from {{}} order by 1")
    for sql, expression in conditions[:FILTERS]:
        expected = check(db, topic, f"select _offset from {{}} where {sql} order by 1")
        matches = run("consume", topic, "--filter", expression, "-f", "%o ").split()
        assert [(int(offset),) for offset in matches] == expected, (topic, expression)
    for statement in [
        ("select _offset, ratio / 2, amount + 1, amount * 3 - nested.n, abs(amount), floor(amount), extract(year from day), "
        "extract(hour from seen), epoch_ms(day) from {} order by 1"),
        ("select flag, min(big), max(big), min(amount), max(amount), sum(amount), avg(ratio), count(distinct big), "
        "count(distinct seen::timestamp), epoch_ms(min(day)) from {} group by 1 order by 1 nulls first"),
        "select amount, count(*), sum(nested.n) from {} group by 1 order by 1 desc nulls last",
        "select _offset from {} order by big nulls first, seen::timestamp desc nulls last, 1",
    ]:
        check(db, topic, statement)


compare("avro", Schema(json.dumps(AVRO), "AVRO"), avro)
compare("protobuf", Schema(PROTOBUF, "PROTOBUF"), protobuf)
compare("json_schema", Schema('{"type": "object"}', "JSON"), plain)
compare("plain", None, plain)
