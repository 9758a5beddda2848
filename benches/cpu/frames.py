"""Builds batches and requests once, so that both brokers get the same bytes and the client needs little CPU."""

import functools
import gzip
import json
import random
import struct
import time
from collections.abc import Iterable, Mapping, Sequence

import crc32c
import lz4.frame
import zstandard

from tests.support.wire import array, string

PRODUCE, FETCH, LIST_OFFSETS, METADATA, FIND_COORDINATOR, API_VERSIONS, DESCRIBE_CONFIGS = 0, 1, 2, 3, 10, 18, 32
SHARE_GROUP_HEARTBEAT, SHARE_FETCH = 76, 78
MIB, GIB = 1 << 20, 1 << 30
# `lz4-go` declares blocks of 4 MiB, as Go's clients do. The others declare 64 KiB.
CODEC_IDS = {"none": 0, "gzip": 1, "lz4": 3, "lz4-go": 3, "zstd": 4}


def uvarint(number: int) -> bytes:
    encoded = b""
    while number > 127:
        encoded += bytes([number & 127 | 128])
        number >>= 7
    return encoded + bytes([number])


@functools.cache
def varint(number: int) -> bytes:
    return uvarint(number << 1)


def compact_string(text: str) -> bytes:
    return uvarint(len(text) + 1) + text.encode()


def compact_array(items: Iterable[bytes]) -> bytes:
    listed = list(items)
    return uvarint(len(listed) + 1) + b"".join(listed)


@functools.cache
def events() -> list[bytes]:
    """Returns 20,000 JSON values of about 135 bytes."""
    dice = random.Random(1)

    def event() -> dict[str, object]:
        return {
            "id": dice.getrandbits(31),
            "user": f"user-{dice.randrange(100_000)}",
            "event": dice.choice(["page_view", "click", "purchase"]),
            "path": f"/products/{dice.randrange(5000)}",
            "amount": dice.randrange(50_000) / 100,
            "country": dice.choice(["DE", "US", "FR", "JP"]),
            "trace": f"{dice.getrandbits(64):016x}",
        }

    return [json.dumps(event(), separators=(",", ":")).encode() for _ in range(20_000)]


def compress(codec: str, plain: bytes) -> bytes:
    if codec == "zstd":
        # A stream without a content size, as from the Java client.
        stream = zstandard.ZstdCompressor(3).compressobj()
        return stream.compress(plain) + stream.flush()
    if codec == "gzip":
        return gzip.compress(plain)
    if codec == "none":
        return plain
    size = lz4.frame.BLOCKSIZE_MAX4MB if codec == "lz4-go" else lz4.frame.BLOCKSIZE_MAX64KB
    # The streaming encoder declares the requested size even for less input.
    encoder = lz4.frame.LZ4FrameCompressor(block_size=size, block_linked=False)
    return encoder.begin() + encoder.compress(plain) + encoder.flush()


def batch(values: Sequence[bytes], codec: str = "none", keys: Sequence[bytes] | None = None) -> bytes:
    records = []
    for index, value in enumerate(values):
        key = varint(len(keys[index])) + keys[index] if keys else b"\1"
        record = b"".join((b"\0\0", varint(index), key, varint(len(value)), value, b"\0"))
        records += [varint(len(record)), record]
    now = int(time.time() * 1000)
    header = struct.pack(">hiqqqhii", CODEC_IDS[codec], len(values) - 1, now, now, -1, -1, -1, len(values))
    checked = header + compress(codec, b"".join(records))
    return struct.pack(">qiibI", 0, len(checked) + 9, -1, 2, crc32c.crc32c(checked)) + checked


@functools.cache
def batches(records: int, codec: str = "none") -> list[bytes]:
    """Returns 64 different batches of events."""
    return [batch(events()[start : start + records], codec) for start in range(0, 64 * records, records)]


@functools.cache
def keyed_batches(records: int, distinct_keys: int | None) -> list[bytes]:
    """Returns batches of 100 events with random keys, or with unique ones."""
    dice = random.Random(2)
    keys = [b"key-%09d" % (dice.randrange(distinct_keys) if distinct_keys else index) for index in range(records)]
    return [batch(events()[start % 19_000 :][:100], keys=keys[start : start + 100]) for start in range(0, records, 100)]


def request(key: int, version: int, body: bytes, is_flexible: bool = False) -> bytes:
    frame = struct.pack(">hhi", key, version, 0) + string("cpu") + b"\0" * is_flexible + body
    return struct.pack(">i", len(frame)) + frame


def produce_request(topic: str, partitions: Iterable[int], records: bytes) -> bytes:
    entries = array(struct.pack(">ii", partition, len(records)) + records for partition in partitions)
    return request(PRODUCE, 7, struct.pack(">hhi", -1, -1, 60_000) + array([string(topic) + entries]))


def produce_errors(topic: str, response: memoryview) -> set[int]:
    return {entry[1] for entry in struct.iter_unpack(">ihqqq", response[10 + len(topic) : -4])} - {0}


def fetch_request(topic: str, offsets: Mapping[int, int], wait_ms: int = 500) -> bytes:
    """Builds a fetch without a session, as librdkafka sends it."""
    entries = array(struct.pack(">iiqqi", partition, -1, offset, -1, MIB) for partition, offset in offsets.items())
    limits = struct.pack(">iiiibii", -1, wait_ms, 1, 50 * MIB, 0, 0, -1)
    return request(FETCH, 11, limits + array([string(topic) + entries]) + array([]) + string(""))


def fetched(topic: str, response: memoryview) -> tuple[int, int]:
    """Returns the offset after the whole batches in a response for one partition, and their size."""
    position = 20 + len(topic)
    _, error, _, _, _, aborted = struct.unpack_from(">ihqqqi", response, position)
    assert error == 0, f"a fetch failed with error {error}"
    position += 42 + 16 * max(aborted, 0)
    start, next_offset = position, 0
    while position + 27 <= len(response):
        base_offset, length, last_offset_delta = struct.unpack_from(">qi11xi", response, position)
        if position + 12 + length > len(response):
            break
        next_offset = base_offset + last_offset_delta + 1
        position += 12 + length
    return next_offset, position - start


class Reader:
    """Reads a response of a flexible version."""

    def __init__(self, data: memoryview) -> None:
        self.data = data
        self.position = 0

    def take(self, form: str) -> tuple[int, ...]:
        values = struct.unpack_from(">" + form, self.data, self.position)
        self.position += struct.calcsize(">" + form)
        return values

    def take_bytes(self, length: int) -> bytes:
        self.position += length
        return bytes(self.data[self.position - length : self.position])

    def count(self) -> int:
        """Reads the length of a compact array or string."""
        number, shift = 0, 0
        while True:
            (byte,) = self.take("B")
            number |= (byte & 127) << shift
            shift += 7
            if byte < 128:
                return max(number - 1, 0)

    def skip_string(self) -> None:
        length = self.count()
        self.position += length
