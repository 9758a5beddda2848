"""Generates JSON as programs write it. Aggregates over its tables must equal DuckDB's over the records, in any order and with any commits.

Argument: a seed.
"""

import datetime
import json
import math
import random
import sys
import time
from pathlib import Path
from typing import Any

from .lake import Lake, Row
from .values import write

UNITS = {"s": 1, "ms": 10**3, "us": 10**6, "ns": 10**9}
TYPES = "types=price:decimal(12,2),any_unit:timestamp," + ",".join(f"at_{unit}:timestamp({unit})" for unit in UNITS)
# Pairs of an expression over a table's row and the same over a record `j`.
NUMBERS = [
    ["amount", "(j->>'amount')::double"],
    ["price", "(j->>'price')::decimal(12,2)"],
    ["customer.score", "(j->>'$.customer.score')::double"],
    ["list_sum(list_transform(lines, lambda x: x.weight))", "list_sum((j->>'$.lines[*].weight')::double[])"],
    ["list_sum(map_values(stock))", "list_sum((j->>'$.stock.*')::double[])"],
    # An empty object shows no type, so it is in `_kafka_extra` until its field has a column.
    ["coalesce(cardinality(by_user), len(json_keys(nullif(_kafka_extra->'by_user', 'null'))))", "len(json_keys(nullif(j->'by_user', 'null')))"],
    ["list_sum(list_transform(map_values(by_user), lambda x: x.visits))", "list_sum((j->>'$.by_user.*.visits')::double[])"],
    ["id - 9007199254740000", "(j->>'id')::bigint - 9007199254740000"],
    *([f"epoch({name})", "(j->>'at_s')::bigint"] for name in ["any_unit", *(f"at_{unit}" for unit in UNITS)]),
    ["odd", "(j->>'odd')::double"],
    ["huge", "(j->>'huge')::hugeint"],
    ["(huge % 1000)", "(j->>'huge')::hugeint % 1000"],
    ["quoted", "(j->>'quoted')::double"],
    *([f"hash({name}) % 1000", f"hash(j->>'{name}') % 1000"] for name in ("mixed", "code")),
]


def number(rng: random.Random, fractions: float) -> float:
    """JavaScript and Go print a whole number without a fraction."""
    return rng.randrange(1, 400) / 4 + 0.125 if rng.random() < fractions else rng.randrange(100)


def generate(rng: random.Random, index: int) -> Row:
    seconds = 1_780_000_000 + rng.randrange(10**7)
    optional: Row = {
        "amount": number(rng, 0.03),
        "price": rng.choice([10, 19.99, "4.50"]),
        "customer": {"name": "x", "score": number(rng, 0.02)},
        "lines": [{"weight": number(rng, 0.01)} for _ in range(rng.randrange(3))],
        "stock": {f"p{rng.randrange(5000)}": number(rng, 0.01) for _ in range(rng.randrange(3))},
        "by_user": {str(rng.randrange(10**6)): {"visits": number(rng, 0.01)} for _ in range(rng.randrange(3))},
        "odd": rng.choice([math.nan, math.inf]) if rng.random() < 0.05 else number(rng, 0.02),
        "huge": 2**64 + index if rng.random() < 0.05 else index,
        "quoted": str(number(rng, 0.1)) if rng.random() < 0.05 else number(rng, 0),
        "mixed": rng.choice([7, 42, "n/a", True, {"a": [1]}]),
        "code": f"{index:05}" if rng.random() < 0.05 else index,
    }
    optional = {name: None if rng.random() < 0.1 else value for name, value in optional.items() if rng.random() > 0.1}
    times: Row = {f"at_{unit}": seconds * factor for unit, factor in UNITS.items()}
    times["any_unit"] = rng.choice([*times.values(), datetime.datetime.fromtimestamp(seconds, datetime.UTC).isoformat()])
    return {"id": 2**53 + index, **optional, **times}


def compare(lake: Lake, table: str, lines: list[str]) -> None:
    duckdb = lake.duckdb()
    duckdb.execute("CREATE TABLE records AS SELECT unnest(?::json[]) AS j", [lines])
    results: list[Any] = []
    for side, source in enumerate([f"lake.ottla.{table}", "records"]):
        aggregates = ", ".join(f"count({it[side]}), sum({it[side]})::double, max({it[side]})::double" for it in NUMBERS)
        results.append(duckdb.execute(f"SELECT {aggregates} FROM {source}").fetchone())
    for position, (ours, theirs) in enumerate(zip(*results, strict=True)):
        assert repr(ours) == repr(theirs), (table, NUMBERS[position // 3], ours, theirs)
    hidden = duckdb.execute(f"SELECT _kafka_extra FROM lake.ottla.{table} WHERE regexp_matches(_kafka_extra, ':[^[{{]')").fetchall()
    assert not hidden, (table, hidden)
    report = lake.report(table)
    assert len(lake.rows(table)) == len(lines) and report["invalid_records"] == 0 and report["files"] < 12, report


def orders_and_commits(lake: Lake, rng: random.Random) -> None:
    records = [json.dumps(generate(rng, index)) for index in range(400)]
    for table, settings in [("early_types", [TYPES]), ("late_types", []), ("upserts", [TYPES, "mode=upsert"])]:
        rng.shuffle(records)
        # A field whose first commit has only numbers in quotes is text.
        records.insert(0, records.pop(next(index for index, it in enumerate(records) if isinstance(json.loads(it).get("quoted"), int))))
        keys = [str(rng.randrange(250) if "mode=upsert" in settings else index) for index in range(len(records))]
        lake.ottla("topic", "create", table, "-n", "1")
        lake.ottla("table", "enable", table, *settings)
        ends = sorted([*rng.sample(range(1, 12), 3), *rng.sample(range(12, len(records)), 5), len(records)])
        for start, end in zip([0, *ends], ends):
            write(lake, table, [it.encode() for it in records[start:end]], key=keys[start:end])
            lake.ottla("table", "flush", table)
        lake.ottla("table", "enable", table, TYPES)
        lake.ottla("table", "rewrite", table)
        compare(lake, table, list(dict(zip(keys, records)).values()))


def kills_during_rewrites(lake: Lake, rng: random.Random) -> None:
    """Each kill follows the upload of a round's own file, after which it rewrites the table."""
    fields = [f"f{letter}" for letter in "abc"]
    lake.ottla("topic", "create", "killed", "-n", "1")
    write(lake, "killed", [json.dumps(dict.fromkeys(fields, index)).encode() for index in range(20_000)])
    lake.ottla("table", "enable", "killed", "commit.ms=100")
    lake.ottla("table", "flush", "killed")
    data = Path(lake.report("killed")["location"].removeprefix("file://"), "data")
    for count, field in enumerate(fields, 1):
        before = set(data.iterdir())
        write(lake, "killed", [json.dumps({field: 0.5}).encode()])
        while set(data.iterdir()) <= before:
            time.sleep(0.005)
        time.sleep(rng.random() / 10)
        lake.kill(0)
        lake.start(0)
        lake.ottla("table", "flush", "killed")
        totals = lake.duckdb().execute(f"SELECT count(*), sum({field}) FROM lake.ottla.killed").fetchone()
        assert totals == (20_000 + count, sum(range(20_000)) + 0.5), totals


def a_split_that_stays_is_a_finding(lake: Lake) -> None:
    lake.ottla("topic", "create", "pinned", "-n", "1")
    lake.ottla("table", "enable", "pinned", "partition.by=bucket(2, n)")
    for value in (b'{"n": 1}', b'{"n": 1.5}'):
        write(lake, "pinned", [value])
        lake.ottla("table", "flush", "pinned")
    lake.stop()
    lake.start()
    assert "field n is split into the columns n (long) and n_2 (double)" in str(lake.report("pinned")["notes"])
    assert "field n is split" in lake.ottla("doctor", check=False)


def main() -> None:
    rng = random.Random(int(sys.argv[1]) if sys.argv[1:] else 1)
    with Lake() as lake:
        orders_and_commits(lake, rng)
        kills_during_rewrites(lake, rng)
        a_split_that_stays_is_a_finding(lake)


if __name__ == "__main__":
    main()
