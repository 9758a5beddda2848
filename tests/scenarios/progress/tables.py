"""Tables in a distant bucket: what they download, and what may hold them up."""

import json
import random
import tempfile
from collections.abc import Iterable
from typing import Any

import duckdb
from confluent_kafka import Producer

from tests.support.nodes import Cluster, until

from .bucket import Bucket
from .transfers import COST_MAX, MB, STALL_S, ottla, restart

# Requests that a table has in flight.
CONCURRENCY = 8
# Files that the smallest compaction merges.
MERGED_MIN = 6


def write(cluster: Cluster, topic: str, records: Iterable[tuple[object, str | None]]) -> None:
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    producer.list_topics(topic, STALL_S)
    for key, value in records:
        producer.produce(topic, value, str(key))
    assert producer.flush(STALL_S) == 0


def enable(cluster: Cluster, table: str, *settings: str) -> None:
    cluster.create_topic(table, [[node] for node in cluster.brokers])
    ottla(cluster, "table", "enable", table, "key=string", "partition.by=none", "commit.ms=3600000", *settings)


def report(cluster: Cluster, table: str) -> dict[str, Any]:
    return json.loads(ottla(cluster, "table", "describe", table, "-o", "json"))["items"][0]


def commit(cluster: Cluster, table: str, records: Iterable[tuple[object, str | None]]) -> int:
    """Returns the table's rows."""
    write(cluster, table, records)
    ottla(cluster, "table", "flush", table, "--wait", "100s")
    return report(cluster, table)["rows"]


def files(bucket: Bucket, table: str, part: str) -> set[str]:
    return {key for key in bucket.objects.copy() if f"/{table}-" in key and part in key}


def toast_updates(cluster: Cluster, bucket: Bucket) -> None:
    def event(id: int, document: str) -> tuple[int, str]:
        return id, json.dumps({"op": "u", "after": {"id": id, "document": document}})

    chance = random.Random(1)
    documents = [chance.randbytes(2_000).hex() for _ in range(10_000)]
    enable(cluster, "documents", "mode=upsert", "unwrap=debezium", "value=json")
    commit(cluster, "documents", map(event, range(len(documents)), documents))
    before, updated = files(bucket, "documents", ".parquet"), chance.sample(range(len(documents)), 1_200)
    size = sum(len(bucket.objects[key]) for key in before)
    bucket.reads.clear()
    assert commit(cluster, "documents", (event(id, "__debezium_unavailable_value") for id in updated)) == len(documents)
    bucket.check_reads("TOAST updates", size, COST_MAX, 2 * size // MB)
    with tempfile.NamedTemporaryFile(suffix=".parquet") as file:
        file.write(max((bucket.objects[key] for key in files(bucket, "documents", ".parquet") - before), key=len))
        file.flush()
        assert sorted(duckdb.execute(f"SELECT id, document FROM '{file.name}'").fetchall()) == [(id, documents[id]) for id in sorted(updated)]


def compaction_and_sweep(cluster: Cluster, bucket: Bucket) -> None:
    enable(cluster, "events", "value=string")
    with bucket.gate.holding(lambda read: read.key.endswith(".parquet")) as held:
        for key in range(MERGED_MIN):
            commit(cluster, "events", [(key, "row")])
        until(lambda: len(set(held)) == MERGED_MIN, STALL_S, "a compaction reads its files together")
    rows = commit(cluster, "events", [(0, "row")])
    garbage = min(files(bucket, "events", ".parquet")) + ".unused"
    bucket.objects[garbage] = b""
    bucket.reads.clear()
    with bucket.gate.holding(lambda read: "/snap-" in read.key) as held:
        # The sweep is due after an eighth of this.
        ottla(cluster, "table", "enable", "events", "snapshot.retention.ms=120000", "commit.ms=100")
        until(lambda: len(set(held)) >= CONCURRENCY, STALL_S, "a sweep reads snapshots together")
        assert commit(cluster, "events", [(0, "row")]) == rows + 1 and garbage in bucket.objects
    until(lambda: garbage not in bucket.objects, STALL_S, "the sweep has deleted the garbage")


def idle_expiry(cluster: Cluster, bucket: Bucket) -> None:
    enable(cluster, "users", "mode=upsert", "value=string")
    commit(cluster, "users", [("ada", "row"), ("bob", "row")])
    earlier = files(bucket, "users", "/snap-")
    assert earlier and commit(cluster, "users", [("ada", None)]) == 1
    restart(cluster)
    ottla(cluster, "table", "enable", "users", "snapshot.retention.ms=0", "commit.ms=100")
    until(lambda: not earlier & files(bucket, "users", "/snap-"), STALL_S, "the snapshots with the deleted row are gone")
    assert report(cluster, "users")["rows"] == 1 and commit(cluster, "users", [("bob", "changed")]) == 1


def many_indexes(cluster: Cluster) -> None:
    """Each index fills the share that it has when its table is created."""
    for number, rows in enumerate([7_000, 3_500] + [1_700] * 3 + [850] * 7):
        enable(cluster, f"t{number}", "mode=upsert", "value=string")
        assert commit(cluster, f"t{number}", ((key, "row") for key in range(rows))) == rows
    assert commit(cluster, "t0", ((key, "changed") for key in range(7_001))) == 7_001


def default_quota(cluster: Cluster) -> None:
    """One of the partitions is on another broker than the table. The quota would allow its records in hours."""
    ottla(cluster, "quota", "set", "--client-id", "default", "consumer_byte_rate=1000")
    enable(cluster, "clicks", "value=string")
    assert commit(cluster, "clicks", ((key, "x" * 4_000) for key in range(5_000))) == 5_000


def main() -> None:
    bucket = Bucket()
    config: dict[str, object] = {"ottla.table.storage": bucket.url, "ottla.table.listener": "none", "ottla.memory.budget.bytes": 512 << 20}
    with Cluster(config=config) as cluster:
        for check in toast_updates, compaction_and_sweep, idle_expiry:
            check(cluster, bucket)
    with Cluster(config=config | {"ottla.table.memory.bytes": 1 << 20}) as cluster:
        many_indexes(cluster)
    with Cluster(2, config=config) as cluster:
        default_quota(cluster)


if __name__ == "__main__":
    main()
