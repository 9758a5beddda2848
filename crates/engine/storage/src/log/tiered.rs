//! Tiered storage (KIP-405) for one log: its overall start offset, how far it has been copied, and which
//! segment to copy next.
//!
//! ```text
//! earliest_offset          log_start_offset         copied_up_to          log_end_offset
//!      │ remote only             │ local and remote      │ local only             │
//!      └─────────────────────────┴───────────────────────┴────────────────────────┘
//! ```
//!
//! `local.retention.*` advances `log_start_offset`: copied segments may be deleted from local disk.
//! `retention.*` and DeleteRecords advance `earliest_offset`, wherever the records are. Leader epochs are
//! kept from `earliest_offset` on, because they identify the remote segments that belong to this log.
//!
//! The local log start offset is not checkpointed. As in Apache Kafka, it is given by the first segment.
//! Segments are therefore deleted one at a time, each durably; see `log_manager/tiered.rs`.

use std::sync::Arc;

use model::{Millis, Offset};

use super::retention::Limits;
use super::{Expired, Log, StorageError, TieredConfig};
use crate::epoch_cache::{EpochStart, LeaderEpochCache};
use crate::extent::Extent;
use crate::fs::read_limit::Exemption;
use crate::fs::{File, Open};
use crate::location::SNAPSHOT_SUFFIX;
use crate::producer_replay::replay;
use crate::producer_snapshots::{load_snapshot_up_to, write_snapshot};
use crate::producer_state::ProducerState;
use crate::producer_state::expiry::Appended;
use crate::txn_index::AbortedTxn;

/// The offsets of a log's records in remote storage.
#[derive(Clone, Copy, Debug)]
pub(super) struct Tiered {
    /// The overall log start offset, unless the local log starts even earlier.
    start: Offset,
    /// All records from the start up to this offset are in remote storage. 0 until remote storage has been
    /// checked.
    copied_up_to: Offset,
}

impl Tiered {
    pub(super) fn beginning_at(start: Offset) -> Self {
        Self { start, copied_up_to: Offset(0) }
    }
}

/// A sealed segment that may be copied. Its file can be read without the log's lock.
#[derive(Debug)]
pub struct SegmentToCopy {
    pub(crate) extent: Extent,
    pub base_offset: Offset,
    /// Base offset of the next segment.
    pub end_offset: Offset,
    /// The time that `retention.ms` applies to: the largest timestamp, or the file's modification time if no
    /// record has one.
    pub last_written: Millis,
    /// All leader epochs from the log's start to the segment's end.
    pub epochs: Vec<EpochStart>,
    /// The segment file, of which `size_bytes` are copied.
    pub file: Arc<dyn File>,
    pub size_bytes: u64,
    pub aborted: Vec<AbortedTxn>,
    /// The producer state at the segment's end.
    pub producer_snapshot: Vec<u8>,
}

/// The state from which a follower starts when the leader has earlier records only in remote storage.
#[derive(Clone, Debug)]
pub struct TieredStart {
    /// Offset of the first record on the leader's disk.
    pub local_log_start_offset: Offset,
    pub log_start_offset: Offset,
    /// The leader epochs before `local_log_start_offset`.
    pub epochs: LeaderEpochCache,
    /// The producer state at `local_log_start_offset`.
    pub producers: ProducerState,
}

impl Log {
    /// Returns the offset of the first record, local or remote. Clients see this as the log start offset.
    #[must_use]
    pub fn earliest_offset(&self) -> Offset {
        self.tiered.map_or(self.log_start_offset, |tiered| tiered.start.min(self.log_start_offset))
    }

    /// Returns the offset up to which the log is in remote storage, or `None` if the log is not tiered.
    #[must_use]
    pub fn copied_up_to(&self) -> Option<Offset> {
        self.tiered.map(|tiered| tiered.copied_up_to)
    }

    /// Sets the offset below which segments may be deleted from local disk. 0 means that remote storage is
    /// empty. If it is empty because all remote segments were deleted, the previous value is kept.
    pub fn set_copied_up_to(&mut self, offset: Offset) {
        let start = self.earliest_offset();
        let Some(tiered) = &mut self.tiered else { return };
        if offset > Offset(0) || tiered.copied_up_to > start {
            tiered.copied_up_to = offset;
        }
    }

    /// Treats the records from `offset` on as not copied, since other records may replace them.
    pub(super) fn forget_copies_from(&mut self, offset: Offset) {
        self.tiered.iter_mut().for_each(|tiered| tiered.copied_up_to = tiered.copied_up_to.min(offset));
    }

    /// Returns whether `offset` is within the log but not on local disk.
    #[must_use]
    pub fn is_in_remote_storage(&self, offset: Offset) -> bool {
        offset < self.log_start_offset && offset >= self.earliest_offset()
    }

    /// Returns whether the log is tiered and `offset` lies below the local log start offset.
    pub(super) fn is_tiered_before(&self, offset: Offset) -> bool {
        self.tiered.is_some() && offset < self.log_start_offset
    }

    /// Restores leader epochs that precede the known ones. A crash may have destroyed the checkpoint, and
    /// they cannot be rebuilt from batches that are no longer on disk. They are needed to identify the remote
    /// segments that belong to the log.
    ///
    /// # Errors
    /// `Io`. The epochs are restored in memory and written later.
    pub fn restore_epochs(&mut self, earlier: &[EpochStart]) -> Result<(), StorageError> {
        let first = self.epochs.entries().first().copied();
        let is_earlier = |it: &&EpochStart| {
            first.is_none_or(|first| it.epoch <= first.epoch && it.start_offset <= first.start_offset)
        };
        let mut epochs = LeaderEpochCache::default();
        for entry in earlier.iter().filter(is_earlier).chain(self.epochs.entries()) {
            epochs.assign(entry.epoch, entry.start_offset);
        }
        epochs.truncate_from_start(self.earliest_offset());
        self.epochs.replace(epochs);
        self.store_epochs()
    }

    /// Updates the state after remote storage was enabled or disabled for the topic.
    pub(super) fn follow_tiered_config(&mut self) {
        match self.config.tiered {
            Some(_) if self.tiered.is_none() => {
                self.tiered = Some(Tiered::beginning_at(self.log_start_offset));
            }
            Some(_) => {}
            None => self.tiered = None,
        }
    }

    /// Advances the overall log start offset to at least `offset`. Returns whether it changed.
    pub(super) fn raise_start(&mut self, offset: Offset) -> bool {
        let is_news = offset > self.earliest_offset();
        self.tiered.iter_mut().for_each(|tiered| tiered.start = tiered.start.max(offset));
        self.log_start_offset = self.log_start_offset.max(offset);
        if is_news {
            self.forget_deleted_transactions();
        }
        is_news
    }

    /// Lowers the log start offset to at most `offset`, after a truncation.
    pub(super) fn lower_start(&mut self, offset: Offset) {
        self.tiered.iter_mut().for_each(|tiered| tiered.start = tiered.start.min(offset));
        self.log_start_offset = self.log_start_offset.min(offset);
    }

    /// Advances the local log start offset past the copied segments that exceed `local.retention.*`. Their
    /// files are removed later. If only the active segment remains and it also exceeds the limits, it is
    /// rolled so that it can be copied.
    pub(super) fn enforce_local_retention(
        &mut self,
        high_watermark: Offset,
        now: Millis,
    ) -> Result<Expired, StorageError> {
        let (Some(tiered), Some(config)) = (self.tiered, self.config.tiered) else {
            return Ok(Expired::default());
        };
        let Some(active) = self.stored.as_ref().map(|stored| stored.active().base_offset) else {
            return Ok(Expired::default());
        };
        if config.is_read_only {
            return Ok(Expired::default());
        }
        let limits = Limits {
            ms: config.local_retention_ms,
            bytes: config.local_retention_bytes,
            up_to: tiered.copied_up_to.min(active),
            counts_from_append: true,
        };
        let (mut expired, new_start) = self.expired(limits, high_watermark, now)?;
        if expired.segments() > 0 {
            self.log_start_offset = new_start;
            tracing::debug!(
                partition = %self.partition,
                local_log_start_offset = new_start.0,
                segments = expired.segments(),
                "deleted the local copies of tiered segments"
            );
        }
        let is_rest = self.log_start_offset >= active && self.active_segment_has_records();
        let limits = Limits { up_to: Offset(i64::MAX), ..limits };
        if is_rest && self.may_roll() {
            let (rest, end) = self.expired(limits, high_watermark, now)?;
            expired.is_unfinished |= rest.is_unfinished;
            if end == self.log_end_offset && !rest.is_unfinished {
                self.roll(end, now)?;
            }
        }
        Ok(expired)
    }

    fn active_segment_has_records(&self) -> bool {
        self.stored.as_ref().is_some_and(|stored| stored.active().size > 0)
    }

    /// Returns whether files remain of segments that local retention has expired.
    pub(crate) fn has_copied_segments(&self) -> bool {
        self.end_of_copied_segment().is_some()
    }

    /// Returns the first segment's end offset if local retention has expired it but its files still exist.
    pub(crate) fn end_of_copied_segment(&self) -> Option<Offset> {
        let stored = self.stored.as_ref().filter(|_| self.tiered.is_some())?;
        let next = stored.segments.get(1)?;
        (next.base_offset <= self.log_start_offset).then_some(next.base_offset)
    }

    /// Takes one short step to verify the age of the segment that [`Self::next_to_copy`] considers. Repeat it until it returns true,
    /// and release the log's lock in between.
    ///
    /// # Errors
    /// `Corrupt`, `Io`.
    pub fn prepare_copy(&mut self, from: Offset) -> Result<bool, StorageError> {
        let Some(stored) = &mut self.stored else { return Ok(true) };
        let index = stored.segment_of(from.max(self.log_start_offset));
        match stored.segments.get_mut(index..) {
            Some([sealed, _, ..]) if sealed.damage.is_empty() => sealed.step_max_timestamp(),
            _ => Ok(true),
        }
    }

    /// Returns the first sealed segment with records at or after `from`, if it may be copied: it can no
    /// longer change, its age is [verified](Self::prepare_copy), and it satisfies `remote.copy.lag.*`.
    ///
    /// # Errors
    /// `Corrupt`, `Io`.
    pub fn next_to_copy(
        &mut self,
        from: Offset,
        last_stable_offset: Offset,
        now: Millis,
    ) -> Result<Option<SegmentToCopy>, StorageError> {
        let Some(config) = self.config.tiered.filter(|config| !config.is_read_only) else { return Ok(None) };
        let from = from.max(self.log_start_offset);
        // Unflushed records may be lost in a power failure and replaced by others.
        let bound = last_stable_offset.min(self.durability.recovery_point());
        let Some(stored) = &mut self.stored else { return Ok(None) };
        let index = stored.segment_of(from);
        let Some(end_offset) = stored.segments.get(index + 1).map(|next| next.base_offset) else {
            return Ok(None);
        };
        let newer_bytes = stored.segments.iter().skip(index + 1).map(|segment| segment.size).sum();
        let Some(segment) =
            stored.segments.get_mut(index).filter(|it| end_offset <= bound && it.damage.is_empty())
        else {
            return Ok(None);
        };
        // Verify the timestamp: remote retention has nothing else to determine the copy's age from.
        if !segment.step_max_timestamp()? {
            return Ok(None);
        }
        let last_written = segment.last_written()?;
        let age_ms = now.0.saturating_sub(last_written.min(segment.modified()?).0);
        if !is_due(config, age_ms, newer_bytes) {
            return Ok(None);
        }
        let (base_offset, size_bytes, file) = (segment.base_offset, segment.size, segment.file()?);
        let aborted = segment.txn_index.load()?;
        let mut epochs = self.epochs.clone();
        epochs.truncate_from_end(end_offset);
        let producer_snapshot = self.producers_at(end_offset)?.encode();
        let Some(extent) = self.segment_at(base_offset).map(|segment| segment.extent) else {
            return Ok(None);
        };
        Ok(Some(SegmentToCopy {
            extent,
            base_offset,
            end_offset,
            last_written,
            epochs: epochs.entries().to_vec(),
            file,
            size_bytes,
            aborted,
            producer_snapshot,
        }))
    }

    /// Returns the producer state as of log end offset `offset`. A snapshot was written there when the
    /// segment was sealed. If it is missing, the state is replayed from an earlier one.
    pub(super) fn producers_at(&self, offset: Offset) -> Result<ProducerState, StorageError> {
        let (from, mut producers) = load_snapshot_up_to(&self.location, offset)?;
        self.check_replay_from(from)?;
        if let Some(stored) = &self.stored {
            Exemption::Rebuilding.run(|| {
                replay(
                    &stored.segments,
                    from,
                    offset,
                    &mut producers,
                    Appended::By(self.producers.last_written()),
                )
            })?;
        }
        Ok(producers)
    }

    /// Returns `LostBeginning` if a replay from the snapshot at `from` would miss a transaction that began in remote storage, and
    /// that is open or aborted.
    pub(super) fn check_replay_from(&self, from: Offset) -> Result<(), StorageError> {
        let first = self.stored.as_ref().and_then(|stored| stored.segments.first());
        let first = first.map(|segment| segment.base_offset);
        let Some(first) = first.filter(|first| from.max(self.earliest_offset()) < *first) else {
            return Ok(());
        };
        let has_open = self.producers.first_undecided_offset().is_some_and(|open| open < first);
        let is_index_lost = !self.knows_all_outcomes();
        if has_open
            || !self.indexed_transactions(first, first)?.is_empty()
            || is_index_lost && self.has_marker()?
        {
            return Err(StorageError::lost_beginning(&self.location, first));
        }
        Ok(())
    }

    /// Returns the base offset of the first segment whose files exist.
    pub(crate) fn first_segment_offset(&self) -> Option<Offset> {
        Some(self.stored.as_ref()?.segments.first()?.base_offset)
    }

    /// Returns whether the local log has a transaction marker. Slow.
    fn has_marker(&self) -> Result<bool, StorageError> {
        let Some(stored) = &self.stored else { return Ok(false) };
        let (mut producers, appended) =
            (ProducerState::default(), Appended::By(self.producers.last_written()));
        Exemption::Rebuilding
            .run(|| replay(&stored.segments, Offset(0), self.log_end_offset, &mut producers, appended))?;
        Ok(producers.entries().any(|it| it.coordinator_epoch >= 0))
    }

    /// Returns the producer snapshot at `offset`, where the local log is about to begin. The caller must sync it. Writes it if it is
    /// missing, unless the batches before it cannot tell the state.
    pub(crate) fn snapshot_for_beginning(
        &self,
        offset: Offset,
    ) -> Result<Option<Arc<dyn File>>, StorageError> {
        let path = self.location.path(offset, SNAPSHOT_SUFFIX);
        if load_snapshot_up_to(&self.location, offset)?.0 == offset {
            let file = self.location.fs.open(&path, Open::Read);
            return file.map(Some).map_err(|error| StorageError::io(&path, error));
        }
        let mut earlier =
            self.stored.iter().flat_map(|it| &it.segments).take_while(|it| it.base_offset < offset);
        let is_intact = earlier.all(|it| it.damage.is_empty() && it.unknown_outcomes.is_none());
        let producers = is_intact.then(|| self.producers_at(offset).ok()).flatten();
        // A full disk must not prevent the deletion that frees it.
        Ok(producers.and_then(|producers| write_snapshot(&self.location, offset, &producers).ok()))
    }

    /// Returns the producer state at the local log start offset, if earlier records are in remote storage.
    ///
    /// # Errors
    /// `Corrupt`, `Io`.
    pub fn producers_of_remote_log(&self) -> Result<Option<ProducerState>, StorageError> {
        let start = self.log_start_offset;
        (self.earliest_offset() < start).then(|| self.producers_at(start)).transpose()
    }

    /// Sets the producer state of an empty log that continues a remote log. Without it, the marker at 105 of a
    /// transaction that began at 90 would get no index entry in a log that starts at 100, and consumers would see
    /// the aborted records.
    ///
    /// # Errors
    /// `Io`.
    pub fn start_with_producers(&mut self, producers: ProducerState) -> Result<(), StorageError> {
        self.producers = producers;
        self.stored.iter_mut().for_each(|stored| stored.derived.set_snapshot_offset(Offset::NONE));
        self.store_snapshot(self.log_end_offset)
    }

    /// Returns the size of the segments that begin at or after `offset`, up to the high watermark.
    ///
    /// # Errors
    /// `Corrupt`, `Io`.
    pub fn committed_bytes_from(&self, offset: Offset, high_watermark: Offset) -> Result<u64, StorageError> {
        let segments = self.stored.iter().flat_map(|stored| &stored.segments);
        let all: u64 =
            segments.filter(|segment| segment.base_offset >= offset).map(|segment| segment.size).sum();
        let is_whole = high_watermark >= self.log_end_offset();
        Ok(all.saturating_sub(if is_whole { 0 } else { self.bytes_from(high_watermark)? }))
    }

    /// Returns the size and number of the sealed segments that have not been copied yet.
    #[must_use]
    pub fn copy_lag(&self) -> (u64, u64) {
        let (Some(tiered), Some(stored)) = (self.tiered, &self.stored) else { return (0, 0) };
        let sealed = stored.segments.windows(2);
        let waiting =
            sealed.filter(|pair| pair[1].base_offset > tiered.copied_up_to.max(self.log_start_offset));
        waiting.fold((0, 0), |(bytes, count), pair| (bytes + pair[0].size, count + 1))
    }

    /// Discards the log and restarts it at the leader's local log start offset, with the leader's epochs and
    /// producer state at that offset.
    ///
    /// # Errors
    /// `Io`. The log must be reopened.
    pub fn restart_after_remote_log(&mut self, start: TieredStart, now: Millis) -> Result<(), StorageError> {
        let at = start.local_log_start_offset;
        self.check_open()?;
        self.all_or_fail(|log| {
            log.replace_segments_by_empty(at, Some(start.producers), now)?;
            log.tiered = Some(Tiered::beginning_at(start.log_start_offset));
            log.epochs.replace(start.epochs);
            log.epochs.truncate_from_start(start.log_start_offset);
            log.epochs.truncate_from_end(at);
            log.store_epochs()
        })
    }

    /// Treats the offsets in remote storage as a gap before the first segment of a log that was just restarted.
    pub(crate) fn note_remote_gap(&mut self) {
        self.gaps.restart(self.earliest_offset()..self.log_start_offset);
    }

    /// Notes the gap again if the process died after [`Self::restart_after_remote_log`], but before the recovery point was raised past it.
    /// Returns whether it did. Without that checkpoint, a power cut would discard whatever is appended next.
    pub(crate) fn resume_restart_after_remote_log(&mut self) -> bool {
        let start = self.log_start_offset;
        let is_unfinished =
            self.earliest_offset().max(self.recovery_point()) < start && start == self.log_end_offset;
        if is_unfinished {
            self.note_remote_gap();
        }
        is_unfinished
    }

    /// Truncates to an offset below the local log start offset, and returns the new log end offset. No local snapshot has the
    /// producers there, so the log restarts without any record. Its leader then supplies the beginning.
    pub(crate) fn truncate_before_start(&mut self, offset: Offset) -> Result<Offset, StorageError> {
        let now = self.stored.as_ref().map_or(Millis(0), |stored| stored.active().created);
        let start = offset.min(self.earliest_offset());
        self.truncate_fully_and_start_at(start, now)?;
        Ok(start)
    }
}

/// Returns whether a segment may be copied, given the age of its last record and the number of bytes after
/// it.
pub(super) fn is_due(config: TieredConfig, age_ms: i64, newer_bytes: u64) -> bool {
    let (lag_ms, lag_bytes) = (config.copy_lag_ms, config.copy_lag_bytes);
    if lag_ms == 0 || lag_bytes == 0 || lag_ms < 0 && lag_bytes < 0 {
        return true;
    }
    lag_ms > 0 && age_ms >= lag_ms || u64::try_from(lag_bytes).is_ok_and(|lag| newer_bytes >= lag)
}
