//! Deletes local segments that have been copied to remote storage.
//!
//! The local log start offset is not checkpointed; the first segment determines it. A power loss may bring
//! back any file whose rename is not durable, and a gap between such files would look like an empty
//! compaction gap. Each segment is therefore deleted durably before the next.

use std::io;
use std::sync::Arc;

use model::Offset;

use super::managed_log::ManagedLog;
use crate::checkpoint::with_suffix;
use crate::error::StorageError;
use crate::location::DELETED_SUFFIX;
use crate::log::PendingDeletion;

impl ManagedLog {
    /// Renames the locally expired segments for deletion and adds their files to `gone`. The caller must hold
    /// `structure`.
    pub(super) fn rename_tiered_segments(&self, gone: &mut PendingDeletion) {
        while let Some(end) = self.lock().ok().and_then(|log| log.end_of_copied_segment()) {
            if let Err(error) = self.rename_first_segment(end, gone) {
                self.check_disk(&error);
                tracing::warn!(partition = %self.partition(), %error, "failed to delete the local copy of a tiered segment");
                return;
            }
        }
    }

    fn rename_first_segment(&self, end: Offset, gone: &mut PendingDeletion) -> Result<(), StorageError> {
        // Otherwise the log would appear to have lost its beginning after a power loss.
        let Ok(mut log) = self.lock() else { return Ok(()) };
        log.gaps_mut().allow_holes(end);
        let location = Arc::clone(log.location());
        let failed = |error| StorageError::io(&location.dir, error);
        let snapshot = log.snapshot_for_beginning(end)?;
        let Some(path) = log.segment_at(Offset(end.0 - 1)).map(|segment| segment.path) else { return Ok(()) };
        drop(log);
        // Once the segment is deleted, the snapshot cannot be derived again.
        let synced = snapshot.iter().try_for_each(|file| file.sync_data());
        // A failed sync cannot be repeated, so the segment would stay for good.
        synced.inspect_err(|error| self.dir().take_offline(error)).map_err(failed)?;
        location.fs.sync_dir(&location.dir).map_err(failed)?;
        self.store_recovery_point(end)?;
        // The records go first. A power loss could otherwise bring them back without their transaction index.
        let renamed = with_suffix(&path, DELETED_SUFFIX);
        match location.fs.rename(&path, &renamed) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(failed(error)),
            _ => gone.files.push(renamed),
        }
        location.fs.sync_dir(&location.dir).map_err(failed)?;
        let Ok(mut log) = self.lock() else { return Ok(()) };
        let PendingDeletion { segments, files, delay_ms } = log.rename_old_segments(end)?;
        gone.segments += segments;
        gone.files.extend(files);
        gone.delay_ms = delay_ms;
        drop(log);
        location.fs.sync_dir(&location.dir).map_err(failed)
    }
}
