//! Keeps a log's [`Tombstones`] in step with its appends and its compaction.

use std::sync::Arc;

use model::{BatchHeader, Offset};
use timebase::Monotonic;

use crate::error::StorageError;
use crate::fs::File;
use crate::fs::serving::run_blocking;
use crate::log::Log;
use crate::tombstones::{Retained, Tombstones};

impl Log {
    /// Returns the tombstone state, or `None` if the log has no files. `cleaned_up_to` reads the cleaner checkpoint.
    pub(crate) fn tombstones(
        &mut self,
        cleaned_up_to: impl FnOnce() -> Option<Offset>,
    ) -> Option<&mut Tombstones> {
        let (tombstones, end) = (&mut self.stored.as_mut()?.tombstones, self.log_end_offset);
        tombstones.assume_removed_below(|| cleaned_up_to().unwrap_or(Offset(0)).min(end));
        Some(tombstones)
    }

    /// Returns the end of the segments that the cleaner may read, or `None` if it leaves this log alone.
    pub(crate) fn compactable_end(&self) -> Option<Offset> {
        let stored = self.stored.as_ref().filter(|_| self.config.cleanup_policy.compact)?;
        Some(stored.active().base_offset)
    }

    /// Stops keeping tombstones for this reader's copy, which has all committed records.
    pub fn release_copy(&mut self, reader: i32) {
        self.stored.iter_mut().for_each(|stored| stored.tombstones.release(reader));
    }

    /// Returns the offset from which tombstones and markers must be kept for the copies in progress.
    pub(crate) fn tombstones_held_from(&self, now: Monotonic) -> Offset {
        self.stored.as_ref().map_or(Offset(i64::MAX), |stored| stored.tombstones.held_from(now))
    }

    /// See [`Tombstones::prepare_removal`].
    pub(crate) fn prepare_tombstone_removal(
        &mut self,
        end: Offset,
    ) -> Result<Option<Arc<dyn File>>, StorageError> {
        self.stored.as_mut().map(|stored| stored.tombstones.prepare_removal(&self.location, end)).transpose()
    }

    /// See [`Tombstones::set_retained`].
    pub(crate) fn set_retained_tombstones(&mut self, retained: Retained) -> Result<(), StorageError> {
        self.stored.as_mut().map_or(Ok(()), |stored| stored.tombstones.set_retained(&self.location, retained))
    }

    /// Durably records that batches which are about to be appended lack records, if they do. Such batches come from the
    /// compacted part of another log.
    pub(in crate::log) fn note_compacted_batches(
        &mut self,
        headers: &[BatchHeader],
    ) -> Result<(), StorageError> {
        let Some(stored) = self.stored.as_mut().filter(|_| self.config.cleanup_policy.compact) else {
            return Ok(());
        };
        let (mut next, mut missing_below) = (self.log_end_offset, None);
        for header in headers {
            if header.is_sparse() {
                missing_below = Some(header.next_offset());
            } else if header.base_offset > next {
                missing_below = Some(header.base_offset);
            }
            next = header.next_offset();
        }
        let Some(missing_below) = missing_below else { return Ok(()) };
        if stored.tombstones.needs_open_end() {
            run_blocking(|| stored.tombstones.open_end(&self.location))?;
        }
        stored.tombstones.receives_compacted(self.log_end_offset, missing_below);
        Ok(())
    }
}
