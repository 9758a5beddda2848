"""The interface of a feature whose state is changed between restarts. Workloads, in contrast, also run during them."""

from ..cluster import MixedCluster


class Feature:
    def __init__(self, cluster: MixedCluster) -> None:
        self.cluster = cluster
        self.set_up()

    def set_up(self) -> None:
        """Runs once, while all nodes have the previous binary."""

    def use(self, turn: int, node: int) -> None:
        """Adds state before the node restarts. Turns count from 1."""
        raise NotImplementedError

    def check(self, node: int) -> None:
        """Asserts, after the node's restart, that the state of all turns is intact and in effect."""
        raise NotImplementedError
