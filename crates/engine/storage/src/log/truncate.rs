//! Removes records from the end of a log that diverges from the leader's, and old records from its start.

use model::{Millis, Offset};

use super::{Log, StorageError};
use crate::damage::Damage;
use crate::epoch_cache::LeaderEpochCache;
use crate::fs::serving::run_blocking;
use crate::producer_snapshots::write_snapshot;
use crate::producer_state::ProducerState;
use crate::summary::Digest;

impl Log {
    /// Removes the records from `offset` on, including the whole batch that holds it. Returns the new log end
    /// offset, which lies before any gap at that point. The checkpointed recovery point must not be above
    /// `offset` when this is called; see `ManagedLog::truncate_to`.
    ///
    /// # Errors
    /// `Corrupt`, `Io`. If the cut itself has failed, the log refuses appends until it is reopened.
    pub fn truncate_to(&mut self, offset: Offset) -> Result<Offset, StorageError> {
        self.check_open()?;
        if self.is_tiered_before(offset) {
            return self.truncate_before_start(offset.max(self.earliest_offset()));
        }
        if offset >= self.log_end_offset {
            // Drop an epoch in which this broker led but wrote no record: no other replica knows it.
            let end = self.log_end_offset;
            if self.epochs.truncate_from_end(end) {
                self.store_epochs()?;
            }
            return Ok(end);
        }
        let offset = offset.max(self.log_start_offset);
        let end = self.end_without(offset)?;
        // This can fail on a damaged batch, so it comes first. After the cut, a retry would find nothing to do, and the
        // producer state would still have the removed batches.
        let producers = self.rebuild_producers(end)?;
        self.all_or_fail(|log| {
            // After a kill, recovery replays only the batches after the last snapshot, and would miss a cut of the transaction index.
            log.remove_later_snapshots(&producers)?;
            log.truncate_segments(offset)?;
            log.replace_producers(producers);
            Ok(())
        })?;
        self.log_end_offset = end;
        self.gaps.truncate_to(end);
        self.durability.truncate_to(end);
        self.epochs.truncate_from_end(end);
        self.forget_copies_from(end);
        // The log start offset may lie within the removed batch.
        self.lower_start(end);
        self.stored.iter_mut().try_for_each(|stored| stored.note_truncation(end))?;
        self.store_trimmed_epochs()?;
        // The epochs of deleted records are forgotten, so a batch of an older epoch may follow them. Recovery would reject
        // that within one segment.
        let active = self.stored.as_ref().map(|stored| stored.active());
        if let Some(active) = active.filter(|active| active.size > 0 && end == self.earliest_offset()) {
            self.roll(end, active.created)?;
        }
        self.check();
        Ok(end)
    }

    /// Returns the log end offset that [`Self::truncate_to`] would produce, and the digest of the durable records that would remain.
    ///
    /// # Errors
    /// `Corrupt` if an index is damaged, so that the truncation would fail halfway. `Damaged` if it would also remove damaged records
    /// below `high_watermark`, so that the log would seem complete without them. `Io`.
    pub(crate) fn plan_truncation(
        &self,
        offset: Offset,
        high_watermark: Offset,
    ) -> Result<(Offset, Option<Digest>), StorageError> {
        let is_cut = |it: &&Damage| it.from < offset.min(high_watermark) && offset <= it.to;
        if let Some(damage) = self.damage().iter().find(is_cut).filter(|_| offset < self.log_end_offset) {
            return Err(self.damaged(damage));
        }
        let end = self.end_if_truncated_to(offset)?;
        self.indexed_transactions(end, Offset(i64::MAX))?;
        Ok((end, self.digest(self.log_start_offset..end.min(self.durability.recovery_point()))))
    }

    /// Returns the log end offset that [`Self::truncate_to`] would produce.
    ///
    /// # Errors
    /// `Corrupt`, `Io`.
    pub(crate) fn end_if_truncated_to(&self, offset: Offset) -> Result<Offset, StorageError> {
        let from = offset.max(self.log_start_offset);
        if from >= self.log_end_offset {
            return Ok(offset);
        }
        Ok(self.end_without(from)?.min(offset))
    }

    /// Returns the end offset of the last batch that remains if the batches from `offset` on are removed.
    /// `offset` must not be below the log start offset. The result is not inside a compaction gap after that
    /// batch, because recovery would treat a recovery point there as proof of data loss.
    fn end_without(&self, offset: Offset) -> Result<Offset, StorageError> {
        let Some(stored) = &self.stored else { return Ok(offset) };
        let segment = &stored.segments[stored.segment_of(Offset(offset.0 - 1))];
        let end = segment.end_before(offset)?;
        if end >= self.log_start_offset {
            return Ok(end);
        }
        // The log start offset lies in the gap, where no record counts as missing, or within the first
        // removed batch.
        let first_to_go = segment.find(offset)?.map_or(offset, |found| found.header.base_offset);
        Ok(first_to_go.min(self.log_start_offset))
    }

    fn truncate_segments(&mut self, offset: Offset) -> Result<(), StorageError> {
        let Some(stored) = &mut self.stored else { return Ok(()) };
        stored.file.forget_zeros();
        let segments_before = stored.segments.len();
        // Remove the last segment first, so that a crash midway leaves no gap.
        while stored.segments.len() > 1 && stored.active().base_offset >= offset {
            stored.active().remove()?;
            stored.segments.pop();
        }
        stored.active_mut().truncate_to(offset)?;
        // Sync before anything is appended. A power loss could otherwise leave removed batches behind the new ones.
        let (file, has_removed_segments) = (stored.active().file()?, stored.segments.len() < segments_before);
        run_blocking(|| file.sync_data())
            .map_err(|error| StorageError::io(&stored.active().path(), error))?;
        if has_removed_segments {
            self.sync_dir()?;
        }
        Ok(())
    }

    /// Discards all records and restarts the log at `offset`. The caller must first make that start offset durable, as
    /// `ManagedLog::restart_at` does: recovery discards a log that begins anywhere else.
    ///
    /// # Errors
    /// `Io`. The log must be reopened.
    pub fn truncate_fully_and_start_at(&mut self, offset: Offset, now: Millis) -> Result<(), StorageError> {
        self.check_open()?;
        self.all_or_fail(|log| log.replace_segments_by_empty(offset, None, now))
    }

    /// `producers` is the state at `offset`, if earlier records are in remote storage.
    pub(super) fn replace_segments_by_empty(
        &mut self,
        offset: Offset,
        producers: Option<ProducerState>,
        now: Millis,
    ) -> Result<(), StorageError> {
        let mut had_records = false;
        if let Some(stored) = self.stored.take() {
            for segment in stored.segments.iter().rev() {
                had_records |= segment.size > 0;
                segment.remove()?;
            }
        }
        // A power loss could otherwise keep the new segment and undo the removals, and the old records would return
        // before a gap.
        if had_records {
            self.sync_dir()?;
        }
        self.epochs.replace(LeaderEpochCache::default());
        self.forget_copies_from(Offset(0));
        self.durability.restart_at(offset);
        self.gaps.restart(offset..offset);
        self.lower_start(offset);
        (self.log_start_offset, self.log_end_offset) = (offset, offset);
        self.clear_producers()?;
        // A tiered log's beginning cannot be derived later, so it is durable before the segment exists.
        let producers =
            producers.or_else(|| (self.tiered.is_some() && offset > Offset(0)).then(ProducerState::default));
        if let Some(producers) = &producers {
            let dir = &self.location.dir;
            let failed = |error| StorageError::io(dir, error);
            self.location.fs.create_dir_all(dir).map_err(failed)?;
            run_blocking(|| write_snapshot(&self.location, offset, producers)?.sync_data().map_err(failed))?;
            self.sync_dir()?;
        }
        self.create(offset, now)?;
        if let Some((stored, producers)) = self.stored.as_mut().zip(producers) {
            self.producers = producers;
            stored.derived.set_snapshot_offset(offset);
        }
        self.store_epochs()?;
        // The checkpoint may still list the old records, and a log without segments would look damaged.
        if had_records {
            self.sync_dir()?;
        }
        Ok(())
    }

    fn sync_dir(&self) -> Result<(), StorageError> {
        let dir = &self.location.dir;
        run_blocking(|| self.location.fs.sync_dir(dir)).map_err(|error| StorageError::io(dir, error))
    }

    /// Advances the log start offset to `offset`, unless it is already higher. Returns the log start offset,
    /// which may be in remote storage. `rename_old_segments` removes the segments below it.
    ///
    /// # Errors
    /// `OffsetOutOfRange` if `offset` is past the log's end. After `Io`, the log start offset has been
    /// advanced anyway.
    pub fn delete_records_before(&mut self, offset: Offset) -> Result<Offset, StorageError> {
        self.check_open()?;
        if offset > self.log_end_offset {
            return Err(StorageError::OffsetOutOfRange {
                partition: self.partition.clone(),
                offset,
                log_start_offset: self.log_start_offset,
                log_end_offset: self.log_end_offset,
            });
        }
        if self.raise_start(offset) {
            self.epochs.truncate_from_start(offset);
            self.store_trimmed_epochs()?;
        }
        Ok(self.earliest_offset())
    }

    /// Tolerates a full disk: opening the log trims the epochs again, and the next write stores the checkpoint.
    fn store_trimmed_epochs(&mut self) -> Result<(), StorageError> {
        match self.store_epochs() {
            Err(error) if error.fault().is_transient() => {
                tracing::debug!(partition = %self.partition, %error, "failed to write the leader epoch checkpoint; will retry");
                Ok(())
            }
            stored => stored,
        }
    }
}
