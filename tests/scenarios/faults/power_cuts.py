"""Cuts the power of all nodes again and again, on real file systems and under a mixed load, and checks docs/guarantees.md. Needs root.

    python -m tests.scenarios.faults.power_cuts --cuts 30             three nodes, on ext4 and XFS
    python -m tests.scenarios.faults.power_cuts --nodes 1 --fs xfs
    python -m tests.scenarios.faults.power_cuts --log-dirs 1          io_uring writes the flush journal; with two directories, threads do
    python -m tests.scenarios.faults.power_cuts --no-fsync            the control: with Kafka's default flush.messages, it must report a loss
    python -m tests.scenarios.faults.power_cuts --volatile-cache      drives that lose or tear unflushed writes; needs FUSE and a C compiler
    python -m tests.scenarios.faults.power_cuts --volatile-cache --lying-drive      its control, which must report a loss

With --volatile-cache, the load is heavier, and no node may report damage. After some cuts, one node stays down until the others are
checked, which tests each follower's claim of durability.

The clients keep running, so their retries are tested too. The seed fixes the sequence of faults, but not their timing.
"""

import argparse
import random
import re
import threading
import time
import traceback
from collections.abc import Callable
from itertools import cycle

from confluent_kafka import KafkaException

from tests.support.nodes import run_and_exit, until

from . import power_cut_workloads as workloads
from .disk import enter_private_mount_namespace
from .power_cut_clusters import ClusterOnDisks, ClusterOnVolatileDrives, Machines
from .power_cut_workloads import Workload
from .volatile_disk import DriveOptions

CONFIG = {
    "auto.create.topics.enable": "false",
    "log.cleaner.backoff.ms": 300,
    "log.cleaner.dedupe.buffer.size": 4 << 20,
    "log.initial.task.delay.ms": 0,
    "log.retention.check.interval.ms": 500,
    "log.segment.delete.delay.ms": 20000,
    "offsets.topic.num.partitions": 2,
    "transaction.state.log.num.partitions": 2,
    "remote.log.storage.system.enable": "true",
    "remote.log.manager.task.interval.ms": 500,
    "rlmm.config.remote.log.metadata.topic.num.partitions": 1,
}
# Log lines that mean a torn write was mistaken for damage, or worse.
ALARMS = re.compile("damage|missing records|failed to open a log|corrupt;|is a copy|lacks committed|is lost|panic")


class Faults:
    """The events that lead up to a power cut, and the boot after it."""

    def __init__(self, cluster: ClusterOnDisks, seed: int) -> None:
        self.cluster, self.random = cluster, random.Random(seed)
        # The node that stays down after the next cut, until the others are checked.
        self.absent: int | None = None
        self.preludes: list[Callable[[], None]] = [self.under_load, self.after_a_kill, self.after_a_clean_stop, self.during_recovery]
        if len(cluster.nodes) >= 3:
            self.preludes += [self.after_a_rolling_restart, self.after_one_node_lost_power]
        self.is_volatile = isinstance(cluster, ClusterOnVolatileDrives)
        if self.is_volatile:
            # The drives' caches are fullest under load.
            self.preludes += [self.under_load] * 2 + [self.before_a_partial_boot if len(cluster.nodes) >= 3 else self.under_load] * 3
        self.random.shuffle(self.preludes)

    def pause(self, least: float, most: float) -> None:
        time.sleep(self.random.uniform(least, most))

    def under_load(self) -> None:
        self.pause(0, 4)

    def before_a_partial_boot(self) -> None:
        self.under_load()
        self.absent = self.random.choice(self.cluster.nodes)

    def after_a_kill(self) -> None:
        self.cluster.kill()
        self.cluster.start()
        self.pause(0, 1.5)

    def after_a_clean_stop(self) -> None:
        self.cluster.stop()

    def during_recovery(self) -> None:
        self.cut_power(self.cluster.nodes)
        for node in self.cluster.nodes:
            self.cluster.spawn(node)
        self.pause(0.1, 2)

    def after_a_rolling_restart(self) -> None:
        """The first node returns to leaders that have deleted its records, and then holds one of the two remaining replicas."""
        first, second = self.random.sample(self.cluster.nodes, 2)
        self.cluster.stop(first)
        self.pause(1, 3)
        self.cluster.start(first)
        until(self.cluster.is_in_sync, 180, "all replicas are in sync")
        self.cluster.stop(second)
        self.pause(0.2, 1.5)

    def after_one_node_lost_power(self) -> None:
        """The node returns with records that the new leaders lack, and truncates them."""
        node = self.random.choice(self.cluster.nodes)
        self.cut_power([node])
        self.pause(1, 4)
        self.cluster.start(node)
        self.pause(0, 2)

    def cut_power(self, nodes: list[int]) -> None:
        self.cluster.cut_power(nodes, is_reboot=self.random.random() < 0.7)

    def boot(self) -> None:
        """One node may boot late, so that the others can elect leaders without it."""
        *early, late = self.random.sample(self.cluster.nodes, len(self.cluster.nodes))
        if self.absent is not None:
            self.cluster.start(*(node for node in self.cluster.nodes if node != self.absent))
        elif len(early) >= 2 and self.random.random() < 0.5:
            self.cluster.start(*early)
            self.pause(0, 3)
            self.cluster.start(late)
        else:
            self.cluster.start()


def create_workloads(cluster: ClusterOnDisks) -> dict[str, Workload]:
    tiered = {"remote.storage.enable": "true", "internal.segment.bytes": 20000, "local.retention.bytes": 20000}
    loads: dict[str, Workload] = {
        "records": workloads.Records(cluster, "one-segment"),
        "rolls": workloads.Records(cluster, "small-segments", {"internal.segment.bytes": 300000, "segment.ms": 1500}, large_share=0.01),
        "tiering": workloads.Records(cluster, "tiered", tiered),
        "trims": workloads.Trims(cluster),
        "retention": workloads.Retention(cluster),
        "compaction": workloads.Compacted(cluster),
        "transactions": workloads.Transactions(cluster),
        "commits": workloads.Commits(cluster),
        "topics": workloads.Topics(cluster),
    }
    if isinstance(cluster, ClusterOnVolatileDrives):
        compacted = {"internal.segment.bytes": 3000, "cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0.05}
        loads["pipelined"] = workloads.Pipelined(cluster, "pipelined")
        loads["compacted transactions"] = workloads.Transactions(cluster, "compacted-transactions", compacted)
    if len(cluster.log_dir_names) > 1:
        moved = ["small-segments", "tiered", "trimmed", "expiring", "compacted", "transactions"]
        loads["moves"] = workloads.Moves(cluster, moved, cluster.log_dirs)
    return loads


def anomalies(loads: list[Workload]) -> list[str]:
    """High watermarks and coordinators need a moment after a start, so only an anomaly that lasts counts."""

    def check(load: Workload) -> list[str]:
        try:
            return list(load.check())
        except (KafkaException, TimeoutError) as error:
            return [f"failed to check {type(load).__name__}: {error}"]

    deadline = time.monotonic() + 60
    while True:
        found = {load: wrong for load in loads if (wrong := check(load))}
        if not found or time.monotonic() > deadline:
            return [anomaly for wrong in found.values() for anomaly in wrong]
        loads = list(found)
        time.sleep(1)


def alarms(cluster: ClusterOnDisks) -> list[str]:
    return [line[:400] for node in cluster.nodes for line in cluster.server_log(node).splitlines() if ALARMS.search(line)][:3]


def run_one_cut(faults: Faults, prelude: Callable[[], None], loads: list[Workload]) -> list[str]:
    stop = threading.Event()
    errors: list[str] = []

    def work(load: Workload) -> None:
        try:
            while not stop.is_set():
                load.step()
            load.finish()
        except Exception:
            errors.append(f"a client failed: {traceback.format_exc()}")
            raise

    threads = [threading.Thread(target=work, args=(load,), daemon=True) for load in loads]
    for thread in threads:
        thread.start()
    faults.pause(1, 4)
    prelude()
    faults.cut_power(faults.cluster.nodes)
    stop.set()
    faults.boot()
    for thread in threads:
        thread.join(180)
    if any(thread.is_alive() for thread in threads):
        return [*errors, "a client hangs"]
    if faults.absent is not None:
        errors += anomalies(loads)
        faults.cluster.start(faults.absent)
        faults.absent = None
    until(faults.cluster.is_in_sync, 180, "all replicas are in sync")
    return errors + anomalies(loads) + (alarms(faults.cluster) if faults.is_volatile else [])


def create_cluster(args: argparse.Namespace) -> ClusterOnDisks:
    config = CONFIG | {"log.flush.interval.messages": 2**63 - 1 if args.no_fsync else 1}
    machines = Machines(args.nodes, args.fs.split(","), args.mount, args.log_dirs or (1 if args.volatile_cache else 2), not args.no_io_uring)
    if args.volatile_cache:
        return ClusterOnVolatileDrives(machines, config, DriveOptions(args.sector or 512, args.seed, args.lying_drive))
    return ClusterOnDisks(machines, config)


def run(args: argparse.Namespace) -> bool:
    with create_cluster(args) as cluster:
        faults, loads = Faults(cluster, args.seed), create_workloads(cluster)
        for number, prelude in zip(range(1, args.cuts + 1), cycle(faults.preludes)):
            wrong = run_one_cut(faults, prelude, list(loads.values()))
            print(f"cut {number} ({prelude.__name__.replace('_', ' ')}): {'; '.join(wrong) or 'no anomaly'}", flush=True)
            if wrong:
                cluster.keep = True
                return False
    print(f"{args.cuts} cuts on {args.fs} lost nothing of:", ", ".join(f"{name} {load.acknowledged}" for name, load in loads.items()))
    print(cluster.statistics())
    return True


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--nodes", type=int, default=3)
    parser.add_argument("--fs", default="ext4,xfs", help="the nodes' file systems, in turn; with --volatile-cache also btrfs")
    parser.add_argument("--mount", default="defaults", metavar="OPTIONS", help="such as data=writeback")
    parser.add_argument("--log-dirs", type=int, choices=[1, 2], help="default: 2, or 1 with --volatile-cache")
    parser.add_argument("--cuts", type=int, default=6)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--no-fsync", action="store_true")
    parser.add_argument("--no-io-uring", action="store_true", help="refuse io_uring with a seccomp filter, as Docker does")
    parser.add_argument("--volatile-cache", action="store_true")
    parser.add_argument("--sector", type=int, choices=[512, 4096], help="the unit in which writes are torn; default: 512")
    parser.add_argument("--lying-drive", action="store_true", help="a flush skips the last 200 ms of writes")
    args = parser.parse_args()
    if (args.sector or args.lying_drive or "btrfs" in args.fs) and not args.volatile_cache:
        parser.error("--sector, --lying-drive and btrfs need --volatile-cache")
    enter_private_mount_namespace()
    run_and_exit(lambda: run(args))


if __name__ == "__main__":
    main()
