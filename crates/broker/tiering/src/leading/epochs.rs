//! Restores leader epochs that a crash has destroyed. They are needed to tell which remote segments belong to
//! the log.

use std::sync::Arc;

use network::file_work;
use node::clock;
use replication::PartitionOffsets;
use storage::epoch_cache::EpochStart;

use super::{Failure, LeaderPass, View};

impl LeaderPass<'_> {
    /// Restores missing leader epochs of remote-only records from the last copied segment. Returns whether
    /// anything was restored.
    pub(super) async fn restore_epochs(&self, view: &View) -> Result<bool, Failure> {
        let PartitionOffsets { log_start_offset, local_log_start_offset, .. } = view.offsets;
        let first = view.epochs.entries().first().copied();
        let knows_all = first.is_some_and(|first| first.start_offset <= log_start_offset);
        if knows_all {
            return Ok(false);
        }
        if log_start_offset >= local_log_start_offset {
            return self.extend_first_epoch(view).await;
        }
        let offsets = log_start_offset..local_log_start_offset;
        let Some(earlier) = self.tiering.earlier_epochs(self.partition, offsets, first).await? else {
            return Ok(false);
        };
        let (partition, epoch) = (Arc::clone(self.partition), self.epoch);
        let restore = move || partition.with_log(epoch, clock::now(), |log, _| log.restore_epochs(&earlier));
        file_work::run(restore).await?;
        tracing::info!(partition = %self.id, "leader epochs restored from remote storage");
        Ok(true)
    }

    /// Extends the first epoch back to the log start offset. A crash soon after DeleteRecords brings back the
    /// deleted records, but not their epochs. Records before the first epoch would never count as copied, and
    /// would be copied endlessly. They are unwanted anyway, so their epoch does not matter.
    async fn extend_first_epoch(&self, view: &View) -> Result<bool, Failure> {
        let Some(first) = view.epochs.entries().first().copied() else { return Ok(false) };
        let (partition, epoch) = (Arc::clone(self.partition), self.epoch);
        let first = EpochStart { start_offset: view.offsets.log_start_offset, ..first };
        let extend = move || partition.with_log(epoch, clock::now(), |log, _| log.restore_epochs(&[first]));
        file_work::run(extend).await?;
        Ok(true)
    }
}
