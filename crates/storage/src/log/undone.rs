//! What a write leaves undone where the disk is full or read-only: it is done before the next one.
//!
//! ```text
//! a write fails ────────▶ what it left is not cut off      ─┐
//! an ABORT is written ──▶ no room in the transaction index ─┴▶ catch_up ─▶ the next write
//! ```
//!
//! Until then the log is read as ever, and every write gets the error of the system.

use std::io;
use std::sync::atomic::Ordering;

use super::stored::Stored;
use super::{Log, StorageError};
use crate::fs::File;
use crate::fs::serving::elsewhere;
use crate::txn_index::AbortedTxn;

impl Log {
    /// Cuts off what a failed write left, or notes that it is there.
    pub(super) fn undo_write(&mut self, file: &dyn File) {
        let Some(stored) = &mut self.stored else { return };
        stored.forget_zeros();
        stored.file_len = stored.active().size;
        stored.has_torn_end = elsewhere(|| file.set_len(stored.file_len)).is_err();
    }

    /// Does what earlier writes had to leave undone on a disk that was full or read-only. Before that nothing is written behind it
    /// and no segment sealed.
    ///
    /// # Errors
    /// `Io`: the disk is as it was.
    pub(crate) fn catch_up(&mut self) -> Result<(), StorageError> {
        let Some(stored) = self.stored.as_mut().filter(|stored| stored.is_behind()) else { return Ok(()) };
        let path = stored.active().path();
        let failed = |error| StorageError::io(&path, error);
        if stored.has_torn_end {
            let (file, len) = (stored.active().file()?, stored.active().size);
            elsewhere(|| file.set_len(len)).map_err(failed)?;
            stored.has_torn_end = false;
        }
        while let Some(aborted) = stored.unindexed.first().copied() {
            stored.index(aborted).map_err(failed)?;
            stored.unindexed.remove(0);
            // A flush that is under way does not sync the entry.
            self.flush_ceiling.fetch_min(aborted.last_offset.0, Ordering::Relaxed);
            self.settling_ceiling.fetch_min(aborted.last_offset.0, Ordering::Relaxed);
        }
        Ok(())
    }

    /// Whether there is something for [`Self::catch_up`] to do.
    pub(crate) fn is_behind(&self) -> bool {
        self.stored.as_ref().is_some_and(|stored| stored.is_behind())
    }
}

impl Stored {
    /// Whether a write has left something undone.
    fn is_behind(&self) -> bool {
        self.has_torn_end || !self.unindexed.is_empty()
    }

    /// Takes note of a transaction that a marker in the active segment has aborted.
    ///
    /// # Errors
    /// It is not in the transaction index yet. Readers are told of it all the same.
    pub(super) fn note_aborted(&mut self, aborted: AbortedTxn) -> io::Result<()> {
        // In the order of the markers.
        let indexed = if self.unindexed.is_empty() { self.index(aborted) } else { Ok(()) };
        if indexed.is_err() || !self.unindexed.is_empty() {
            self.unindexed.push(aborted);
        }
        indexed
    }

    fn index(&mut self, aborted: AbortedTxn) -> io::Result<()> {
        let file = self.active().txn_index.push(aborted)?;
        self.unsynced.file(aborted.last_offset, file);
        self.unsynced.dir(aborted.last_offset);
        Ok(())
    }
}
