//! Restores leader epochs that a crash has destroyed. They are needed to tell which remote segments belong to
//! the log.

use std::sync::Arc;

use model::Offset;
use network::file_work;
use node::clock;
use remote::SegmentState;
use replication::PartitionOffsets;
use storage::epoch_cache::EpochStart;

use super::{Failure, LeaderPass, View};
use crate::key_of;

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
        // The known epochs may start inside the remote range, if a crash brought back deleted records but not
        // their epochs.
        let known_from =
            first.map_or(local_log_start_offset, |it| it.start_offset.min(local_log_start_offset));
        let before = Offset(known_from.0 - 1);
        let mut copies =
            self.tiering.remote_state.with(key_of(self.partition), |remote_state| remote_state.segments());
        copies.retain(|it| {
            it.state == SegmentState::CopyFinished
                && (it.start_offset..=it.last_offset).contains(&before)
                && it.leader_epochs.first().map(|first| first.epoch) <= first.map(|first| first.epoch)
        });
        let Some(copy) = copies.iter().max_by_key(|it| it.leader_epochs.first().map(|first| first.epoch))
        else {
            return Ok(false);
        };
        let mut state = self.tiering.store.log_state(&self.id, copy).await?;
        // The copy may date from a time when the log start offset was higher: see `extend_first_epoch`.
        if let Some(first) = state.leader_epochs.first_mut() {
            first.start_offset = first.start_offset.min(log_start_offset);
        }
        let (partition, epoch) = (Arc::clone(self.partition), self.epoch);
        let restore = move || {
            partition.with_log(epoch, clock::now(), |log, _| log.restore_epochs(&state.leader_epochs))
        };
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
