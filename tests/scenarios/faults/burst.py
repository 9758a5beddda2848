"""Writes to three nodes faster than their healthy disks can take it. Needs root, FUSE and a C compiler.

    burst.py producer | kafka-durability | mirror | handovers

No acknowledged record may be lost, and no node may say that its disk hangs. Except in `handovers`, no leader moves and no replica leaves
an ISR. The latency of small records beside the burst is printed, and does not decide the result.
"""

import contextlib
import os
import statistics
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from confluent_kafka import KafkaError, Message, Producer

from tests.support.nodes import Cluster, read_all, run_and_exit, until
from tests.support.volume import mounted_volume

from .disk import enter_private_mount_namespace

MB_PER_S = 10
PARTITIONS = 24
VALUE = os.urandom(50_000)
# 30 seconds of work for each disk.
RECORDS = 30 * MB_PER_S * 1_000_000 // len(VALUE)
ROTATIONS = [[0, 1, 2], [1, 2, 0], [2, 0, 1]]
WAIT_S = 240

# The key of each acknowledged record, by partition and offset.
type Acknowledged = dict[tuple[int | None, int | None], bytes | None]


class SlowCluster(Cluster):
    def __init__(self) -> None:
        super().__init__(3)
        self.volumes: list[Path] = []

    def log_dir(self, node: int) -> Path:
        return self.volumes[node] / "log"


def write_bulk(cluster: Cluster, has_more: Callable[[int], bool]) -> Acknowledged:
    """Writes with acks=1, as fast as the brokers respond."""
    acknowledged: Acknowledged = {}

    def delivered(error: KafkaError | None, record: Message) -> None:
        assert error is None, error
        acknowledged[record.partition(), record.offset()] = record.key()

    producer = Producer({"bootstrap.servers": cluster.bootstrap, "acks": 1, "queue.buffering.max.kbytes": 30_000, "log_level": 0})
    number = 0
    while has_more(number):
        try:
            producer.produce("bulk", VALUE, b"%d" % number, partition=number // 4 % PARTITIONS, on_delivery=delivered)
            number += 1
            producer.poll(0)
        except BufferError:
            producer.poll(0.05)
    assert producer.flush(WAIT_S) == 0
    assert len(acknowledged) == number, "two records were acknowledged at one offset"
    return acknowledged


def time_small_records(cluster: Cluster, stop: threading.Event) -> list[float]:
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "acks": "all", "linger.ms": 0, "log_level": 0})
    latencies: list[float] = []
    while not stop.wait(0.1):
        began = time.monotonic()
        producer.produce("small", b"record", partition=len(latencies) % len(ROTATIONS))
        assert producer.flush(WAIT_S) == 0
        latencies.append(time.monotonic() - began)
    return latencies


def mirror(cluster: Cluster) -> Acknowledged:
    with Cluster() as source:
        source.create_topic("bulk", [[0]] * PARTITIONS)
        acknowledged = write_bulk(source, lambda number: number < RECORDS)
        cluster.run_ottla("mirror", "create", "main", "--from", source.bootstrap).check_returncode()

        def copied_bytes(node: int) -> int:
            return sum(segment.stat().st_size for segment in cluster.log_dir(node).glob("bulk-*/*.log"))

        until(lambda: min(map(copied_bytes, cluster.nodes)) >= RECORDS * len(VALUE), WAIT_S, "most records are copied")
        await_records(cluster, acknowledged)
    return acknowledged


def hand_over_during_burst(cluster: Cluster) -> Acknowledged:
    is_done = threading.Event()
    with ThreadPoolExecutor() as pool:
        writing = pool.submit(write_bulk, cluster, lambda _: not is_done.is_set())
        try:
            until(lambda: any(it.stat().st_size > 2_000_000 for it in cluster.log_dir(0).glob("bulk-*/*.log")), WAIT_S, "the burst has begun")
            # A command fails if the followers take too long to catch up.
            until(lambda: cluster.run_ottla("broker", "maintenance", "1").returncode == 0, WAIT_S, "the maintenance begins")
            until(lambda: cluster.run_ottla("broker", "maintenance", "1", "--end").returncode == 0, WAIT_S, "the maintenance ends")
            cluster.stop(1)
            cluster.start(1)
        finally:
            is_done.set()
        return writing.result()


def await_records(cluster: Cluster, acknowledged: Acknowledged) -> None:
    def has_all() -> bool:
        stored = {place: key for place, (key, _) in read_all(cluster.bootstrap, "bulk", PARTITIONS).items()}
        replaced = [place for place, key in stored.items() if acknowledged.get(place, key) != key]
        assert not replaced, f"{len(replaced)} acknowledged records are lost, such as {replaced[0]}"
        return acknowledged.keys() <= stored.keys()

    until(has_all, WAIT_S, "every acknowledged record can be read")


def check(cluster: Cluster, scenario: str) -> None:
    cluster.create_topic("small", ROTATIONS)
    if scenario != "mirror":
        config = {"flush.messages": 2**63 - 1} if scenario == "kafka-durability" else {}
        cluster.create_topic("bulk", ROTATIONS * (PARTITIONS // len(ROTATIONS)), config)
    until(cluster.is_in_sync, WAIT_S, "the topics are in sync")
    log_lengths = [len(cluster.server_log(node)) for node in cluster.nodes]
    stop = threading.Event()
    began = time.monotonic()
    with ThreadPoolExecutor() as pool:
        timing = pool.submit(time_small_records, cluster, stop)
        try:
            if scenario == "mirror":
                acknowledged = mirror(cluster)
            elif scenario == "handovers":
                acknowledged = hand_over_during_burst(cluster)
            else:
                acknowledged = write_bulk(cluster, lambda number: number < RECORDS)
            print(f"{len(acknowledged)} records were written in {time.monotonic() - began:.0f} s")
            if scenario == "kafka-durability":
                # The brokers sync an idle log within seconds. This waits until the disks have written it.
                subprocess.run(["sync", "--file-system", *map(cluster.log_dir, cluster.nodes)], check=True)
        finally:
            stop.set()
        latencies = timing.result()
    print(f"{len(latencies)} small records took {statistics.median(latencies):.2f} s in the median, and at most {max(latencies):.2f} s")
    await_records(cluster, acknowledged)
    alarms = ["the disk hangs", "truncated acknowledged records"] + ([] if scenario == "handovers" else ["in-sync replicas changed"])
    for node, length in zip(cluster.nodes, log_lengths):
        lines = [line for line in cluster.server_log(node)[length:].splitlines() if any(alarm in line for alarm in alarms)]
        assert not lines, f"node {node + 1}: {lines[0]}"
    if scenario != "handovers":
        assert {state.epoch for state in cluster.partitions("small")} == {0}, "a leader has moved"


def main() -> None:
    enter_private_mount_namespace()
    [scenario] = sys.argv[1:]
    cluster = SlowCluster()
    with contextlib.ExitStack() as undo:
        cluster.volumes = [undo.enter_context(mounted_volume(2, 1, MB_PER_S, 3000)) for _ in cluster.nodes]
        check(undo.enter_context(cluster), scenario)


if __name__ == "__main__":
    run_and_exit(main)
