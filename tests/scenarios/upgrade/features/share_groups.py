"""A share group with a rejected, an accepted and an unread record at each restart."""

from ..checks import eventually
from ..cluster import SPREAD
from .base import Feature

TOPIC, DEAD_LETTERS, GROUP = "queue", "dlq.queue", "workers"


class ShareGroups(Feature):
    def set_up(self) -> None:
        self.cluster.create_topic(TOPIC, SPREAD)
        self.cluster.create_topic(DEAD_LETTERS, SPREAD[:1], {"errors.deadletterqueue.group.enable": "true"})
        dead_letters = [f"errors.deadletterqueue.topic.name={DEAD_LETTERS}", "errors.deadletterqueue.copy.record.enable=true"]
        self.cluster.ottla("config", "set", f"group:{GROUP}", "share.auto.offset.reset=earliest", *dead_letters)
        self.rejected: set[str] = set()

    def receive(self, node: int, expected: str, acknowledgement: str) -> None:
        found = self.cluster.ottla("consume", TOPIC, "--share-group", GROUP, "--follow", "-n", "1", "--ack", acknowledgement, node=node).strip()
        assert found == expected, f"the share group received {found} instead of {expected}"

    def use(self, turn: int, node: int) -> None:
        rejected, accepted, self.unread = (f"{outcome}-{turn}" for outcome in ("rejected", "accepted", "unread"))
        self.cluster.ottla("produce", TOPIC, "--partition", str(node), node=node, stdin=f"{rejected}\n{accepted}\n{self.unread}\n")
        self.receive(node, rejected, "reject")
        self.receive(node, accepted, "accept")
        self.rejected.add(rejected)

    def check(self, node: int) -> None:
        self.receive(node, self.unread, "accept")
        eventually(lambda: set(self.cluster.ottla("consume", DEAD_LETTERS, node=node).split()), self.rejected, "the dead letters")
