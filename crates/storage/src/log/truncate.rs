//! Taking records away: at the end when another leader has other ones, at the start when they are old.

use std::sync::atomic::Ordering;

use model::{Millis, Offset};

use super::{Log, StorageError};

impl Log {
    /// Removes records at and behind `offset`; a batch that holds it goes as a whole. Returns the new end, which lies before a gap there. The
    /// recovery point in the checkpoint must not lie behind `offset` when this is called, see
    /// `ManagedLog::truncate_to`.
    ///
    /// # Errors
    /// `Io`: the log must be opened anew.
    pub fn truncate_to(&mut self, offset: Offset) -> Result<Offset, StorageError> {
        if self.is_tiered_before(offset) {
            return self.begin_anew_at(offset);
        }
        if offset >= self.log_end_offset {
            // An epoch that this broker led without a record in it: nobody else knows of it.
            let end = self.log_end_offset;
            if self.epochs.truncate_from_end(end)
                && let Some(stored) = &mut self.stored
            {
                stored.epochs_changed = true;
                self.store_epochs()?;
            }
            return Ok(end);
        }
        let failed_before = std::mem::replace(&mut self.failed, true);
        let end = self.truncate_segments(offset.max(self.log_start_offset))?;
        self.failed = failed_before;
        self.log_end_offset = end;
        self.truncate_gaps();
        self.forget_copies_behind(end);
        // The start may lie within the batch that went.
        self.log_start_offset = self.log_start_offset.min(end);
        self.recovery_point = self.recovery_point.min(end);
        self.durable_end = self.durable_end.min(end);
        self.flush_ceiling.fetch_min(end.0, Ordering::Relaxed);
        self.settling_ceiling.fetch_min(end.0, Ordering::Relaxed);
        if let Some(stored) = &mut self.stored {
            stored.held = Some(stored.active().file()?);
            stored.file_len = stored.active().size;
            stored.recent.clear();
            stored.durable_position = None;
            stored.unindexed.retain(|aborted| aborted.last_offset < end);
            stored.unsynced.truncate_to(end);
            stored.unsynced.dir(end);
            let file = stored.active().file()?;
            stored.unsynced.file(end, file);
            for file in stored.active_mut().cut_files()? {
                stored.unsynced.file(end, file);
            }
            stored.epochs_changed |= self.epochs.truncate_from_end(end);
        } else {
            self.epochs.truncate_from_end(end);
        }
        self.store_epochs()?;
        self.restore_producers()?;
        self.check();
        Ok(end)
    }

    /// Where [`Self::truncate_to`] would have the log end.
    ///
    /// # Errors
    /// `Corrupt`, `Io`.
    pub(crate) fn end_if_truncated_to(&self, offset: Offset) -> Result<Offset, StorageError> {
        let from = offset.max(self.log_start_offset);
        if from >= self.log_end_offset {
            return Ok(offset);
        }
        Ok(self.end_without(from)?.min(offset))
    }

    /// Where the log would end without the batches from `offset` on, which is not before its start: behind the last one that is left.
    /// Not in a gap that compaction left behind that one: recovery would take the recovery point there for proof of a loss.
    fn end_without(&self, offset: Offset) -> Result<Offset, StorageError> {
        let Some(stored) = &self.stored else { return Ok(offset) };
        let segment = &stored.segments[stored.segment_of(Offset(offset.0 - 1))];
        let end = segment.end_before(offset)?;
        if end >= self.log_start_offset {
            return Ok(end);
        }
        // The start lies in the gap, where nothing is missed, or within the first batch that goes.
        let first_to_go = segment.find(offset)?.map_or(offset, |found| found.header.base_offset);
        Ok(first_to_go.min(self.log_start_offset))
    }

    fn truncate_segments(&mut self, offset: Offset) -> Result<Offset, StorageError> {
        let end = self.end_without(offset)?;
        let Some(stored) = &mut self.stored else { return Ok(end) };
        stored.forget_zeros();
        // The later ones first: a crash in between leaves no gap.
        while stored.segments.len() > 1 && stored.active().base_offset >= offset {
            stored.active().remove()?;
            stored.segments.pop();
        }
        stored.active_mut().truncate_to(offset)?;
        Ok(end)
    }

    /// Throws everything away and begins anew at `offset`.
    ///
    /// # Errors
    /// `Io`: the log must be opened anew.
    pub fn truncate_fully_and_start_at(&mut self, offset: Offset, now: Millis) -> Result<(), StorageError> {
        let failed_before = std::mem::replace(&mut self.failed, true);
        if let Some(mut stored) = self.stored.take() {
            stored.forget_zeros();
            for segment in stored.segments.iter().rev() {
                segment.remove()?;
            }
        }
        self.epochs.clear();
        self.forget_copies_behind(Offset(0));
        self.flush_ceiling.store(offset.0, Ordering::Relaxed);
        self.settling_ceiling.store(offset.0, Ordering::Relaxed);
        (self.log_start_offset, self.log_end_offset) = (offset, offset);
        (self.recovery_point, self.durable_end, self.gaps) = (offset, offset, None);
        self.clear_producers()?;
        self.create(offset, now)?;
        if let Some(stored) = &mut self.stored {
            stored.epochs_changed = true;
        }
        self.store_epochs()?;
        self.failed = failed_before;
        Ok(())
    }

    /// Raises the log's start to `offset`, unless it is higher already. Returns the log's start, which may be in remote storage.
    /// Segments before it are removed by `put_old_segments_aside`.
    ///
    /// # Errors
    /// `OffsetOutOfRange` if `offset` lies behind the end. `Io`: the start was raised.
    pub fn delete_records_before(&mut self, offset: Offset) -> Result<Offset, StorageError> {
        if offset > self.log_end_offset {
            return Err(StorageError::OffsetOutOfRange {
                partition: self.partition.clone(),
                offset,
                log_start_offset: self.log_start_offset,
                log_end_offset: self.log_end_offset,
            });
        }
        if self.raise_start(offset) {
            let changed = self.epochs.truncate_from_start(offset);
            if let Some(stored) = &mut self.stored {
                stored.epochs_changed |= changed;
            }
            match self.store_epochs() {
                // Whoever opens the log cuts them off again, and the next write stores them.
                Err(error) if error.fault().passes() => {
                    tracing::debug!(partition = %self.partition, %error, "leader epochs stored later");
                }
                stored => stored?,
            }
        }
        Ok(self.earliest_offset())
    }
}
