"""Debezium follows PostgreSQL through random changes. In the end, each upsert table must equal its database table. Argument: a seed.

Needs java, mvn and PostgreSQL's server (Debian: postgresql; or PG_BIN).
"""

import contextlib
import datetime
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from decimal import Decimal
from pathlib import Path
from typing import Any

from ..support.nodes import free_ports, kafka_home, until
from .lake import Lake, Row, assert_same, stored
from .servers import jars, running

Sql = Callable[[str], str]
# Random text does not compress, so PostgreSQL stores it out of line and leaves it out of later updates.
LARGE = "(SELECT string_agg(md5(random()::text), '') FROM generate_series(1, 300))"
TEXT: Callable[[Any], Any] = str
# By column: its type, expressions for its values, and what reads its value from the database's JSON.
COLUMNS: dict[str, tuple[str, list[str], Callable[[Any], Any]]] = {
    "n": ("bigint", ["-9223372036854775808", "7"], int),
    "flag": ("boolean", ["true", "false"], bool),
    "ratio": ("double precision", ["0.1", "-1e300", "'NaN'"], float),
    "price": ("numeric(12, 2)", ["-0.01", "9999999999.99"], Decimal),
    "exact": ("numeric", ["1.5", "-12345678901234567890123456789012345678901234.5"], TEXT),
    "born": ("date", ["'1969-12-31'", "'2030-02-28'"], datetime.date.fromisoformat),
    "alarm": ("time", ["'00:00'", "'23:59:59.999999'"], datetime.time.fromisoformat),
    "seen": ("timestamp", ["'1969-12-31 23:59:59.999999'", "'2030-01-01'"], datetime.datetime.fromisoformat),
    "paid": ("timestamptz", ["'2030-01-01 01:02:03.456789+05:30'"], datetime.datetime.fromisoformat),
    "token": ("uuid", ["gen_random_uuid()"], TEXT),
    "body": ("text", ["'é'", LARGE], TEXT),
    "image": ("bytea", ["'\\x00ff'", f"decode({LARGE}, 'hex')"], lambda text: bytes.fromhex(text[2:])),
    "tags": ("text[]", ["'{}'", f"ARRAY['a', {LARGE}]"], list),
    "scores": ("int[]", ["'{1,2}'", "(SELECT array_agg((random() * 1e9)::int) FROM generate_series(1, 2000))"], list),
    "links": ("uuid[]", ["(SELECT array_agg(gen_random_uuid()) FROM generate_series(1, 500))"], list),
}


@contextlib.contextmanager
def postgres(port: int) -> Iterator[Sql]:
    programs = Path(os.environ.get("PG_BIN") or max(Path("/usr/lib/postgresql").glob("*/bin")))
    user: dict[str, Any] = {"user": "nobody"} if os.geteuid() == 0 else {}
    psql = [str(programs / "psql"), "-qtA", "-h", "127.0.0.1", "-p", str(port), "-U", "postgres", "-v", "ON_ERROR_STOP=1"]
    with tempfile.TemporaryDirectory() as dir:
        if user:
            shutil.chown(dir, **user)
        subprocess.run([programs / "initdb", "-N", "-A", "trust", "-E", "UTF8", "-U", "postgres", dir], check=True, capture_output=True, cwd="/", **user)
        command = [str(programs / "postgres"), "-D", dir, "-h", "127.0.0.1", "-p", str(port), "-k", dir, "-c", "wal_level=logical"]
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
    worker = {"bootstrap.servers": lake.bootstrap, "listeners": f"http://127.0.0.1:{free_ports(1)[0]}", "rest.advertised.host.name": "127.0.0.1"}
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
        return rng.choice([*COLUMNS[column][1], "NULL"])

    def change() -> str:
        id, column, kind = rng.randrange(1, 40), rng.choice(list(COLUMNS)), rng.random()
        if kind < 0.35:
            return f"INSERT INTO {table} (id, {', '.join(COLUMNS)}) VALUES ({id}, {', '.join(map(value, COLUMNS))}) ON CONFLICT DO NOTHING;"
        return f"UPDATE {table} SET {column} = {value(column)} WHERE id = {id};" if kind < 0.9 else f"DELETE FROM {table} WHERE id = {id};"

    return "\n".join(change() for _ in range(count))


def check(lake: Lake, sql: Sql, table: str, mark: int) -> None:
    """The rows from the id `mark` on are the last changes. They are so many that each partition gets one."""
    sql(f"INSERT INTO {table} (id) SELECT generate_series({mark}, {mark + 19})")
    name, readers = f"shop_public_{table}", {column: read for column, (*_, read) in COLUMNS.items()}
    count, duckdb = f"SELECT count(*) FROM lake.ottla.{name} WHERE id >= {mark}", lake.duckdb()
    until(lambda: duckdb.execute(count).fetchall() == [(20,)], 120, "the changes have arrived")
    source = json.loads(sql(f"SELECT json_agg({table} ORDER BY id) FROM {table}"), parse_float=str)
    expected: list[Row] = [{key: value if value is None else readers.get(key, int)(value) for key, value in row.items()} for row in source]
    found = [{key: value for key, value in row.items() if not key.startswith("_kafka_")} for row in lake.rows(name)]
    assert lake.report(name)["invalid_records"] == 0, lake.report(name)
    assert_same(sorted(found, key=lambda row: row["id"]), stored(expected), table)


def main() -> None:
    rng, (port,) = random.Random(int(sys.argv[1]) if sys.argv[1:] else 1), free_ports(1)
    tables = {"single": 1, "spread": 3}
    with postgres(port) as sql, Lake() as lake:
        for table, partitions in tables.items():
            sql(f"CREATE TABLE {table} (id int PRIMARY KEY, {', '.join(f'{name} {of}' for name, (of, *_) in COLUMNS.items())}); {changes(rng, table, 40)}")
            lake.ottla("topic", "create", f"shop.public.{table}", "-n", str(partitions))
            lake.ottla("table", "enable", f"shop.public.{table}", "mode=upsert", "unwrap=debezium", "commit.ms=500")
        with connect(lake, port):
            until(lambda: lake.report("shop_public_spread")["rows"], 180, "the snapshot has arrived")
            for turn in range(1, 6):
                for table in tables:
                    sql(changes(rng, table, 100))
                    if turn == 2:
                        sql(f"ALTER TABLE {table} ADD COLUMN later int; UPDATE {table} SET later = id")
                    if turn == 4 and table == "single":
                        sql(f"TRUNCATE {table}; {changes(rng, table, 50)}")
                    check(lake, sql, table, 100 * turn)
                lake.kill()
                lake.start()
    print("the tables equal the database's")


if __name__ == "__main__":
    main()
