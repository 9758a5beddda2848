"""A leader sends new records to a distant follower without waiting for its next fetch, but only so many, and commits none of them."""

import contextlib
from collections import Counter
from collections.abc import Iterator

from confluent_kafka import Consumer, Producer, TopicPartition

from tests.support.nodes import Cluster, run_and_exit, until
from tests.support.ports import free_ports

from .link import Exchange, Link

TOPIC, FETCH, TIMEOUT_S = "orders", 1, 120
SMALL, LARGE = 10_000, 900_000
# `replica.fetch.response.max.bytes`
IN_FLIGHT_MAX = 10 << 20


class DistantPair(Cluster):
    def __init__(self) -> None:
        super().__init__(2)
        self._ports = free_ports(6)
        self.links = [Link(("127.0.0.1", self._ports.pop())) for _ in self.nodes]

    def properties(self, node: int) -> dict[str, object]:
        return self.links[node].between_brokers(super().properties(node))

    def log(self, node: int) -> bytes:
        return b"".join(file.read_bytes() for file in sorted(self.log_dir(node).glob(f"{TOPIC}-0/*.log")))


def has_records(exchange: Exchange) -> bool:
    return exchange.api_key == FETCH and exchange.response_bytes > SMALL


class Scenario:
    def __init__(self, cluster: DistantPair, leader: int = 0) -> None:
        self.cluster, self.link, self.written = cluster, cluster.links[leader], 0
        client = {"bootstrap.servers": cluster.bootstrap, "log_level": 0}
        self.producer, self.consumer = Producer({**client, "acks": 1}), Consumer({**client, "group.id": "unused"})

    def write(self, count: int, size: int) -> None:
        for _ in range(count):
            self.producer.produce(TOPIC, bytes(size))
            assert self.producer.flush(TIMEOUT_S) == 0
            self.written += 1

    def high_watermark(self) -> int:
        return self.consumer.get_watermark_offsets(TopicPartition(TOPIC, 0), TIMEOUT_S)[1]

    @contextlib.contextmanager
    def holding(self) -> Iterator[list[Exchange]]:
        """Lets no record reach the follower. Afterwards, the list has the responses with records that were sent meanwhile."""
        sent: list[Exchange] = []
        committed, before = self.written, len(self.link.exchanges)
        with self.link.gate.holding(has_records):
            yield sent
            assert self.high_watermark() == committed, "records were committed that the follower has not received"
            sent.extend(filter(has_records, self.link.exchanges[before:]))
        until(lambda: self.high_watermark() == self.written, TIMEOUT_S, "all records are committed")

    def is_pipelined(self, count: int, size: int, new_topic: str = "") -> bool:
        with self.holding() as sent:
            self.write(count, size)
            if new_topic:
                self.cluster.create_topic(new_topic, [[0, 1]])
        # A follower that waits for too long fetches again on a new connection.
        responses = Counter(each.connection for each in sent)
        for connection in responses:
            assert sum(each.response_bytes for each in sent if each.connection == connection) <= IN_FLIGHT_MAX, sent
        return max(responses.values(), default=0) >= 3


def main() -> None:
    with DistantPair() as cluster:
        cluster.create_topic(TOPIC, [[0, 1]])
        scenario = Scenario(cluster)
        until(lambda: scenario.is_pipelined(5, SMALL), TIMEOUT_S, "several responses are in flight")
        until(lambda: scenario.is_pipelined(16, LARGE), TIMEOUT_S, "several large responses are in flight")
        # A new partition makes the follower discard the responses in flight.
        until(lambda: scenario.is_pipelined(5, SMALL, f"new-{scenario.written}"), TIMEOUT_S, "responses are in flight while a topic is created")
        until(lambda: scenario.is_pipelined(5, SMALL), TIMEOUT_S, "the pipeline runs again")
        cluster.kill()
        assert len(cluster.log(0)) > 16 * LARGE and cluster.log(0) == cluster.log(1), "the replicas differ"


if __name__ == "__main__":
    run_and_exit(main)
