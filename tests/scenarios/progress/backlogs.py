"""Backlogs on the local disk: shared, transactional and under a quota, before and after a restart."""

from collections.abc import Callable

from tests.support.nodes import Cluster

from .transfers import (
    LOCAL_COST_MAX,
    MB,
    NO_SCRUBBING,
    Backlog,
    costing,
    restart,
)


def main() -> None:
    with Cluster(config=NO_SCRUBBING) as cluster:
        queue, orders = Backlog(cluster, "queue", 1, 200 * MB), Backlog(cluster, "orders", 12, 240 * MB)
        for backlog in queue, orders:
            cluster.create_topic(backlog.topic, [[0]] * backlog.partitions)
        queue.write(batch_bytes=100_000)
        orders.write_transactions(10)
        groups = iter(["before", "after"])
        readers: list[tuple[str, Backlog, Callable[[], None]]] = [
            ("shared", queue, lambda: queue.share(next(groups))),
            ("transactional", orders, orders.consume),
            ("under a quota", orders, orders.consume_under_quota),
        ]
        for what, backlog, read in readers:
            with costing(what, cluster, 0, backlog.size, LOCAL_COST_MAX):
                read()
        for what, backlog, read in readers:
            restart(cluster)
            with costing(f"{what}, after a restart", cluster, 0, backlog.size, LOCAL_COST_MAX):
                read()


if __name__ == "__main__":
    main()
