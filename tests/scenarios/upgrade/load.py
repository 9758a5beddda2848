"""Runs the workloads, each in its own thread."""

import contextlib
import threading
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor

from tests.scenarios.faults.power_cut_workloads import (
    Commits,
    Moves,
    Records,
    Trims,
    Workload,
)
from tests.support.nodes import Cluster

from .checks import eventually
from .cluster import MixedCluster
from .workloads.aging import Compaction, Expiry, Tiering
from .workloads.groups import Group
from .workloads.mirror import Mirror
from .workloads.tables import Table
from .workloads.transactions import SettledTransactions

# Added to each step's own pause, so that unoptimized binaries keep up.
PAUSE_S = 0.05
# Nothing deletes this topic's records.
PLAIN_TOPIC = "records"


class Load:
    def __init__(self, cluster: MixedCluster, mirror_source: Cluster) -> None:
        self.workloads: dict[str, Workload] = {
            "idempotent producer": Records(cluster, PLAIN_TOPIC, {"internal.segment.bytes": 200_000}, large_share=0.01),
            "transactions": SettledTransactions(cluster),
            "classic group": Group(cluster, "classic"),
            "consumer group": Group(cluster, "consumer"),
            "offset commits": Commits(cluster),
            "DeleteRecords": Trims(cluster),
            "retention": Expiry(cluster),
            "compaction": Compaction(cluster),
            "tiered storage": Tiering(cluster),
            "append table": Table(cluster, "append"),
            "upsert table": Table(cluster, "upsert"),
            "mirror": Mirror(cluster, mirror_source),
            # Not the compacted topic: a moved log assumes that it lacks tombstones, so a returning follower would discard its own.
            "moves between log directories": Moves(cluster, [PLAIN_TOPIC, "transactions", "trimmed"], cluster.log_dirs),
        }
        self.threads: list[Future[None]] = []

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        stopping = threading.Event()

        def run(workload: Workload) -> None:
            while not stopping.wait(PAUSE_S):
                workload.step()

        with ThreadPoolExecutor(len(self.workloads)) as pool:
            self.threads = [pool.submit(run, workload) for workload in self.workloads.values()]
            try:
                yield
            finally:
                stopping.set()
        self.raise_failure()

    def raise_failure(self) -> None:
        for thread in self.threads:
            if thread.done():
                thread.result()

    def wait_for_progress(self, with_aging: bool = False) -> None:
        """Waits until each workload has a new acknowledgement, and optionally until retention, compaction and uploads have advanced."""

        def counters(name: str) -> list[int]:
            workload = self.workloads[name]
            return workload.progress() if with_aging and isinstance(workload, Compaction | Expiry | Tiering) else [workload.acknowledged]

        waiting = {name: counters(name) for name in self.workloads}

        def stalled() -> list[str]:
            self.raise_failure()
            for name, before in list(waiting.items()):
                if all(now > then for now, then in zip(counters(name), before)):
                    del waiting[name]
            return list(waiting)

        eventually(stalled, [], "workloads without progress")

    def check(self) -> None:
        """Compares the cluster with all acknowledgements so far. The load must be paused."""

        def anomalies(workload: Workload) -> list[str]:
            workload.finish()
            return list(workload.check())

        with ThreadPoolExecutor(len(self.workloads)) as pool:
            found = [f"{name}: {anomaly}" for name, each in zip(self.workloads, pool.map(anomalies, self.workloads.values())) for anomaly in each]
        assert not found, "\n".join(found)
