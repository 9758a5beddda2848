"""A cluster without settings for replication takes every write during its upgrade and rollback that it took before."""

import json
import threading
from collections import Counter
from pathlib import Path

from tests.support import wire
from tests.support.nodes import Cluster, read_all, until

NOT_ENOUGH_REPLICAS = (19, 20)
# By topic, its replicas. Node 0 is the controller.
TOPICS = {"two": [1, 2], "three": [1, 2, 3]}


class Unconfigured(Cluster):
    def properties(self, node: int) -> dict[str, object]:
        return {key: value for key, value in super().properties(node).items() if "replica" not in key and "min.isr" not in key}

    def minimum(self, topic: str) -> int:
        return int(json.loads(self.run_ottla("config", "get", f"topic:{topic}", "min.insync.replicas", "-o", "json").stdout)["items"][0]["value"])

    def replace(self, nodes: list[int], binary: Path) -> None:
        self.stop(*nodes)
        self.binaries |= dict.fromkeys(nodes, binary)
        self.start(*nodes)
        until(self.is_in_sync, 120, "all replicas are in sync")


class Writer(threading.Thread):
    """Writes to each topic with `acks=all`, without retries, and counts the error codes."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(daemon=True)
        self.cluster = cluster
        self.codes: Counter[tuple[str, int | None]] = Counter()
        self.stopped = threading.Event()

    def run(self) -> None:
        while not self.stopped.wait(0.01):
            for topic in TOPICS:
                for node in self.cluster.brokers:
                    self.codes[topic, wire.produce(self.cluster.broker_address(node), topic, 0, 5)] += 1

    def await_progress(self) -> None:
        before = self.codes.copy()
        until(lambda: all(self.codes[topic, 0] > before[topic, 0] + 5 for topic in TOPICS), 120, "both topics take writes")


def upgrade_and_roll_back(previous: Path, current: Path) -> None:
    cluster = Unconfigured(3, controllers=1)
    cluster.binaries = dict.fromkeys(cluster.nodes, previous)
    with cluster:
        for topic, replicas in TOPICS.items():
            cluster.create_topic(topic, [replicas])
        writer = Writer(cluster)
        writer.start()
        cluster.replace([0], current)
        cluster.replace([1], current)
        # The previous release takes writes with one of three replicas, so the mixed cluster must too.
        cluster.stop(2, 3)
        writer.await_progress()
        cluster.replace([2, 3], current)
        until(lambda: cluster.minimum("three") == 2, 60, "three replicas need two")
        assert cluster.minimum("two") == 1
        for node in (1, 0, 2, 3):
            cluster.replace([node], previous)
            writer.await_progress()
        assert cluster.minimum("three") == 1
        writer.stopped.set()
        writer.join()
        for topic in TOPICS:
            assert not any(writer.codes[topic, code] for code in NOT_ENOUGH_REPLICAS), writer.codes
            assert len(read_all(cluster.bootstrap, topic, 1)) >= writer.codes[topic, 0]
