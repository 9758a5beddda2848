//! Reading: resolves an offset to a slice of a segment file, without touching record bytes.

use std::ops::Range;

use model::{Offset, clamp};

use super::stored::Stored;
use super::{Log, StorageError};
use crate::extent::Extent;
use crate::reader::{LogRead, LogSlice};
use crate::segment::Segment;
use crate::txn_index::AbortedTxn;

/// The limits of a read. See [`Log::read`].
#[derive(Clone, Copy, Debug)]
pub struct ReadBounds {
    pub from: Offset,
    /// The read ends with the first batch that holds or follows this offset.
    pub last_wanted: Option<Offset>,
    pub upper_bound: Offset,
    pub max_bytes: usize,
    pub min_one_batch: bool,
}

impl Log {
    /// Returns whole batches, starting with the one that holds `from`, that lie below `upper_bound` and total
    /// at most `max_bytes`. With `min_one_batch`, the first batch is returned even if it is larger. All
    /// batches come from one segment, so more may follow at `next_offset`.
    ///
    /// # Errors
    /// `OffsetOutOfRange` if `from` is outside the log; the log end offset is in range. `Damaged`, `Corrupt`, `Io`.
    pub fn read(
        &self,
        from: Offset,
        upper_bound: Offset,
        max_bytes: usize,
        min_one_batch: bool,
    ) -> Result<LogRead, StorageError> {
        self.read_within(ReadBounds { from, last_wanted: None, upper_bound, max_bytes, min_one_batch })
    }

    /// Like [`Self::read`], with all limits.
    ///
    /// # Errors
    /// Same as [`Self::read`].
    pub fn read_within(&self, bounds: ReadBounds) -> Result<LogRead, StorageError> {
        let ReadBounds { from, upper_bound, min_one_batch, .. } = bounds;
        if from < self.log_start_offset || from > self.log_end_offset {
            return Err(StorageError::OffsetOutOfRange {
                partition: self.partition.clone(),
                offset: from,
                log_start_offset: self.log_start_offset,
                log_end_offset: self.log_end_offset,
            });
        }
        let upper_bound = upper_bound.min(self.log_end_offset);
        let nothing = LogRead::empty(from, 0);
        let Some(stored) = self.stored.as_ref().filter(|_| from < upper_bound) else { return Ok(nothing) };
        // Each slice keeps a file open, and one response can have thousands.
        if !min_one_batch && self.location.fs.file_cache().is_exhausted() {
            return Ok(nothing);
        }
        for index in stored.segment_of(from)..stored.segments.len() {
            let (Some(segment), end) =
                (stored.segments.get(index), stored.end_of(index, self.log_end_offset))
            else {
                break;
            };
            if segment.base_offset >= upper_bound {
                break;
            }
            let mut reading = Reading {
                stored,
                segment,
                is_active: index + 1 == stored.segments.len(),
                end,
                positions: 0..segment.size,
            };
            for damage in &segment.damage {
                if damage.to <= from {
                    reading.positions.start = damage.positions.end;
                } else if damage.from <= from {
                    return Err(self.damaged(damage));
                } else {
                    (reading.positions.end, reading.end) = (damage.positions.start, damage.from);
                    break;
                }
            }
            let (start, wanted) = (reading.start(from)?, from.max(segment.base_offset));
            let next = start.map_or(reading.end, |(base_offset, _)| base_offset);
            let limits = self.gap_limits();
            if next > wanted {
                if next > limits.contiguous_from
                    || start.is_none() && segment.known_end(next, limits)? > wanted
                {
                    return Err(segment.missing_batches(wanted));
                }
                segment.check_gap(wanted, end)?;
            }
            // A compacted segment may have no batch at or after `from`.
            let Some((base_offset, start)) = start else { continue };
            let mut read = reading.read(start, ReadBounds { upper_bound, ..bounds })?;
            if let Some(slice) = read.slice.as_ref().filter(|_| from < limits.contiguous_from) {
                segment.check_boundary(start + slice.len() as u64, read.next_offset, end)?;
            }
            let (offsets, readable) = (base_offset..read.next_offset, from..upper_bound);
            read.has_sparse_batches = segment.sparse_batches.affect(&offsets, &readable);
            read.extent = read.slice.as_ref().map(|slice| {
                let (whole, positions) = (self.extent_of(segment, end), start..start + slice.len() as u64);
                let known_end = if positions.end == segment.size { whole.known_end } else { base_offset };
                Extent { positions, offsets, readable, known_end, ..whole }
            });
            return Ok(read);
        }
        Ok(nothing)
    }

    /// Returns the aborted transactions that a read-committed consumer must skip between `from` and `to`,
    /// sorted by first offset, the order in which it encounters them.
    ///
    /// # Errors
    /// `Damaged`, `Corrupt`, `Io`.
    pub fn aborted_transactions(&self, from: Offset, to: Offset) -> Result<Vec<AbortedTxn>, StorageError> {
        self.check_outcomes(from, to)?;
        let mut found = self.indexed_transactions(from, to)?;
        // This list is short and usually empty; see `catch_up.rs`.
        let unindexed = self.stored.iter().flat_map(|stored| stored.derived.unindexed());
        found.extend(unindexed.filter(|it| it.last_offset >= from && it.first_offset < to));
        found.sort_unstable_by_key(|aborted| aborted.first_offset);
        Ok(found)
    }

    /// Returns the aborted transactions that are in the transaction indexes.
    pub(super) fn indexed_transactions(
        &self,
        from: Offset,
        to: Offset,
    ) -> Result<Vec<AbortedTxn>, StorageError> {
        let Some(stored) = &self.stored else { return Ok(Vec::new()) };
        let mut found = Vec::new();
        for segment in stored.segments.get(stored.segment_of(from)..).unwrap_or_default() {
            if segment.txn_index.find(from, to, &mut found)? {
                break;
            }
        }
        found.sort_unstable_by_key(|aborted| aborted.first_offset);
        Ok(found)
    }
}

struct Reading<'a> {
    stored: &'a Stored,
    segment: &'a Segment,
    is_active: bool,
    /// The intact part of the segment around the requested offset. Normally all of it.
    positions: Range<u64>,
    /// End offset of that part.
    end: Offset,
}

impl Reading<'_> {
    /// Returns the base offset and position of the first batch that holds or follows `offset`.
    fn start(&self, offset: Offset) -> Result<Option<(Offset, u64)>, StorageError> {
        if self.is_active
            && let Some(found) = self.stored.file.recent().holding(offset)
        {
            return Ok(Some(found));
        }
        Ok(self
            .segment
            .find_within(offset, self.positions.clone())?
            .map(|found| (found.header.base_offset, found.position)))
    }

    fn read(&self, start: u64, bounds: ReadBounds) -> Result<LogRead, StorageError> {
        let (mut end, mut next_offset) = (self.positions.end, self.end);
        if bounds.upper_bound < self.end {
            // The batch that holds the bound is excluded.
            let behind = self.start(bounds.upper_bound)?;
            next_offset = behind.map_or(self.end, |(base_offset, _)| base_offset).min(bounds.upper_bound);
            end = behind.map_or(end, |(_, position)| position);
            // The first batch seems to hold the bound, so the read is empty. Verify that batch: if it has 100 to 109
            // but a damaged header claims 100 to 9999, the reader would wait for the bound to reach 10000.
            if end == start
                && let Some(first) = self.segment.find(bounds.from)?
            {
                self.segment.check_crc(first)?;
            }
        }
        let available_bytes =
            if bounds.upper_bound > self.end { usize::MAX } else { clamp::size(end.saturating_sub(start)) };
        if let Some(last) = bounds.last_wanted.filter(|last| *last < next_offset)
            && let Some((_, position)) = self.start(last.max(bounds.from))?
            && position < end
        {
            (end, next_offset) = self.first_batch(position.max(start))?;
        }
        let limit = start.saturating_add(bounds.max_bytes as u64);
        if end > limit {
            (end, next_offset) = self.cut(start, limit, bounds.from)?;
            if end == start && bounds.min_one_batch {
                (end, next_offset) = self.first_batch(start)?;
            }
        }
        if end <= start {
            return Ok(LogRead::empty(bounds.from, available_bytes));
        }
        if next_offset <= bounds.from {
            // A caller that continues at `next_offset` would never finish.
            let reason =
                format!("the batches from offset {} are followed by offset {next_offset}", bounds.from);
            return Err(StorageError::Corrupt { path: self.segment.path(), position: end, reason });
        }
        let len = clamp::size(end - start);
        let appended =
            self.stored.file.appended().filter(|_| self.is_active && self.stored.file.recent().reach(start));
        let slice = match self.is_active {
            true => self.stored.active_slice(start, len)?,
            false => LogSlice::new(self.segment.file()?, start, len),
        };
        Ok(LogRead { slice: Some(slice.appended(appended)), ..LogRead::empty(next_offset, available_bytes) })
    }

    /// Returns the position and offset of the last batch boundary at or before `limit`.
    fn cut(&self, start: u64, limit: u64, from: Offset) -> Result<(u64, Offset), StorageError> {
        if self.is_active
            && let Some((next_offset, end)) = self.stored.file.recent().before(limit)
        {
            return Ok((end.max(start), next_offset));
        }
        let (end, next_offset) = self.segment.cut(start, limit)?;
        Ok((end, next_offset.unwrap_or(from)))
    }

    fn first_batch(&self, start: u64) -> Result<(u64, Offset), StorageError> {
        if self.is_active
            && self.stored.file.recent().before(start).is_some()
            && let Some((next_offset, end)) = self.stored.file.recent().after(start)
        {
            return Ok((end, next_offset));
        }
        let file = self.segment.file()?;
        let first = self.segment.scan(&*file, start, self.segment.size).next()?;
        Ok(first
            .map_or((start, self.end), |(_, header)| (start + header.size() as u64, header.next_offset())))
    }
}
