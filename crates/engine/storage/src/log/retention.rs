//! Retention: deletes segments by age, by size, and below the log start offset.
//!
//! ```text
//! too old, or too much ─▶ log start raised ─▶ checkpoint durable ─▶ files renamed to *.deleted ─▶ removed later
//! ```
//!
//! Whole segments are deleted, oldest first, as long as each exceeds a limit and ends at or below the high
//! watermark. An active segment with only deleted records is rolled by the next append or check, on every replica. An open
//! transaction does not protect a segment; its remainder is treated as beginning at the log start offset.

use std::path::PathBuf;

use model::{Millis, Offset};

use super::{Log, StorageError};
use crate::checkpoint::with_suffix;
use crate::fs::remove_if_exists;
use crate::location::{DELETED_SUFFIX, SNAPSHOT_SUFFIX, parse_file_name};
use crate::segment::Segment;

/// Most segments that one call expires or renames. Appends wait for the log's lock meanwhile.
pub(crate) const SEGMENTS_PER_STEP: usize = 64;

/// The number of segments that a retention check expired, by reason.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Expired {
    /// Segments expired by `retention.bytes`.
    pub by_size: u64,
    /// Segments expired by `retention.ms`.
    pub by_time: u64,
    pub bytes: u64,
    /// The check has stopped to verify a segment's age. Release the log's lock, and repeat it.
    pub(crate) is_unfinished: bool,
}

impl Expired {
    #[must_use]
    pub fn segments(&self) -> u64 {
        self.by_size + self.by_time
    }

    pub fn add(&mut self, other: Self) {
        self.by_size += other.by_size;
        self.by_time += other.by_time;
        self.bytes += other.bytes;
        self.is_unfinished |= other.is_unfinished;
    }
}

/// Files that were renamed for deletion and are to be removed after a delay.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PendingDeletion {
    pub segments: u64,
    pub files: Vec<PathBuf>,
    /// `file.delete.delay.ms`
    pub delay_ms: i64,
}

/// The facts about a segment that decide when retention deletes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SegmentExtent {
    pub end_offset: Offset,
    pub size_bytes: u64,
    /// The time from which `retention.ms` counts.
    pub last_written: Millis,
}

/// The time of a retention check.
#[derive(Clone, Copy, Debug)]
pub struct RetentionTime {
    pub now: Millis,
    /// No record counts as old. Limits on size still apply.
    pub pauses_aging: bool,
}

impl RetentionTime {
    /// Returns the time against which a record's age is measured.
    #[must_use]
    pub fn for_ages(self) -> Millis {
        if self.pauses_aging { Millis(0) } else { self.now }
    }
}

impl From<Millis> for RetentionTime {
    fn from(now: Millis) -> Self {
        Self { now, pauses_aging: false }
    }
}

/// Retention limits; -1 means no limit.
#[derive(Clone, Copy, Debug)]
pub(super) struct Limits {
    pub(super) ms: i64,
    pub(super) bytes: i64,
    /// Segments that end after this offset are kept.
    pub(super) up_to: Offset,
    /// Age also counts from a segment's last append, so that timestamps in the future do not keep it. Only for limits that
    /// delete no record, because the segment is in remote storage.
    pub(super) counts_from_append: bool,
}

/// Returns whether every record in the segment is older than the limit. The time index may have been
/// truncated by Apache Kafka or in a restored backup, so it is verified before records are deleted. Returns `None` after a
/// step of that verification.
fn is_older(segment: &mut Segment, now: Millis, limits: Limits) -> Result<Option<bool>, StorageError> {
    let is_older = |written: Millis| now.0.saturating_sub(written.0) > limits.ms;
    if limits.counts_from_append && is_older(segment.modified()?) {
        return Ok(Some(true));
    }
    if !is_older(segment.last_written()?) {
        return Ok(Some(false));
    }
    // Damaged records may be newer than the intact ones, and other replicas would delete their copies too.
    if !segment.damage.is_empty() && !is_older(segment.modified()?) {
        return Ok(Some(false));
    }
    if segment.is_max_timestamp_verified() {
        Ok(Some(true))
    } else {
        segment.step_max_timestamp().map(|_| None)
    }
}

impl Log {
    /// Advances the log start offset past the segments that exceed `retention.ms` or `retention.bytes`, or a few dozen of them.
    /// Nothing at or above `high_watermark` is deleted. `rename_old_segments` later removes the files.
    ///
    /// # Errors
    /// `Io`, `Corrupt`: the log's start may not have been raised.
    pub fn enforce_retention(
        &mut self,
        high_watermark: Offset,
        now: Millis,
    ) -> Result<Expired, StorageError> {
        let mut expired = Expired::default();
        loop {
            expired.add(self.enforce_retention_as(Some(Offset(i64::MAX)), high_watermark, now.into())?);
            if !std::mem::take(&mut expired.is_unfinished) {
                return Ok(expired);
            }
        }
    }

    /// One step of [`Self::enforce_retention`], short enough for the log's lock. Only a leader may advance the log start offset; a
    /// follower removes what the leader has deleted. `held_from` is `None` for a follower. A leader keeps the records from that offset on,
    /// unless the disk is nearly full.
    pub(crate) fn enforce_retention_as(
        &mut self,
        held_from: Option<Offset>,
        high_watermark: Offset,
        time: RetentionTime,
    ) -> Result<Expired, StorageError> {
        if self.is_closed {
            return Ok(Expired::default());
        }
        let mut expired = self.enforce_local_retention(high_watermark, time.for_ages())?;
        if let Some(held_from) = held_from.filter(|_| self.config.cleanup_policy.delete) {
            expired.add(self.delete_expired(held_from, high_watermark, time)?);
        }
        if self.is_active_segment_deleted() && self.may_roll() {
            self.roll(self.log_end_offset, time.now)?;
        }
        Ok(expired)
    }

    /// Returns the next few dozen segments that end after `offset`.
    ///
    /// # Errors
    /// `Io`, `Corrupt`.
    pub fn segments_after(&mut self, offset: Offset) -> Result<Vec<SegmentExtent>, StorageError> {
        let mut extents = Vec::new();
        let Some(stored) = &mut self.stored else { return Ok(extents) };
        let first = stored.segment_of(offset.max(self.log_start_offset));
        for index in (first..stored.segments.len()).take(SEGMENTS_PER_STEP) {
            let end_offset = stored.end_of(index, self.log_end_offset);
            if let Some(segment) = stored.segments.get_mut(index).filter(|_| end_offset > offset) {
                let last_written = segment.last_written()?;
                extents.push(SegmentExtent { end_offset, size_bytes: segment.size, last_written });
            }
        }
        Ok(extents)
    }

    /// Returns whether the active segment has batches, and all are deleted. Only a sealed segment can be removed.
    pub(super) fn is_active_segment_deleted(&self) -> bool {
        self.log_start_offset == self.log_end_offset
            && self.stored.as_ref().is_some_and(|stored| stored.active().size > 0)
    }

    fn delete_expired(
        &mut self,
        held_from: Offset,
        high_watermark: Offset,
        RetentionTime { now, pauses_aging }: RetentionTime,
    ) -> Result<Expired, StorageError> {
        // Earlier records exist only in remote storage and may have newer timestamps, so time-based retention
        // is left to the code that tracks them.
        let has_earlier = self.earliest_offset() < self.log_start_offset;
        let retention_ms = if has_earlier || pauses_aging { -1 } else { self.config.retention_ms };
        let retention_bytes = self.config.retention_bytes;
        let limits = Limits {
            ms: retention_ms,
            bytes: retention_bytes,
            up_to: Offset(i64::MAX),
            counts_from_append: false,
        };
        let (mut expired, mut new_start) = self.expired(limits, high_watermark, now)?;
        let is_held = held_from < new_start && !self.is_disk_nearly_full();
        if expired.segments() > 0
            && let up_to = self.releasable(if is_held { held_from } else { new_start }, now)
            && up_to < new_start
        {
            (expired, new_start) = self.expired(Limits { up_to, ..limits }, high_watermark, now)?;
        }
        if expired.segments() == 0 {
            return Ok(expired);
        }
        self.delete_records_before(new_start)?;
        tracing::info!(
            partition = %self.partition,
            log_start_offset = new_start.0,
            by_time = expired.by_time,
            by_size = expired.by_size,
            bytes = expired.bytes,
            "segments deleted"
        );
        Ok(expired)
    }

    /// Counts the leading segments that exceed a limit, and returns their end offset too.
    pub(super) fn expired(
        &mut self,
        limits: Limits,
        high_watermark: Offset,
        now: Millis,
    ) -> Result<(Expired, Offset), StorageError> {
        let (mut expired, mut new_start) = (Expired::default(), self.log_start_offset);
        let (retention_ms, end) = (limits.ms, self.log_end_offset);
        let mut excess = self.excess_bytes(limits.bytes, high_watermark)?;
        let Some(stored) = &mut self.stored else { return Ok((expired, new_start)) };
        for index in (stored.segment_of(self.log_start_offset)..stored.segments.len()).take(SEGMENTS_PER_STEP)
        {
            let segment_end = stored.end_of(index, end);
            let is_active = index + 1 == stored.segments.len();
            let Some(segment) = stored.segments.get_mut(index) else { break };
            if segment_end > high_watermark.min(limits.up_to) || is_active && segment.size == 0 {
                break;
            }
            if excess.is_some_and(|excess| excess >= segment.size) {
                expired.by_size += 1;
            } else if retention_ms < 0 {
                break;
            } else {
                match is_older(segment, now, limits)? {
                    Some(true) => expired.by_time += 1,
                    Some(false) => break,
                    None => {
                        return Ok((
                            Expired { is_unfinished: true, ..Expired::default() },
                            self.log_start_offset,
                        ));
                    }
                }
            }
            excess = excess.map(|excess| excess.saturating_sub(segment.size));
            expired.bytes += segment.size;
            new_start = segment_end;
        }
        Ok((expired, new_start))
    }

    /// Returns the number of bytes over the limit, or `None` if there is no limit or it is not reached.
    /// Uncommitted records do not count: the next leader may truncate them, and older records would have been
    /// deleted needlessly.
    fn excess_bytes(&self, limit: i64, high_watermark: Offset) -> Result<Option<u64>, StorageError> {
        let Ok(limit) = u64::try_from(limit) else { return Ok(None) };
        match self.size_bytes().checked_sub(limit) {
            Some(excess) if high_watermark < self.log_end_offset => {
                Ok(excess.checked_sub(self.bytes_from(high_watermark)?))
            }
            excess => Ok(excess),
        }
    }

    /// Returns the size of the batches from the one that holds `offset` to the end of the log.
    pub(super) fn bytes_from(&self, offset: Offset) -> Result<u64, StorageError> {
        let Some(stored) = &self.stored else { return Ok(0) };
        let mut segments = stored.segments.iter().skip(stored.segment_of(offset.max(self.log_start_offset)));
        let Some(first) = segments.next() else { return Ok(0) };
        let position = first.find(offset)?.map_or(first.size, |found| found.position);
        Ok(first.size - position + segments.map(|segment| segment.size).sum::<u64>())
    }

    /// Like `rename_old_segments`, but deletes the files immediately. Returns the number of segments
    /// deleted.
    ///
    /// # Errors
    /// `Io`. Some segments remain until the next call.
    pub fn remove_old_segments(&mut self, checkpointed: Offset) -> Result<u64, StorageError> {
        let mut removed = 0;
        loop {
            let gone = self.rename_old_segments(checkpointed)?;
            for path in &gone.files {
                remove_if_exists(&*self.location.fs, path).map_err(|error| StorageError::io(path, error))?;
            }
            removed += gone.segments;
            if gone.segments < SEGMENTS_PER_STEP as u64 {
                return Ok(removed);
            }
        }
    }

    /// Renames for deletion the files of segments that lie entirely below the log start offset, including
    /// their producer snapshots. `checkpointed` is the durably checkpointed log start offset. Segments that
    /// it still covers are kept, or after a crash the log would appear to have lost its beginning. One call renames a few dozen
    /// segments at most.
    ///
    /// # Errors
    /// `Io`. Some segments remain until the next call.
    pub fn rename_old_segments(&mut self, checkpointed: Offset) -> Result<PendingDeletion, StorageError> {
        let mut gone =
            PendingDeletion { delay_ms: self.config.file_delete_delay_ms, ..PendingDeletion::default() };
        let Some(stored) = &mut self.stored else { return Ok(gone) };
        let old = stored.segment_of(self.log_start_offset.min(checkpointed));
        let renamed = stored.segments.iter().take(old.min(SEGMENTS_PER_STEP)).try_for_each(|segment| {
            gone.files.extend(segment.rename_for_deletion()?);
            gone.segments += 1;
            let snapshot = self.location.path(segment.base_offset, SNAPSHOT_SUFFIX);
            let to = with_suffix(&snapshot, DELETED_SUFFIX);
            // Failures are left to `rename_old_snapshots`.
            gone.files.extend(self.location.fs.rename(&snapshot, &to).is_ok().then_some(to));
            Ok::<_, StorageError>(())
        });
        if gone.segments > 0 {
            stored.segments.drain(..gone.segments as usize);
            stored.unsynced.dir(self.log_end_offset);
        }
        renamed?;
        if (1..=SEGMENTS_PER_STEP).contains(&old) {
            self.rename_old_snapshots(&mut gone.files)?;
        }
        Ok(gone)
    }

    /// Renames for deletion the producer snapshots before the first segment. They are useless, since replay
    /// begins at the log's start.
    fn rename_old_snapshots(&self, files: &mut Vec<PathBuf>) -> Result<(), StorageError> {
        let Some(first) = self.stored.as_ref().and_then(|stored| stored.segments.first()) else {
            return Ok(());
        };
        let (fs, dir) = (&*self.location.fs, &self.location.dir);
        for name in fs.read_dir(dir).map_err(|error| StorageError::io(dir, error))? {
            let is_old = parse_file_name(&name)
                .is_some_and(|(offset, suffix)| suffix == SNAPSHOT_SUFFIX && offset < first.base_offset);
            if is_old {
                let (from, to) = (dir.join(&name), dir.join(name + DELETED_SUFFIX));
                fs.rename(&from, &to).map_err(|error| StorageError::io(&from, error))?;
                files.push(to);
            }
        }
        Ok(())
    }
}
