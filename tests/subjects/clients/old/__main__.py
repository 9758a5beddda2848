"""Old releases of five clients produce, consume and commit. `install.sh` installs them.

A program takes `BOOTSTRAP NAME COUNT`. It produces COUNT records to the topic NAME. Then it reads that topic in the group NAME, prints
`read OFFSET` for each record and commits, until it is killed.

Each runs twice. First, it must reach the end of a compacted topic whose last record is an expired tombstone. Then it must
resume there, and read its own records.
"""

import argparse
import re
import subprocess
from pathlib import Path

from tests.subjects.clients.aged.aging import (
    CLEANER_PAUSED,
    FAST_AGING,
    wait_until_removed,
)
from tests.subjects.clients.aged.broker import OFFSET_FETCH, TOPIC, Broker, partition
from tests.subjects.clients.aged.programs import CACHE
from tests.subjects.clients.aged.writer import Writer
from tests.support import wire
from tests.support.nodes import run_and_exit, until

PROGRAMS = Path(__file__).parent / "programs"
HOME = CACHE / "old-clients"
PYTHON = HOME / "python/bin/python"
CLIENTS: dict[str, list[str | Path]] = {
    "kafka-python": [PYTHON, "-uB", PROGRAMS / "kafka_python.py"],
    "librdkafka": [PYTHON, "-uB", PROGRAMS / "librdkafka.py"],
    "faust": [PYTHON, "-uB", PROGRAMS / "faust_worker.py"],
    "sarama": [HOME / "sarama"],
    "java": ["java", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-cp", HOME / "java/*", PROGRAMS / "OldClient.java"],
}
COUNT = 20


def create_aged_topic(broker: Broker, name: str) -> list[int]:
    """Returns the offsets of the records that compaction has left."""
    broker.create_topic(name, [[0]], {"cleanup.policy": "compact", "delete.retention.ms": 1})
    writer = Writer(broker, name)
    # Faust overlooks a gap that follows a record at offset 0, and never commits past it.
    writer.send(["first", "stays", "last"])
    writer.send(["first", "last"], tombstones=["first", "last"])
    broker.configure(TOPIC, name, {"max.compaction.lag.ms": 100})
    # Both tombstones expire at the same time.
    wait_until_removed(writer, 3)
    broker.configure(TOPIC, name, CLEANER_PAUSED)
    return [1, 4]


def committed_offset(broker: Broker, name: str) -> int | None:
    response = wire.call(broker.broker_address(0), OFFSET_FETCH, 1, wire.string(name) + partition(name), 60)
    return response.take(f"{len(partition(name))}xq")[0] if response else None


def run(broker: Broker, name: str, count: int, expected: list[int]) -> None:
    log = broker.dir / f"{name}-{count}.log"
    command = [*CLIENTS[name], broker.bootstrap, name, str(count)]
    with log.open("wb") as output, subprocess.Popen(command, cwd=broker.dir, stdin=subprocess.DEVNULL, stdout=output, stderr=output) as process:

        def has_committed() -> bool:
            assert process.poll() is None, f"the program exited with {process.returncode}; see {log}"
            return committed_offset(broker, name) == expected[-1] + 1

        try:
            until(has_committed, 120, f"the group commits the end of its topic; see {log}")
        finally:
            process.kill()
    read = [int(offset) for offset in re.findall(r"(?m)^read (\d+)$", log.read_text())]
    if name == "faust":
        # After recovering its table, it rewinds even if it has already passed records on.
        read = list(dict.fromkeys(read))
    assert read == expected, f"it read the offsets {read} instead of {expected}"


def main() -> bool:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--clients", nargs="+", choices=CLIENTS, default=list(CLIENTS), help="run only these clients")
    names = parser.parse_args().clients
    with Broker(FAST_AGING) as broker:
        broker.wait_for_group_coordinator()
        # Faust reads its topic only once it has recovered its table.
        create_aged_topic(broker, "faust-table-changelog")
        for name in names:
            offsets = create_aged_topic(broker, name)
            end = offsets[-1] + 1
            if name == "faust":
                # As with Kafka, it can drop what it has fetched while it recovers its table. It rewinds only to a committed offset.
                broker.run_ottla("group", "seek", name, "--topic", name, "--to", str(offsets[0]), "--yes").check_returncode()
            try:
                run(broker, name, 0, offsets)
                run(broker, name, COUNT, list(range(end, end + COUNT)))
                print(f"{name}: ok", flush=True)
            except (AssertionError, TimeoutError) as failure:
                print(f"{name}: FAILED: {failure}", flush=True)
                broker.keep = True
    return not broker.keep


if __name__ == "__main__":
    run_and_exit(main)
