//! Writes a log's offsets to the checkpoints of its directory.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use model::{Offset, TopicPartition};

use super::ManagedLog;
use crate::error::StorageError;
use crate::log::Log;
use crate::log_manager::log_dir::{CheckpointedLog, LogOffsets};
use crate::summary::Digest;

impl ManagedLog {
    /// Durably checkpoints a recovery point of at least `wanted`. Call this with `structure` held before
    /// removing offsets below it. After a power loss, recovery cannot distinguish a gap after the recovery
    /// point from lost records, and would truncate the log there.
    pub(crate) fn store_recovery_point(&self, wanted: Offset) -> Result<(), StorageError> {
        let Ok((recovery_point, summary)) = self.lock().map(|log| (log.recovery_point(), log.summary()))
        else {
            return Ok(());
        };
        let wanted = wanted.min(recovery_point);
        Ok(self.dir.raise_recovery_point(self.dir.fs(), &self.partition, wanted, recovery_point, summary)?)
    }

    /// Durably checkpoints the log's current offsets.
    ///
    /// # Errors
    /// The disk error.
    pub fn store_offsets(&self) -> Result<(), StorageError> {
        // Prevents a truncation before the offsets are written.
        let _structure = self.structure();
        let Some(offsets) = self.offsets() else { return Ok(()) };
        self.dir.store_offsets_of(self.dir.fs(), &self.partition, &offsets)?;
        self.set_checkpointed();
        Ok(())
    }

    /// Checkpoints a log that the checkpoints do not know yet. Without its entry, a recovery cannot tell a lost segment from a gap.
    pub(crate) fn store_first_offsets(&self) -> Result<(), StorageError> {
        if self.lock().is_ok_and(|log| !log.is_checkpointed()) { self.store_offsets() } else { Ok(()) }
    }

    /// Records that the checkpoints have a durable entry for the log.
    pub(in crate::log_manager) fn set_checkpointed(&self) {
        if let Ok(mut log) = self.lock() {
            log.set_checkpointed(true);
        }
    }

    /// Checkpoints a recovery point past the synced gaps, which makes the records after them durable. Returns
    /// false on failure. Unless the directory is offline, `maintain` then requests another flush, which
    /// retries.
    pub(in crate::log_manager) fn checkpoint_gaps(&self) -> bool {
        // Otherwise the log could be truncated meanwhile and get different gaps at the same offsets.
        let _structure = self.structure();
        let Some(wanted) = self.lock().ok().and_then(|log| log.checkpoint_for_gaps()) else { return true };
        if let Err(error) =
            self.checkpoint_with_others(wanted).and_then(|()| self.store_recovery_point(wanted))
        {
            self.dir.failed(&error);
            return false;
        }
        if let Ok(mut log) = self.lock() {
            log.gaps_mut().mark_checkpointed(wanted);
        }
        true
    }

    /// Writes the checkpoints once for all logs of the directory whose gaps are synced, unless this log's has reached `wanted` already.
    /// A broker that copies thousands of compacted logs would otherwise rewrite the files for each.
    fn checkpoint_with_others(&self, wanted: Offset) -> Result<(), StorageError> {
        if self.dir.flushed_offset(&self.partition) >= Some(wanted) {
            return Ok(());
        }
        let has_due_gap = |log: &Self| {
            log.log.try_lock().is_some_and(|log| log.as_ref().and_then(Log::checkpoint_for_gaps).is_some())
        };
        let mut logs = self.active_logs.0.all();
        logs.retain(|log| Arc::ptr_eq(&log.dir, &self.dir) && has_due_gap(log));
        if logs.len() > 1 {
            self.dir.write_checkpoints(self.dir.fs(), &logs)?;
        }
        Ok(())
    }

    /// Checkpoints that all records below `offset` are compacted.
    pub(crate) fn note_cleaned(&self, offset: Offset) -> Result<(), StorageError> {
        let _structure = self.structure();
        // The log may have been truncated since it was compacted.
        let Ok((end, digest)) = self.lock().map(|log| (log.log_end_offset(), log.summary().digest)) else {
            return Ok(());
        };
        Ok(self.dir.store_cleaned_up_to(self.dir.fs(), &self.partition, offset.min(end), digest)?)
    }

    /// Returns the log start offset that would survive a power loss, given the log's current `earliest_offset`.
    #[must_use]
    pub fn durable_start(&self, earliest_offset: Offset) -> Offset {
        earliest_offset.min(Offset(self.checkpointed_start.load(Ordering::Acquire)))
    }

    pub(in crate::log_manager) fn offsets(&self) -> Option<LogOffsets> {
        Some(self.offsets_of(&*self.lock().ok()?))
    }

    pub(in crate::log_manager) fn offsets_of(&self, log: &Log) -> LogOffsets {
        let (recovery_point, log_start_offset) = (log.recovery_point(), log.earliest_offset());
        LogOffsets {
            recovery_point,
            log_start_offset,
            high_watermark: self.high_watermark(),
            summary: Some(log.summary()),
        }
    }
}

impl CheckpointedLog for ManagedLog {
    fn partition(&self) -> &TopicPartition {
        &self.partition
    }

    fn changed_offsets(&self, version: u64) -> Option<LogOffsets> {
        let offsets = self.offsets()?;
        (*self.checkpointed.lock() != Some((version, offsets))).then_some(offsets)
    }

    fn offsets_written(&self, version: u64, offsets: LogOffsets) {
        *self.checkpointed.lock() = Some((version, offsets));
        self.log_start_written(offsets.log_start_offset);
    }

    fn log_start(&self) -> Option<(Offset, Option<Digest>)> {
        self.lock().ok().map(|log| (log.earliest_offset(), log.summary().digest))
    }

    fn log_start_written(&self, offset: Offset) {
        self.checkpointed_start.store(offset.0, Ordering::Release);
    }
}
