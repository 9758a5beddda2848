"""A table widens its columns, finishes before its records are deleted, and erases deleted rows from its files."""

import json
import random
import struct
import tempfile
from collections.abc import Callable
from concurrent.futures import Future
from pathlib import Path
from typing import Any

import pyarrow.parquet
from confluent_kafka import KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient

from tests.support import wire
from tests.support.nodes import until

from .lake import Lake, Row
from .values import avro, record, write

DELETE_RECORDS = 21


def append(lake: Lake, topic: str, *rows: Row) -> None:
    write(lake, topic, [json.dumps(row).encode() for row in rows])


def create(lake: Lake, topic: str, first: Row, *settings: str) -> None:
    lake.ottla("topic", "create", topic, "-n", "1")
    append(lake, topic, first)
    lake.ottla("table", "enable", topic, *settings)
    lake.ottla("table", "flush", topic)


def error_of(futures: dict[Any, Future[Any]]) -> int | None:
    try:
        for future in futures.values():
            future.result(60)
    except KafkaException as error:
        return int(error.args[0].code())
    return None


def a_changed_schema_keeps_one_column(lake: Lake) -> None:
    lake.ottla("topic", "create", "changed", "-n", "1")
    lake.registry().set_compatibility("changed-value", "NONE")
    first, second = (avro(lake, "changed", record(("id", kind))) for kind in ("long", "string"))
    write(lake, "changed", [first({"id": 1})])
    lake.ottla("table", "enable", "changed")
    for value in (second({"id": "A-2"}), first({"id": 3})):
        lake.ottla("table", "flush", "changed")
        write(lake, "changed", [value])
    rows = lake.flushed_rows("changed")
    assert [row["id"] for row in rows] == ["1", "A-2", "3"] and "id_2" not in rows[0], rows


def fields_that_widen_one_after_another_share_a_rewrite(lake: Lake) -> None:
    rng = random.Random(1)
    create(lake, "wide", {"a": 1, "b": 1, "c": 1, "text": ""}, "commit.ms=100")
    append(lake, "wide", *({"text": rng.randbytes(50_000).hex()} for _ in range(70)))
    lake.ottla("table", "flush", "wide")
    for row in ({"a": 0.5}, {"b": "x"}, {"c": True}):
        append(lake, "wide", row)
        until(lambda: lake.report("wide")["state"] == "rewriting", 30, "the rewrite waits")
    assert lake.report("wide")["rows"] == 71
    lake.ottla("table", "flush", "wide")
    table = lake.catalog().load_table("ottla.wide")
    assert [str(table.schema().find_type(name)) for name in "abc"] == ["double", "string", "string"]
    assert [it.summary.operation.value for it in table.snapshots()].count("overwrite") == 1


def a_broken_type_is_a_finding_until_it_is_removed(lake: Lake) -> None:
    create(lake, "fixed", {"price": 1.5}, "types=price:decimal(9,1)")
    append(lake, "fixed", {"price": 0.25})
    lake.ottla("table", "flush", "fixed")
    until(lambda: "field price has values that are null" in lake.ottla("doctor", check=False), 30, "the doctor names the field")
    lake.ottla("config", "unset", "topic:fixed", "ottla.table.types")
    lake.ottla("table", "rewrite", "fixed")
    assert [float(row["price"]) for row in lake.rows("fixed")] == [1.5, 0.25] and not lake.report("fixed")["notes"]


def trim_to_each(lake: Lake, topic: str, offsets: list[int]) -> None:
    """Names partition 0 once for each offset, which a client library would not."""
    leader = lake.partitions(topic)[0].leader
    assert leader is not None
    partitions = wire.array(struct.pack(">iq", 0, offset) for offset in offsets)
    body = wire.array([wire.string(topic) + partitions]) + struct.pack(">i", 60_000)
    assert wire.call(lake.broker_address(leader), DELETE_RECORDS, 0, body, 90)


def a_table_finishes_first(lake: Lake) -> None:
    admin = AdminClient({"bootstrap.servers": lake.bootstrap})
    actions: dict[str, Callable[[], object]] = {
        "deleted": lambda: error_of(admin.delete_topics(["deleted"])),
        "at_once": lambda: error_of(admin.delete_topics(["at_once"], operation_timeout=0)),
        "trimmed": lambda: error_of(admin.delete_records([TopicPartition("trimmed", 0, -1)])),
        "named_twice": lambda: trim_to_each(lake, "named_twice", [100, 1]),
        "by_verb": lambda: lake.ottla("topic", "delete", "by_verb", "--yes"),
        "disabled": lambda: lake.ottla("table", "disable", "disabled"),
    }
    for topic, action in actions.items():
        create(lake, topic, {"n": 0})
        append(lake, topic, *({"n": n} for n in range(1, 100)))
        assert not isinstance(action(), int), topic
        assert len(lake.rows(topic)) == 100, topic
    create(lake, "stopped", {"n": 0}, "invalid=stop")
    write(lake, "stopped", [b"{"])
    assert error_of(admin.delete_topics(["stopped"])) == KafkaError.POLICY_VIOLATION
    assert error_of(admin.delete_records([TopicPartition("stopped", 0, -1)])) == KafkaError.POLICY_VIOLATION
    assert error_of(admin.delete_records([TopicPartition("stopped", 0, 1)])) is None
    assert "it lacks the topic's last 1 offsets" in lake.ottla("table", "disable", "stopped")
    assert error_of(admin.delete_topics(["stopped"])) is None


def a_deletion_waits_for_the_records_behind_an_open_transaction(lake: Lake) -> None:
    admin = AdminClient({"bootstrap.servers": lake.bootstrap})
    create(lake, "behind", {"n": 0})
    producer = Producer({"bootstrap.servers": lake.bootstrap, "transactional.id": "behind", "transaction.timeout.ms": 600_000})
    producer.init_transactions(60)
    producer.begin_transaction()
    producer.produce("behind", b'{"n": -1}')
    assert producer.flush(60) == 0
    append(lake, "behind", {"n": 1}, {"n": 2})
    assert error_of(admin.delete_topics(["behind"], operation_timeout=3)) == KafkaError.POLICY_VIOLATION
    producer.abort_transaction(60)
    assert error_of(admin.delete_topics(["behind"])) is None
    assert sorted(row["n"] for row in lake.rows("behind")) == [0, 1, 2]


def erasure(lake: Lake) -> None:
    def has_email(files: list[Path]) -> bool:
        try:
            tables = [pyarrow.parquet.read_table(file) for file in files]
        except OSError:  # A sweep has deleted one meanwhile.
            return True
        return any("c7@example.com" in it["email"].to_pylist() for it in tables if "email" in it.column_names)

    keys = [f"c{number}" for number in range(100)]
    for topic in ("asked", "deadline"):
        lake.ottla("topic", "create", topic, "-n", "1", "--set", "cleanup.policy=compact")
        write(lake, topic, [json.dumps({"email": f"{key}@example.com"}).encode() for key in keys], key=keys)
        lake.ottla("table", "enable", topic, "mode=upsert", "key=string")
        lake.ottla("table", "flush", topic)
        write(lake, topic, [None], key=["c7"])
    lake.ottla("config", "set", "topic:deadline", "max.compaction.lag.ms=30000")
    assert "the replaced files will be gone within 1d" in lake.ottla("table", "rewrite", "asked")
    tasks = lake.catalog().load_table("ottla.asked").scan().plan_files()
    assert not has_email([Path(task.file.file_path.removeprefix("file://")) for task in tasks])
    location = Path(lake.report("deadline")["location"].removeprefix("file://"))
    until(lambda: not has_email(list(location.rglob("*.parquet"))), 30, "no file has the row")
    assert [len(lake.rows(table)) for table in ("asked", "deadline")] == [99, 99]
    lake.ottla("table", "disable", "deadline")
    until(lambda: "Table deadline keeps values" in lake.ottla("doctor", check=False), 30, "the doctor reports the table")


def main() -> None:
    with tempfile.TemporaryDirectory() as store, Lake(3, {"ottla.table.storage": f"file://{store}"}) as lake:
        a_changed_schema_keeps_one_column(lake)
        fields_that_widen_one_after_another_share_a_rewrite(lake)
        a_broken_type_is_a_finding_until_it_is_removed(lake)
        a_table_finishes_first(lake)
        a_deletion_waits_for_the_records_behind_an_open_transaction(lake)
        erasure(lake)


if __name__ == "__main__":
    main()
