"""Spark reads through the built-in catalog. With an external one, it rewrites, expires and rolls back tables while Ottla writes them.

Needs java and mvn.
"""

import contextlib
import os
import subprocess
import tempfile
import threading
from collections.abc import Callable, Iterator
from pathlib import Path

from confluent_kafka import Producer

from ..faults.nodes import read_all, until
from .lake import Lake, assert_same, place
from .servers import HERE, jars, rest_catalog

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


@contextlib.contextmanager
def spark(catalogs: dict[str, Lake]) -> Iterator[Callable[[str], str]]:
    settings = list(SETTINGS)
    for name, lake in catalogs.items():
        settings += lake.ottla("table", "connect", "--for", "spark").replace("catalog.lake", f"catalog.{name}").splitlines()
        settings.append(f"spark.sql.catalog.{name}.cache-enabled=false")
    options = [*(f"-D{it}" for it in settings), *(f"--add-opens=java.base/{it}=ALL-UNNAMED" for it in OPENED), "-XX:TieredStopAtLevel=1"]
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


def main() -> None:
    with contextlib.ExitStack() as stack:
        dir = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        config: dict[str, object] = {"ottla.table.storage": f"file://{dir}", "ottla.table.catalog.uri": f"http://127.0.0.1:{stack.enter_context(rest_catalog(dir))}"}
        lakes = {"own": stack.enter_context(Lake()), "other": stack.enter_context(Lake(1, config))}
        for lake in lakes.values():
            for topic, mode in TOPICS.items():
                lake.ottla("topic", "create", topic, "-n", "1")
                lake.ottla("table", "enable", topic, f"mode={mode}", "value=string", "commit.ms=500")
            write(lake, range(50))
        sql = stack.enter_context(spark(lakes))
        for name, lake in lakes.items():
            check(lake, name, sql)
        maintain(lakes["other"], sql)
        roll_back(lakes["other"], sql)


if __name__ == "__main__":
    main()
