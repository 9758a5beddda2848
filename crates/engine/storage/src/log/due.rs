//! Determines since when background work on a log has been due, whether or not anything has tried to do it.
//!
//! The times come from the files and the records, so a restart does not reset them. Where a time is uncertain, the later one counts.

use std::fmt;

use model::{Millis, Offset};

use super::stored::Stored;
use super::tiered::is_due;
use super::{Log, StorageError};

/// Work that should have been done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DueWork {
    pub since: Millis,
    pub obstacle: Option<Obstacle>,
}

/// A state of the log that keeps work from being done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Obstacle {
    Damage,
    Uncommitted(Offset),
    OpenTransaction(Offset),
    FutureTimestamp,
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Damage => f.write_str("the log has damaged records"),
            Self::Uncommitted(offset) => write!(f, "the records from offset {offset} on are not committed"),
            Self::OpenTransaction(offset) => write!(f, "a transaction is open at offset {offset}"),
            Self::FutureTimestamp => f.write_str("the oldest segment has a timestamp in the future"),
        }
    }
}

/// A time, and the index of the segment that the work begins with.
type Due = Option<(Millis, usize)>;

impl Log {
    /// Returns the upload of the segment that holds `from`, if it is due.
    ///
    /// # Errors
    /// `Corrupt`, `Io`.
    pub fn due_upload(
        &mut self,
        from: Offset,
        high_watermark: Offset,
        now: Millis,
    ) -> Result<Option<DueWork>, StorageError> {
        let config = self.config.tiered.filter(|config| !config.is_read_only);
        let (Some(config), Some(stored)) = (config, &mut self.stored) else { return Ok(None) };
        let index = stored.segment_of(from.max(self.log_start_offset));
        let Some(sealed) = stored.sealed_at(index)? else { return Ok(None) };
        let since = if is_due(config, 0, 0) {
            Some(sealed)
        } else {
            let by_age = (config.copy_lag_ms > 0).then(|| after(sealed, config.copy_lag_ms));
            let by_size = stored.filled_at(index + 1, config.copy_lag_bytes)?;
            by_age.into_iter().chain(by_size).min()
        };
        Ok(self.due_work(since.map(|since| (since, index)), high_watermark, now))
    }

    /// Returns the deletion of the oldest local segment, if a leader's retention is due.
    pub(crate) fn due_retention(
        &mut self,
        high_watermark: Offset,
        now: Millis,
    ) -> Result<Option<DueWork>, StorageError> {
        // Retention begins in remote storage.
        let is_local = self.config.cleanup_policy.delete && self.earliest_offset() >= self.log_start_offset;
        let Some(stored) = self.stored.as_mut().filter(|_| is_local) else { return Ok(None) };
        let index = stored.segment_of(self.log_start_offset);
        let by_size = match self.config.retention_bytes {
            0 => stored.sealed_at(index)?,
            bytes => stored.filled_at(index + 1, bytes)?,
        };
        let has_records = self.log_start_offset < self.log_end_offset && self.config.retention_ms >= 0;
        let (mut by_age, mut is_future) = (None, false);
        if let Some(first) = stored.segments.get_mut(index).filter(|_| has_records) {
            let newest = first.last_written()?;
            is_future = newest > now;
            // Records with old timestamps were not due before they arrived.
            if is_future || after(newest, self.config.retention_ms) <= now {
                let appended = first.modified()?;
                let expiry = after(if is_future { appended } else { newest }, self.config.retention_ms);
                by_age = Some(expiry.max(appended));
            }
        }
        let due = by_age.into_iter().chain(by_size).min().map(|since| (self.released_at(since), index));
        let Some(work) = self.due_work(due, high_watermark, now) else { return Ok(None) };
        let obstacle = match work.obstacle {
            // An open transaction does not protect a segment.
            None | Some(Obstacle::OpenTransaction(_)) => {
                (is_future && by_size.is_none()).then_some(Obstacle::FutureTimestamp)
            }
            other => other,
        };
        Ok(Some(DueWork { obstacle, ..work }))
    }

    /// Returns the compaction that `min.cleanable.dirty.ratio` calls for.
    pub(crate) fn due_compaction(
        &mut self,
        cleaned_up_to: Offset,
        high_watermark: Offset,
        now: Millis,
    ) -> Result<Option<DueWork>, StorageError> {
        let is_compacted = self.config.cleanup_policy.compact;
        let Some(stored) = self.stored.as_mut().filter(|_| is_compacted) else { return Ok(None) };
        let first_dirty_offset = cleaned_up_to.max(self.log_start_offset);
        let first = stored.segment_of(first_dirty_offset);
        let clean = stored.segments.iter().take_while(|it| it.base_offset < first_dirty_offset);
        let clean_bytes: u64 = clean.map(|it| it.size).sum();
        let mut dirty_bytes = 0;
        let last = stored.segments.iter().skip(first).position(|segment| {
            dirty_bytes += segment.size;
            dirty_bytes as f64 > (clean_bytes + dirty_bytes) as f64 * self.config.min_cleanable_dirty_ratio
        });
        let Some(last) = last.map(|count| first + count) else { return Ok(None) };
        let since = stored.cleanable_at(first, last, self.config.min_compaction_lag_ms)?;
        Ok(self.due_work(since.map(|since| (self.released_at(since), last)), high_watermark, now))
    }

    /// Returns the removal of values or tombstones that `max.compaction.lag.ms` has promised.
    pub(crate) fn due_erasure(
        &mut self,
        cleaned_up_to: Offset,
        high_watermark: Offset,
        now: Millis,
    ) -> Result<Option<DueWork>, StorageError> {
        let (min_lag_ms, max_lag_ms) = (self.config.min_compaction_lag_ms, self.config.max_compaction_lag_ms);
        let has_deadline = self.config.cleanup_policy.compact && max_lag_ms < i64::MAX;
        let stable_end =
            self.first_unstable_offset(high_watermark).unwrap_or(high_watermark).min(high_watermark);
        let Some(stored) = self.stored.as_mut().filter(|_| has_deadline) else { return Ok(None) };
        let first = stored.segment_of(cleaned_up_to.max(self.log_start_offset));
        let cleanable = stored.cleanable_at(first, first, min_lag_ms)?;
        let mut values = None;
        if let Some(segment) = stored.segments.get_mut(first).filter(|it| it.size > 0) {
            let written = segment.first_timestamp()?.filter(|it| *it > 0 && cleanable.is_some());
            let deadline =
                after(written.map_or(segment.created, |it| segment.created.min(Millis(it))), max_lag_ms);
            values = Some((deadline.max(cleanable.unwrap_or(deadline)), first));
        }
        let retained = stored.tombstones.retained();
        let last_record = (!self.config.erases_last_tombstone).then(|| Offset(stable_end.0 - 1));
        let removable = retained.next_removal(last_record);
        let mut tombstones = None;
        if let Some(last_clean) = first.checked_sub(1).filter(|_| Millis(0) < removable && removable <= now) {
            let deadline = after(after(retained.oldest, max_lag_ms), self.config.delete_retention_ms);
            let cleanable = stored.cleanable_at(last_clean, last_clean, min_lag_ms)?;
            tombstones = cleanable.map(|it| (it.max(deadline).max(removable), last_clean));
        }
        let due = values.into_iter().chain(tombstones).min();
        Ok(self.due_work(due.map(|(since, index)| (self.released_at(since), index)), high_watermark, now))
    }

    /// Adds the time for which a table may hold work back on purpose. A hold without a limit is reported after a day, because the disk
    /// fills and erasure waits.
    fn released_at(&self, due: Millis) -> Millis {
        const DAY_MS: i64 = 24 * 60 * 60 * 1000;
        let hold_ms = self.config.hold.as_ref().filter(|_| self.held.is_some()).map_or(0, |hold| hold.ms);
        after(due, if hold_ms == i64::MAX { DAY_MS } else { hold_ms })
    }

    fn due_work(&mut self, due: Due, high_watermark: Offset, now: Millis) -> Option<DueWork> {
        let (since, index) = due.filter(|(since, _)| *since <= now)?;
        let end = self.stored.as_ref()?.end_of(index, self.log_end_offset);
        let open = self.first_unstable_offset(high_watermark).filter(|first| *first < end);
        let stored = self.stored.as_ref()?;
        let obstacle = if stored.segments.iter().take(index + 1).any(|it| !it.damage.is_empty()) {
            Some(Obstacle::Damage)
        } else if high_watermark < end {
            Some(Obstacle::Uncommitted(high_watermark))
        } else {
            open.map(Obstacle::OpenTransaction)
        };
        Some(DueWork { since, obstacle })
    }
}

impl Stored {
    /// Returns when a segment was sealed, or `None` if it is active.
    fn sealed_at(&mut self, index: usize) -> Result<Option<Millis>, StorageError> {
        let Some([segment, next, ..]) = self.segments.get_mut(index..) else { return Ok(None) };
        // A restart resets `created`.
        let first_record = next.first_timestamp()?.filter(|it| *it >= 0).map_or(next.created, Millis);
        let next_began = next.created.min(next.modified()?).min(first_record);
        Ok(Some(segment.modified()?.max(next_began)))
    }

    /// Returns when the segments from `index` on had reached `bytes`, or `None` if they have not or that is not positive.
    fn filled_at(&self, index: usize, bytes: i64) -> Result<Option<Millis>, StorageError> {
        let Some(mut missing) = u64::try_from(bytes).ok().filter(|it| *it > 0) else { return Ok(None) };
        let last = self.segments.iter().skip(index).find(|segment| {
            missing = missing.saturating_sub(segment.size);
            missing == 0
        });
        last.map(|segment| segment.modified()).transpose()
    }

    /// Returns when the segments from `first` to `last` were all sealed and older than `min.compaction.lag.ms`.
    fn cleanable_at(
        &mut self,
        first: usize,
        last: usize,
        min_lag_ms: i64,
    ) -> Result<Option<Millis>, StorageError> {
        let Some(mut cleanable) = self.sealed_at(last)? else { return Ok(None) };
        for segment in self.segments.iter_mut().take(last + 1).skip(first).filter(|_| min_lag_ms > 0) {
            // The cleaner verifies these first, and reading all their indexes here would hold the lock for too long.
            let newest = if segment.is_max_timestamp_verified() {
                segment.last_written()?
            } else {
                segment.modified()?
            };
            cleanable = cleanable.max(after(newest, min_lag_ms));
        }
        Ok(Some(cleanable))
    }
}

fn after(time: Millis, ms: i64) -> Millis {
    Millis(time.0.saturating_add(ms))
}
