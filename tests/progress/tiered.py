"""Backlogs in remote storage. The store is a directory, so the broker's reads are its downloads."""

from collections.abc import Callable
from functools import partial

from ..faults.nodes import Cluster, until
from .transfers import COST_MAX, MB, Backlog, costing, log_bytes, ottla, restart

TOPIC_CONFIG = {"remote.storage.enable": "true", "segment.bytes": 16 * MB}
# Only for uploading the backlogs. They are read with the defaults.
FAST_UPLOADS = {"remote.log.manager.task.interval.ms": 500, "log.retention.check.interval.ms": 500, "log.initial.task.delay.ms": 0}


def main() -> None:
    cluster = Cluster()
    (store := cluster.dir / "store").mkdir()
    tiering: dict[str, object] = {"remote.log.storage.system.enable": "true", "ottla.remote.storage": f"file://{store}"}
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
                with costing(f"{backlog.partitions} partitions, {what}", cluster, 0, backlog.size, COST_MAX):
                    read()


if __name__ == "__main__":
    main()
