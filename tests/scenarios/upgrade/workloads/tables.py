"""A topic with an Iceberg table, whose rows are read from the files of its current snapshot."""

import json
import random
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import duckdb
import fastavro

from tests.scenarios.faults.power_cut_workloads import PARTITIONS, Records, number_in

from ..checks import eventually
from ..cluster import MixedCluster

KEYS = 100
# Values of a manifest entry's `status`, and of its file's `content`.
DELETED = 2
DATA, POSITION_DELETES = 0, 1


def local(url: str) -> Path:
    return Path(url.removeprefix("file://"))


def read_avro(url: str) -> list[Any]:
    with local(url).open("rb") as file:
        return list(fastavro.reader(file))


def read_values(metadata_url: str) -> list[bytes]:
    metadata = json.loads(local(metadata_url).read_text())
    snapshot = next(each for each in metadata["snapshots"] if each["snapshot-id"] == metadata["current-snapshot-id"])
    entries = [entry for manifest in read_avro(snapshot["manifest-list"]) for entry in read_avro(manifest["manifest_path"])]
    files = [entry["data_file"] for entry in entries if entry["status"] != DELETED]
    with duckdb.connect(config={"autoinstall_known_extensions": False}) as database:

        def select(columns: str, content: int) -> list[Any]:
            paths = [str(local(file["file_path"])) for file in files if file["content"] == content]
            return database.execute(f"SELECT {columns} FROM read_parquet(?)", [paths]).fetchall() if paths else []

        deleted = {(local(url), position) for url, position in select("file_path, pos", POSITION_DELETES)}
        return [value for path, position, value in select("filename, file_row_number, value", DATA) if (Path(path), position) not in deleted]


class Table(Records):
    cluster: MixedCluster

    def __init__(self, cluster: MixedCluster, mode: str) -> None:
        super().__init__(cluster, f"{mode}_table")
        self.mode = mode
        self.latest: dict[int, int] = {}
        cluster.ottla("table", "enable", self.topic, f"mode={mode}", "key=bytes", "value=bytes", "commit.ms=2000")

    def step(self) -> None:
        key = random.randrange(KEYS) if self.mode == "upsert" else self.sent
        self.send(key % PARTITIONS, b"%d" % key, 10, lambda _, number: self.latest.update({key: number}))
        self.producer.poll(0)

    def check(self) -> Iterator[str]:
        def committed_records() -> int:
            self.cluster.ottla("table", "flush", self.topic)
            return sum(self.cluster.items("table", "describe", self.topic)[0]["offsets"])

        eventually(committed_records, self.sent, f"the records that {self.topic} has committed")
        rows = [number_in(value) for value in read_values(self.cluster.items("table", "describe", self.topic)[0]["metadata_file"])]
        missing = set(self.latest.values()).difference(rows)
        if missing or len(rows) != len(self.latest):
            yield f"the table has {len(rows)} rows for {len(self.latest)} keys, and {len(missing)} rows are missing"
