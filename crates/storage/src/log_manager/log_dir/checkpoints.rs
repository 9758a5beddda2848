//! The checkpoint files of a log directory: how far logs are durable, committed and compacted, and where they begin.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::{Offset, TopicPartition};

use super::LogDir;
use crate::checkpoint::{
    CLEANER_OFFSET_CHECKPOINT, LOG_START_OFFSET_CHECKPOINT, Offsets, RECOVERY_POINT_CHECKPOINT,
    REPLICATION_OFFSET_CHECKPOINT, TextFileError, store_offsets,
};
use crate::fs::Fs;
use crate::log::StorageError;
use crate::log_manager::managed_log::{LogOffsets, ManagedLog};

/// As they are on disk. For logs that are not open they are the only place that knows.
#[derive(Debug, Default)]
pub(super) struct Checkpoints {
    pub(super) recovery_points: Offsets,
    pub(super) log_start_offsets: Offsets,
    pub(super) high_watermarks: Offsets,
    /// Written as soon as it changes, and not with the others.
    pub(super) cleaned_up_to: Offsets,
    /// Partitions without a log that the files still have entries of. A new log of such a name must not start
    /// before they are gone: after a crash it would seem flushed up to where the old one was.
    pub(super) stale: BTreeSet<TopicPartition>,
    /// Another one since something was changed that the logs do not know of: what they have noted of their entries counts no more.
    pub(super) version: u64,
    /// Logs that were deleted and are back since the start.
    pub(super) put_back: BTreeSet<TopicPartition>,
}

impl Checkpoints {
    pub(super) fn forget(&mut self, partition: &TopicPartition) {
        self.version += 1;
        self.put_back.remove(partition);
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
    /// To be called before a new log is made: returns when no checkpoint has an entry of an older one.
    pub(in crate::log_manager) fn forget_durably(
        &self,
        fs: &dyn Fs,
        partition: &TopicPartition,
    ) -> Result<(), TextFileError> {
        if self.checkpoints.lock().stale.contains(partition) {
            self.write_checkpoints(fs, &[])
        } else {
            Ok(())
        }
    }

    /// What is compacted is durable too: Apache Kafka may have noted the one and not yet the other. `None`: nothing is
    /// known, as the checkpoint is gone, or the log was put here by hand, or is newer.
    pub(in crate::log_manager) fn recovery_point(&self, partition: &TopicPartition) -> Option<Offset> {
        let checkpoints = self.checkpoints.lock();
        let cleaned_up_to = checkpoints.cleaned_up_to.get(partition).copied();
        checkpoints.recovery_points.get(partition).map(|point| (*point).max(cleaned_up_to.unwrap_or(*point)))
    }

    /// Returns the offset up to which the log was flushed. Unlike [`Self::recovery_point`], it ignores the cleaner's checkpoint, in which
    /// Apache Kafka can leave offsets beyond the end of a log.
    pub(in crate::log_manager) fn flushed_offset(&self, partition: &TopicPartition) -> Option<Offset> {
        self.checkpoints.lock().recovery_points.get(partition).copied()
    }

    /// Whether the last run ended with this log closed. One that the checkpoint does not have, though it has others, was put
    /// here since.
    pub(in crate::log_manager) fn was_closed(&self, partition: &TopicPartition) -> bool {
        let checkpoints = self.checkpoints.lock();
        let points = &checkpoints.recovery_points;
        self.was_clean() && (points.is_empty() || points.contains_key(partition))
    }

    /// A log that was deleted is here again.
    pub(in crate::log_manager) fn put_back(&self, partition: &TopicPartition) {
        self.checkpoints.lock().put_back.insert(partition.clone());
    }

    /// Whether the end of this log must be checked, however the last run ended: nobody flushed or recovered it while it was deleted.
    pub(in crate::log_manager) fn was_put_back(&self, partition: &TopicPartition) -> bool {
        self.checkpoints.lock().put_back.contains(partition)
    }

    /// Runs `truncate`, which removes records at and behind `end`, once the checkpoints count none of these as durable or compacted.
    /// Until it is done nobody writes checkpoints: they would count what the log still has.
    pub(in crate::log_manager) fn lower_offsets_while<T>(
        &self,
        fs: &dyn Fs,
        partition: &TopicPartition,
        end: Offset,
        truncate: impl FnOnce() -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        let _writing = self.writing.lock();
        let lies_behind = |offsets: &Offsets| offsets.get(partition).is_some_and(|offset| *offset > end);
        let checkpoints = self.checkpoints.lock();
        let (durable, compacted) =
            (lies_behind(&checkpoints.recovery_points), lies_behind(&checkpoints.cleaned_up_to));
        drop(checkpoints);
        if durable {
            self.store_recovery_point(fs, partition, end)?;
        }
        if compacted {
            self.store_cleaned_up_to_as_writer(fs, partition, end)?;
        }
        truncate()
    }

    /// Makes sure that the checkpoint counts records below `wanted` as durable; `recovery_point`: all that are.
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
        self.store_recovery_point(fs, partition, recovery_point)
    }

    /// With `writing` held.
    fn store_recovery_point(
        &self,
        fs: &dyn Fs,
        partition: &TopicPartition,
        offset: Offset,
    ) -> Result<(), TextFileError> {
        let mut changed = self.checkpoints.lock().recovery_points.clone();
        changed.insert(partition.clone(), offset);
        store_offsets(fs, &self.path.join(RECOVERY_POINT_CHECKPOINT), &changed)?;
        let mut checkpoints = self.checkpoints.lock();
        checkpoints.recovery_points = changed;
        checkpoints.version += 1;
        Ok(())
    }

    /// `None`: the first segment knows.
    pub(in crate::log_manager) fn log_start_offset(&self, partition: &TopicPartition) -> Option<Offset> {
        self.checkpoints.lock().log_start_offsets.get(partition).copied()
    }

    pub(in crate::log_manager) fn high_watermark(&self, partition: &TopicPartition) -> Offset {
        self.checkpoints.lock().high_watermarks.get(partition).copied().unwrap_or(Offset(0))
    }

    /// Everything below is compacted; `None`: nothing was yet.
    pub(crate) fn cleaned_up_to(&self, partition: &TopicPartition) -> Option<Offset> {
        self.checkpoints.lock().cleaned_up_to.get(partition).copied()
    }

    /// Notes, durably, how far a log is compacted.
    pub(in crate::log_manager) fn store_cleaned_up_to(
        &self,
        fs: &dyn Fs,
        partition: &TopicPartition,
        offset: Offset,
    ) -> Result<(), TextFileError> {
        let _writing = self.writing.lock();
        self.store_cleaned_up_to_as_writer(fs, partition, offset)
    }

    /// With `writing` held.
    fn store_cleaned_up_to_as_writer(
        &self,
        fs: &dyn Fs,
        partition: &TopicPartition,
        offset: Offset,
    ) -> Result<(), TextFileError> {
        let mut changed = self.checkpoints.lock().cleaned_up_to.clone();
        changed.insert(partition.clone(), offset);
        store_offsets(fs, &self.path.join(CLEANER_OFFSET_CHECKPOINT), &changed)?;
        self.checkpoints.lock().cleaned_up_to = changed;
        Ok(())
    }

    /// Notes, durably, what the checkpoints are to say of a log that will be in this directory.
    pub(in crate::log_manager) fn store_offsets_of(
        &self,
        fs: &dyn Fs,
        partition: &TopicPartition,
        offsets: &LogOffsets,
    ) -> Result<(), TextFileError> {
        let _writing = self.writing.lock();
        let changed = |known: &Offsets, offset| {
            let mut changed = known.clone();
            changed.insert(partition.clone(), offset);
            changed
        };
        let checkpoints = self.checkpoints.lock();
        let recovery_points = changed(&checkpoints.recovery_points, offsets.recovery_point);
        let log_start_offsets = changed(&checkpoints.log_start_offsets, offsets.log_start_offset);
        let high_watermarks = changed(&checkpoints.high_watermarks, offsets.high_watermark);
        drop(checkpoints);
        // Its start first: it must never be lost, while a log without the others is only slower to open.
        store_offsets(fs, &self.path.join(LOG_START_OFFSET_CHECKPOINT), &log_start_offsets)?;
        store_offsets(fs, &self.path.join(RECOVERY_POINT_CHECKPOINT), &recovery_points)?;
        store_offsets(fs, &self.path.join(REPLICATION_OFFSET_CHECKPOINT), &high_watermarks)?;
        let mut checkpoints = self.checkpoints.lock();
        checkpoints.recovery_points = recovery_points;
        checkpoints.log_start_offsets = log_start_offsets;
        checkpoints.high_watermarks = high_watermarks;
        checkpoints.version += 1;
        Ok(())
    }

    /// Writes those of the three checkpoints that differ from what is on disk. Logs that are not open keep their
    /// entries.
    pub(in crate::log_manager) fn write_checkpoints(
        &self,
        fs: &dyn Fs,
        open: &[Arc<ManagedLog>],
    ) -> Result<(), TextFileError> {
        let _writing = self.writing.lock();
        let checkpoints = self.checkpoints.lock();
        let (version, is_stale) = (checkpoints.version, !checkpoints.stale.is_empty());
        drop(checkpoints);
        // Most logs are idle, and cost no more than this look.
        let logs: Vec<_> = open.iter().filter_map(|log| Some((log, log.news_for(version)?))).collect();
        if logs.is_empty() && !is_stale {
            return Ok(());
        }
        let checkpoints = self.checkpoints.lock();
        let changed = |known: &Offsets, of: fn(&LogOffsets) -> Offset| {
            let news = logs.iter().map(|(log, offsets)| (log.partition(), of(offsets)));
            let mut news =
                news.filter(|(partition, offset)| known.get(*partition) != Some(offset)).peekable();
            (is_stale || news.peek().is_some()).then(|| {
                let mut changed = known.clone();
                changed.extend(news.map(|(partition, offset)| (partition.clone(), offset)));
                changed
            })
        };
        let recovery_points = changed(&checkpoints.recovery_points, |log| log.recovery_point);
        // Also 0: that proves that something is lost where the first segment begins behind.
        let log_start_offsets = changed(&checkpoints.log_start_offsets, |log| log.log_start_offset);
        let high_watermarks = changed(&checkpoints.high_watermarks, |log| log.high_watermark);
        let cleaned_up_to = is_stale.then(|| checkpoints.cleaned_up_to.clone());
        drop(checkpoints);
        let replace = |name: &str, old: fn(&mut Checkpoints) -> &mut Offsets, new: Option<Offsets>| {
            let Some(new) = new else { return Ok(()) };
            store_offsets(fs, &self.path.join(name), &new)?;
            *old(&mut self.checkpoints.lock()) = new;
            Ok(())
        };
        replace(RECOVERY_POINT_CHECKPOINT, |it| &mut it.recovery_points, recovery_points)?;
        replace(LOG_START_OFFSET_CHECKPOINT, |it| &mut it.log_start_offsets, log_start_offsets)?;
        replace(REPLICATION_OFFSET_CHECKPOINT, |it| &mut it.high_watermarks, high_watermarks)?;
        // Kept to the logs that there are; no news of these.
        replace(CLEANER_OFFSET_CHECKPOINT, |it| &mut it.cleaned_up_to, cleaned_up_to)?;
        self.checkpoints.lock().stale.clear();
        logs.iter().for_each(|(log, offsets)| log.note(version, *offsets));
        Ok(())
    }
}
