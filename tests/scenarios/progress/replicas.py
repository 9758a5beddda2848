"""One partition is copied in every way: by a follower that catches up, a move, a decommission, a move between disks and a mirror.

A busy machine slows any copy, so this checks only that none stalls or exceeds its throttle. The throttles' unit tests check in simulated
time that they reach their rates.
"""

import contextlib
import struct
import time
from collections.abc import Iterator
from pathlib import Path

from tests.support import wire
from tests.support.nodes import Cluster, until

from .transfers import (
    COST_MAX,
    LOCAL_COST_MAX,
    MB,
    NO_SCRUBBING,
    STALL_S,
    Backlog,
    costing,
    follow,
    log_bytes,
    ottla,
)

TOPIC, SIZE = "copied", 240 * MB
# The default throttle of moves between brokers. Moves between disks have none, and are given the same.
BYTES_PER_SECOND = 50 << 20
ALTER_REPLICA_LOG_DIRS = 34
# Node 0 is the controller.
FIRST, SECOND = 1, 2


class TwoDisks(Cluster):
    def disks(self, node: int) -> list[Path]:
        return [self.log_dir(node), self.log_dir(node).with_name("log2")]

    def properties(self, node: int) -> dict[str, object]:
        return super().properties(node) | {"log.dirs": ",".join(map(str, self.disks(node)))}

    def await_replicas(self, *nodes: int) -> None:
        def is_settled() -> bool:
            return [(sorted(it.replicas), sorted(it.isr)) for it in self.partitions(TOPIC)] == [(list(nodes), list(nodes))]

        until(is_settled, STALL_S, f"the replicas are {nodes}, and in sync")


def await_copy(*log_dirs: Path) -> None:
    def copied() -> int:
        time.sleep(0.1)
        return sum(log_bytes(log_dir, TOPIC) for log_dir in log_dirs)

    follow(copied, SIZE)


@contextlib.contextmanager
def throttled() -> Iterator[None]:
    began = time.monotonic()
    yield
    # A throttle allows a burst of up to a second.
    assert time.monotonic() - began >= SIZE / BYTES_PER_SECOND - 1, "the copy exceeded its throttle"


def between_brokers(cluster: TwoDisks) -> None:
    with costing("a follower's catch-up", cluster, FIRST, SIZE, LOCAL_COST_MAX):
        cluster.start(SECOND)
        await_copy(*cluster.disks(SECOND))
        cluster.await_replicas(FIRST, SECOND)
    ottla(cluster, "partition", "move", TOPIC, "--to", str(FIRST + 1), "--yes", "--wait")
    with costing("a move", cluster, FIRST, SIZE, LOCAL_COST_MAX), throttled():
        ottla(cluster, "partition", "move", TOPIC, "--to", str(SECOND + 1), "--yes")
        await_copy(*cluster.disks(SECOND))
        cluster.await_replicas(SECOND)
    with costing("a decommission", cluster, SECOND, SIZE, LOCAL_COST_MAX), throttled():
        ottla(cluster, "broker", "decommission", str(SECOND + 1), "--yes")
        await_copy(*cluster.disks(FIRST))
        cluster.await_replicas(FIRST)
    cluster.kill(SECOND)
    cluster.brokers.remove(SECOND)


def between_disks(cluster: TwoDisks) -> None:
    (target,) = (disk for disk in cluster.disks(FIRST) if not (disk / f"{TOPIC}-0").exists())
    ottla(cluster, "config", "set", f"broker:{FIRST + 1}", f"replica.alter.log.dirs.io.max.bytes.per.second={BYTES_PER_SECOND}")
    request = wire.array([wire.string(str(target)) + wire.array([wire.string(TOPIC) + wire.array([struct.pack(">i", 0)])])])
    # The source is read through a memory map.
    with costing("a move between disks", cluster, FIRST, SIZE, COST_MAX, "written"), throttled():
        assert wire.call(cluster.broker_address(FIRST), ALTER_REPLICA_LOG_DIRS, 1, request, STALL_S)
        await_copy(target)
        until((target / f"{TOPIC}-0").exists, STALL_S, "the copy replaces the log")


def main() -> None:
    with TwoDisks(brokers=2, controllers=1, config=NO_SCRUBBING) as cluster, Cluster() as mirror:
        cluster.create_topic(TOPIC, [[FIRST, SECOND]], {"min.insync.replicas": 1})
        cluster.stop(SECOND)
        Backlog(cluster, TOPIC, 1, SIZE).write()
        between_brokers(cluster)
        between_disks(cluster)
        with costing("a mirror's first copy", cluster, FIRST, SIZE, LOCAL_COST_MAX):
            ottla(mirror, "mirror", "create", "main", "--from", cluster.bootstrap)
            await_copy(mirror.log_dir(0))
        Backlog(mirror, TOPIC, 1, SIZE).consume()


if __name__ == "__main__":
    main()
