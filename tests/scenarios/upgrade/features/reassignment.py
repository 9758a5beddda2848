"""A replica move that a throttle keeps unfinished during each restart."""

from tests.scenarios.progress.transfers import MB, Backlog
from tests.support.nodes import read_all

from ..checks import eventually
from .base import Feature

TOPIC = "reassigned"


class Reassignment(Feature):
    def set_up(self) -> None:
        self.replicas = [0, 1]
        self.cluster.create_topic(TOPIC, [self.replicas], {"min.insync.replicas": 1})
        Backlog(self.cluster, TOPIC, 1, 8 * MB).write(batch_bytes=50_000)
        self.records = read_all(self.cluster.bootstrap, TOPIC, 1)

    def move(self, node: int, throttle: str) -> None:
        brokers = ",".join(str(replica + 1) for replica in self.replicas)
        self.cluster.ottla("partition", "move", f"{TOPIC}:0", "--to", brokers, "--throttle", throttle, "--yes", node=node)

    def use(self, turn: int, node: int) -> None:
        # Against the order of the restarts, so that they meet the new replica, the remaining one and the leaving one.
        self.replicas = [(replica - 1) % len(self.cluster.brokers) for replica in self.replicas]
        self.move(node, "1KiB")

    def check(self, node: int) -> None:
        eventually(lambda: len(self.cluster.items("partition", "moves", node=node)), 1, "the number of unfinished moves")
        self.move(node, "none")
        for broker in self.cluster.brokers:
            self.wait_until_moved(broker)
        assert read_all(self.cluster.bootstrap, TOPIC, 1) == self.records, "the moved partition has other records"

    def wait_until_moved(self, node: int) -> None:
        eventually(lambda: (view := self.cluster.metadata(node, [TOPIC])) and view.topics[TOPIC][0].replicas, sorted(self.replicas), "the moved replicas")
