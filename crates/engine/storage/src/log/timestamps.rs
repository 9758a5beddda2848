//! Finding records by timestamp.
//!
//! ```text
//! step, under the log's lock:  skip older segments ─▶ locate a slice        accept the match ─▶ done
//!                                      ▲                    ▼                      ▲
//! search, without it:                  └─── no match ─── read and verify its batches
//! ```
//!
//! A step reads little, and of one segment only. The progress is an offset, so segments may be compacted or deleted between steps.
//! After a truncation the lookup starts again.

mod search;

use std::sync::Arc;
use std::task::Poll;

use model::Offset;

use super::{Log, StorageError};
use crate::segment::Segment;
use crate::time_index::MaxTimestamp;
use search::{Outcome, Search};
pub use search::{TimestampOffset, first_record_at};

/// A lookup in progress. Alternate [`Self::step`] and [`Self::search`] until the step is ready.
#[derive(Debug)]
pub struct TimeLookup {
    /// `None` stands for the log's largest timestamp.
    timestamp: Option<i64>,
    progress: Option<Progress>,
}

#[derive(Debug)]
struct Progress {
    /// The number of the log's truncations at the first step.
    truncations: u64,
    /// The log start offset at the latest step.
    log_start_offset: Offset,
    /// No earlier record matches.
    from: Offset,
    /// No search begins here or later, so that appends cannot prolong the lookup.
    end: Offset,
    /// The log's largest timestamp, if that is wanted and known.
    largest: Option<MaxTimestamp>,
    search: Option<Search>,
    outcome: Option<Result<Outcome, StorageError>>,
}

type Step = Result<Poll<Option<TimestampOffset>>, StorageError>;

impl TimeLookup {
    /// Looks for the first record whose timestamp is at least `timestamp`. Timestamps need not increase with offsets.
    #[must_use]
    pub fn at_or_after(timestamp: i64) -> Self {
        Self { timestamp: Some(timestamp), progress: None }
    }

    /// Looks for the first record with the largest timestamp. If compaction has emptied its batch, finds the batch's last offset.
    #[must_use]
    pub fn of_max_timestamp() -> Self {
        Self { timestamp: None, progress: None }
    }

    /// Returns the offset from which the result covers the log. Earlier records may be in remote storage.
    #[must_use]
    pub fn log_start_offset(&self) -> Offset {
        self.progress.as_ref().map_or(Offset::ZERO, |it| it.log_start_offset)
    }

    /// Continues the lookup with a bounded number of reads. A record at or after `upper_bound` counts as none.
    ///
    /// # Errors
    /// `Damaged` if the record may be a damaged one; `Corrupt`, `Io`, also from the preceding search.
    pub fn step(&mut self, log: &mut Log, upper_bound: Offset) -> Step {
        let Log { log_start_offset, log_end_offset: end, .. } = *log;
        let truncations = log.durability.truncations();
        // A deletion may have removed the record with the largest timestamp.
        self.progress.take_if(|it| {
            it.truncations != truncations
                || it.end > end
                || it.largest.is_some() && it.log_start_offset != log_start_offset
        });
        let progress = self.progress.get_or_insert(Progress {
            truncations,
            log_start_offset,
            from: log_start_offset,
            end,
            largest: None,
            search: None,
            outcome: None,
        });
        (progress.log_start_offset, progress.from) = (log_start_offset, progress.from.max(log_start_offset));
        let step = match self.timestamp {
            Some(timestamp) => progress.find(log, timestamp)?,
            None => progress.find_largest(log)?,
        };
        let Poll::Ready(found) = step else { return Ok(Poll::Pending) };
        log.check_intact_below(found.map_or(upper_bound, |it| it.offset))?;
        Ok(Poll::Ready(found.filter(|it| it.offset < upper_bound)))
    }

    /// Reads the batches that the last step has located, which can be a whole segment. Call this without any lock.
    pub fn search(&mut self) {
        if let Some(progress) = &mut self.progress {
            progress.outcome = progress.search.take().map(|search| search.run());
        }
    }

    fn finish(mut self, log: &mut Log, upper_bound: Offset) -> Result<Option<TimestampOffset>, StorageError> {
        loop {
            match self.step(log, upper_bound)? {
                Poll::Ready(found) => return Ok(found),
                Poll::Pending => self.search(),
            }
        }
    }
}

impl Progress {
    fn find(&mut self, log: &mut Log, timestamp: i64) -> Step {
        match self.outcome.take().transpose()? {
            Some(Outcome::Found(found)) if found.offset >= self.from => {
                // No checksum covers the batch's own epoch.
                let leader_epoch = log.epoch_for_offset(found.offset).unwrap_or(found.leader_epoch);
                return Ok(Poll::Ready(Some(TimestampOffset { leader_epoch, ..found })));
            }
            Some(Outcome::NoneBelow(end)) => self.from = self.from.max(end),
            // A match that has been deleted meanwhile does not count.
            Some(Outcome::Found(_)) | None => {}
        }
        if self.skip_segments(log, |max| max < timestamp)?.is_pending() {
            return Ok(Poll::Pending);
        }
        if self.from < self.end {
            self.search = log.locate_search(self.from, timestamp)?;
        }
        Ok(if self.search.is_some() { Poll::Pending } else { Poll::Ready(None) })
    }

    fn find_largest(&mut self, log: &mut Log) -> Step {
        log.check_intact_below(log.log_end_offset)?;
        if self.largest.is_none() {
            if self.skip_segments(log, |_| true)?.is_pending() {
                return Ok(Poll::Pending);
            }
            self.narrow_to_largest(log)?;
        }
        let Some(largest) = self.largest else { return Ok(Poll::Ready(None)) };
        match self.find(log, largest.timestamp)? {
            Poll::Ready(None) => log.emptied_batch_with(largest).map(Poll::Ready),
            step => Ok(step),
        }
    }

    /// Limits the lookup to the first segment with the largest timestamp.
    fn narrow_to_largest(&mut self, log: &Log) -> Result<(), StorageError> {
        let Some(stored) = &log.stored else { return Ok(()) };
        for (index, segment) in
            stored.segments.iter().enumerate().skip(stored.segment_of(log.log_start_offset))
        {
            let max = segment.max_timestamp()?;
            if segment.size > 0 && max.timestamp > self.largest.map_or(-1, |it| it.timestamp) {
                self.from = segment.base_offset.max(log.log_start_offset);
                (self.end, self.largest) = (stored.end_of(index, log.log_end_offset), Some(max));
            }
        }
        Ok(())
    }

    /// Advances past the segments whose largest timestamp `is_skipped`. Returns `Pending` after a step of verifying one.
    fn skip_segments(
        &mut self,
        log: &mut Log,
        is_skipped: impl Fn(i64) -> bool,
    ) -> Result<Poll<()>, StorageError> {
        let limits = log.gap_limits();
        while self.from < self.end
            && let Some(stored) = &mut log.stored
        {
            let index = stored.segment_of(self.from);
            let end = stored.end_of(index, log.log_end_offset);
            let segment = &mut stored.segments[index];
            if !is_skipped(segment.cached_max_timestamp()?) {
                break;
            }
            if !segment.is_skippable() {
                return segment.step_to_skippable(end, limits).map(|()| Poll::Pending);
            }
            self.from = end;
        }
        Ok(Poll::Ready(()))
    }
}

impl Log {
    /// Runs [`TimeLookup::at_or_after`] to its end, which may read whole segments. Only for a log that no other thread waits for.
    ///
    /// # Errors
    /// Same as [`TimeLookup::step`].
    pub fn offset_for_timestamp(
        &mut self,
        timestamp: i64,
        upper_bound: Offset,
    ) -> Result<Option<TimestampOffset>, StorageError> {
        TimeLookup::at_or_after(timestamp).finish(self, upper_bound)
    }

    /// Like [`Self::offset_for_timestamp`], for [`TimeLookup::of_max_timestamp`].
    ///
    /// # Errors
    /// Same as [`TimeLookup::step`].
    pub fn offset_of_max_timestamp(&mut self) -> Result<Option<TimestampOffset>, StorageError> {
        TimeLookup::of_max_timestamp().finish(self, self.log_end_offset)
    }

    /// Returns `Damaged` if a search up to `end` has skipped damaged records, which can have any timestamp.
    fn check_intact_below(&self, end: Offset) -> Result<(), StorageError> {
        self.damage().first().filter(|it| it.from < end).map_or(Ok(()), |it| Err(self.damaged(it)))
    }

    fn segment_holding(&self, offset: Offset) -> Option<&Segment> {
        self.stored.as_ref().and_then(|stored| stored.segments.get(stored.segment_of(offset)))
    }

    /// Locates the batches from `from` to the end of their segment, except those that the time index rules out.
    fn locate_search(&self, from: Offset, timestamp: i64) -> Result<Option<Search>, StorageError> {
        let Some(segment) = self.segment_holding(from) else { return Ok(None) };
        let entry = segment
            .time_index
            .entry_before(timestamp)
            .map_err(|error| StorageError::io(&segment.path(), error))?;
        let indexed = entry.map(|entry| segment.batch_with(entry)).transpose()?.flatten();
        let from = indexed.map_or(from, |batch| from.max(batch.header.base_offset));
        indexed.map_or(Ok(()), |batch| self.check_base_offset(segment, batch))?;
        // A read tells a gap that compaction has left from a damaged offset.
        let read = self.read(from, self.log_end_offset, usize::MAX, true)?;
        let Some((slice, extent)) = read.slice.zip(read.extent) else { return Ok(None) };
        // The offset of a recent batch comes from memory, and the search compares the header with it.
        let is_recent = self.stored.as_ref().is_some_and(|it| it.file.recent().holding(from).is_some());
        if !is_recent {
            self.check_first_batch(&extent)?;
        }
        Ok(Some(Search { location: Arc::clone(&self.location), slice, extent, from, timestamp }))
    }

    /// Returns the last offset of the batch that `max` names, if compaction has emptied it.
    fn emptied_batch_with(&self, max: MaxTimestamp) -> Result<Option<TimestampOffset>, StorageError> {
        let Some(segment) = self.segment_holding(max.offset) else { return Ok(None) };
        let Some(batch) = segment.batch_with(max)? else { return Ok(None) };
        self.check_base_offset(segment, batch)?;
        let (offset, leader_epoch) = (batch.header.last_offset(), batch.header.partition_leader_epoch);
        let is_emptied = batch.header.records_count == 0 && offset >= self.log_start_offset;
        Ok(is_emptied.then_some(TimestampOffset { offset, timestamp: max.timestamp, leader_epoch }))
    }
}
