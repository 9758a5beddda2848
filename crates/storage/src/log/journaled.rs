//! What the journal has of this log, and a crash has taken from its files.

use model::batch::{BATCH_HEADER_LEN, BatchHeader, Batches, check_crc};
use model::{LeaderEpoch, Millis, Offset};

use super::{Log, StorageError};
use crate::journal::JournaledTail;

impl Log {
    /// Appends the batches that the log lacks, and syncs it. `tails` are in the order in which they were written, and may be
    /// older than what has happened to the log since: records that a later leader has put in their place stay, as do deleted
    /// ones deleted. Returns how many batches were missing.
    ///
    /// # Errors
    /// As `append_as_follower`; `Io`.
    pub(crate) fn append_journaled(
        &mut self,
        tails: &[JournaledTail],
        now: Millis,
    ) -> Result<usize, StorageError> {
        let (mut appended, topic_id) = (0, self.topic_id);
        for tail in tails.iter().filter(|tail| tail.topic_id == topic_id) {
            if tail.from > self.log_end_offset {
                // Written before a later leader had the log cut. Or the disk has lost what lay in between.
                tracing::warn!(
                    partition = %self.partition, log_end_offset = %self.log_end_offset, from = %tail.from,
                    "records in the flush journal do not follow the log"
                );
                continue;
            }
            let mut position = 0;
            for batch in Batches::new(&tail.batches) {
                // Cut from the log while it was copied: it was promised to nobody.
                let Some((header, bytes)) = batch.ok().filter(|(_, bytes)| check_crc(bytes).is_ok()) else {
                    break;
                };
                let batch = tail.batches.slice(position..position + bytes.len());
                position += bytes.len();
                if self.lacks(&header)? {
                    self.append_as_follower(batch, now)?;
                    appended += 1;
                }
            }
        }
        self.sync()?;
        Ok(appended)
    }

    /// Whether a batch belongs to the end of the log. What an earlier leader left in its place is removed.
    fn lacks(&mut self, header: &BatchHeader) -> Result<bool, StorageError> {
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

    /// The epoch of the batch that holds `offset`, as it is in the file.
    fn epoch_at(&self, offset: Offset) -> Result<LeaderEpoch, StorageError> {
        let found = self.read(offset, self.log_end_offset, BATCH_HEADER_LEN, true)?;
        let Some(slice) = found.slice else { return Ok(LeaderEpoch::NONE) };
        let mut bytes = Vec::new();
        slice.read_to(&mut bytes).map_err(|error| StorageError::io(&self.place.dir, error))?;
        let first = Batches::new(&bytes).next().and_then(Result::ok).map(|(header, _)| header);
        Ok(first.map_or(LeaderEpoch::NONE, |header| header.partition_leader_epoch))
    }

    /// Makes everything durable in the log's own files. Slow: not for a log in use.
    pub(crate) fn sync(&mut self) -> Result<(), StorageError> {
        self.catch_up()?;
        if let Some(stored) = self.stored.as_mut().filter(|stored| stored.held.is_none()) {
            // Opened here, where an error is heard: a handle without the file promises nothing, and the journal would go.
            stored.held = Some(stored.active().file()?);
        }
        let handle = self.flush_handle();
        let synced = handle.files.iter().try_for_each(|file| file.sync_data());
        let synced = synced.and_then(|()| handle.dirs.iter().try_for_each(|dir| self.place.fs.sync_dir(dir)));
        synced.map_err(|error| StorageError::io(&self.place.dir, error))?;
        self.mark_flushed(handle.up_to);
        Ok(())
    }
}
