"""An aged log: the records that a consumer must get from it, and the offsets at which it is hardest to start."""

from collections.abc import Iterable
from dataclasses import dataclass
from itertools import pairwise

from .broker import EARLIEST
from .segments import MARKER, Batch
from .writer import NULL, Record


def table(records: Iterable[Record]) -> list[Record]:
    """Returns the newest record of each key that is not deleted."""
    return sorted(record for record in {record.key: record for record in records}.values() if record.value != NULL)


@dataclass(frozen=True)
class Log:
    topic: str
    start: int
    end: int
    batches: list[Batch]
    aborted: set[int]

    def records(self, offset: int, with_aborted: bool = False, with_markers: bool = False) -> list[Record]:
        stored = (record for batch in self.batches for record in batch.records if record.offset >= max(offset, self.start))
        return [record for record in stored if (with_aborted or record.offset not in self.aborted) and (with_markers or record.key != MARKER)]

    def verify(self, produced: dict[int, Record], is_compacted: bool) -> None:
        """Checks that the files have only records that were produced, and all that must have survived."""
        stored = self.records(EARLIEST, with_aborted=True)
        untrimmed = [record for record in produced.values() if record.offset >= self.start]
        if is_compacted:
            assert set(stored) < set(untrimmed), f"{self.topic} is not a compacted form of the produced records"
            committed = (record for record in untrimmed if record.offset not in self.aborted)
            assert table(self.records(EARLIEST)) == table(committed), f"compaction changed the table of {self.topic}"
        else:
            assert stored == untrimmed, f"the segments of {self.topic} differ from the produced records"

    def start_offsets(self) -> list[int]:
        """Returns one offset of each kind that the log has."""
        pairs = list(pairwise(self.batches))
        filled = [batch for batch in self.batches if batch.records]
        before_a_break = [batch for batch, after in pairs if batch.records and (after.segment != batch.segment or not after.records)]
        kinds = {
            "inside a batch": [batch.records[-1].offset for batch in filled if len(batch.records) > 1],
            "between batches": [batch.last + 1 for batch, after in pairs if batch.last + 1 < after.first],
            "in an empty batch": [batch.last for batch in self.batches if not batch.records],
            "after a batch's last record": [batch.records[-1].offset + 1 for batch in before_a_break if batch.records[-1].offset < batch.last],
            "in two aborted transactions": [after.last for batch, after in pairs if {batch.last, after.last} <= self.aborted],
            "at a marker": [batch.last for batch in filled if batch.is_control],
            "at a nested abort marker": [batch.last for batch in filled if batch.is_control and self._is_nested_abort(batch.last)],
        }
        readable = ([offset for offset in offsets if offset > self.start] for offsets in kinds.values())
        return sorted({EARLIEST, self.end - 1, *(offsets[len(offsets) // 2] for offsets in readable if offsets)})

    def _is_nested_abort(self, marker: int) -> bool:
        """Recognizes the layout of `topics.transact`: inner records, a plain record, the inner marker, and outer records."""
        return marker - 1 not in self.aborted and {marker - 2, marker + 1} <= self.aborted
