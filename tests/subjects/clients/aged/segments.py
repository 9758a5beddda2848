"""Reads segment files with kafka-python's decoder, so that no expectation depends on a fetch."""

from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from kafka.record.default_records import DefaultRecordBatch

from .broker import Broker
from .writer import NULL, Record

MARKER = "MARKER"
LOG_OVERHEAD = 12


@dataclass(frozen=True)
class Batch:
    first: int
    last: int
    epoch: int
    codec: int
    has_producer: bool
    is_control: bool
    segment: Path
    records: list[Record]


def local_segments(broker: Broker, topic: str) -> list[Path]:
    return sorted((broker.log_dir(0) / f"{topic}-0").glob("*.log"))


def read_segment(path: Path) -> Iterator[Batch]:
    """Yields the batches up to the end of the file or its padding. A marker has the key `MARKER`."""
    data = path.read_bytes()
    while LOG_OVERHEAD < (size := LOG_OVERHEAD + int.from_bytes(data[8:LOG_OVERHEAD])) <= len(data):
        batch, data = DefaultRecordBatch(data[:size]), data[size:]
        if batch.is_control_batch:
            records = [Record(each.offset, MARKER, NULL) for each in batch]
        else:
            records = [Record(each.offset, each.key.decode(), NULL if each.value is None else each.value.decode()) for each in batch]
        yield Batch(
            batch.base_offset, batch.last_offset, batch.leader_epoch, batch.compression_type, batch.has_producer_id(), batch.is_control_batch, path, records
        )


def read_log(broker: Broker, topic: str) -> list[Batch]:
    """Returns the remote and local batches in offset order, or none if the cleaner is replacing segments."""
    directory = broker.log_dir(0) / f"{topic}-0"
    files = sorted(directory.iterdir())
    paths = [*broker.store.glob(f"{topic}*/**/*.log"), *(file for file in files if file.suffix == ".log")]
    try:
        batches = {batch.first: batch for path in paths for batch in read_segment(path)}
    except FileNotFoundError:
        return []
    if files != sorted(directory.iterdir()) or any(file.suffix == ".swap" for file in files):
        return []
    return [batches[first] for first in sorted(batches)]
