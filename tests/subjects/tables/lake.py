"""Runs `ottla` against a cluster, and reads its tables with PyIceberg and DuckDB, connected as `ottla table connect` prints."""

import datetime
import importlib.util
import json
import math
import subprocess
import urllib.error
import urllib.request
import uuid
from pathlib import Path
from typing import Any

import duckdb
import pyarrow
from confluent_kafka.schema_registry import SchemaRegistryClient

from tests.support.nodes import OTTLA, Cluster, until
from tests.support.ports import free_ports

Row = dict[str, Any]


class Lake(Cluster):
    """A cluster with a schema registry and a catalog on every broker."""

    def __init__(self, brokers: int = 1, config: dict[str, object] | None = None) -> None:
        super().__init__(brokers, 0, config)
        self.registries = free_ports(brokers)

    def properties(self, node: int) -> dict[str, object]:
        return super().properties(node) | {"ottla.registry.listener": f"127.0.0.1:{self.registries[node]}", "ottla.table.listener": "127.0.0.1:0"}

    def registry(self) -> SchemaRegistryClient:
        return SchemaRegistryClient({"url": ",".join(f"http://127.0.0.1:{port}" for port in self.registries)})

    def ottla(self, *words: str, check: bool = True) -> str:
        done = subprocess.run([OTTLA, *words, "--bootstrap-server", self.bootstrap], capture_output=True, text=True, check=False)
        assert done.returncode == 0 or not check, f"ottla {' '.join(words)}: {done.stdout}{done.stderr}"
        return done.stdout

    def connect(self, engine: str) -> str:
        return self.ottla("table", "connect", "--for", engine)

    def report(self, table: str) -> Row:
        return json.loads(self.ottla("table", "describe", table, "-o", "json"))["items"][0]

    def catalog(self) -> Any:
        names: dict[str, Any] = {}
        exec(self.connect("pyiceberg"), names)  # noqa: S102
        return names["lake"]

    def duckdb(self) -> duckdb.DuckDBPyConnection:
        connection = duckdb.connect(config={"autoinstall_known_extensions": False})
        for name in ("avro", "httpfs", "iceberg"):
            package = importlib.util.find_spec(f"duckdb_extension_{name}")
            assert package and package.origin
            connection.execute(f"LOAD '{next(Path(package.origin).parent.rglob('*.duckdb_extension'))}'")
        connection.execute("SET TimeZone = 'UTC'")
        connection.execute(self.connect("duckdb"))
        return connection

    def rows(self, table: str, condition: str = "true") -> list[Row]:
        """Returns the rows in the order of the topic. Both readers must agree on them."""
        first = self.catalog().load_table(f"ottla.{table}").scan(row_filter=condition).to_arrow()
        second: Any = self.duckdb().sql(f"SELECT * FROM lake.ottla.{table} WHERE {condition}").to_arrow_table()
        rows = [sorted(plain(each.to_pylist(maps_as_pydicts="strict")), key=place) for each in (first, second)]
        projected = [[as_pyiceberg(row, pyarrow.struct(first.schema)) for row in each] for each in rows]
        assert_same(projected[0], projected[1], f"PyIceberg and DuckDB on {table} where {condition}")
        return rows[1]

    def flushed_rows(self, table: str) -> list[Row]:
        self.ottla("table", "flush", table)
        return self.rows(table)


def place(row: Row) -> tuple[int, int]:
    return row["_kafka_partition"], row["_kafka_offset"]


def plain(value: Any) -> Any:
    """Makes values comparable, whichever library has returned them."""
    if isinstance(value, dict):
        return {key: plain(each) for key, each in value.items()}
    if isinstance(value, list):
        return [plain(each) for each in value]
    if isinstance(value, float) and math.isnan(value):
        return "NaN"
    if isinstance(value, datetime.datetime) and value.tzinfo:
        return value.astimezone(datetime.UTC)
    return str(value) if isinstance(value, uuid.UUID) else value


def stored(value: Any) -> Any:
    """Returns a record's value as a table has it: a time of day is text."""
    if isinstance(value, dict):
        return {key: stored(each) for key, each in value.items()}
    if isinstance(value, list):
        return [stored(each) for each in value]
    return value.isoformat("microseconds") if isinstance(value, datetime.time) else plain(value)


def as_pyiceberg(value: Any, of: Any) -> Any:
    """PyIceberg rebuilds each list or map of structs from its offsets alone, so that a null one becomes an empty one, unless its file lacks the column."""
    types = pyarrow.types
    if (types.is_list(of) or types.is_large_list(of)) and types.is_struct(of.value_type):
        return [as_pyiceberg(each, of.value_type) for each in value or []]
    if types.is_map(of) and types.is_struct(of.item_type):
        return {key: as_pyiceberg(each, of.item_type) for key, each in (value or {}).items()}
    if types.is_struct(of) and value:
        return {key: as_pyiceberg(each, of.field(key).type) for key, each in value.items()}
    return value


def assert_same(found: list[Any], expected: list[Any], what: str) -> None:
    for index, (one, other) in enumerate(zip(found, expected)):
        if one != other and isinstance(one, dict) and isinstance(other, dict):
            one, other = ({key: value for key, value in this.items() if (key, value) not in that.items()} for this, that in [(one, other), (other, one)])
        assert one == other, f"{what}: row {index} has\n{one}\ninstead of\n{other}"
    assert len(found) == len(expected), f"{what}: {len(found)} rows instead of {len(expected)}"


def await_http(url: str) -> None:
    def responds() -> bool:
        try:
            return urllib.request.urlopen(url, timeout=5).status == 200
        except OSError as error:
            return isinstance(error, urllib.error.HTTPError) and error.code == 403

    until(responds, 120, f"{url} responds")
