"""The loads that are compared with another program than Kafka. Each returns that program's CPU time, and Ottla's."""

import os
import resource
import statistics
import subprocess
import tempfile
import time
from pathlib import Path

from tests.support.nodes import OTTLA

from . import frames, loads
from .brokers import started
from .meter import compare


def plain_copy_seconds(directory: Path) -> float:
    """Returns the CPU time for copying and syncing one GiB."""
    piece = bytearray(os.urandom(frames.MIB))
    (directory / "source").write_bytes(bytes(piece) * 180)
    start = time.thread_time()
    with open(directory / "source", "rb", 0) as source, open(directory / "target", "wb", 0) as target:
        while source.readinto(piece):
            target.write(piece)
        os.fsync(target.fileno())
    seconds = time.thread_time() - start
    (directory / "target").unlink()
    return seconds * 1024 / 180


def uploads(rounds: int) -> list[float]:
    """Kafka has no remote storage of its own."""
    with tempfile.TemporaryDirectory() as directory:
        store = Path(directory) / "store"
        store.mkdir()
        settings = {
            "remote.log.storage.system.enable": "true",
            "ottla.remote.storage": f"file://{store}",
            "remote.log.manager.task.interval.ms": 1000,
            "log.retention.check.interval.ms": 2000,
            "ottla.remote.storage.delete.delay.ms": 200,
        }
        with started("ottla", settings=settings) as broker:
            (ottla,) = compare(loads.uploading, [broker], rounds)
        return [statistics.median(plain_copy_seconds(Path(directory)) for _ in range(rounds)), ottla]


def command_seconds(command: list[str], stdin: Path) -> float:
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    with open(stdin) as source:
        subprocess.run(command, stdin=source, capture_output=True, check=True, timeout=300)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def produce_command(rounds: int) -> list[float]:
    """kcat and `ottla produce` load 600,000 lines into six partitions. The CPU time is the command's, for one line."""
    with started("ottla") as broker:
        lines = broker.cluster.dir / "lines"
        lines.write_bytes((b"\n".join(frames.events()) + b"\n") * 30)
        address = broker.cluster.bootstrap
        topic = broker.create_topic(6)
        commands = [["kcat", "-P", "-b", address, "-t", topic], [OTTLA, "produce", "-b", address, topic]]
        results = [[command_seconds(command, lines) for command in commands] for _ in range(rounds)]
        return [statistics.median(seconds) / 600_000 for seconds in zip(*results)]
