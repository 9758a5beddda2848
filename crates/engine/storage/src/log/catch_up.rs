//! Completes work that a write left unfinished on a full or read-only disk, before the next write.
//!
//! ```text
//! a write fails ────────▶ what it left is not cut off      ─┐
//! an ABORT is written ──▶ no room in the transaction index ─┴▶ catch_up ─▶ the next write
//! ```
//!
//! Until then the log stays readable, and every write fails with the OS error.

use super::stored::Stored;
use super::{Log, StorageError};
use crate::txn_index::AbortedTxn;

impl Log {
    /// Completes the work that earlier writes left unfinished on a full or read-only disk. Until that
    /// succeeds, nothing is appended and no segment is sealed.
    ///
    /// # Errors
    /// `Io`: the disk is still full or read-only.
    pub(crate) fn catch_up(&mut self) -> Result<(), StorageError> {
        let Some(stored) = self.stored.as_mut().filter(|stored| stored.is_behind()) else { return Ok(()) };
        let (file, segment) = stored.file_and_segment();
        file.cut_torn_end(segment)?;
        while let Some(aborted) = stored.derived.unindexed().first().copied() {
            stored.index(aborted)?;
            stored.derived.mark_indexed();
            // A flush already in progress does not sync this entry.
            self.durability.limit_syncs(aborted.last_offset);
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
        self.file.has_torn_end() || !self.derived.unindexed().is_empty()
    }

    /// Records a transaction aborted by a marker in the active segment.
    ///
    /// # Errors
    /// The transaction is not in the index yet. Readers still see it as aborted.
    pub(super) fn note_aborted(&mut self, aborted: AbortedTxn) -> Result<(), StorageError> {
        // Index entries must be in marker order.
        let is_next = self.derived.unindexed().is_empty();
        let indexed = if is_next { self.index(aborted) } else { Ok(()) };
        if indexed.is_err() || !is_next {
            self.derived.add_unindexed(aborted);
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
