"""Measures the time from the exec of `ottla serve --ephemeral` to a new group's first record, with librdkafka.

    ~/.cache/ottla/venv/bin/python tests/distribution/embedded/first_record.py target/release/ottla [ROUNDS]

Prints the medians as a Markdown table. docs/embedded.md explains the client's own waits.
"""

import json
import statistics
import subprocess
import sys
import time
from typing import Any

from confluent_kafka import (
    OFFSET_BEGINNING,
    Consumer,
    Producer,
    TopicPartition,
    libversion,
)

QUICK_CONNECT = {"reconnect.backoff.ms": 10}
# The client settings of each row, and whether the consumer chooses its start offset itself.
ROWS: dict[str, tuple[dict[str, Any], bool]] = {
    "defaults": ({}, False),
    "`reconnect.backoff.ms=10`": (QUICK_CONNECT, False),
    "and the start offset set in `on_assign`": (QUICK_CONNECT, True),
}


def start_at_beginning(consumer: Consumer, partitions: list[TopicPartition]) -> None:
    for partition in partitions:
        partition.offset = OFFSET_BEGINNING
    consumer.assign(partitions)


def measure(program: str, settings: dict[str, Any], sets_offset: bool) -> list[float]:
    """Returns the seconds from exec until the broker is ready, a record is acknowledged and it is read; then those of the stop."""
    start = time.perf_counter()
    with subprocess.Popen([program, "serve", "--ephemeral", "--stop-with-stdin"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as broker:
        assert broker.stdout is not None
        config = {"bootstrap.servers": json.loads(broker.stdout.readline())["kafka"], **settings}
        times = [time.perf_counter() - start]
        producer = Producer(config)
        producer.produce("orders", b"hello")
        producer.flush(60)
        times.append(time.perf_counter() - start)
        consumer = Consumer({**config, "group.id": "test", "auto.offset.reset": "earliest"})
        consumer.subscribe(["orders"], on_assign=start_at_beginning if sets_offset else lambda *_: None)
        record = consumer.poll(60)
        times.append(time.perf_counter() - start)
        if record is None or record.value() != b"hello":
            sys.exit(f"failed to read the record: {record and record.error()}")
        consumer.close()
        del producer
        stopping = time.perf_counter()
    return [*times, time.perf_counter() - stopping]


def main(program: str, rounds: str = "21") -> None:
    print(f"| librdkafka {libversion()[0]} | ready | produced | first record | stop |\n|---|---|---|---|---|")
    for name, (settings, sets_offset) in ROWS.items():
        columns = zip(*(measure(program, settings, sets_offset) for _ in range(int(rounds))))
        print(f"| {name} | {' | '.join(f'{statistics.median(column) * 1000:.0f} ms' for column in columns)} |", flush=True)


if __name__ == "__main__":
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    main(*sys.argv[1:])
