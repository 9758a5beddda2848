"""Spark reads through the built-in catalog, with credentials. With an external one, it rewrites, expires and rolls back tables while Ottla writes them.

Needs java and mvn.
"""

import contextlib
import datetime
import os
import subprocess
import tempfile
import threading
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from confluent_kafka import Producer
from confluent_kafka.schema_registry import SchemaRegistryClient

from tests.support.nodes import OTTLA, read_all, until
from tests.support.ports import free_port

from .lake import Lake, assert_same, place
from .servers import HERE, jars, rest_catalog
from .values import every_type
from .values import write as write_values

TOPICS = {"events": "append", "state": "upsert"}
SETTINGS = [
    "spark.ui.enabled=false",
    "spark.driver.host=127.0.0.1",
    "spark.driver.bindAddress=127.0.0.1",
    "spark.sql.shuffle.partitions=1",
    "spark.sql.extensions=org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions",
]
OPENED = ["sun.nio.ch", "sun.util.calendar", "java.nio", "java.lang", "java.lang.invoke", "java.util", "java.net"]
MAINTENANCE = [
    "rewrite_data_files(table => '{}', options => map('rewrite-all', 'true'))",
    "rewrite_manifests('{}')",
    "rewrite_position_delete_files(table => '{}', options => map('rewrite-all', 'true'))",
    "expire_snapshots(table => '{}', older_than => TIMESTAMP '2999-01-01', retain_last => 1)",
]


class SecuredLake(Lake):
    """Has a second listener with SASL, whose users the catalog authenticates."""

    def __init__(self) -> None:
        super().__init__()
        self.sasl = f"127.0.0.1:{free_port()}"

    def properties(self, node: int) -> dict[str, object]:
        properties, users = super().properties(node), 'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret";'
        secured = {"sasl.enabled.mechanisms": "PLAIN", "listener.name.sasl_plaintext.plain.sasl.jaas.config": users}
        return properties | secured | {"listeners": f"{properties['listeners']},SASL_PLAINTEXT://{self.sasl}"}

    def registry(self) -> SchemaRegistryClient:
        return SchemaRegistryClient({"url": f"http://127.0.0.1:{self.registries[0]}", "basic.auth.user.info": "alice:secret"})

    def connect(self, engine: str) -> str:
        settings = ["security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", "sasl.username=alice", "sasl.password=secret"]
        command = [OTTLA, "table", "connect", "--for", engine, "-b", self.sasl, *(f"-X{it}" for it in settings)]
        return subprocess.run(command, capture_output=True, text=True, check=True).stdout.replace("USER", "alice").replace("PASSWORD", "secret")


@contextlib.contextmanager
def spark(catalogs: dict[str, Lake]) -> Iterator[Callable[[str], str]]:
    settings = list(SETTINGS)
    for name, lake in catalogs.items():
        settings += lake.connect("spark").replace("catalog.lake", f"catalog.{name}").splitlines()
        settings.append(f"spark.sql.catalog.{name}.cache-enabled=false")
    options = [*(f"-D{it}" for it in settings), *(f"--add-opens=java.base/{it}=ALL-UNNAMED" for it in OPENED), "-XX:TieredStopAtLevel=1"]
    # Iceberg reads Parquet into Arrow's buffers, which need it.
    options.append("--sun-misc-unsafe-memory-access=allow")
    with tempfile.TemporaryDirectory() as dir, open(Path(dir, "log"), "w") as log:
        command = ["java", *options, "-Xmx1g", "-cp", jars("spark"), str(HERE / "spark/Sql.java")]
        with subprocess.Popen(command, cwd=dir, env=os.environ | {"SPARK_LOCAL_IP": "127.0.0.1"}, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log) as process:

            def sql(statement: str) -> str:
                assert process.stdin and process.stdout
                print(statement, file=process.stdin, flush=True)
                answer = process.stdout.readline().strip()
                assert answer, Path(log.name).read_text()[-4000:]
                return answer

            yield sql


def write(lake: Lake, numbers: range) -> None:
    producer = Producer({"bootstrap.servers": lake.bootstrap})
    for number in numbers:
        for topic in TOPICS:
            producer.produce(topic, None if number % 11 == 0 else str(number), str(number % 30))
    assert producer.flush(30) == 0


def check(lake: Lake, catalog: str, sql: Callable[[str], str]) -> None:
    for topic, mode in TOPICS.items():
        records = sorted(read_all(lake.bootstrap, topic, 1).items())
        if mode == "upsert":
            records = sorted(it for it in {key: (at, (key, value)) for at, (key, value) in records}.values() if it[1][1] is not None)
        assert_same([place(row) for row in lake.flushed_rows(topic)], [at for at, _ in records], topic)
        totals = sql(f"SELECT count(*), sum(_kafka_offset) FROM {catalog}.ottla.{topic}")
        assert totals == f"[[{len(records)},{sum(at[1] for at, _ in records)}]]", totals


def call(sql: Callable[[str], str], statement: str) -> None:
    """Tries twice, because a compaction may follow the last flush."""
    assert not sql(statement).startswith("error") or not (answer := sql(statement)).startswith("error"), answer


def maintain(lake: Lake, sql: Callable[[str], str]) -> None:
    """Each procedure runs beside Ottla's commits, where it may lose the race, and then between two of them."""
    stop = threading.Event()

    def keep_writing() -> None:
        while not stop.wait(1):
            write(lake, range(7))

    for table in TOPICS:
        for procedure in MAINTENANCE:
            stop.clear()
            (writer := threading.Thread(target=keep_writing, daemon=True)).start()
            statement = f"CALL other.system.{procedure.format(f'ottla.{table}')}"
            print(statement, sql(statement)[:200], flush=True)
            stop.set()
            writer.join()
            lake.ottla("table", "flush", table)
            call(sql, statement)
            write(lake, range(20, 40))
            check(lake, "other", sql)


def roll_back(lake: Lake, sql: Callable[[str], str]) -> None:
    snapshot = lake.catalog().load_table("ottla.events").current_snapshot().snapshot_id
    write(lake, range(5))
    lake.ottla("table", "flush", "events")
    call(sql, f"CALL other.system.rollback_to_snapshot('ottla.events', {snapshot})")
    write(lake, range(5))
    until(lambda: lake.report("events")["state"] == "stopped", 60, "the table stops")
    lake.ottla("table", "resume", "events", "--from", "snapshot")
    check(lake, "other", sql)


def rewrites(lake: Lake, catalog: str, sql: Callable[[str], str]) -> None:
    """Spark reads across a rewrite. In an external catalog, it also rolls one back, and its own files and deletes are rewritten."""
    table = f"{catalog}.ottla.sales"

    def commit(*values: bytes) -> None:
        write_values(lake, "sales", list(values))
        lake.ottla("table", "flush", "sales")

    lake.ottla("topic", "create", "sales", "-n", "1")
    lake.ottla("table", "enable", "sales")
    commit(b'{"a": 1, "b": 1, "in": [{"at": 1780000000}]}', b'{"a": 2, "b": 2}')
    snapshot = lake.catalog().load_table("ottla.sales").current_snapshot().snapshot_id
    commit(b'{"a": 0.5, "b": 4}')
    assert [sql(f"SELECT sum(a) FROM {table}{version}") for version in ("", f" VERSION AS OF {snapshot}")] == ["[[3.5]]", "[[3]]"]
    if catalog == "own":
        return
    call(sql, f"CALL other.system.rollback_to_snapshot('ottla.sales', {snapshot})")
    write_values(lake, "sales", [b'{"b": 8}'])
    lake.ottla("table", "flush", "sales", check=False)
    until(lambda: lake.report("sales")["state"] == "stopped", 60, "the table stops")
    lake.ottla("table", "resume", "sales", "--from", "snapshot")
    assert sql(f"SELECT sum(a), sum(b) FROM {table}") == "[[3.5,15]]"
    call(sql, "CALL other.system.rewrite_data_files(table => 'ottla.sales', options => map('rewrite-all', 'true'))")
    call(sql, f"ALTER TABLE {table} SET TBLPROPERTIES ('write.delete.mode' = 'merge-on-read')")
    call(sql, f"DELETE FROM {table} WHERE b = 2")
    lake.ottla("table", "enable", "sales", "types=in.at:timestamp(s)")
    commit(b'{"b": 0.25}')
    assert sql(f"SELECT sum(a), sum(b), max(unix_seconds(get(`in`, 0).at)) FROM {table}") == "[[1.5,13.25,1780000000]]"


def literal(value: Any) -> str:
    if isinstance(value, datetime.datetime):
        return f"{'TIMESTAMP' if value.tzinfo else 'TIMESTAMP_NTZ'} '{value.isoformat()}'"
    if isinstance(value, datetime.date):
        return f"DATE '{value}'"
    if isinstance(value, str):
        return f"CAST(X'{value.encode().hex()}' AS STRING)"
    return f"X'{value.hex()}'" if isinstance(value, bytes) else f"{value!r}D" if isinstance(value, float) else str(value)


def predicates(lake: Lake, sql: Callable[[str], str]) -> None:
    for name, value, offset in every_type(lake):
        found = sql(f"SELECT _kafka_offset FROM own.ottla.types WHERE {name} = {literal(value)}")
        assert found == f"[[{offset}]]", (name, value, found)


def rename(lake: Lake, sql: Callable[[str], str]) -> None:
    """Dropping a table that the catalog has under another name leaves its files. Dropping another deletes them."""
    count, files = sql("SELECT count(*) FROM other.ottla.events"), Path(lake.report("state")["location"].removeprefix("file://"))
    call(sql, "ALTER TABLE other.ottla.events RENAME TO ottla.renamed")
    write(lake, range(5))
    until(lambda: "rename it back" in str(lake.report("events")["error"]), 60, "the table stops")
    for table in TOPICS:
        lake.ottla("table", "drop", table, "--yes")
    assert sql("SELECT count(value) + count_if(value IS NULL) FROM other.ottla.renamed") == count and not list(files.rglob("*.parquet"))


def main() -> None:
    with contextlib.ExitStack() as stack:
        dir = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        config: dict[str, object] = {"ottla.table.storage": f"file://{dir}", "ottla.table.catalog.uri": f"http://127.0.0.1:{stack.enter_context(rest_catalog(dir))}"}
        lakes = {"own": stack.enter_context(SecuredLake()), "other": stack.enter_context(Lake(1, config))}
        for lake in lakes.values():
            for topic, mode in TOPICS.items():
                lake.ottla("topic", "create", topic, "-n", "1")
                lake.ottla("table", "enable", topic, f"mode={mode}", "value=string", "commit.ms=500")
            write(lake, range(50))
        sql = stack.enter_context(spark(lakes))
        for name, lake in lakes.items():
            check(lake, name, sql)
            rewrites(lake, name, sql)
        predicates(lakes["own"], sql)
        maintain(lakes["other"], sql)
        roll_back(lakes["other"], sql)
        rename(lakes["other"], sql)


if __name__ == "__main__":
    main()
