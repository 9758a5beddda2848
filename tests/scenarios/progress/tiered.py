"""Backlogs in remote storage. The store is a directory, so the broker's reads are its downloads. With the argument `bucket`, it is a distant bucket."""

import math
import sys
from collections.abc import Callable
from functools import partial

from tests.support.nodes import Cluster, until

from .bucket import Bucket
from .transfers import COST_MAX, MB, Backlog, costing, log_bytes, ottla, restart

SEGMENT_BYTES = 16 * MB
# A consumer asks for a megabyte of a partition. Each segment also has indexes, and a last part.
REQUEST_BYTES_MIN, REQUESTS_PER_SEGMENT = MB // 2, 3
TOPIC_CONFIG = {"remote.storage.enable": "true", "segment.bytes": SEGMENT_BYTES}
# Only for uploading the backlogs. They are read with the defaults.
FAST_UPLOADS = {"remote.log.manager.task.interval.ms": 500, "log.retention.check.interval.ms": 500, "log.initial.task.delay.ms": 0}


def check(what: str, backlog: Backlog, read: Callable[[], None], bucket: Bucket | None) -> None:
    if not bucket:
        with costing(what, backlog.cluster, 0, backlog.size, COST_MAX):
            return read()
    # A partition's turn depends on when its download ends.
    backlog.checks_turns = False
    bucket.reads.clear()
    read()
    segments = backlog.partitions * math.ceil(backlog.size / backlog.partitions / SEGMENT_BYTES)
    bucket.check_reads(what, backlog.size, COST_MAX, backlog.size // REQUEST_BYTES_MIN + segments * REQUESTS_PER_SEGMENT)


def main(bucket: Bucket | None) -> None:
    cluster = Cluster()
    (store := cluster.dir / "store").mkdir()
    tiering: dict[str, object] = {"remote.log.storage.system.enable": "true", "ottla.remote.storage": bucket.url if bucket else f"file://{store}"}
    cluster.config = tiering | FAST_UPLOADS
    with cluster:
        # One batch of each of the many partitions is more than the broker caches.
        few, many = Backlog(cluster, "few", 12, 240 * MB), Backlog(cluster, "many", 100, 400 * MB)
        for backlog, batch_bytes in (few, 100_000), (many, MB):
            cluster.create_topic(backlog.topic, [[0]] * backlog.partitions, TOPIC_CONFIG)
            backlog.write(batch_bytes)
            ottla(cluster, "config", "set", f"topic:{backlog.topic}", "local.retention.ms=1")
        until(lambda: not any(log_bytes(cluster.log_dir(0), it.topic) for it in (few, many)), 180, "all records are only in the store")
        cluster.config = tiering
        for backlog in few, many:
            readers: dict[str, Callable[[], None]] = {"consumed": backlog.consume, "shared": partial(backlog.share, backlog.topic), "under a quota": backlog.consume_under_quota}
            for what, read in readers.items():
                restart(cluster)
                check(f"{backlog.partitions} partitions, {what}", backlog, read, bucket)


if __name__ == "__main__":
    main(Bucket() if sys.argv[1:] == ["bucket"] else None)
