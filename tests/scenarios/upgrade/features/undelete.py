"""A topic that is deleted before each restart, and undeleted after it."""

from ..checks import eventually
from ..cluster import DAY_MS, SPREAD
from .base import Feature

TOPIC = "undeleted"


class Undelete(Feature):
    def set_up(self) -> None:
        self.cluster.create_topic(TOPIC, SPREAD, {"file.delete.delay.ms": DAY_MS})
        self.values: list[str] = []

    def use(self, turn: int, node: int) -> None:
        for partition in range(len(SPREAD)):
            self.values.append(f"{turn}-{partition}")
            self.cluster.ottla("produce", TOPIC, "--partition", str(partition), node=node, stdin=self.values[-1])
        self.cluster.ottla("topic", "delete", TOPIC, "--yes", node=node)

    def check(self, node: int) -> None:
        eventually(lambda: [each["topic"] for each in self.cluster.items("topic", "undelete", "--list", node=node)], [TOPIC], "the deleted topics")
        self.cluster.ottla("topic", "undelete", TOPIC, node=node)
        eventually(lambda: sorted(self.cluster.ottla("consume", TOPIC, node=node).split()), sorted(self.values), "the undeleted records")
