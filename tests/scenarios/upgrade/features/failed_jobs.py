"""A queue whose state lists failed and redriven jobs. The previous release must load it, and deliver no finished job again."""

from ..cluster import SPREAD
from .base import Feature

TOPIC, GROUP = "failing", "failing-workers"


class FailedJobs(Feature):
    def set_up(self) -> None:
        self.previous = self.cluster.binaries[0]
        self.cluster.create_topic(TOPIC, SPREAD[:1])
        self.cluster.ottla("config", "set", f"group:{GROUP}", "share.auto.offset.reset=earliest")
        self.rejected: set[str] = set()

    def receive(self, node: int, acknowledgement: str) -> str:
        return self.cluster.ottla("consume", TOPIC, "--share-group", GROUP, "--follow", "-n", "1", "--ack", acknowledgement, node=node).strip()

    def use(self, turn: int, node: int) -> None:
        rejected, self.unread = f"rejected-{turn}", f"unread-{turn}"
        self.cluster.ottla("produce", TOPIC, node=node, stdin=f"{rejected}\n")
        assert self.receive(node, "reject") == rejected
        self.rejected.add(rejected)
        if self.previous not in self.cluster.binaries.values():
            # Jobs that failed in a mixed cluster may be listed too. This one fails again, and is listed at the restart.
            self.cluster.ottla("share", "redrive", GROUP, "--yes", node=node)
            while (job := self.receive(node, "reject")) != rejected:
                assert job in self.rejected, f"the redrive returned {job}"
        self.cluster.ottla("produce", TOPIC, node=node, stdin=f"{self.unread}\n")

    def check(self, node: int) -> None:
        found = self.receive(node, "accept")
        assert found == self.unread, f"the share group received {found} instead of {self.unread}"
