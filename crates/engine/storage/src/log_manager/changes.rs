//! Changes to a log other than appends, and the order of writes that makes each safe at every crash point.
//!
//! Recovery combines three sources: the log's own files, its checkpoint entries, and the flush journal. A change must keep
//! this rule: **before a record counts as durable, nothing on disk may make recovery drop it, and before a deletion is
//! acknowledged, nothing may bring the records back.**
//!
//! | change | order of durable writes |
//! |---|---|
//! | log start advances (DeleteRecords, following the leader) | log start checkpoint, then the acknowledgement. It may lie in batches that only the journal has. |
//! | retention | log start checkpoint, then the segments are renamed (`log/retention.rs`) |
//! | truncation | checkpoints lowered, and the log start checkpointed if no record remains; then the files are cut and synced; then the new end is journaled; then appends |
//! | restart at another offset (follower, import, truncation before the start) | checkpoints lowered, log start checkpoint, then the files are replaced and synced; a lower end is journaled |
//! | restart after remote storage | as a restart, with the producer snapshot and epochs; then the recovery point is raised to the first segment |
//! | first batch contains the log start offset | the empty segment is replaced; the checkpoints stay, and the next flush syncs the files |
//! | append after a gap | files synced, then the recovery point is raised past the gap (`gaps/pending.rs`) |
//! | compaction | recovery point raised past the segments, then the swap (`cleaner/swap.rs`) |
//! | local deletion of a tiered segment | the next producer snapshot synced, and the recovery point raised past it; then a synced rename of its records, and one of its indexes (`tiered.rs`) |
//! | move to another directory | copy synced, its checkpoints written, then two synced renames (`future_log.rs`) |
//! | deletion | if kept, journaled records and the log start offset are synced in its directory; then the rename. Its checkpoint entries are removed before the name is reused. |
//! | undelete | stale checkpoint entries removed and the saved ones written, then the rename (`undeleted.rs`) |
//! | restored backup | every batch verified and synced, then the checkpoints (`open_log.rs`) |
//!
//! No change edits the journal. Replay recognizes outdated batches itself (`log/journaled.rs`), and the first flush after a
//! truncation or restart syncs the log's own files. The model of the log (`log_model` in `replication`) cuts the power at every step of these changes.

use std::sync::Arc;

use model::{Millis, Offset};

use super::log_dir::CheckpointedLog as _;
use super::managed_log::{ManagedLog, gone};
use crate::error::StorageError;
use crate::fs::read_limit::Exemption;
use crate::log::{Log, TieredStart};

impl ManagedLog {
    /// Removes the records from `offset` on and returns the new log end offset. If `offset` lies before the first local
    /// record, all records are removed. Nothing may be appended meanwhile. Blocks on disk I/O.
    ///
    /// # Errors
    /// A checkpoint cannot be written or the log was deleted, in which case nothing was removed; or the
    /// truncation failed.
    pub fn truncate_to(&self, offset: Offset) -> Result<Offset, StorageError> {
        let log = self.lock().map_err(gone)?;
        let (start, is_before_start) = (log.earliest_offset(), offset < log.log_start_offset());
        let is_shortened = offset < log.log_end_offset();
        // A power loss can undo the removal of a segment and keep the cut in the one before it. Without a recovery point,
        // recovery would take the gap between them for compaction, and the removed records would return.
        let needs_recovery_point = !log.is_checkpointed() && log.segment_count() > 1 && is_shortened;
        drop(log);
        if is_before_start {
            return self.restart(start.min(offset), |log| log.truncate_before_start(offset));
        }
        if needs_recovery_point {
            self.store_offsets()?;
        }
        let _structure = self.structure();
        let planned = self.lock().map_err(gone)?.plan_truncation(offset, self.high_watermark());
        let (end, digest) = planned.inspect_err(|error| self.check_disk(error))?;
        let truncate = || {
            self.limit_high_watermark(end);
            self.log_start_written(self.durable_start(end));
            self.change(|log| Exemption::Truncating.run(|| log.truncate_to(offset)))
        };
        let truncated = if is_shortened && Offset(0) < start && end <= start {
            // Only deleted records remain. The new ones start at `end`, which may lie below the checkpointed start.
            self.dir().store_log_starts_while(self.dir().fs(), [(self.partition(), end)], truncate)?
        } else {
            self.dir().lower_offsets_while(self.dir().fs(), self.partition(), end, digest, truncate)?
        };
        if is_shortened {
            self.note_truncation()?;
        }
        Ok(truncated)
    }

    /// A follower would repeat a truncation that a crash has undone, but a mirror's leader would not.
    fn note_truncation(&self) -> Result<(), StorageError> {
        let end = self.lock().map_err(gone)?.log_end_offset();
        let noted = self.dir().flusher().note_truncation(self.partition(), self.topic_id(), end);
        noted.map_err(|error| StorageError::io(self.dir().path(), error))
    }

    /// Durably discards all records and restarts the log at `offset`, which may lie before or after them. Nothing may be
    /// appended meanwhile. Blocks on disk I/O.
    ///
    /// # Errors
    /// Same as [`Self::truncate_to`].
    pub fn restart_at(&self, offset: Offset, now: Millis) -> Result<(), StorageError> {
        self.restart(offset, |log| start_empty(log, offset, now))
    }

    /// Like [`Self::restart_at`] for each of these distinct logs, with one write of the checkpoints. They must be in one directory, and
    /// end before their offsets. Returns the result of each.
    ///
    /// # Errors
    /// The checkpoints cannot be written or a log was deleted, in which case no log has changed.
    pub fn restart_ahead(
        logs: &[(Arc<Self>, Offset)],
        now: Millis,
    ) -> Result<Vec<Result<(), StorageError>>, StorageError> {
        let Some(dir) = logs.first().map(|(log, _)| log.dir()) else { return Ok(Vec::new()) };
        let _structures: Vec<_> = logs.iter().map(|(log, _)| log.structure()).collect();
        // The checkpoint entries of a deleted log may belong to its successor.
        logs.iter().try_for_each(|(log, _)| log.lock().map(drop).map_err(gone))?;
        let starts = logs.iter().map(|(log, start)| (log.partition(), *start));
        let restart = |(log, start): &(Arc<Self>, Offset)| {
            log.replace_files(*start, |log| start_empty(log, *start, now))
        };
        dir.store_log_starts_while(dir.fs(), starts, || Ok(logs.iter().map(restart).collect()))
    }

    /// Like [`Self::restart_at`], for a follower whose leader has the earlier records in remote storage.
    ///
    /// # Errors
    /// Same as [`Self::truncate_to`].
    pub fn restart_after_remote_log(&self, start: TieredStart, now: Millis) -> Result<(), StorageError> {
        self.restart(start.log_start_offset, |log| log.restart_after_remote_log(start, now))
    }

    /// Runs `replace`, which must leave an empty log whose earliest offset is `start`.
    fn restart<T>(
        &self,
        start: Offset,
        replace: impl FnOnce(&mut Log) -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        let structure = self.structure();
        // The checkpoint entries of a deleted log may belong to its successor.
        let is_shortened = start < self.lock().map_err(gone)?.log_end_offset();
        let starts = [(self.partition(), start)];
        let result = self
            .dir()
            .store_log_starts_while(self.dir().fs(), starts, || self.replace_files(start, replace))?;
        if is_shortened {
            self.note_truncation()?;
        }
        drop(structure);
        // After a failure no record counts as durable, and `maintain` retries.
        self.checkpoint_gaps();
        Ok(result)
    }

    /// Runs the part of a restart that follows its checkpoint.
    fn replace_files<T>(
        &self,
        start: Offset,
        replace: impl FnOnce(&mut Log) -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        self.limit_high_watermark(start);
        self.log_start_written(start);
        self.change(|log| {
            let result = replace(log);
            // Recovery discards a first segment after `start` until the recovery point reaches it.
            log.note_remote_gap();
            result.and_then(|result| log.sync_files().map(|()| result))
        })
    }

    /// Runs a change of the log's files, which may fail halfway.
    fn change<T>(&self, change: impl FnOnce(&mut Log) -> Result<T, StorageError>) -> Result<T, StorageError> {
        let mut log = self.lock().map_err(gone)?;
        let result = change(&mut log);
        let has_failed = log.has_failed();
        drop(log);
        result.as_ref().err().filter(|_| has_failed).inspect(|error| self.fail_halfway(error));
        result
    }

    /// Takes the directory offline after a change has failed halfway. No checkpoint may then describe the log, and only recovery can
    /// tell what it holds.
    pub(crate) fn fail_halfway(&self, error: &StorageError) {
        let reason = format!("a change of {} failed halfway: {error}", self.partition());
        self.dir().take_offline(&std::io::Error::other(reason));
    }

    /// Durably checkpoints the start offsets of these logs, with one write per log directory. Blocks on disk I/O.
    ///
    /// # Errors
    /// The first disk error. Logs in other directories are not affected.
    pub fn store_log_starts(mut logs: Vec<Arc<Self>>) -> Result<(), StorageError> {
        let mut stored = Ok(());
        while let Some(dir) = logs.first().map(|log| Arc::clone(log.dir())) {
            let of_dir: Vec<_> = logs.extract_if(.., |log| Arc::ptr_eq(log.dir(), &dir)).collect();
            // A log start offset is never checkpointed without a recovery point.
            let written = if of_dir.iter().all(|log| dir.flushed_offset(log.partition()).is_some()) {
                dir.store_log_starts(dir.fs(), &of_dir)
            } else {
                dir.write_checkpoints(dir.fs(), &of_dir)
            };
            let written = written.map_err(StorageError::from);
            stored = stored.and(written.inspect_err(|error| dir.failed(error)));
        }
        stored
    }
}

fn start_empty(log: &mut Log, offset: Offset, now: Millis) -> Result<(), StorageError> {
    log.truncate_fully_and_start_at(offset, now)?;
    // Records in remote storage are discarded too.
    log.delete_records_before(offset).map(drop)
}
