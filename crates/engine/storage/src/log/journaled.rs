//! Restores batches from the flush journal that a crash removed from the log's files.
//!
//! Nothing is removed from the journal, so it may hold batches that were truncated or deleted since. Replay therefore only ever
//! extends the log's own files, which a truncation syncs, and takes a batch only if all of these hold:
//!
//! - No later tail starts at or before it. That would prove that the batch was truncated.
//! - Its tail continues this log: the leader epochs agree at the record before the tail and wherever the two overlap.
//!
//! The result is a log that this replica once had, with every durable record. A truncation journals an empty tail at the new
//! end. If the journal could not take that, the truncation may be undone, and a follower's next fetch repeats it.

use model::batch::{Batches, check_crc};
use model::{LeaderEpoch, Millis, Offset};

use super::{Log, StorageError};
use crate::journal::JournaledTail;

impl Log {
    /// Appends the missing batches and makes the log durable without the journal. `tails` are in write order.
    /// `log_start_offset` is the checkpointed one. It is applied last, because it may lie within the journaled batches.
    ///
    /// # Errors
    /// Same as `append_as_follower`; `Io`.
    pub(super) fn append_journaled(
        &mut self,
        tails: &[JournaledTail],
        log_start_offset: Offset,
        now: Millis,
    ) -> Result<(), StorageError> {
        let (topic_id, mut appended) = (self.topic_id, 0);
        let own_tails = tails.iter().filter(|tail| tail.topic_id == topic_id);
        for (tail, truncated_from) in JournaledTail::with_truncations(own_tails) {
            // The files end early, but lack only deleted records.
            if self.log_end_offset < tail.from && tail.from <= log_start_offset.min(truncated_from) {
                self.truncate_fully_and_start_at(tail.from, now)?;
            }
            appended += self.append_tail(tail, truncated_from, now)?;
        }
        if appended > 0 {
            tracing::info!(partition = %self.partition, appended, "recovered batches from the flush journal");
        }
        let needs_sync = self.durability.recovery_point() < self.log_end_offset
            || log_start_offset > self.log_start_offset;
        if log_start_offset > self.log_end_offset {
            self.truncate_fully_and_start_at(log_start_offset, now)?;
        }
        self.delete_records_before(log_start_offset)?;
        // Most logs were synced after their last tail.
        if needs_sync { self.sync() } else { Ok(()) }
    }

    /// Appends the tail's batches below `truncated_from` that the log lacks, and returns their number.
    fn append_tail(
        &mut self,
        tail: &JournaledTail,
        truncated_from: Offset,
        now: Millis,
    ) -> Result<usize, StorageError> {
        if tail.from > self.log_end_offset || self.has_other_epoch_before(tail.from, tail.epoch_before) {
            tracing::debug!(
                partition = %self.partition, log_end_offset = %self.log_end_offset, from = %tail.from,
                "ignoring records in the flush journal: they do not continue the log"
            );
            return Ok(0);
        }
        let (mut position, mut appended) = (0, 0);
        // A damaged batch was truncated from the log while it was copied, so it was never reported as durable.
        let intact = Batches::new(&tail.batches).map_while(|batch| batch.ok());
        for (header, bytes) in intact.take_while(|(_, bytes)| check_crc(bytes).is_ok()) {
            let (end, epoch) = (header.next_offset(), Some(header.partition_leader_epoch));
            let batch = tail.batches.slice(position..position + bytes.len());
            position += bytes.len();
            if end <= self.log_end_offset && !self.has_other_epoch_before(end, epoch) {
                continue;
            }
            if end > truncated_from
                || header.base_offset < self.log_end_offset
                || self.epochs.latest() > epoch
            {
                break;
            }
            self.append_as_follower(batch, now)?;
            appended += 1;
        }
        Ok(appended)
    }

    /// Returns the leader epoch of the record before `offset`, unless that record is deleted.
    pub(super) fn epoch_before(&self, offset: Offset) -> Option<LeaderEpoch> {
        self.epochs.epoch_for_offset(Offset(offset.0 - 1))
    }

    fn has_other_epoch_before(&self, offset: Offset, epoch: Option<LeaderEpoch>) -> bool {
        self.epoch_before(offset).zip(epoch).is_some_and(|(own, other)| own != other)
    }

    /// Makes everything durable in the log's own files. Slow: not for a log in use.
    pub(crate) fn sync(&mut self) -> Result<(), StorageError> {
        self.catch_up()?;
        if let Some((file, segment)) = self.stored.as_mut().map(|stored| stored.file_and_segment()) {
            // Open the file here, where an error is reported. Otherwise the flush handle could come back
            // empty, and the journal would be deleted with nothing synced.
            file.hold(segment)?;
        }
        let handle = self.flush_handle();
        self.sync_handle(&handle)?;
        self.mark_flushed(handle.up_to);
        Ok(())
    }
}
