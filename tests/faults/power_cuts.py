"""Cuts the power of all nodes again and again, on real file systems and under a mixed load, and checks docs/guarantees.md. Needs root.

    python -m tests.faults.power_cuts --cuts 30             three nodes, on ext4 and XFS
    python -m tests.faults.power_cuts --nodes 1 --fs xfs
    python -m tests.faults.power_cuts --log-dirs 1          io_uring writes the flush journal; with two directories, threads do
    python -m tests.faults.power_cuts --no-fsync            the control: with Kafka's default flush.messages, it must report a loss

The clients keep running, so their retries are tested too. The seed fixes the sequence of faults, but not their timing.
"""

import argparse
import os
import random
import re
import signal
import sys
import threading
import time
import traceback
from collections.abc import Callable, Mapping
from contextlib import suppress
from itertools import cycle
from pathlib import Path

from confluent_kafka import KafkaException

from . import power_cut_workloads as workloads
from .disk import Disk, enter_private_mount_namespace
from .nodes import Cluster, until
from .power_cut_workloads import Workload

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


def io_uring_writes(pid: int) -> int:
    """Returns the number of writes that the process has submitted to io_uring."""
    count = 0
    for info in Path(f"/proc/{pid}/fdinfo").glob("*"):
        with suppress(OSError):
            count += sum(int(tail) for tail in re.findall(r"^SqTail:\s*(\d+)", info.read_text(), re.MULTILINE))
    return count


class ClusterOnDisks(Cluster):
    """Each node has one disk with its log directories. Remote storage is a folder that keeps its power."""

    def __init__(self, nodes: int, kinds: list[str], config: Mapping[str, object], log_dirs: int = 2) -> None:
        super().__init__(nodes, config=config)
        self.log_dir_names = ("first", "second")[:log_dirs]
        self.io_uring_writes = 0
        self.disks = [Disk(self.dir / str(node + 1) / "disk", kind) for node, kind in zip(self.nodes, cycle(kinds))]
        (self.dir / "remote").mkdir()

    def log_dir(self, node: int) -> Path:
        return self.log_dirs(node)[0]

    def log_dirs(self, node: int) -> list[Path]:
        return [self.disks[node].path / name for name in self.log_dir_names]

    def properties(self, node: int) -> dict[str, object]:
        return super().properties(node) | {
            "log.dirs": ",".join(map(str, self.log_dirs(node))),
            "ottla.remote.storage": f"file://{self.dir}/remote",
        }

    def cut_power(self, nodes: list[int], is_reboot: bool) -> None:
        """Cuts the power of these nodes at once, and mounts their disks again. The nodes stay down."""
        for node in nodes:
            self.processes[node].send_signal(signal.SIGSTOP)
            self.io_uring_writes += io_uring_writes(self.processes[node].pid)
        for node in nodes:
            self.disks[node].cut()
        self.kill(*nodes)
        for node in nodes:
            self.disks[node].unmount()
            self.disks[node].mount()
            # A reboot changes the kernel's boot id. Otherwise this is a disk that was restored under a running system.
            for marker in self.disks[node].path.glob("*/.boot_id") if is_reboot else ():
                marker.write_text("00000000-0000-0000-0000-000000000000\n")

    def close(self) -> None:
        self.kill()
        for disk in self.disks:
            disk.unmount()
        super().close()


class Faults:
    """The events that lead up to a power cut, and the boot after it."""

    def __init__(self, cluster: ClusterOnDisks, seed: int) -> None:
        self.cluster, self.random = cluster, random.Random(seed)
        self.preludes: list[Callable[[], None]] = [self.under_load, self.after_a_kill, self.after_a_clean_stop, self.during_recovery]
        if len(cluster.nodes) >= 3:
            self.preludes += [self.after_a_rolling_restart, self.after_one_node_lost_power]
        self.random.shuffle(self.preludes)

    def pause(self, least: float, most: float) -> None:
        time.sleep(self.random.uniform(least, most))

    def under_load(self) -> None:
        self.pause(0, 4)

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
        if len(early) >= 2 and self.random.random() < 0.5:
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
    until(faults.cluster.is_in_sync, 180, "all replicas are in sync")
    return errors + anomalies(loads)


def run(args: argparse.Namespace) -> bool:
    config = CONFIG | {"log.flush.interval.messages": 2**63 - 1 if args.no_fsync else 1}
    with ClusterOnDisks(args.nodes, args.fs.split(","), config, args.log_dirs) as cluster:
        faults, loads = Faults(cluster, args.seed), create_workloads(cluster)
        for number, prelude in zip(range(1, args.cuts + 1), cycle(faults.preludes)):
            wrong = run_one_cut(faults, prelude, list(loads.values()))
            print(f"cut {number} ({prelude.__name__.replace('_', ' ')}): {'; '.join(wrong) or 'no anomaly'}", flush=True)
            if wrong:
                cluster.keep = True
                return False
    print(f"{args.cuts} cuts on {args.fs} lost nothing of:", ", ".join(f"{name} {load.acknowledged}" for name, load in loads.items()))
    print(f"io_uring wrote {cluster.io_uring_writes} frames of the flush journals")
    return True


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--nodes", type=int, default=3)
    parser.add_argument("--fs", default="ext4,xfs", help="the nodes' file systems, in turn")
    parser.add_argument("--log-dirs", type=int, choices=[1, 2], default=2)
    parser.add_argument("--cuts", type=int, default=6)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--no-fsync", action="store_true")
    args = parser.parse_args()
    enter_private_mount_namespace()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    has_passed = False
    try:
        has_passed = run(args)
    except BaseException:  # noqa: BLE001
        traceback.print_exc()
    sys.stdout.flush()
    # Clients whose brokers are gone would delay an ordinary exit.
    os._exit(0 if has_passed else 1)


if __name__ == "__main__":
    main()
