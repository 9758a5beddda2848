//! The checkpoint files of a log directory: each log's recovery point, high watermark, cleaner offset and
//! start offset.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::{Offset, TopicPartition};

use super::LogDir;
use crate::checkpoint::{
    CLEANER_OFFSET_CHECKPOINT, LOG_START_OFFSET_CHECKPOINT, Offsets, RECOVERY_POINT_CHECKPOINT,
    REPLICATION_OFFSET_CHECKPOINT, TextFileError, store_offsets,
};
use crate::error::StorageError;
use crate::fs::Fs;

/// The offsets of a log that are checkpointed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::log_manager) struct LogOffsets {
    pub(in crate::log_manager) recovery_point: Offset,
    pub(in crate::log_manager) log_start_offset: Offset,
    pub(in crate::log_manager) high_watermark: Offset,
}

/// An open log, as the checkpoints see it.
pub(in crate::log_manager) trait CheckpointedLog {
    fn partition(&self) -> &TopicPartition;
    /// Returns the log's offsets, unless it is closed or this version of the checkpoints already has them.
    fn changed_offsets(&self, version: u64) -> Option<LogOffsets>;
    /// Reports that the result of `changed_offsets` is durable.
    fn offsets_written(&self, version: u64, offsets: LogOffsets);
    /// Returns the log start offset, unless the log is closed.
    fn log_start_offset(&self) -> Option<Offset>;
    /// Reports that the result of `log_start_offset` is durable.
    fn log_start_written(&self, offset: Offset);
}

/// The checkpoints as they are on disk. For logs that are not open, they are the only source of these
/// offsets.
#[derive(Debug, Default)]
pub(super) struct Checkpoints {
    pub(super) recovery_points: Offsets,
    pub(super) log_start_offsets: Offsets,
    pub(super) high_watermarks: Offsets,
    /// Written as soon as it changes, separately from the other checkpoints.
    pub(super) cleaned_up_to: Offsets,
    /// Partitions without a log that still have entries in the files. A new log with such a name must not
    /// start until they are removed, or after a crash it would appear flushed up to the old log's recovery
    /// point.
    pub(super) stale: BTreeSet<TopicPartition>,
    /// Incremented on any change that the logs did not see. This invalidates their cached copies of their
    /// entries.
    pub(super) version: u64,
    /// Deleted logs that have been restored since startup.
    pub(super) mark_undeleted: BTreeSet<TopicPartition>,
}

/// A checkpoint's file name, and its entries in memory.
#[derive(Clone, Copy)]
struct Checkpoint(&'static str, fn(&mut Checkpoints) -> &mut Offsets);

const RECOVERY_POINTS: Checkpoint = Checkpoint(RECOVERY_POINT_CHECKPOINT, |it| &mut it.recovery_points);
const LOG_STARTS: Checkpoint = Checkpoint(LOG_START_OFFSET_CHECKPOINT, |it| &mut it.log_start_offsets);
const HIGH_WATERMARKS: Checkpoint = Checkpoint(REPLICATION_OFFSET_CHECKPOINT, |it| &mut it.high_watermarks);
const CLEANED_UP_TO: Checkpoint = Checkpoint(CLEANER_OFFSET_CHECKPOINT, |it| &mut it.cleaned_up_to);

impl Checkpoints {
    pub(super) fn forget(&mut self, partition: &TopicPartition) {
        self.version += 1;
        self.mark_undeleted.remove(partition);
        let recovery_point = self.recovery_points.remove(partition);
        let log_start_offset = self.log_start_offsets.remove(partition);
        let high_watermark = self.high_watermarks.remove(partition);
        let cleaned_up_to = self.cleaned_up_to.remove(partition);
        if recovery_point.or(log_start_offset).or(high_watermark).or(cleaned_up_to).is_some() {
            self.stale.insert(partition.clone());
        }
    }

    pub(super) fn forget_all_but(&mut self, partitions: &BTreeSet<TopicPartition>) {
        let maps =
            [&self.recovery_points, &self.log_start_offsets, &self.high_watermarks, &self.cleaned_up_to];
        let known: BTreeSet<TopicPartition> = maps.into_iter().flat_map(|map| map.keys().cloned()).collect();
        known.difference(partitions).for_each(|partition| self.forget(partition));
    }
}

impl LogDir {
    /// Durably removes an older log's checkpoint entries. Call this before creating a log.
    pub(in crate::log_manager) fn forget_durably(
        &self,
        fs: &dyn Fs,
        partition: &TopicPartition,
    ) -> Result<(), TextFileError> {
        if self.checkpoints.lock().stale.contains(partition) {
            self.write_checkpoints::<dyn CheckpointedLog>(fs, &[])
        } else {
            Ok(())
        }
    }

    /// Returns the checkpointed recovery point, raised to the cleaner offset: compacted records are durable,
    /// and Apache Kafka may have checkpointed only the latter. Returns `None` if the checkpoint is missing,
    /// or the log was placed here manually or is newer than the checkpoint.
    pub(in crate::log_manager) fn recovery_point(&self, partition: &TopicPartition) -> Option<Offset> {
        let checkpoints = self.checkpoints.lock();
        let cleaned_up_to = checkpoints.cleaned_up_to.get(partition).copied();
        checkpoints.recovery_points.get(partition).map(|point| (*point).max(cleaned_up_to.unwrap_or(*point)))
    }

    /// Returns the offset up to which the log was flushed. Unlike [`Self::recovery_point`], it ignores the cleaner's checkpoint, in which
    /// Apache Kafka can leave offsets beyond the end of a log.
    pub(crate) fn flushed_offset(&self, partition: &TopicPartition) -> Option<Offset> {
        self.checkpoints.lock().recovery_points.get(partition).copied()
    }

    /// Returns whether the last run closed this log cleanly. A log that is missing from a non-empty
    /// checkpoint was added to the directory afterwards.
    pub(in crate::log_manager) fn was_closed(&self, partition: &TopicPartition) -> bool {
        let checkpoints = self.checkpoints.lock();
        let points = &checkpoints.recovery_points;
        self.was_clean() && (points.is_empty() || points.contains_key(partition))
    }

    /// Records that a deleted log has been restored.
    pub(in crate::log_manager) fn mark_undeleted(&self, partition: &TopicPartition) {
        self.checkpoints.lock().mark_undeleted.insert(partition.clone());
    }

    /// Returns whether the log was restored. Its end must then be verified even after a clean shutdown,
    /// because it was neither flushed nor recovered while deleted.
    pub(in crate::log_manager) fn was_undeleted(&self, partition: &TopicPartition) -> bool {
        self.checkpoints.lock().mark_undeleted.contains(partition)
    }

    /// Runs `truncate`, which removes the records from `end` on, after lowering the checkpoints so that the records written in
    /// their place do not count as durable, committed or compacted. Checkpoint writes are blocked until it finishes,
    /// since they would count the records that the log still has.
    pub(in crate::log_manager) fn lower_offsets_while<T>(
        &self,
        fs: &dyn Fs,
        partition: &TopicPartition,
        end: Offset,
        truncate: impl FnOnce() -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        let _writing = self.writing.lock();
        self.lower_offsets(fs, partition, end)?;
        truncate()
    }

    /// Like [`Self::lower_offsets_while`], for a `restart` that leaves an empty log that starts at `start`.
    pub(in crate::log_manager) fn store_log_start_while<T>(
        &self,
        fs: &dyn Fs,
        partition: &TopicPartition,
        start: Offset,
        restart: impl FnOnce() -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        let _writing = self.writing.lock();
        self.lower_offsets(fs, partition, start)?;
        // Recovery needs both entries to recognize a restart that a power loss interrupted.
        let recovery_point = self.flushed_offset(partition).unwrap_or(Offset(0));
        self.store_entries(fs, RECOVERY_POINTS, &[(partition, recovery_point)])?;
        self.store_entries(fs, LOG_STARTS, &[(partition, start)])?;
        restart()
    }

    /// The caller must hold `writing`.
    fn lower_offsets(
        &self,
        fs: &dyn Fs,
        partition: &TopicPartition,
        end: Offset,
    ) -> Result<(), TextFileError> {
        // Lowering the recovery point can make recovery discard a log, which must then not appear to have lost records.
        for checkpoint in [HIGH_WATERMARKS, CLEANED_UP_TO, RECOVERY_POINTS] {
            let offset = checkpoint.1(&mut self.checkpoints.lock()).get(partition).copied();
            if offset > Some(end) {
                self.store_entries(fs, checkpoint, &[(partition, end)])?;
            }
        }
        Ok(())
    }

    /// Durably checkpoints the current start offsets of these logs, with one write.
    pub(in crate::log_manager) fn store_log_starts<L: CheckpointedLog>(
        &self,
        fs: &dyn Fs,
        logs: &[Arc<L>],
    ) -> Result<(), TextFileError> {
        let _writing = self.writing.lock();
        let starts: Vec<_> = logs.iter().filter_map(|log| Some((log, log.log_start_offset()?))).collect();
        let entries: Vec<_> = starts.iter().map(|(log, start)| (log.partition(), *start)).collect();
        self.store_entries(fs, LOG_STARTS, &entries)?;
        starts.iter().for_each(|(log, start)| log.log_start_written(*start));
        Ok(())
    }

    /// Ensures that the checkpointed recovery point is at least `wanted`, by writing the log's actual
    /// `recovery_point` if necessary.
    pub(in crate::log_manager) fn raise_recovery_point(
        &self,
        fs: &dyn Fs,
        partition: &TopicPartition,
        (wanted, recovery_point): (Offset, Offset),
    ) -> Result<(), TextFileError> {
        let _writing = self.writing.lock();
        if self.checkpoints.lock().recovery_points.get(partition).is_some_and(|point| *point >= wanted) {
            return Ok(());
        }
        self.store_entries(fs, RECOVERY_POINTS, &[(partition, recovery_point)])
    }

    /// Durably replaces entries of a checkpoint, unless it has them already. The caller must hold `writing`.
    fn store_entries(
        &self,
        fs: &dyn Fs,
        Checkpoint(name, offsets): Checkpoint,
        entries: &[(&TopicPartition, Offset)],
    ) -> Result<(), TextFileError> {
        let mut checkpoints = self.checkpoints.lock();
        let known = offsets(&mut checkpoints);
        if entries.iter().all(|(partition, offset)| known.get(*partition) == Some(offset)) {
            return Ok(());
        }
        let mut changed = known.clone();
        drop(checkpoints);
        changed.extend(entries.iter().map(|(partition, offset)| ((*partition).clone(), *offset)));
        store_offsets(fs, &self.path.join(name), &changed)?;
        let mut checkpoints = self.checkpoints.lock();
        *offsets(&mut checkpoints) = changed;
        checkpoints.version += 1;
        Ok(())
    }

    /// Returns the checkpointed log start offset. If it is `None`, the first segment determines it.
    pub(crate) fn log_start_offset(&self, partition: &TopicPartition) -> Option<Offset> {
        self.checkpoints.lock().log_start_offsets.get(partition).copied()
    }

    pub(in crate::log_manager) fn high_watermark(&self, partition: &TopicPartition) -> Offset {
        self.checkpoints.lock().high_watermarks.get(partition).copied().unwrap_or(Offset(0))
    }

    /// Returns the offset below which the log is compacted, or `None` if it never was.
    pub(crate) fn cleaned_up_to(&self, partition: &TopicPartition) -> Option<Offset> {
        self.checkpoints.lock().cleaned_up_to.get(partition).copied()
    }

    /// Durably records how far a log is compacted.
    pub(in crate::log_manager) fn store_cleaned_up_to(
        &self,
        fs: &dyn Fs,
        partition: &TopicPartition,
        offset: Offset,
    ) -> Result<(), TextFileError> {
        let _writing = self.writing.lock();
        self.store_entries(fs, CLEANED_UP_TO, &[(partition, offset)])
    }

    /// Durably writes the checkpoint entries of a log that is about to move into this directory.
    pub(in crate::log_manager) fn store_offsets_of(
        &self,
        fs: &dyn Fs,
        partition: &TopicPartition,
        offsets: &LogOffsets,
    ) -> Result<(), TextFileError> {
        let _writing = self.writing.lock();
        // Write the log start offset first. It must never be lost, whereas the others only speed up opening.
        self.store_entries(fs, LOG_STARTS, &[(partition, offsets.log_start_offset)])?;
        self.store_entries(fs, RECOVERY_POINTS, &[(partition, offsets.recovery_point)])?;
        self.store_entries(fs, HIGH_WATERMARKS, &[(partition, offsets.high_watermark)])
    }

    /// Writes the checkpoints, and records that they describe these logs correctly, whatever the logs' origin.
    pub(in crate::log_manager) fn write_verified_checkpoints(
        &self,
        fs: &dyn Fs,
        open: &[Arc<impl CheckpointedLog>],
    ) -> Result<(), TextFileError> {
        self.write_checkpoints(fs, open)?;
        open.iter().for_each(|log| self.provenance.forget(log.partition()));
        self.provenance.store(fs, &self.path)
    }

    /// Writes each of the three checkpoints that differs from its file on disk. Logs that are not open keep
    /// their entries.
    pub(in crate::log_manager) fn write_checkpoints<L: CheckpointedLog + ?Sized>(
        &self,
        fs: &dyn Fs,
        open: &[Arc<L>],
    ) -> Result<(), TextFileError> {
        let _writing = self.writing.lock();
        let checkpoints = self.checkpoints.lock();
        let (version, is_stale) = (checkpoints.version, !checkpoints.stale.is_empty());
        drop(checkpoints);
        // Most logs are idle and cost only this check.
        let logs: Vec<_> = open.iter().filter_map(|log| Some((log, log.changed_offsets(version)?))).collect();
        if logs.is_empty() && !is_stale {
            return Ok(());
        }
        let checkpoints = self.checkpoints.lock();
        let changed = |known: &Offsets, of: fn(&LogOffsets) -> Offset| {
            let entries = logs.iter().map(|(log, offsets)| (log.partition(), of(offsets)));
            let mut entries =
                entries.filter(|(partition, offset)| known.get(*partition) != Some(offset)).peekable();
            (is_stale || entries.peek().is_some()).then(|| {
                let mut changed = known.clone();
                changed.extend(entries.map(|(partition, offset)| (partition.clone(), offset)));
                changed
            })
        };
        let recovery_points = changed(&checkpoints.recovery_points, |log| log.recovery_point);
        // Write 0 too: it proves data loss if the first segment turns out to start later.
        let log_start_offsets = changed(&checkpoints.log_start_offsets, |log| log.log_start_offset);
        let high_watermarks = changed(&checkpoints.high_watermarks, |log| log.high_watermark);
        let cleaned_up_to = is_stale.then(|| checkpoints.cleaned_up_to.clone());
        drop(checkpoints);
        let replace = |Checkpoint(name, old): Checkpoint, new: Option<Offsets>| {
            let Some(new) = new else { return Ok(()) };
            store_offsets(fs, &self.path.join(name), &new)?;
            *old(&mut self.checkpoints.lock()) = new;
            Ok(())
        };
        replace(RECOVERY_POINTS, recovery_points)?;
        replace(LOG_STARTS, log_start_offsets)?;
        replace(HIGH_WATERMARKS, high_watermarks)?;
        // Rewritten only to drop stale entries; open logs contribute no changes here.
        replace(CLEANED_UP_TO, cleaned_up_to)?;
        self.checkpoints.lock().stale.clear();
        logs.iter().for_each(|(log, offsets)| log.offsets_written(version, *offsets));
        Ok(())
    }
}
