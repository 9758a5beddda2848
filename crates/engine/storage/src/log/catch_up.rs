//! Completes work that a write left unfinished on a full or read-only disk, before the next write.
//!
//! ```text
//! a write fails ────────▶ what it left is not cut off      ─┐
//! an ABORT is written ──▶ no room in the transaction index ─┴▶ catch_up ─▶ the next write
//! ```
//!
//! Until then the log stays readable, and every write fails with the OS error.

use std::sync::atomic::Ordering;

use super::stored::Stored;
use super::{Log, StorageError};
use crate::fs::File;
use crate::fs::serving::run_blocking;
use crate::txn_index::AbortedTxn;

impl Log {
    /// Truncates the bytes left by a failed write, or records that they are still there.
    pub(super) fn undo_write(&mut self, file: &dyn File) {
        let Some(stored) = &mut self.stored else { return };
        stored.forget_zeros();
        stored.file_len = stored.active().size;
        stored.has_torn_end = run_blocking(|| file.set_len(stored.file_len)).is_err();
    }

    /// Completes the work that earlier writes left unfinished on a full or read-only disk. Until that
    /// succeeds, nothing is appended and no segment is sealed.
    ///
    /// # Errors
    /// `Io`: the disk is still full or read-only.
    pub(crate) fn catch_up(&mut self) -> Result<(), StorageError> {
        let Some(stored) = self.stored.as_mut().filter(|stored| stored.is_behind()) else { return Ok(()) };
        let path = stored.active().path();
        let failed = |error| StorageError::io(&path, error);
        if stored.has_torn_end {
            let (file, len) = (stored.active().file()?, stored.active().size);
            run_blocking(|| file.set_len(len)).map_err(failed)?;
            stored.has_torn_end = false;
        }
        while let Some(aborted) = stored.unindexed.first().copied() {
            stored.index(aborted)?;
            stored.unindexed.remove(0);
            // A flush already in progress does not sync this entry.
            self.flush_ceiling.fetch_min(aborted.last_offset.0, Ordering::Relaxed);
            self.settling_ceiling.fetch_min(aborted.last_offset.0, Ordering::Relaxed);
        }
        Ok(())
    }

    /// Returns whether [`Self::catch_up`] has work to do.
    pub(crate) fn is_behind(&self) -> bool {
        self.stored.as_ref().is_some_and(|stored| stored.is_behind())
    }
}

impl Stored {
    /// Returns whether a write left work unfinished.
    fn is_behind(&self) -> bool {
        self.has_torn_end || !self.unindexed.is_empty()
    }

    /// Records a transaction aborted by a marker in the active segment.
    ///
    /// # Errors
    /// The transaction is not in the index yet. Readers still see it as aborted.
    pub(super) fn note_aborted(&mut self, aborted: AbortedTxn) -> Result<(), StorageError> {
        // Index entries must be in marker order.
        let indexed = if self.unindexed.is_empty() { self.index(aborted) } else { Ok(()) };
        if indexed.is_err() || !self.unindexed.is_empty() {
            self.unindexed.push(aborted);
        }
        indexed
    }

    fn index(&mut self, aborted: AbortedTxn) -> Result<(), StorageError> {
        let file = self.active().txn_index.push(aborted)?;
        self.unsynced.file(aborted.last_offset, file);
        self.unsynced.dir(aborted.last_offset);
        Ok(())
    }
}
