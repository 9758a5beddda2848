"""Upgrades three nodes from the previous release under load, rolls them back, and upgrades them again.

    OTTLA_PREVIOUS_BIN=$(tests/scenarios/upgrade/previous.sh) ~/.cache/ottla/venv/bin/python -m tests.scenarios.upgrade

The current binary is `OTTLA_BIN` (default: the debug build). Everything is checked after each node's restart, so also while the versions are mixed.
To cover a new feature, add a module to `features` and list it here, or to `workloads` and list it in `load.py`.
"""

import os
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from tests.support.nodes import OTTLA, Cluster, run_and_exit

from . import defaults, inherited
from .cluster import MixedCluster
from .features.access import Access
from .features.base import Feature
from .features.failed_jobs import FailedJobs
from .features.idle_groups import IdleOffsets, StreamsGroup
from .features.open_transactions import OpenTransactions
from .features.reassignment import Reassignment
from .features.schemas import Schemas
from .features.settings import Settings
from .features.share_groups import ShareGroups
from .features.undelete import Undelete
from .health import check_logs, check_replicas_are_equal, wait_until_healthy
from .load import PLAIN_TOPIC, Load
from .restarts import Shutdown, restart
from .watchdog import Watchdog

FEATURES: list[type[Feature]] = [Access, FailedJobs, IdleOffsets, OpenTransactions, Reassignment, Schemas, Settings, ShareGroups, StreamsGroup, Undelete]


class Scenario:
    def __init__(self, cluster: MixedCluster, mirror_source: Cluster) -> None:
        self.cluster, self.began, self.turn = cluster, time.monotonic(), 0
        self.watchdog = Watchdog([cluster, mirror_source])
        self.load = Load(cluster, mirror_source)
        self.features = [feature(cluster) for feature in FEATURES]

    def report(self, text: str) -> None:
        print(f"{time.monotonic() - self.began:4.0f} s  {text}", flush=True)

    def for_each_feature(self, action: Callable[[Feature], None]) -> None:
        with ThreadPoolExecutor(len(self.features)) as pool:
            list(pool.map(action, self.features))

    def run_turn(self, title: str, node: int, change: Callable[[], None]) -> None:
        """Uses every feature, makes the change under load, and checks everything."""
        self.turn += 1
        self.report(title)
        self.watchdog.reset()
        self.for_each_feature(lambda feature: feature.use(self.turn, node))
        wait_until_healthy(self.cluster, node)
        with self.load.running():
            self.load.wait_for_progress()
            change()
            self.load.wait_for_progress(with_aging=True)
        self.for_each_feature(lambda feature: feature.check(node))
        self.load.check()
        wait_until_healthy(self.cluster, node)

    def roll(self, title: str, binary: Path, shutdowns: list[Shutdown]) -> None:
        for node, shutdown in enumerate(shutdowns):
            self.run_turn(f"{title}: node {node + 1}, after {shutdown.value}", node, partial(restart, self.cluster, self.load, node, binary, shutdown))


def main() -> None:
    previous, current = Path(os.environ["OTTLA_PREVIOUS_BIN"]).resolve(strict=True), Path(OTTLA).resolve(strict=True)
    defaults.upgrade_and_roll_back(previous, current)
    inherited.upgrade_and_roll_back(previous, current)
    with Cluster() as mirror_source, MixedCluster(previous) as cluster:
        scenario = Scenario(cluster, mirror_source)
        scenario.run_turn("the previous release alone", 0, lambda: None)
        scenario.roll("upgrade", current, [Shutdown.KILL, Shutdown.GRACEFUL, Shutdown.MAINTENANCE])
        scenario.roll("rollback", previous, [Shutdown.MAINTENANCE, Shutdown.KILL, Shutdown.GRACEFUL])
        scenario.roll("second upgrade", current, [Shutdown.GRACEFUL, Shutdown.MAINTENANCE, Shutdown.KILL])
        scenario.run_turn("the current binary alone", 0, lambda: None)
        cluster.stop()
        check_logs(cluster)
        check_replicas_are_equal(cluster, PLAIN_TOPIC)
        scenario.report(f"passed, with {sum(each.acknowledged for each in scenario.load.workloads.values())} acknowledged operations")


if __name__ == "__main__":
    if len(sys.argv) > 1 or not os.environ.get("OTTLA_PREVIOUS_BIN"):
        sys.exit(__doc__)
    run_and_exit(main)
