"""A distant follower copies a mirror of a compacted topic, whose batches have gaps between them, while its fetches are pipelined."""

import time

from confluent_kafka import Producer, TopicPartition

from tests.support.nodes import Cluster, run_and_exit, until

from .link import ROUND_TRIP_S, Link
from .pipelined import FETCH, SMALL, TOPIC, DistantPair, Scenario, has_records
from .transfers import COST_MAX, STALL_S, log_bytes, ottla

COMPACTED = "customers"
BATCHES, BATCH_BYTES = 1_000, 10_000
# Less than the mirror appends at once, and more than a partition may have in flight on an idle link.
RESPONSE_BYTES = 300_000


def write_with_gaps(source: Cluster) -> None:
    """Leaves a batch at every second offset."""
    source.create_topic(COMPACTED, [[0]], {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0, "max.compaction.lag.ms": 1000})
    producer = Producer({"bootstrap.servers": source.bootstrap, "log_level": 0, "batch.num.messages": 1})
    for number in range(BATCHES):
        producer.produce(COMPACTED, bytes(BATCH_BYTES), b"%d" % number)
        producer.produce(COMPACTED, bytes(BATCH_BYTES), b"replaced")
    assert producer.flush(STALL_S) == 0
    until(lambda: log_bytes(source.log_dir(0), COMPACTED) < 1.05 * BATCHES * BATCH_BYTES, STALL_S, "the source is compacted")


def copy(source: Cluster, link: Link, target: DistantPair) -> None:
    write_with_gaps(source)
    with link.gate.holding(lambda it: it.api_key == FETCH and it.response_bytes > BATCH_BYTES):
        ottla(target, "mirror", "create", "main", "--from", link.address, f"topics={COMPACTED}")
        [state] = until(lambda: target.partitions(COMPACTED), STALL_S, "the mirror has created its topic")
        assert state.leader is not None
        leader, follower = state.leader, 1 - state.leader
        target.create_topic(TOPIC, [[leader, follower]])
        scenario = Scenario(target, leader)
        until(lambda: scenario.is_pipelined(5, SMALL), STALL_S, "several responses are in flight")
        scenario.link.exchanges.clear()

    def is_committed() -> bool:
        # Other traffic keeps a stalled pipeline from timing out. Right after a large response, it would raise the limit on bytes in flight.
        responses = sum(map(has_records, scenario.link.exchanges))
        time.sleep(3 * ROUND_TRIP_S)
        if responses == sum(map(has_records, scenario.link.exchanges)):
            scenario.write(1, 1)
        return scenario.consumer.get_watermark_offsets(TopicPartition(COMPACTED, 0), STALL_S)[1] == 2 * BATCHES

    until(is_committed, STALL_S, "the follower has copied the topic")
    cost = sum(it.response_bytes for it in scenario.link.exchanges if has_records(it)) / (BATCHES * BATCH_BYTES)
    print(f"{cost:.2f} bytes fetched per byte")
    assert cost <= COST_MAX


def main() -> None:
    source = Cluster()
    link = Link(source.broker_address(0), 0)
    source.config = {"advertised.listeners": f"PLAINTEXT://{link.address}", "log.cleaner.backoff.ms": 100, "log.initial.task.delay.ms": 0}
    target = DistantPair()
    # A stalled follower would resume when it leaves the ISR.
    target.config = {"replica.lag.time.max.ms": 3_600_000, "num.replica.fetchers": 1, "replica.fetch.max.bytes": RESPONSE_BYTES}
    with source, target:
        copy(source, link, target)


if __name__ == "__main__":
    run_and_exit(main)
