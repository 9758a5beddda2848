"""A consumer group whose only member stays through all restarts, and commits what it reads."""

import contextlib
from collections.abc import Iterator

from confluent_kafka import Consumer, KafkaException

from tests.scenarios.faults.power_cut_workloads import Records, number_in
from tests.support.nodes import until

from ..checks import eventually
from ..cluster import DAY_MS, TIMEOUT_S, MixedCluster


class Group(Records):
    def __init__(self, cluster: MixedCluster, protocol: str) -> None:
        super().__init__(cluster, f"{protocol}-group")
        settings = {"group.id": self.topic, "group.protocol": protocol, "enable.auto.commit": False, "auto.offset.reset": "earliest"}
        session = {"session.timeout.ms": 1_800_000} if protocol == "classic" else {}
        self.consumer = Consumer(self.settings({**settings, **session, "max.poll.interval.ms": DAY_MS}))
        self.consumer.subscribe([self.topic])
        self.received: list[int | None] = []
        until(lambda: self.consumer.poll(0) is None and self.consumer.assignment(), TIMEOUT_S, f"{self.topic} has an assignment")
        self.member_id = self.consumer.memberid()

    def step(self) -> None:
        super().step()
        self.consume()

    def consume(self) -> None:
        self.received += [number_in(record.value()) for record in self.consumer.consume(1_000, 0.1) if record.error() is None]
        # The next commit makes up for one that fails.
        with contextlib.suppress(KafkaException):
            self.consumer.commit(asynchronous=False)

    def check(self) -> Iterator[str]:
        def received_and_committed() -> tuple[int, int]:
            self.consume()
            return len(set(self.received)), sum(max(each.offset, 0) for each in self.consumer.committed(self.consumer.assignment(), TIMEOUT_S))

        eventually(received_and_committed, (self.sent, self.sent), f"the records that {self.topic} has received and committed")
        if len(self.received) > self.sent:
            yield f"{len(self.received) - self.sent} records were delivered again"
        if self.consumer.memberid() != self.member_id:
            yield "the member had to join with a new id"
