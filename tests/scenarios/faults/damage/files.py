"""Reads segments, and damages single files."""

import os
import random
import struct
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

METADATA_LOG = "__cluster_metadata-0"
HEADER_BYTES = 61
# The base offset and the length, which a batch's length does not include.
PREFIX_BYTES = 12
CONTROL_FLAG = 0x20
HARMS = ("flip", "cut", "empty", "remove")
# Harms that no batch checksum detects, with their position in the batch.
BATCH_HARMS = {"flip-offset": 7, "flip-epoch": 15, "cut-at-batch": 0}


@dataclass(frozen=True)
class Batch:
    position: int
    data: bytes

    @property
    def offsets(self) -> range:
        base_offset, last_delta = struct.unpack_from(">q15xi", self.data)
        return range(base_offset, base_offset + last_delta + 1)

    @property
    def is_control(self) -> bool:
        return bool(struct.unpack_from(">21xh", self.data)[0] & CONTROL_FLAG)


def segments(replica_dir: Path) -> list[Path]:
    return sorted(replica_dir.glob("*.log"))


def batches(segment: Path) -> Iterator[Batch]:
    """Yields the batches before the first incomplete one."""
    data, position = segment.read_bytes(), 0
    while position + HEADER_BYTES <= len(data):
        size = PREFIX_BYTES + struct.unpack_from(">8xi", data, position)[0]
        if not HEADER_BYTES <= size <= len(data) - position:
            return
        yield Batch(position, data[position : position + size])
        position += size


def flip(path: Path, position: int, bit: int) -> None:
    with open(path, "r+b") as file:
        byte = os.pread(file.fileno(), 1, position)[0]
        os.pwrite(file.fileno(), bytes([byte ^ (1 << bit)]), position)


def move_within_gap(segment: Path, rng: random.Random) -> str | None:
    """Flips a bit of a base offset such that the batch overlaps neither of its neighbours."""
    found = list(batches(segment))
    choices = [
        (batch, bit)
        for before, batch, after in zip(found, found[1:], found[2:], strict=False)
        for bit in range(8)
        if before.offsets.stop <= batch.offsets.start ^ (1 << bit) <= after.offsets.start - len(batch.offsets)
    ]
    if not choices:
        return None
    batch, bit = rng.choice(choices)
    flip(segment, batch.position + BATCH_HARMS["flip-offset"], bit)
    return f"move-within-gap {segment.name} at offset {batch.offsets.start}, bit {bit}"


def harm(path: Path, how: str, rng: random.Random) -> str | None:
    """Damages a file at a random position. Returns a description, or None if the file has no content to damage."""
    if how == "remove":
        path.unlink()
        return f"remove {path.name}"
    if how == "move-within-gap":
        return move_within_gap(path, rng)
    data = path.read_bytes()
    is_preallocated = path.name.startswith(".flush-journal") or path.suffix == ".log"
    used = len(data.rstrip(b"\0") if is_preallocated else data)
    if not used:
        return None
    position = 0 if how == "empty" else rng.randrange(used)
    if how in BATCH_HARMS:
        starts = [batch.position for batch in batches(path)] or [0]
        position = rng.choice([0, starts[-1], rng.choice(starts)]) + BATCH_HARMS[how]
    description = f"{how} {path.name} at byte {position} of {used}"
    if how.startswith("flip"):
        flip(path, position, bit := rng.randrange(8))
        return f"{description}, bit {bit}"
    os.truncate(path, position)
    return description
