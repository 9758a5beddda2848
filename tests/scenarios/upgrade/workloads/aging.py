"""Topics that the brokers expire, compact or upload in the background. `progress` returns a number for each partition, which that work raises."""

from collections.abc import Iterator

from tests.scenarios.faults.power_cut_workloads import (
    PARTITIONS,
    Compacted,
    Records,
    Retention,
)

from ..checks import eventually
from ..cluster import DAY_MS, MixedCluster


def described_offsets(cluster: MixedCluster, topic: str, field: str) -> list[int]:
    return [partition[field] or 0 for partition in cluster.items("topic", "describe", topic)[0]["partitions"]]


class Expiry(Retention):
    cluster: MixedCluster

    def progress(self) -> list[int]:
        return described_offsets(self.cluster, self.topic, "start")

    def check(self) -> Iterator[str]:
        # A segment that expires during the read looks like a gap.
        while True:
            starts, anomalies = self.progress(), list(super().check())
            if self.progress() == starts:
                return iter(anomalies)


class Compaction(Compacted):
    def __init__(self, cluster: MixedCluster) -> None:
        super().__init__(cluster)
        # With expiring tombstones, a restarted replica could discard the log that the other binary wrote.
        cluster.ottla("config", "set", f"topic:{self.topic}", f"delete.retention.ms={DAY_MS}")

    def progress(self) -> list[int]:
        found = self.read(self.topic)
        offsets = [[offset for partition, offset in found if partition == index] for index in range(PARTITIONS)]
        return [max(each, default=-1) + 1 - len(each) for each in offsets]


class Tiering(Records):
    cluster: MixedCluster

    def __init__(self, cluster: MixedCluster) -> None:
        super().__init__(cluster, "tiered", {"remote.storage.enable": "true", "internal.segment.bytes": 8_000, "local.retention.bytes": 1})
        self.uploads_by_turn: list[list[int]] = []

    def progress(self) -> list[int]:
        """Returns the base offsets of the newest remote segments."""
        segments = [self.cluster.remote_store.glob(f"{self.topic}-*/{partition}/*.log") for partition in range(PARTITIONS)]
        return [max((int(file.name.split("-")[0]) for file in files), default=-1) for files in segments]

    def check(self) -> Iterator[str]:
        # Local copies outlive their upload by several broker sessions. So wait only for those of one rolling restart ago, which the other binary uploaded.
        if len(self.uploads_by_turn) >= len(self.cluster.nodes):
            uploads = self.uploads_by_turn.pop(0)

            def are_only_remote() -> bool:
                return all(start > base for start, base in zip(described_offsets(self.cluster, self.topic, "local_start"), uploads))

            eventually(are_only_remote, True, f"the segments at {uploads} are only in remote storage")
        self.uploads_by_turn.append(self.progress())
        return super().check()
