"""The aged topics, and the records that are produced to each."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial

from .writer import CODECS, GZIP, NONE, SNAPPY, Writer

# Every client under test can decode these.
COMMON_CODECS = (NONE, GZIP, SNAPPY)


def overwrite(writer: Writer) -> None:
    """Writes the same ten keys repeatedly without a producer id, so that whole segments and epochs become obsolete."""
    for _ in range(4):
        writer.send([f"hot-{number}" for number in range(10)], tombstones=["hot-3"])


def update(writer: Writer, codecs: Sequence[int] = COMMON_CODECS) -> None:
    """Writes batches that compaction keeps whole, shortens at the start, in the middle or at the end, or empties."""
    producer = writer.producer()
    writer.send(["hot-0", "hot-1"])
    for codec in codecs:
        a, b, c, d, e, f, deleted = (f"key-{writer.end}-{number}" for number in range(7))
        writer.send(["hot-0", a, deleted, b], codec, producer)
        writer.send(["hot-1", "hot-2"], codec, producer)
        writer.send([c, d], codec)
        writer.send([e, f, deleted, "hot-2", "hot-3"], codec, producer, tombstones=[deleted])
        # The header of a producer's last batch outlives its records.
        writer.send(["hot-0", "hot-3"], codec, writer.producer())


def delete_all(writer: Writer) -> None:
    writer.send(["a", "b"], producer=writer.producer())
    writer.send(["a", "b"], tombstones=["a", "b"])


def transact(writer: Writer) -> None:
    """Nests the transactions of two producers with each pair of outcomes, and then aborts one without records."""
    outer, inner = writer.producer("outer"), writer.producer("inner")
    for number, (outer_commits, inner_commits) in enumerate([(False, False), (False, True), (True, False), (True, True)]):
        codec = COMMON_CODECS[number % len(COMMON_CODECS)]
        writer.send(["hot-0", f"key-{writer.end}", "hot-1"], codec, outer)
        writer.send(["hot-2", "hot-3"], codec, inner)
        writer.send([f"key-{writer.end}"])
        writer.end_transaction(inner, inner_commits)
        writer.send([f"key-{writer.end}", "hot-0"], codec, outer)
        writer.end_transaction(outer, outer_commits)
    writer.end_transaction(inner, commit=False)
    # Initialization waits until the coordinator has completed the transaction. A restart before that would repeat the marker.
    writer.producer("outer")
    writer.producer("inner")


def end_with_record(writer: Writer) -> None:
    writer.send(["last"])


def end_with_tombstone(writer: Writer) -> None:
    writer.send(["hot-0"], tombstones=["hot-0"])


def end_with_record_and_tombstone(writer: Writer) -> None:
    writer.send(["last", "hot-0"], GZIP, tombstones=["hot-0"])


def end_with_marker(writer: Writer) -> None:
    writer.end_transaction(writer.producer("last"), commit=False)


@dataclass(frozen=True)
class Topic:
    # No name is the prefix of another, because remote segments are found by it.
    name: str
    write_epoch: Callable[[Writer], None]
    # Writes the last batch. A topic that has this function is compacted to its end, and its tombstones and markers expire.
    write_end: Callable[[Writer], None] | None = None
    is_compacted: bool = True
    is_trimmed: bool = False
    is_tiered: bool = False
    keeps_last_record: bool = False


TOPICS = [
    Topic("overwritten", overwrite),
    Topic("all-codecs", partial(update, codecs=CODECS), is_trimmed=True),
    Topic("tombstone-last", update, end_with_tombstone),
    Topic("tombstone-kept", overwrite, end_with_tombstone, keeps_last_record=True),
    Topic("shortened-last", overwrite, end_with_record_and_tombstone),
    Topic("emptied", delete_all, end_with_tombstone),
    Topic("marker-last", transact, end_with_marker),
    Topic("transactions", transact, is_compacted=False, is_trimmed=True),
    Topic("tiered-transactions", transact, is_compacted=False, is_trimmed=True, is_tiered=True),
    Topic("tiered-compacted", update, end_with_record, is_tiered=True),
]
