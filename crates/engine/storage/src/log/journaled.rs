//! Restores batches from the flush journal that a crash removed from the log's files.

use model::batch::{BATCH_HEADER_LEN, BatchHeader, Batches, check_crc};
use model::{LeaderEpoch, Millis, Offset};

use super::{Log, StorageError};
use crate::journal::JournaledTail;

impl Log {
    /// Appends the missing batches and syncs the log. Returns how many were missing. `tails` are in write
    /// order and may predate later changes to the log: records that a later leader wrote at the same offsets
    /// are kept, and deleted records stay deleted.
    ///
    /// # Errors
    /// Same as `append_as_follower`; `Io`.
    pub(crate) fn append_journaled(
        &mut self,
        tails: &[JournaledTail],
        now: Millis,
    ) -> Result<usize, StorageError> {
        let (mut appended, topic_id) = (0, self.topic_id);
        for tail in tails.iter().filter(|tail| tail.topic_id == topic_id) {
            if tail.from > self.log_end_offset {
                // The tail predates a truncation by a later leader, or the disk lost the records in between.
                tracing::warn!(
                    partition = %self.partition, log_end_offset = %self.log_end_offset, from = %tail.from,
                    "ignoring records in the flush journal: they start past the log end offset"
                );
                continue;
            }
            let mut position = 0;
            for batch in Batches::new(&tail.batches) {
                // The batch was truncated from the log while it was copied, so it was never reported as
                // durable.
                let Some((header, bytes)) = batch.ok().filter(|(_, bytes)| check_crc(bytes).is_ok()) else {
                    break;
                };
                let batch = tail.batches.slice(position..position + bytes.len());
                position += bytes.len();
                if self.needs_batch(&header)? {
                    self.append_as_follower(batch, now)?;
                    appended += 1;
                }
            }
        }
        self.sync()?;
        Ok(appended)
    }

    /// Returns whether the batch must be appended. Truncates any records of an earlier leader at its offsets.
    fn needs_batch(&mut self, header: &BatchHeader) -> Result<bool, StorageError> {
        if self.epochs.latest() > Some(header.partition_leader_epoch) {
            return Ok(false);
        }
        if header.base_offset >= self.log_end_offset {
            return Ok(true);
        }
        if header.base_offset < self.log_start_offset
            || self.epoch_at(header.base_offset)? >= header.partition_leader_epoch
        {
            return Ok(false);
        }
        self.truncate_to(header.base_offset)?;
        Ok(true)
    }

    /// Reads the epoch of the batch that holds `offset` from the segment file.
    fn epoch_at(&self, offset: Offset) -> Result<LeaderEpoch, StorageError> {
        let found = self.read(offset, self.log_end_offset, BATCH_HEADER_LEN, true)?;
        let Some(slice) = found.slice else { return Ok(LeaderEpoch::NONE) };
        let mut bytes = Vec::new();
        slice.read_to(&mut bytes).map_err(|error| StorageError::io(&self.location.dir, error))?;
        let first = Batches::new(&bytes).next().and_then(Result::ok).map(|(header, _)| header);
        Ok(first.map_or(LeaderEpoch::NONE, |header| header.partition_leader_epoch))
    }

    /// Makes everything durable in the log's own files. Slow: not for a log in use.
    pub(crate) fn sync(&mut self) -> Result<(), StorageError> {
        self.catch_up()?;
        if let Some(stored) = self.stored.as_mut().filter(|stored| stored.held.is_none()) {
            // Open the file here, where an error is reported. Otherwise the flush handle could come back
            // empty, and the journal would be deleted with nothing synced.
            stored.held = Some(stored.active().file()?);
        }
        let handle = self.flush_handle();
        let synced = handle.files.iter().try_for_each(|file| file.sync_data());
        let synced =
            synced.and_then(|()| handle.dirs.iter().try_for_each(|dir| self.location.fs.sync_dir(dir)));
        synced.map_err(|error| StorageError::io(&self.location.dir, error))?;
        self.mark_flushed(handle.up_to);
        Ok(())
    }
}
