"""A producer in another cluster, which the upgraded cluster mirrors."""

from collections.abc import Iterator

from tests.scenarios.faults.power_cut_workloads import PARTITIONS, Records
from tests.scenarios.progress.transfers import ottla
from tests.support.nodes import Cluster, read_all

from ..checks import assert_refused, eventually
from ..cluster import MixedCluster


class Mirror(Records):
    def __init__(self, target: MixedCluster, source: Cluster) -> None:
        super().__init__(source, "mirrored")
        self.target = target
        target.ottla("mirror", "create", "main", "--from", source.bootstrap, "copy=none", "sync.ms=500")

    def check(self) -> Iterator[str]:
        ottla(self.cluster, "group", "seek", "mirrored-group", "--topic", self.topic, "--to", "end", "--yes")
        eventually(lambda: self.target.items("topic", "describe", self.topic)[0]["records"], self.sent, "the mirrored records")
        if read_all(self.target.bootstrap, self.topic, PARTITIONS) != read_all(self.cluster.bootstrap, self.topic, PARTITIONS):
            yield "the records differ from the source's"
        eventually(lambda: self.target.items("mirror", "verify", "main"), [], "the mirror's differences in settings and group offsets")
        assert_refused(lambda: self.target.ottla("produce", self.topic, stdin="refused\n"), "POLICY_VIOLATION")
