"""Debezium follows PostgreSQL through random changes. Each upsert table must have the rows of its database table, and give the same results
for filters and aggregates.

Argument: a seed. Needs java, mvn and PostgreSQL's server (Debian: postgresql; or PG_BIN).
"""

import contextlib
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from tests.support.nodes import kafka_home, until
from tests.support.ports import free_port

from .lake import Lake
from .postgres_types import PRELUDE, TYPES, Type
from .servers import jars, running

Sql = Callable[[str], str]
COLUMNS = {f"c{index}": of for index, of in enumerate(TYPES)}
# By table: its topic's partitions, and its replica identity.
TABLES = {"single": (1, "DEFAULT"), "spread": (3, "DEFAULT"), "whole": (3, "FULL")}


@contextlib.contextmanager
def postgres(port: int) -> Iterator[Sql]:
    programs = Path(os.environ.get("PG_BIN") or max(Path("/usr/lib/postgresql").glob("*/bin")))
    user: dict[str, Any] = {"user": "nobody"} if os.geteuid() == 0 else {}
    psql = [str(programs / "psql"), "-qtA", "-h", "127.0.0.1", "-p", str(port), "-U", "postgres", "-v", "ON_ERROR_STOP=1"]
    with tempfile.TemporaryDirectory() as dir:
        if user:
            shutil.chown(dir, **user)
        subprocess.run([programs / "initdb", "-N", "-A", "trust", "-E", "UTF8", "--no-locale", "-U", "postgres", dir], check=True, capture_output=True, cwd="/", **user)
        command = [str(programs / "postgres"), "-D", dir, "-h", "127.0.0.1", "-p", str(port), "-k", dir, "-c", "wal_level=logical", "-c", "timezone=UTC"]
        with subprocess.Popen(command, stderr=subprocess.DEVNULL, cwd="/", **user) as server:
            try:
                until(lambda: subprocess.run([*psql, "-c", ""], capture_output=True, check=False).returncode == 0, 60, "PostgreSQL runs")
                yield lambda text: subprocess.run(psql, input=text, stdout=subprocess.PIPE, text=True, check=True).stdout
            finally:
                server.send_signal(signal.SIGQUIT)


@contextlib.contextmanager
def connect(lake: Lake, database_port: int) -> Iterator[None]:
    (plugin := lake.dir / "plugins/debezium").mkdir(parents=True)
    for jar in Path(jars("connector")).parent.iterdir():
        if jar.name.startswith(("debezium", "postgresql", "protobuf", "sketches", "jackson")):
            shutil.copy(jar, plugin)
    worker = {"bootstrap.servers": lake.bootstrap, "listeners": f"http://127.0.0.1:{free_port()}", "rest.advertised.host.name": "127.0.0.1"}
    worker |= {"plugin.path": str(plugin.parent), "plugin.discovery": "service_load", "offset.storage.file.filename": str(lake.dir / "offsets")}
    worker |= {f"{part}.converter": "org.apache.kafka.connect.json.JsonConverter" for part in ("key", "value")}
    connector = {"name": "shop", "connector.class": "io.debezium.connector.postgresql.PostgresConnector", "plugin.name": "pgoutput", "topic.prefix": "shop"}
    connector |= {"database.hostname": "127.0.0.1", "database.port": str(database_port), "database.user": "postgres", "database.dbname": "postgres"}
    connector |= {"skipped.operations": "none"}
    for name, settings in [("worker", worker), ("connector", connector)]:
        (lake.dir / f"{name}.properties").write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
    files = [lake.dir / f"{name}.properties" for name in ("worker", "connector")]
    with running(kafka_home() / "bin/connect-standalone.sh", *files, KAFKA_HEAP_OPTS="-Xmx500m"):
        yield


def changes(rng: random.Random, table: str, count: int) -> str:
    def value(column: str) -> str:
        of = COLUMNS[column]
        return rng.choice([*of.values, *(of.unmarked if table == "whole" else []), "NULL"])

    def change() -> str:
        id, other = rng.sample(range(1, 40), 2)
        column = rng.choice(list(COLUMNS))
        kind = rng.random()
        if kind < 0.4:
            return f"INSERT INTO {table} (id, {', '.join(COLUMNS)}) VALUES ({id}, {', '.join(map(value, COLUMNS))}) ON CONFLICT DO NOTHING;"
        if kind < 0.55 and table != "spread":
            return f"UPDATE {table} SET id = {other} WHERE id = {id} AND NOT EXISTS (SELECT FROM {table} WHERE id = {other});"
        return f"UPDATE {table} SET {column} = {value(column)} WHERE id = {id};" if kind < 0.9 else f"DELETE FROM {table} WHERE id = {id};"

    return "\n".join(change() for _ in range(count))


class Judge:
    """Asks the database and DuckDB the same about a table."""

    def __init__(self, lake: Lake, sql: Sql, table: str) -> None:
        self.sql = sql
        self.duckdb = lake.duckdb()
        self.table = table
        self.copy = f"lake.ottla.shop_public_{table}"

    def agree(self, of: Type, postgres: str, duckdb: str) -> None:
        """Each query returns labels and values."""
        expected = json.loads(self.sql(f"SELECT json_object_agg(label, value) FROM ({postgres}) AS result (label, value)").strip() or "{}")
        found = {str(label): value for label, value in self.duckdb.execute(duckdb).fetchall()}
        ours, theirs = ({label: None if it is None else of.form.read(it) for label, it in each.items()} for each in (found, expected))
        differences = {label: (ours.get(label), theirs.get(label)) for label in ours | theirs if ours.get(label, ...) != theirs.get(label, ...)}
        assert not differences, f"{of.name}: {duckdb}: the table and the database have {differences!s:.1000}"

    def select(self, of: Type, label: str, value: str, postgres: str = "true", duckdb: str = "true") -> None:
        """The last two arguments are a filter."""
        in_postgres = f"SELECT {label}, {of.form.postgres.format(value)} FROM {self.table} WHERE {postgres}"
        self.agree(of, in_postgres, f"SELECT {label}, {of.form.duckdb.format(value)} FROM {self.copy} WHERE {duckdb}")

    def check_column(self, rng: random.Random, column: str, of: Type) -> None:
        self.select(of, "id", column)
        if not of.form.is_ordered:
            return
        for aggregate in ["min", "max", *(["sum"] if of.form.has_exact_sum else [])]:
            self.select(of, f"'{aggregate}'::text", f"{aggregate}({column})")
        # A constant, so that DuckDB skips files by their bounds.
        rows = self.duckdb.execute(f"SELECT min(id), {column}::text, typeof({column}) FROM {self.copy} WHERE {column} IS NOT NULL GROUP BY ALL ORDER BY 1").fetchall()
        for id, text, kind in rng.sample(rows, min(len(rows), 2)):
            test = f"{column} {rng.choice(['<', '=', '>='])}"
            self.select(of, "id", column, f"{test} (SELECT {column} FROM {self.table} WHERE id = {id})", f"{test} '{text}'::{kind}")


def check(rng: random.Random, lake: Lake, sql: Sql, table: str, mark: int) -> None:
    """The rows from the id `mark` on are the last changes. They are so many that each partition gets one."""
    sql(f"INSERT INTO {table} (id) SELECT generate_series({mark}, {mark + 19})")
    name = f"shop_public_{table}"
    judge = Judge(lake, sql, table)

    def has_arrived() -> bool:
        assert lake.report(name)["state"] != "stopped", lake.report(name)
        return judge.duckdb.execute(f"SELECT count(*) FROM {judge.copy} WHERE id >= {mark}").fetchall() == [(20,)]

    until(has_arrived, 300, "the changes have arrived")
    assert lake.report(name)["invalid_records"] == 0, lake.report(name)
    for column, of in COLUMNS.items():
        judge.check_column(rng, column, of)
    # PyIceberg reads the extreme values too, although Python has no such dates.
    assert lake.catalog().load_table(f"ottla.{name}").scan().to_arrow().num_rows == int(sql(f"SELECT count(*) FROM {table}"))


def await_stop(lake: Lake, table: str, reason: str) -> None:
    until(lambda: lake.report(f"shop_public_{table}")["state"] == "stopped", 120, f"{table} has stopped")
    assert reason in str(lake.report(f"shop_public_{table}"))


def main() -> None:
    rng = random.Random(int(sys.argv[1]) if sys.argv[1:] else 1)
    port = free_port()
    with postgres(port) as sql, Lake() as lake:
        sql(PRELUDE)
        for table, (partitions, identity) in TABLES.items():
            sql(f"CREATE TABLE {table} (id int PRIMARY KEY, {', '.join(f'{name} {of.name}' for name, of in COLUMNS.items())})")
            sql(f"ALTER TABLE {table} REPLICA IDENTITY {identity}; {changes(rng, table, 10)}")
            lake.ottla("topic", "create", f"shop.public.{table}", "-n", str(partitions))
            lake.ottla("table", "enable", f"shop.public.{table}", "mode=upsert", "unwrap=debezium", "commit.ms=500")
        with connect(lake, port):
            until(lambda: lake.report("shop_public_whole")["rows"], 180, "the snapshot has arrived")
            for turn in range(1, 4):
                for table in TABLES:
                    sql(changes(rng, table, 60))
                    if turn == 2:
                        sql(f"ALTER TABLE {table} ADD COLUMN later int; UPDATE {table} SET later = id")
                    if turn == 3 and table == "single":
                        sql(f"TRUNCATE {table}; {changes(rng, table, 50)}")
                    check(rng, lake, sql, table, 100 * turn)
                lake.kill()
                lake.start()
            # With several partitions, neither of these has a place among the other changes.
            sql("UPDATE spread SET id = -id WHERE id < 100; TRUNCATE whole")
            await_stop(lake, "spread", "REPLICA IDENTITY FULL")
            await_stop(lake, "whole", "truncation")
    print("the tables equal the database's")


if __name__ == "__main__":
    main()
