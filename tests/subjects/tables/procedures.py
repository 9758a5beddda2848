"""The manual's procedures on three nodes with tiered storage, tables, schemas, transactions and groups.

After each one, a consumer, the tables and the group's offsets must have what they had, and the cluster must take more.
"""

import json
import shutil
import subprocess
import tempfile
from pathlib import Path

from confluent_kafka import Producer

from tests.support.nodes import OTTLA, read_all, until

from .lake import Lake, assert_same
from .values import avro, record

FAST = {"remote.log.manager.task.interval.ms": 200, "log.retention.check.interval.ms": 200, "log.initial.task.delay.ms": 200, "broker.session.timeout.ms": 3000}
FAST |= {"broker.heartbeat.interval.ms": 500, "rlmm.config.remote.log.metadata.topic.num.partitions": 2}


class Shop:
    """`orders` is tiered and has an append table, and `stock` has an upsert table."""

    def __init__(self, lake: Lake, store: Path) -> None:
        self.lake, self.store, self.ids = lake, store, list[int]()
        lake.ottla("topic", "create", "orders", "-n", "1", "--set", "remote.storage.enable=true", "--set", "local.retention.ms=1")
        lake.ottla("topic", "create", "stock", "-n", "2")
        self.encoders = {topic: avro(lake, topic, record(("id", "long"))) for topic in ("orders", "stock")}
        lake.ottla("table", "enable", "orders")
        lake.ottla("table", "enable", "stock", "mode=upsert")

    def files(self) -> set[Path]:
        return {file for file in self.store.rglob("*") if file.is_file()}

    def write(self) -> None:
        producer, ids = Producer({"bootstrap.servers": self.lake.bootstrap, "transactional.id": "shop", "log_level": 0}), range(len(self.ids), len(self.ids) + 5)
        producer.init_transactions(120)
        producer.begin_transaction()
        for id in ids:
            for topic, encode in self.encoders.items():
                producer.produce(topic, encode({"id": id}), str(id % 3))
        producer.commit_transaction(120)
        self.ids += ids

    def check(self, procedure: str) -> None:
        lake, segments = self.lake, {file for file in self.files() if file.suffix == ".log"}
        lake.ottla("cluster", "health", "--wait", "3m")
        self.write()
        assert [value for _, (_, value) in sorted(read_all(lake.bootstrap, "orders", 1).items())] == [self.encoders["orders"]({"id": id}) for id in self.ids], procedure
        until(lambda: len(lake.flushed_rows("orders")) >= len(self.ids), 60, "the transaction is in the table")
        assert_same([row["id"] for row in lake.rows("orders")], self.ids, procedure)
        until(lambda: sorted(row["id"] for row in lake.flushed_rows("stock")) == self.ids[-3:], 60, "each key has its last row")
        until(lambda: any(file.suffix == ".log" for file in self.files() - segments), 60, "another segment is uploaded")
        assert json.loads(lake.ottla("group", "lag", "readers", "-o", "json"))["items"], procedure
        print(f"ok: {procedure}", flush=True)


def back_up(lake: Lake, node: int) -> Path:
    archive = lake.dir / f"node-{node}.tar"
    assert subprocess.run(["tar", "-cf", archive, "-C", lake.log_dir(node), "."], capture_output=True, check=False).returncode < 2
    return archive


def wipe(lake: Lake, node: int, archive: Path | None = None) -> None:
    shutil.rmtree(lake.log_dir(node))
    lake.log_dir(node).mkdir()
    if archive:
        subprocess.run(["tar", "-xf", archive, "-C", lake.log_dir(node)], check=True)


def one_node(shop: Shop, lake: Lake) -> None:
    archive = back_up(lake, 0)
    shop.check("backing up a running node")
    lake.kill(0)
    wipe(lake, 0, archive)
    lake.start(0)
    shop.check("restoring one node")
    for node in lake.nodes:
        lake.stop(node)
        wipe(lake, node, back_up(lake, node))
        lake.start(node)
        shop.check(f"moving the directory of node {node + 1}")
    lake.kill(1)
    wipe(lake, 1)
    lake.start(1)
    shop.check("replacing a disk")


def lost_majority(shop: Shop, lake: Lake) -> None:
    lake.ottla("cluster", "health", "--wait", "3m")
    lake.kill()
    subprocess.run([OTTLA, "storage", "recover-quorum", "--yes", "--config", lake.dir / "1/server.properties"], check=True, capture_output=True)
    lake.start(0)
    for node in (1, 2):
        wipe(lake, node)
    lake.start(1, 2)
    shop.check("recovering the quorum")


def whole_cluster(shop: Shop, lake: Lake) -> None:
    lake.stop()
    archives, ids = [back_up(lake, node) for node in lake.nodes], list(shop.ids)
    lake.start()
    for _ in range(2):
        shop.check("backing up a stopped cluster")
    lake.kill()
    for node, archive in enumerate(archives):
        wipe(lake, node, archive)
    files, shop.ids = shop.files(), ids
    lake.start()
    shop.write()
    until(lambda: [lake.report(table)["state"] for table in shop.encoders] == ["waiting"] * 2, 60, "the tables wait")
    assert shop.files() == files
    lake.ottla("cluster", "confirm-original", "--yes")
    until(lambda: all(lake.report(table)["state"] == "stopped" for table in shop.encoders), 60, "the tables find their later commits")
    for table in shop.encoders:
        lake.ottla("table", "resume", table)
    shop.check("restoring the whole cluster")


def main() -> None:
    with tempfile.TemporaryDirectory() as dir:
        stores = {key: Path(dir, key) for key in ("ottla.remote.storage", "ottla.table.storage")}
        for store in stores.values():
            store.mkdir()
        config: dict[str, object] = {"remote.log.storage.system.enable": "true", **FAST, **{key: f"file://{store}" for key, store in stores.items()}}
        with Lake(3, config) as lake:
            shop = Shop(lake, Path(dir))
            shop.write()
            lake.ottla("consume", "stock", "--group", "readers", "--from", "start", "-n", "1")
            for procedures in (one_node, lost_majority, whole_cluster):
                procedures(shop, lake)


if __name__ == "__main__":
    main()
