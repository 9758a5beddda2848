"""Writes and reads backlogs, and judges a transfer by the bytes that the broker read for it."""

import contextlib
import subprocess
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

from confluent_kafka import (
    Consumer,
    Message,
    Producer,
    ShareConsumer,
    TopicPartition,
)

from tests.support.nodes import OTTLA, Cluster

MB = 1_000_000
VALUE = b"x" * 4_000
ABORTED_VALUE = b"aborted"
# Bytes that a broker may read for each byte that it delivers.
COST_MAX = 1.2
# Local bytes may be read once more: to verify them, or to bring them into the page cache before `sendfile`.
LOCAL_COST_MAX = COST_MAX + 1
# The scrubber's reads would count as those of a transfer.
NO_SCRUBBING = {"ottla.scrub.bytes.per.second": 0}
# A transfer has stalled if it takes this long for so many bytes.
STALL_S, STALL_BYTES = 60, 30 * MB


def ottla(cluster: Cluster, *words: str) -> str:
    done = subprocess.run([OTTLA, *words, "--bootstrap-server", cluster.bootstrap], capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, f"ottla {' '.join(words)}: {done.stdout}{done.stderr}"
    return done.stdout


def restart(cluster: Cluster) -> None:
    cluster.stop()
    cluster.start()


def log_bytes(log_dir: Path, topic: str) -> int:
    """Returns the size of the topic's segments, including those of a move between disks."""
    while True:
        with contextlib.suppress(FileNotFoundError):
            return sum(segment.stat().st_size for segment in log_dir.glob(f"{topic}-*/*.log") if not segment.parent.name.endswith(("-delete", "-stray")))


@contextlib.contextmanager
def costing(what: str, cluster: Cluster, node: int, size: int, cost_max: float, verb: str = "read") -> Iterator[None]:
    """Checks how much the node has read or written in files to deliver `size` bytes. Linux counts `sendfile`, but not memory maps."""

    def io_bytes() -> int:
        return int(Path(f"/proc/{cluster.processes[node].pid}/io").read_text().split()[{"read": 1, "written": 3}[verb]])

    began, before = time.monotonic(), io_bytes()
    yield
    cost = (io_bytes() - before) / size
    print(f"{what}: {size // MB} MB in {time.monotonic() - began:.1f} s, {cost:.2f} bytes {verb} per byte", flush=True)
    assert cost <= cost_max, f"{what}: more than {cost_max} bytes {verb} per byte"


def follow(step: Callable[[], int], size: int) -> None:
    """Calls `step`, which returns the bytes transferred so far, until they reach `size`. Fails if the transfer stalls."""
    since, milestone = time.monotonic(), 0
    while (done := step()) < size:
        if done >= milestone + STALL_BYTES:
            since, milestone = time.monotonic(), done
        assert time.monotonic() < since + STALL_S, f"stalled at {done // MB} of {size // MB} MB"


@dataclass
class Backlog:
    cluster: Cluster
    topic: str
    partitions: int
    # Bytes of the committed values.
    size: int
    checks_turns: bool = True

    @property
    def records_per_partition(self) -> int:
        return self.size // len(VALUE) // self.partitions

    def client(self, settings: dict[str, str | int]) -> dict[str, str | int]:
        return {"bootstrap.servers": self.cluster.bootstrap, "log_level": 0, **settings}

    def write(self, batch_bytes: int = MB) -> None:
        producer = Producer(self.client({"batch.size": batch_bytes, "linger.ms": 1_000}))
        self.send(producer, VALUE, self.records_per_partition)

    def write_transactions(self, count: int) -> None:
        """Commits `count` transactions, and aborts a small one before each."""
        producer = Producer(self.client({"transactional.id": self.topic, "retry.backoff.ms": 10}))
        producer.init_transactions(STALL_S)
        for _ in range(count):
            producer.begin_transaction()
            self.send(producer, ABORTED_VALUE, 1)
            producer.abort_transaction(STALL_S)
            producer.begin_transaction()
            self.send(producer, VALUE, self.records_per_partition // count)
            producer.commit_transaction(STALL_S)

    def send(self, producer: Producer, value: bytes, count: int) -> None:
        for partition in range(self.partitions):
            for _ in range(count):
                producer.produce(self.topic, value, partition=partition)
        assert producer.flush(3 * STALL_S) == 0

    def consume(self, client_id: str = "unlimited") -> None:
        """Reads the committed records."""
        with Consumer(self.client({"group.id": "reader", "client.id": client_id, "enable.auto.commit": False})) as consumer:
            consumer.assign([TopicPartition(self.topic, partition, 0) for partition in range(self.partitions)])
            self.read(lambda: consumer.consume(1_000, 0.1))

    def consume_under_quota(self) -> None:
        """The quota's window allows a burst of ten seconds, which is about half of the backlog."""
        ottla(self.cluster, "quota", "set", "--client-id", self.topic, f"consumer_byte_rate={self.size // 20}")
        began = time.monotonic()
        self.consume(self.topic)
        assert time.monotonic() - began > 5, "the quota had no effect"

    def share(self, group: str) -> None:
        """Reads the records as the only member of a new share group."""
        ottla(self.cluster, "config", "set", f"group:{group}", "share.auto.offset.reset=earliest")
        with ShareConsumer(self.client({"group.id": group})) as consumer:
            consumer.subscribe([self.topic])
            self.read(lambda: list(consumer.poll(0.1)))

    def read(self, poll: Callable[[], list[Message]]) -> None:
        """Checks that each record arrives once, and that no partition waits for too many records of the others."""
        # Three turns of each partition, and a response of the maximum size.
        wait_max = (self.partitions * 3 * MB + 55 * MB) // len(VALUE)
        counts, served_at, offsets = [0] * self.partitions, [0] * self.partitions, [-1] * self.partitions
        total = longest_wait = 0

        def step() -> int:
            nonlocal total, longest_wait
            for record in poll():
                partition, offset = record.partition(), record.offset()
                assert record.error() is None and partition is not None and offset is not None, record.error()
                assert offset > offsets[partition] and record.value() == VALUE, f"unexpected record {offset} of partition {partition}"
                longest_wait = max(longest_wait, total - served_at[partition])
                assert longest_wait <= wait_max or not self.checks_turns, f"partition {partition} waited for {longest_wait} records; delivered: {counts}"
                total += 1
                counts[partition] += 1
                served_at[partition], offsets[partition] = total, offset
            return total * len(VALUE)

        follow(step, self.size)
        print(f"the longest wait of a partition was {longest_wait} records, of {wait_max} allowed")
        assert counts == [self.records_per_partition] * self.partitions, counts
