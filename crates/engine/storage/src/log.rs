//! One partition's log.
//!
//! ```text
//! log_start_offset, recovery_point ≤ durable_end ≤ log_end_offset
//!        │                 │               │             └ offset of the next record
//!        │                 │               └ everything below is durable: what is missing in the files is in the journal
//!        │                 └ everything below is durable in the log's own files
//!        └ the first record on this disk
//! ```
//!
//! With tiered storage, the log as a whole may begin earlier; see `tiered.rs`.
//!
//! A log without records exists only in memory: its directory and files are created by the first append.
//! Writes are not durable until the files named by `flush_handle` have been synced and `mark_flushed` has
//! been called. Only one flush may be in progress at a time.
//!
//! State lives in types with private fields, each with its own truncation and invariants: `durability`, `epochs` and `crate::gaps` in
//! every log, and the parts of `stored` in one that has files. The other modules are operations on a [`Log`].

mod active_file;
mod append;
mod append_error;
mod backlog;
mod catch_up;
mod cleaning;
mod copies;
mod damaged;
mod deep_check;
mod derived;
mod due;
mod durability;
mod epochs;
mod flushing;
mod hold;
mod journaled;
mod lost_markers;
mod open;
mod outcomes;
mod producers;
mod read;
mod removed_files;
pub(crate) mod retention;
mod stored;
mod summary;
mod tails;
mod tiered;
mod timestamps;
mod transactions;
mod truncate;
mod trusted;
mod unsynced;

use std::sync::Arc;

pub use log_config::{
    CleanupPolicy, Hold, LogConfig, SchemaValidation, SubjectStrategy, TieredConfig, Writers,
};
use model::{LeaderEpoch, Millis, Offset, TopicPartition, Uuid};

use crate::epoch_cache::LeaderEpochCache;
pub use crate::error::StorageError;
use crate::fs::Fs;
use crate::gaps::{GapLimits, Gaps};
use crate::location::LogLocation;
use crate::producer_state::ProducerState;
pub use crate::reader::{LogRead, LogSlice};
pub use crate::recovery::{MissingRecords, OpenHint, RecoveryReport};
use crate::shared_config::{ConfigView, SharedConfig};
pub use append::AppendInfo;
pub use append_error::AppendError;
pub use cleaning::Candidate;
pub(crate) use cleaning::{
    Changed as CleaningChanged, CleaningPlan, LastOfProducer, SealedFile, SegmentShape,
};
pub use copies::{CopiedBatches, InvalidCopy};
pub use deep_check::set_deep_checks;
pub use due::{DueWork, Obstacle};
use durability::Durability;
use epochs::Epochs;
pub use read::ReadBounds;
pub use retention::{Expired, PendingDeletion, RetentionTime, SegmentExtent};
use stored::Stored;
use tiered::Tiered;
pub use tiered::{SegmentToCopy, TieredStart};
pub use timestamps::{TimeLookup, TimestampOffset, first_record_at};
pub use trusted::TRUST_MS;
use trusted::TrustedOffsets;

/// A partition's log.
#[derive(Debug)]
pub struct Log {
    location: Arc<LogLocation>,
    partition: TopicPartition,
    topic_id: Uuid,
    config: ConfigView,
    /// Offset of the first record on local disk.
    log_start_offset: Offset,
    log_end_offset: Offset,
    durability: Durability,
    gaps: Gaps,
    epochs: Epochs,
    producers: ProducerState,
    trusted: TrustedOffsets,
    /// `None` before the first append.
    stored: Option<Box<Stored>>,
    /// A truncation or compaction failed halfway, so the files no longer match the in-memory state.
    failed: bool,
    /// See [`Log::refuse_changes`].
    is_closed: bool,
    /// See [`Log::side_files_are_hints`].
    side_files_are_hints: bool,
    /// See [`Log::never_pad`].
    may_pad: bool,
    /// Whether the checkpoints have an entry for the log. Without one, a power loss could drop some of its
    /// files with no evidence that they existed, so the log does not roll a second segment until the first is
    /// flushed. See [`Log::awaits_checkpoint`].
    is_checkpointed: bool,
    /// Tiered storage state, if segments are copied to remote storage.
    tiered: Option<Tiered>,
    /// The offset that a deletion first had to wait for, and since when. See [`Log::releasable`].
    held: Option<(Offset, Millis)>,
}

impl Log {
    #[must_use]
    pub fn partition(&self) -> &TopicPartition {
        &self.partition
    }

    #[must_use]
    pub fn topic_id(&self) -> Uuid {
        self.topic_id
    }

    pub(crate) fn fs(&self) -> Arc<dyn Fs> {
        Arc::clone(&self.location.fs)
    }

    #[must_use]
    pub fn config(&self) -> &LogConfig {
        &self.config
    }

    /// Stops syncing the topic ID file and the epoch checkpoint. For logs whose owner knows the topic and
    /// opens them with a recovery point of 0, which scans all batches, so these files need not survive a
    /// crash.
    pub fn side_files_are_hints(&mut self) {
        self.side_files_are_hints = true;
    }

    /// Records whether the checkpoints have an entry for this log. Until they do, it rolls only if it is
    /// fully flushed or its segment has reached the format's limits.
    pub(crate) fn set_checkpointed(&mut self, is_checkpointed: bool) {
        self.is_checkpointed = is_checkpointed;
    }

    pub(crate) fn is_checkpointed(&self) -> bool {
        self.is_checkpointed
    }

    /// Makes appends, rolls, truncations and deletions fail from here on, and ends retention. After a clean shutdown, recovery trusts every byte of the files.
    pub(crate) fn refuse_changes(&mut self) {
        self.is_closed = true;
    }

    /// Returns whether a change has failed halfway, so that the files do not match the state in memory.
    pub(crate) fn has_failed(&self) -> bool {
        self.failed
    }

    /// Runs a change of several steps. The log counts as failed unless all of them succeed.
    fn all_or_fail<T>(
        &mut self,
        change: impl FnOnce(&mut Self) -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        let failed_before = std::mem::replace(&mut self.failed, true);
        let result = change(self)?;
        self.failed = failed_before;
        Ok(result)
    }

    fn check_open(&self) -> Result<(), StorageError> {
        if self.is_closed { Err(StorageError::Closed { partition: self.partition.clone() }) } else { Ok(()) }
    }

    /// Makes the log follow other settings.
    pub fn update_config(&mut self, config: impl Into<SharedConfig>) {
        self.config = config.into().view();
        self.follow_tiered_config();
    }

    /// Applies a change of the shared settings. [`ManagedLog::lock`](crate::ManagedLog::lock) calls this.
    #[inline]
    pub(crate) fn refresh_config(&mut self) {
        if self.config.refresh() {
            self.follow_tiered_config();
        }
    }

    /// Returns the offset of the first record on local disk. Remote storage may hold earlier ones; see
    /// [`Log::earliest_offset`].
    #[must_use]
    pub fn log_start_offset(&self) -> Offset {
        self.log_start_offset
    }

    #[must_use]
    pub fn log_end_offset(&self) -> Offset {
        self.log_end_offset
    }

    /// Returns the offset below which all records are durable in the log's own files.
    #[must_use]
    pub fn recovery_point(&self) -> Offset {
        self.durability.recovery_point()
    }

    /// Returns the offset below which all records are durable. Records after an offset gap also need a
    /// checkpoint, which [`ManagedLog`](crate::ManagedLog) writes.
    #[must_use]
    pub fn durable_end(&self) -> Offset {
        let end = self.durability.end();
        self.gaps.pending().map_or(end, |gaps| gaps.from.min(end))
    }

    /// Returns the offsets from which a gap is damage.
    pub(crate) fn gap_limits(&self) -> GapLimits {
        self.gaps.limits(self.log_start_offset)
    }

    pub(crate) fn gaps_mut(&mut self) -> &mut Gaps {
        &mut self.gaps
    }

    /// Disables padding. For a log without a log manager, whose padding would never be trimmed.
    pub fn never_pad(&mut self) {
        self.may_pad = false;
    }

    /// Returns the total size of the segments from the log start offset on, excluding indexes.
    #[must_use]
    pub fn size_bytes(&self) -> u64 {
        let Some(stored) = &self.stored else { return 0 };
        stored
            .segments
            .iter()
            .skip(stored.segment_of(self.log_start_offset))
            .map(|segment| segment.size)
            .sum()
    }

    #[must_use]
    pub fn segment_count(&self) -> usize {
        self.stored.as_ref().map_or(0, |stored| stored.segments.len())
    }

    /// Returns the latest known leader epoch.
    #[must_use]
    pub fn latest_epoch(&self) -> Option<LeaderEpoch> {
        self.epochs.latest()
    }

    #[must_use]
    pub fn epoch_for_offset(&self, offset: Offset) -> Option<LeaderEpoch> {
        self.epochs.epoch_for_offset(offset)
    }

    /// Returns the largest epoch at or below `epoch` and its end offset, or (-1, -1) if `epoch` is above all
    /// known epochs.
    #[must_use]
    pub fn end_offset_for_epoch(&self, epoch: LeaderEpoch) -> (LeaderEpoch, Offset) {
        self.epochs.end_offset_for(epoch, self.log_end_offset)
    }

    #[must_use]
    pub fn epochs(&self) -> &LeaderEpochCache {
        &self.epochs
    }

    /// Records that leader epoch `epoch` starts at the log end offset.
    pub fn assign_epoch_start(&mut self, epoch: LeaderEpoch) {
        self.epochs.assign(epoch, self.log_end_offset);
    }

    /// Gives this complete copy of `original` the same log start offset, `contiguous_from` and leader epochs.
    ///
    /// The copied batches do not show all epochs. One may have no records, or may have begun at 120 although compaction
    /// has removed its batches before 150.
    pub(crate) fn adopt_history(&mut self, original: &Self) {
        self.log_start_offset = self.log_start_offset.max(original.log_start_offset).min(self.log_end_offset);
        self.gaps.allow_gaps(original.gap_limits().contiguous_from);
        // An original that has lost its first segment meanwhile may know fewer epochs than the copy.
        let mut epochs: LeaderEpochCache = self.epochs.clone();
        let known_from = original.epochs.entries().first().map_or(Offset(0), |first| first.start_offset);
        epochs.truncate_from_end(known_from);
        original.epochs.entries().iter().for_each(|entry| _ = epochs.assign(entry.epoch, entry.start_offset));
        epochs.truncate_from_start(original.earliest_offset());
        self.epochs.replace(epochs);
    }

    /// Takes over from the log that this one has replaced: its start, its tiering state, and its producers, which may include those of
    /// deleted records. [`Self::adopt_history`] has passed on the rest through the files.
    ///
    /// # Errors
    /// The producer state could not be written to disk. It is still correct in memory.
    pub(crate) fn inherit_from(&mut self, before: Self) -> Result<(), StorageError> {
        self.log_start_offset = self.log_start_offset.max(before.log_start_offset).min(self.log_end_offset);
        (self.producers, self.tiered) = (before.producers, before.tiered);
        let follows_remote = self.earliest_offset() < self.log_start_offset;
        match &mut self.stored {
            // That snapshot is the log's beginning, and rewriting it is not atomic.
            Some(_) if follows_remote && self.log_start_offset == self.log_end_offset => {}
            Some(stored) => stored.derived.set_snapshot_offset(Offset::NONE),
            // There were no files.
            None => self.epochs = before.epochs,
        }
        self.check();
        self.store_snapshot(self.log_end_offset)?;
        // The checkpoint already counts the log as synced up to its end, so recovery would trust these files.
        self.sync_files()
    }

    /// # Panics
    /// If the offsets are out of order, which indicates a bug in this module.
    pub fn check(&self) {
        let end = self.log_end_offset;
        assert!(self.log_start_offset <= end, "start {}, end {end}", self.log_start_offset);
        self.durability.check(end);
        self.gaps.check(end);
        if let Some(stored) = &self.stored {
            stored.check(end);
        }
        self.maybe_check_deeply();
    }
}

#[cfg(test)]
pub(crate) mod tests;
