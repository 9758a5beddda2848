//! Collects the files that a flush must sync, records its result, and closes a log cleanly.

use std::sync::Arc;

use model::Offset;

use super::backlog::LogPosition;
use super::durability::SyncKind;
use super::{Log, StorageError, Stored};
use crate::flush_target::FlushHandle;
use crate::fs::File;
use crate::segment::Segment;

/// Unflushed size that triggers a flush. It roughly bounds how much recovery must scan after a crash.
const UNFLUSHED_BYTES_MAX: u64 = 64 << 20;

impl Log {
    /// Returns the files and directories to sync to make all appends so far durable. Afterwards call
    /// `mark_flushed`.
    #[must_use]
    pub fn flush_handle(&self) -> FlushHandle {
        self.durability.begin_sync(SyncKind::Direct);
        let Some(stored) = &self.stored else {
            return FlushHandle::nothing(self.durability.recovery_point());
        };
        let handle = self.begin_sync(stored, SyncKind::Direct);
        let (segment, position) = (stored.active().base_offset, stored.active().size);
        let end = LogPosition { segment, position, offset: self.log_end_offset };
        stored.backlog.begin_flush((handle.up_to != Offset::NONE).then_some(end));
        handle
    }

    /// Like `flush_handle`, for a concurrent background sync. Afterwards call `mark_settled`.
    #[must_use]
    pub fn settling_handle(&self) -> FlushHandle {
        self.durability.begin_sync(SyncKind::Background);
        let Some(stored) = &self.stored else {
            return FlushHandle::nothing(self.durability.recovery_point());
        };
        let handle = self.begin_sync(stored, SyncKind::Background);
        stored.unsynced.begin_settling(handle.up_to != Offset::NONE);
        handle
    }

    fn begin_sync(&self, stored: &Stored, kind: SyncKind) -> FlushHandle {
        let handle = self.unsynced(stored);
        if handle.up_to != Offset::NONE {
            stored.backlog.begin_sync(kind);
        }
        handle
    }

    /// Returns the log's share of its [`DiskBacklog`](crate::fs::DiskBacklog).
    #[inline]
    pub(crate) fn backlog_bytes(&self) -> u64 {
        let counts = self.config.flush_messages == 1 && self.durability.end() < self.log_end_offset;
        self.stored.as_ref().filter(|_| counts).map_or(0, |stored| stored.backlog.undurable_bytes())
    }

    /// Syncs the log's own files without advancing the recovery point, so a flush may be in progress. Blocks on disk I/O.
    pub(crate) fn sync_files(&self) -> Result<(), StorageError> {
        self.stored.as_ref().map_or(Ok(()), |stored| self.sync_handle(&self.unsynced(stored)))
    }

    pub(super) fn sync_handle(&self, handle: &FlushHandle) -> Result<(), StorageError> {
        let synced = handle.files.iter().try_for_each(|file| file.sync_data());
        let synced =
            synced.and_then(|()| handle.dirs.iter().try_for_each(|dir| self.location.fs.sync_dir(dir)));
        synced.map_err(|error| StorageError::io(&self.location.dir, error))
    }

    fn unsynced(&self, stored: &Stored) -> FlushHandle {
        if self.gaps.pending().is_some() && !stored.derived.unindexed().is_empty() {
            // The recovery point would have to pass the gap but not the unindexed abort. Waiting requests
            // keep waiting.
            return FlushHandle::nothing(Offset::NONE);
        }
        let mut files: Vec<_> = stored.unsynced.files().map(Arc::clone).collect();
        if self.durability.recovery_point() < self.log_end_offset {
            match stored.file.file(stored.active()) {
                Ok(file) => files.push(file),
                // An empty handle makes nothing durable, so waiting requests keep waiting.
                Err(error) => {
                    tracing::warn!(partition = %self.partition, %error, "failed to flush a log");
                    return FlushHandle::nothing(Offset::NONE);
                }
            }
        }
        let dirs = stored.unsynced.dirs(&self.location.dir);
        FlushHandle { files, dirs, up_to: self.log_end_offset }
    }

    /// Records that all files of a `flush_handle` ending at `up_to` are synced. Records that were truncated since do not count.
    pub fn mark_flushed(&mut self, up_to: Offset) {
        let up_to = self.durability.end_sync(SyncKind::Direct, up_to.min(self.log_end_offset));
        let early_tail = self.stored.as_mut().and_then(|stored| {
            stored.backlog.end_sync(SyncKind::Direct);
            stored.backlog.end_flush(self.durability.is_undisturbed(SyncKind::Direct))
        });
        self.mark_synced(up_to);
        if let Some(tail) = early_tail {
            // If it is outdated, whatever has disturbed the sync requests another one.
            self.mark_journaled(tail);
        }
    }

    /// Records that all files of a `settling_handle` ending at `up_to` are synced.
    pub fn mark_settled(&mut self, up_to: Offset) {
        let up_to = self.durability.end_sync(SyncKind::Background, up_to.min(self.log_end_offset));
        self.stored.iter_mut().for_each(|stored| stored.backlog.end_sync(SyncKind::Background));
        self.mark_synced(up_to);
        if let Some(stored) =
            self.stored.as_mut().filter(|_| self.durability.is_undisturbed(SyncKind::Background))
        {
            stored.unsynced.settled();
        }
    }

    fn mark_synced(&mut self, up_to: Offset) {
        let unindexed = self.stored.as_ref().and_then(|stored| stored.derived.unindexed().first());
        // Recovery finds aborted transactions by scanning after the recovery point, but relies on the index
        // before it.
        let up_to = unindexed.map_or(up_to, |aborted| up_to.min(aborted.last_offset));
        self.durability.raise_recovery_point(up_to);
        let Some(stored) = &mut self.stored else { return };
        stored.unsynced.flushed(up_to);
        let Segment { base_offset, size, .. } = *stored.active();
        let position = stored.file.recent().holding(up_to).map_or(size, |(_, position)| position);
        stored.backlog.mark_synced(base_offset, position, size);
        if self.durability.recovery_point() == self.log_end_offset {
            stored.file.release();
        }
    }

    /// Returns whether the configuration requires a flush, or a crash now would cause a long recovery.
    #[must_use]
    pub fn wants_flush(&self) -> bool {
        let Some(stored) =
            self.stored.as_ref().filter(|_| self.durability.recovery_point() < self.log_end_offset)
        else {
            return false;
        };
        if self.log_end_offset.0 - self.durability.end().0 >= self.config.flush_messages {
            return true;
        }
        let sealed = stored.active().base_offset > self.durability.recovery_point();
        sealed || stored.backlog.unsynced_bytes() > UNFLUSHED_BYTES_MAX
    }

    /// Returns whether the log has gaps above the recovery point in the checkpoint.
    pub(crate) fn has_pending_gaps(&self) -> bool {
        self.gaps.pending().is_some()
    }

    /// See [`Gaps::due_checkpoint`](crate::gaps::Gaps::due_checkpoint).
    pub(crate) fn checkpoint_for_gaps(&self) -> Option<Offset> {
        self.gaps.due_checkpoint(self.durability.recovery_point())
    }

    /// See `ActiveFile::cut_unused_padding`.
    pub(crate) fn cut_unused_padding(&mut self) -> Result<(), StorageError> {
        let Some((file, segment)) = self.stored.as_mut().map(|it| it.file_and_segment()) else {
            return Ok(());
        };
        file.cut_unused_padding(segment)
    }

    /// Returns whether the log keeps any file open until it is synced.
    pub(crate) fn holds_files(&self) -> bool {
        self.has_unsynced_files() || self.stored.as_ref().is_some_and(|stored| stored.file.held().is_some())
    }

    /// Returns whether periodic maintenance has nothing to do until the log changes.
    pub(crate) fn is_at_rest(&self) -> bool {
        let is_tidy =
            |stored: &Stored| stored.file.is_tidy() && stored.segment_of(self.log_start_offset) == 0;
        let is_synced = self.durability.recovery_point() == self.log_end_offset
            && self.gaps.pending().is_none()
            && !self.holds_files();
        is_synced && !self.is_behind() && self.stored.as_deref().is_none_or(is_tidy)
    }

    /// Returns whether the log keeps files open until they are synced, other than its active segment.
    pub(crate) fn has_unsynced_files(&self) -> bool {
        self.stored.as_ref().is_some_and(|stored| stored.unsynced.files().next().is_some())
    }

    /// Makes everything durable and leaves the files as Kafka expects after a clean shutdown: complete
    /// indexes, no bytes after the last batch, and a producer snapshot. Nothing may be appended afterwards.
    ///
    /// # Errors
    /// The log could not be closed cleanly.
    pub fn close_clean(&mut self) -> Result<(), StorageError> {
        self.close_clean_unless(|_| false)
    }

    /// Like [`Self::close_clean`], but if the records are durable, leaves the sync to the caller where that `will_sync` the files.
    pub(crate) fn close_clean_unless(
        &mut self,
        will_sync: impl Fn(&dyn File) -> bool,
    ) -> Result<(), StorageError> {
        self.catch_up()?;
        self.store_epochs()?;
        self.store_snapshot(self.log_end_offset)?;
        let Some(stored) = &mut self.stored else { return Ok(()) };
        let (file, segment) = stored.file_and_segment();
        file.forget_zeros();
        let mut files = segment.seal()?;
        let file = file.trim(segment)?;
        if self.durability.recovery_point() < self.log_end_offset || !will_sync(&*file) {
            files.push(file);
            files.into_iter().for_each(|file| stored.unsynced.file(self.log_end_offset, file));
            let failed = |error| StorageError::io(&self.location.dir, error);
            stored.unsynced.files().try_for_each(|file| file.sync_data()).map_err(failed)?;
            for dir in stored.unsynced.dirs(&self.location.dir) {
                self.location.fs.sync_dir(&dir).map_err(failed)?;
            }
        }
        self.durability.raise_recovery_point(self.log_end_offset);
        stored.unsynced.flushed(Offset(i64::MAX));
        stored.file.release();
        Ok(())
    }
}
