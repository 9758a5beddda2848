//! Checks the headers on which a search has relied.
//!
//! No checksum covers a base offset. Where offsets are contiguous, the search itself notices a wrong one. But in a compacted log it looks
//! like a gap: if a flipped bit turns the batch at 200 into one at 72, a search for 200 skips it. Only an overlap with a neighbour or
//! the gap index reveals that.

use std::sync::Arc;

use model::Offset;
use model::batch::check_crc;

use super::{BatchAt, Segment};
use crate::batch_cursor::BatchCursor;
use crate::error::StorageError;
use crate::fs::mapped_reads::inspect;
use crate::gaps::{GapIndex, GapLimits, OffsetCheck};

impl Segment {
    /// Returns whether a lookup by time may skip the segment for its largest timestamp. A damaged time index would hide records, and
    /// lost ones can have any timestamp.
    pub(crate) fn is_skippable(&self) -> bool {
        self.is_end_checked && self.is_max_timestamp_verified()
    }

    /// Takes one short step towards [`Self::is_skippable`]. The segment ends at `end`.
    pub(crate) fn step_to_skippable(&mut self, end: Offset, limits: GapLimits) -> Result<(), StorageError> {
        if !self.is_end_checked && self.damage.is_empty() {
            let found = self.end_before(end)?;
            if found < self.known_end(end, limits)? {
                return Err(self.missing_batches(found));
            }
        }
        self.is_end_checked = true;
        self.step_max_timestamp().map(drop)
    }

    /// Checks the batches around `offset`, which no batch seems to hold. The segment ends at `end`.
    pub(crate) fn check_gap(&self, offset: Offset, end: Offset) -> Result<(), StorageError> {
        let from = self.index.position_before(Offset(offset.0 - 1)).map_err(|error| self.failed(error))?;
        let Some(skipped) = self.check_order(from, self.base_offset, offset, end)? else { return Ok(()) };
        // The last batch that the search has skipped may claim too low an offset, or too few records.
        let checked = self.offset_check(end).check(skipped.position, &skipped.header);
        checked.map_err(|reason| self.corrupt(skipped.position, reason))?;
        self.check_crc(skipped)
    }

    /// Checks the base offset of a batch against both its neighbours and the gap index. The segment ends at `end`.
    pub(crate) fn check_base_offset(&self, batch: BatchAt, end: Offset) -> Result<(), StorageError> {
        let BatchAt { position, header } = batch;
        let from = self.index.batch_before(position.saturating_sub(1)).map_err(|error| self.failed(error))?;
        let file = self.file()?;
        let (mut scan, mut floor) = (self.scan(&*file, from, position), self.base_offset);
        while let Some((_, previous)) = scan.next()? {
            floor = previous.next_offset();
        }
        self.check_order(position, floor, header.base_offset, end)?;
        self.offset_check(end).check(position, &header).map_err(|reason| self.corrupt(position, reason))
    }

    pub(crate) fn offset_check(&self, end_offset: Offset) -> OffsetCheck {
        let index = self.gap_index.get_or_init(|| GapIndex::existing(&self.location, self.base_offset));
        OffsetCheck { index: Arc::clone(index), segment_bytes: self.size, end_offset }
    }

    /// Checks that the batches before `position` can end at `offset`. The segment ends at `end`.
    pub(crate) fn check_boundary(
        &self,
        position: u64,
        offset: Offset,
        end: Offset,
    ) -> Result<(), StorageError> {
        self.check_order(position, offset, offset, end).map(drop)
    }

    /// Checks that the batches from `position` on ascend from `floor` and end by `end`, up to the second one from `offset` on. Returns the
    /// last one before `offset`.
    fn check_order(
        &self,
        position: u64,
        floor: Offset,
        offset: Offset,
        end: Offset,
    ) -> Result<Option<BatchAt>, StorageError> {
        let file = self.file()?;
        let (mut scan, mut before) = (self.scan(&*file, position, self.size), None);
        let mut cursor = BatchCursor::within(floor..end);
        while let Some((position, header)) = scan.next()? {
            let is_second = cursor.next_offset() > offset;
            let header = cursor.accept(header).map_err(|reason| self.corrupt(position, reason))?;
            if is_second {
                break;
            }
            if header.next_offset() <= offset {
                before = Some(BatchAt { position, header });
            }
        }
        if floor > end {
            return Err(
                self.corrupt(position, format!("a batch ends at offset {floor}, and its segment at {end}"))
            );
        }
        Ok(before)
    }

    pub(crate) fn check_crc(&self, BatchAt { position, header }: BatchAt) -> Result<(), StorageError> {
        let checked = inspect(&*self.file()?, position, header.size(), check_crc)
            .map_err(|error| self.failed(error))?;
        checked.map_err(|error| self.corrupt(position, error.to_string()))
    }

    pub(crate) fn corrupt(&self, position: u64, reason: String) -> StorageError {
        StorageError::Corrupt { path: self.path(), position, reason }
    }
}
