"""Flink copies numbered records exactly once, while the job and the brokers are killed.

Arguments: the class path, and the sink's transaction naming strategies, separated by commas.
"""

import contextlib
import os
import subprocess
import sys
import time
from pathlib import Path

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import NewTopic

from tests.scenarios.neighbours.harness import (
    JVM_OPTIONS,
    TIMEOUT_S,
    NeighbourCluster,
    check,
    kill,
    log,
    wait_until,
)

CLASS_PATH, STRATEGIES = sys.argv[1], sys.argv[2].split(",")
RECORDS = 9000
PARTITIONS = 6
# The first job blocks after this checkpoint, before it commits the checkpoint's transactions.
STALL_CHECKPOINT = 6


def newest_checkpoint(cluster: NeighbourCluster) -> tuple[int, Path | None]:
    completed = (path.parent for path in cluster.dir.glob("checkpoints/*/chk-*/_metadata"))
    return max(((int(path.name.removeprefix("chk-")), path) for path in completed), default=(0, None))


def start_job(cluster: NeighbourCluster, parallelism: int, stall: int = -1) -> subprocess.Popen[bytes]:
    """Starts the job, from the newest checkpoint if there is one."""
    number, path = newest_checkpoint(cluster)
    log(f"starting the job with parallelism {parallelism} from checkpoint {number}")
    options = [
        *JVM_OPTIONS,
        "-Xmx700m",
        "--add-opens=java.base/java.util=ALL-UNNAMED",
        f"-Djava.io.tmpdir={cluster.dir}",
        "-Dorg.slf4j.simpleLogger.showDateTime=true",
        "-Dorg.slf4j.simpleLogger.log.org.apache.kafka=warn",
    ]
    arguments = [cluster.bootstrap, cluster.dir / "checkpoints", ",".join(STRATEGIES), parallelism, stall]
    return cluster.launch("flink", ["java", *options, "-cp", CLASS_PATH, "Job", *arguments, *([path] if path else [])])


def wait_for_checkpoints(cluster: NeighbourCluster, job: subprocess.Popen[bytes], count: int) -> None:
    goal = newest_checkpoint(cluster)[0] + count
    wait_until(f"checkpoint {goal} is complete", lambda: newest_checkpoint(cluster)[0] >= goal, job)


def committed_offsets(cluster: NeighbourCluster, strategy: str) -> int:
    """Returns the sum of the offsets that the source has committed."""
    with contextlib.closing(Consumer({**cluster.client_config(), "group.id": f"flink-{strategy}"})) as consumer:
        partitions = [TopicPartition("in", partition) for partition in range(PARTITIONS)]
        return sum(partition.offset for partition in consumer.committed(partitions, TIMEOUT_S))


def produce_input(cluster: NeighbourCluster) -> None:
    topics = ["in", *(f"out-{strategy}" for strategy in STRATEGIES)]
    cluster.create_topics([NewTopic(topic, PARTITIONS, len(cluster.nodes)) for topic in topics])
    producer = Producer({**cluster.client_config(), "enable.idempotence": True})
    for number in range(RECORDS):
        producer.produce("in", str(number), partition=number % PARTITIONS)
    check("no input record is unsent", producer.flush(TIMEOUT_S), 0)


def run(cluster: NeighbourCluster) -> None:
    produce_input(cluster)

    job = start_job(cluster, parallelism=2, stall=STALL_CHECKPOINT)
    wait_for_checkpoints(cluster, job, STALL_CHECKPOINT)
    # Lets the records after the checkpoint reach the broker, in transactions that must be aborted.
    time.sleep(2)
    kill(job)
    for node in cluster.nodes:
        cluster.crash(node)

    job = start_job(cluster, parallelism=3)
    for turn in range(2):
        wait_for_checkpoints(cluster, job, 2)
        cluster.crash(turn % len(cluster.nodes))
    wait_for_checkpoints(cluster, job, 2)
    kill(job)

    job = start_job(cluster, parallelism=2)
    wait_for_checkpoints(cluster, job, 2)
    cluster.crash(cluster.nodes[-1])
    wait_until("offsets are committed", lambda: all(committed_offsets(cluster, s) == RECORDS for s in STRATEGIES), job)
    wait_until("output is committed", lambda: all(len(cluster.read(f"out-{s}")) >= RECORDS for s in STRATEGIES), job)
    kill(job)

    for strategy in STRATEGIES:
        topic = f"out-{strategy}"
        check(f"{strategy}: each record arrived once", cluster.read_numbers(topic), list(range(RECORDS)))
        log(f"{strategy}: {len(cluster.read(topic, 'read_uncommitted')) - RECORDS} records were aborted")


if __name__ == "__main__":
    with NeighbourCluster(int(os.environ.get("NODES", "1"))) as started:
        run(started)
