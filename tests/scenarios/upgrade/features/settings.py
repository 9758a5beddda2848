"""Dynamic settings of each kind of resource, quotas and feature levels."""

from ..checks import assert_refused, eventually
from ..cluster import SPREAD
from .base import Feature

TOPIC = "configured"
MESSAGE_BYTES_MAX = 1_000
# For each resource, a key that is set once, and a key that changes in each turn.
KEYS = {
    f"topic:{TOPIC}": ("segment.jitter.ms", "delete.retention.ms"),
    "brokers": ("max.connections.per.ip", "max.connection.creation.rate"),
    "broker:2": ("max.connections", "log.cleaner.io.buffer.size"),
    "group:configured": ("share.record.lock.duration.ms", "share.session.timeout.ms"),
    "client-metrics:configured": ("metrics", "interval.ms"),
}
# Valid for all those keys.
BASE_VALUE = 50_000


class Settings(Feature):
    def set_up(self) -> None:
        self.cluster.create_topic(TOPIC, SPREAD, {"max.message.bytes": MESSAGE_BYTES_MAX})
        self.values: dict[tuple[str, str], str] = {}
        self.quotas: dict[str, float] = {}
        self.levels = self.feature_levels(0)
        for resource, (constant, _) in KEYS.items():
            self.configure(0, resource, constant, BASE_VALUE)

    def configure(self, node: int, resource: str, key: str, value: int) -> None:
        self.cluster.ottla("config", "set", resource, f"{key}={value}", node=node)
        self.values[resource, key] = str(value)

    def feature_levels(self, node: int) -> dict[str, int]:
        return {each["feature"]: each["level"] for each in self.cluster.items("feature", "list", node=node) if each["level"]}

    def use(self, turn: int, node: int) -> None:
        for resource, (_, changing) in KEYS.items():
            self.configure(node, resource, changing, BASE_VALUE + turn)
        self.cluster.ottla("quota", "set", "--user", f"limited-{turn}", f"producer_byte_rate={BASE_VALUE + turn}", node=node)
        self.quotas[f"user:limited-{turn}"] = BASE_VALUE + turn

    def check(self, node: int) -> None:
        cluster = self.cluster

        def values() -> dict[tuple[str, str], str]:
            return {(resource, each["key"]): each["value"] for resource, keys in KEYS.items() for each in cluster.items("config", "get", resource, *keys, node=node)}

        eventually(values, self.values, "the dynamic settings")
        eventually(lambda: {each["of"]: each["value"] for each in cluster.items("quota", "list", node=node)}, self.quotas, "the quotas")
        eventually(lambda: self.feature_levels(node), self.levels, "the feature levels")
        produce = ["produce", TOPIC, "--partition", str(node), "--compression", "none"]
        assert_refused(lambda: cluster.ottla(*produce, node=node, stdin="x" * 2 * MESSAGE_BYTES_MAX), "MESSAGE_TOO_LARGE")
