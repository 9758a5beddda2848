//! Collects the files that a flush must sync, records its result, and closes a log cleanly.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use model::Offset;

use super::{Log, StorageError, Stored};
use crate::flush_target::{FlushHandle, Tail};
use crate::fs::File;

/// Journaled records are written back to the log's own file in steps. One large write would delay the flush
/// rounds that producers wait for, while small steps under heavy load would add a disk request to every
/// round. A step therefore covers about `WRITE_BACK_ROUNDS` rounds of the log's appends.
const WRITE_BACK_BYTES_MIN: u64 = 64 << 10;
const WRITE_BACK_BYTES_MAX: u64 = 512 << 10;
const WRITE_BACK_ROUNDS: u64 = 32;

/// Unflushed size that triggers a flush. It roughly bounds how much recovery must scan after a crash.
const UNFLUSHED_BYTES_MAX: u64 = 64 << 20;

impl Log {
    /// Returns the files and directories to sync to make all appends so far durable. Afterwards call
    /// `mark_flushed` or `mark_journaled`.
    #[must_use]
    pub fn flush_handle(&self) -> FlushHandle {
        self.flush_ceiling.store(i64::MAX, Ordering::Relaxed);
        let Some(stored) = &self.stored else { return FlushHandle::nothing(self.recovery_point) };
        *stored.flushing_position.lock() = None;
        let handle = self.unsynced(stored);
        if handle.up_to == Offset::NONE {
            return handle;
        }
        *stored.flushing_position.lock() = Some((stored.active().base_offset, stored.active().size));
        // If the active segment has unsynced data, its file is last in the list.
        let tail = handle.files.last().and_then(|file| self.tail(stored, file));
        FlushHandle { tail, ..handle }
    }

    /// Like `flush_handle`, for a concurrent background sync. Afterwards call `mark_settled`.
    #[must_use]
    pub fn settling_handle(&self) -> FlushHandle {
        self.settling_ceiling.store(i64::MAX, Ordering::Relaxed);
        let Some(stored) = &self.stored else { return FlushHandle::nothing(self.recovery_point) };
        let handle = self.unsynced(stored);
        stored.unsynced.begin_settling(handle.up_to != Offset::NONE);
        handle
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
        if self.gaps.is_some() && !stored.unindexed.is_empty() {
            // The recovery point would have to pass the gap but not the unindexed abort. Waiting requests
            // keep waiting.
            return FlushHandle::nothing(Offset::NONE);
        }
        let mut files: Vec<_> = stored.unsynced.files().map(Arc::clone).collect();
        if self.recovery_point < self.log_end_offset {
            match stored.held.as_ref().map_or_else(|| stored.active().file(), |held| Ok(Arc::clone(held))) {
                Ok(file) => files.push(file),
                // An empty handle makes nothing durable, so waiting requests keep waiting.
                Err(error) => {
                    tracing::warn!(partition = %self.partition, %error, "failed to flush a log");
                    return FlushHandle::nothing(Offset::NONE);
                }
            }
        }
        let dirs = stored.unsynced.dirs(&self.location.dir);
        FlushHandle { files, dirs, tail: None, up_to: self.log_end_offset }
    }

    /// Returns the non-durable data if it consists only of the end of the active segment. The tail may be
    /// empty.
    fn tail(&self, stored: &Stored, file: &Arc<dyn File>) -> Option<Tail> {
        let (segment, position) = stored.durable_position?;
        let active = stored.active();
        let has_unflushed = position < active.size && self.durable_end < self.log_end_offset;
        // The previous round already flushed everything that this one was asked for.
        let is_done = position == active.size && self.durable_end == self.log_end_offset;
        // A gap can be checkpointed only after the log's own files are synced.
        let can_wait = stored.unsynced.can_wait() && self.gaps.is_none();
        if segment != active.base_offset || !(has_unflushed || is_done) || !can_wait {
            return None;
        }
        let len = usize::try_from(active.size - position).ok()?;
        let last_batch = stored.recent.last_position().and_then(|start| active.size.checked_sub(start));
        Some(Tail {
            partition: self.partition.clone(),
            topic_id: self.topic_id,
            from: self.durable_end,
            epoch_before: self.epoch_before(self.durable_end),
            file: Arc::clone(file),
            position,
            len,
            last_batch_len: last_batch.and_then(|len| usize::try_from(len).ok()).unwrap_or(len),
        })
    }

    /// Records that the tail of a `flush_handle` ending at `up_to` is in the journal, and that the journal is
    /// synced.
    pub fn mark_journaled(&mut self, up_to: Offset) {
        self.note_durable(up_to);
    }

    /// Returns the file and byte range whose write-back is due. Call it after `mark_journaled`, with the length of the journaled tail.
    pub(crate) fn take_write_back(&mut self, tail_len: usize) -> Option<(Arc<dyn File>, u64, u64)> {
        let stored = self.stored.as_mut()?;
        let (segment, position) = stored.durable_position?;
        // Round down to whole pages, which can be this large: the last page will soon be written again.
        let to = position - position % WRITE_BACK_BYTES_MIN;
        let step = (tail_len as u64 * WRITE_BACK_ROUNDS).clamp(WRITE_BACK_BYTES_MIN, WRITE_BACK_BYTES_MAX);
        let from = if stored.written_back.0 == segment { stored.written_back.1 } else { 0 };
        if segment != stored.active().base_offset || to < from + step {
            return None;
        }
        stored.written_back = (segment, to);
        Some((Arc::clone(stored.held.as_ref()?), from, to))
    }

    /// Marks the records below `up_to` as durable, except those truncated since the flush began.
    fn note_durable(&mut self, up_to: Offset) -> Offset {
        let ceiling = Offset(self.flush_ceiling.load(Ordering::Relaxed));
        let up_to = up_to.min(ceiling).min(self.log_end_offset);
        self.durable_end = self.durable_end.max(up_to);
        if let Some(stored) = &mut self.stored {
            let position = stored.flushing_position.lock().take();
            stored.durable_position = position.filter(|_| ceiling == Offset(i64::MAX));
        }
        up_to
    }

    /// Records that all files of a `flush_handle` ending at `up_to` are synced.
    pub fn mark_flushed(&mut self, up_to: Offset) {
        let up_to = self.note_durable(up_to);
        self.mark_synced(up_to);
    }

    /// Records that all files of a `settling_handle` ending at `up_to` are synced.
    pub fn mark_settled(&mut self, up_to: Offset) {
        let ceiling = Offset(self.settling_ceiling.load(Ordering::Relaxed));
        let up_to = up_to.min(ceiling).min(self.log_end_offset);
        self.durable_end = self.durable_end.max(up_to);
        self.mark_synced(up_to);
        if let Some(stored) = self.stored.as_mut().filter(|_| ceiling == Offset(i64::MAX)) {
            stored.unsynced.settled();
        }
    }

    fn mark_synced(&mut self, up_to: Offset) {
        let unindexed = self.stored.as_ref().and_then(|stored| stored.unindexed.first());
        // Recovery finds aborted transactions by scanning after the recovery point, but relies on the index
        // before it.
        let up_to = unindexed.map_or(up_to, |aborted| up_to.min(aborted.last_offset));
        self.recovery_point = self.recovery_point.max(up_to);
        let Some(stored) = &mut self.stored else { return };
        stored.unsynced.flushed(up_to);
        let before = stored.unflushed_bytes;
        let behind = stored.recent.holding(up_to).map_or(stored.active().size, |(_, position)| position);
        stored.unflushed_bytes = stored.active().size.saturating_sub(behind);
        stored.flushes = stored.flushes.saturating_add(1);
        stored.last_flush_bytes = before.saturating_sub(stored.unflushed_bytes);
        if self.recovery_point == self.log_end_offset {
            stored.held = None;
        }
    }

    /// Returns whether the configuration requires a flush, or a crash now would cause a long recovery.
    #[must_use]
    pub fn wants_flush(&self) -> bool {
        let Some(stored) = self.stored.as_ref().filter(|_| self.recovery_point < self.log_end_offset) else {
            return false;
        };
        if self.log_end_offset.0 - self.durable_end.0 >= self.config.flush_messages {
            return true;
        }
        let sealed = stored.active().base_offset > self.recovery_point;
        sealed || stored.unflushed_bytes > UNFLUSHED_BYTES_MAX
    }

    /// Returns whether the log keeps any file open until it is synced.
    pub(crate) fn holds_files(&self) -> bool {
        self.has_unsynced_files() || self.stored.as_ref().is_some_and(|stored| stored.held.is_some())
    }

    /// Returns whether periodic maintenance has nothing to do until the log changes.
    pub(crate) fn is_at_rest(&self) -> bool {
        let is_tidy =
            |stored: &Stored| stored.padding.end == 0 && stored.segment_of(self.log_start_offset) == 0;
        let is_synced =
            self.recovery_point == self.log_end_offset && self.gaps.is_none() && !self.holds_files();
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
        stored.forget_zeros();
        let file_len = stored.file_len;
        let active = stored.active_mut();
        let mut files = active.seal()?;
        let file = active.file()?;
        if file_len > active.size {
            file.set_len(active.size).map_err(|error| StorageError::io(&active.path(), error))?;
            stored.file_len = stored.active().size;
        }
        if self.recovery_point < self.log_end_offset || !will_sync(&*file) {
            files.push(file);
            files.into_iter().for_each(|file| stored.unsynced.file(self.log_end_offset, file));
            let failed = |error| StorageError::io(&self.location.dir, error);
            stored.unsynced.files().try_for_each(|file| file.sync_data()).map_err(failed)?;
            for dir in stored.unsynced.dirs(&self.location.dir) {
                self.location.fs.sync_dir(&dir).map_err(failed)?;
            }
        }
        (self.recovery_point, self.durable_end) = (self.log_end_offset, self.log_end_offset);
        stored.unsynced.flushed(Offset(i64::MAX));
        stored.held = None;
        Ok(())
    }
}
