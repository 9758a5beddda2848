"""Groups whose state no client writes again, so that a loss cannot be hidden."""

import struct

from confluent_kafka import Consumer, TopicPartition

from tests.support import wire

from ..checks import eventually
from ..cluster import DAY_MS, SPREAD, TIMEOUT_S
from .base import Feature

STREAMS_GROUP_HEARTBEAT = 88
# Encodings of the flexible versions.
NO_TAGS, NULL, EMPTY, ONE_ITEM, PRESENT_STRUCT, NULL_STRUCT, FALSE = b"\0", b"\0", b"\1", b"\2", b"\1", b"\xff", b"\0"


class IdleOffsets(Feature):
    TOPIC = "idle-offsets"

    def set_up(self) -> None:
        self.cluster.create_topic(self.TOPIC, SPREAD[:1])
        self.turns: list[int] = []
        # Short segments, so that the offsets also go through compaction.
        self.cluster.ottla("config", "set", "topic:__consumer_offsets", "segment.ms=10000")

    def consumer(self, turn: int) -> Consumer:
        return Consumer({"bootstrap.servers": self.cluster.bootstrap, "log_level": 0, "group.id": f"idle-{turn}", "enable.auto.commit": False})

    def use(self, turn: int, node: int) -> None:
        self.turns.append(turn)
        with self.consumer(turn) as consumer:
            consumer.commit(offsets=[TopicPartition(self.TOPIC, 0, turn)], asynchronous=False)

    def committed(self, turn: int) -> int:
        with self.consumer(turn) as consumer:
            return consumer.committed([TopicPartition(self.TOPIC, 0)], TIMEOUT_S)[0].offset

    def check(self, node: int) -> None:
        eventually(lambda: [self.committed(turn) for turn in self.turns], self.turns, "the idle groups' offsets")


def compact_string(text: str) -> bytes:
    return bytes([len(text) + 1]) + text.encode()


def streams_join_request(group: str, member: str, topic: str) -> bytes:
    """Encodes the first heartbeat of a stateless application. Only the Java client implements this protocol."""
    subtopology = compact_string("0") + ONE_ITEM + compact_string(topic) + 5 * EMPTY + NO_TAGS
    fields = [
        NO_TAGS,  # ends the request header
        compact_string(group) + compact_string(member),
        struct.pack(">ii", 0, 0),  # member epoch, endpoint epoch
        2 * NULL,  # instance id, rack
        struct.pack(">i", DAY_MS),  # rebalance timeout
        PRESENT_STRUCT + struct.pack(">i", 0) + ONE_ITEM + subtopology + NO_TAGS,  # topology
        3 * EMPTY,  # active, standby and warm-up tasks
        compact_string(member),  # process id
        NULL_STRUCT + 3 * NULL,  # endpoint, client tags, task offsets, task end offsets
        FALSE + NO_TAGS,  # shutdown flag
    ]
    return b"".join(fields)


class StreamsGroup(Feature):
    GROUP, TOPIC = "streams-application", "streams-input"

    def set_up(self) -> None:
        self.cluster.create_topic(self.TOPIC, SPREAD[:1])
        self.members: set[str] = set()

    def use(self, turn: int, node: int) -> None:
        request = streams_join_request(self.GROUP, f"member-{turn}", self.TOPIC)

        def join(broker: int) -> bool:
            response = wire.call(self.cluster.broker_address(broker), STREAMS_GROUP_HEARTBEAT, 0, request, TIMEOUT_S)
            return response is not None and response.take("bih")[2] == 0

        eventually(lambda: any(map(join, self.cluster.brokers)), True, "a broker admits the streams member")
        self.members.add(f"member-{turn}")

    def check(self, node: int) -> None:
        def members() -> set[str]:
            return {each["member"] for each in self.cluster.items("streams", "describe", self.GROUP, node=node)[0]["members"]}

        eventually(members, self.members, "the members of the streams group")
