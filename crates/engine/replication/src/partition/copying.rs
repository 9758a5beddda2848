//! Appends batches from another cluster with their original offsets (`ottla import`).

use model::{LeaderEpoch, Millis};
use storage::fs::serving::run_blocking;
use storage::log::{AppendInfo, CopiedBatches};
use storage::log_manager::LogListener as _;

use super::{FetchIsolation, Partition, PartitionError, failed};
use crate::leader::{Event, Leader};

impl Partition {
    /// Appends copied batches on the leader; the caller will wait for their commit. Without a batch, the only
    /// effect is that an empty log adopts the source's log start offset.
    ///
    /// # Errors
    /// This broker is not the leader, too few replicas are in sync, these offsets are taken, or the disk
    /// fails.
    pub fn append_copies(&self, copies: &CopiedBatches, now: Millis) -> Result<AppendInfo, PartitionError> {
        self.adopt_start(copies, now)?;
        let appended = self.append_with(copies.bytes(), true, now, |log, leader_epoch| {
            Ok((log.append_copies(copies, leader_epoch, now)?, copies.size_bytes() as u64))
        });
        appended.map(|(info, _)| info)
    }

    /// Restarts an empty log at the source's log start offset.
    fn adopt_start(&self, copies: &CopiedBatches, now: Millis) -> Result<(), PartitionError> {
        let mut state = self.leading(LeaderEpoch::NONE, now)?;
        let leader_epoch = state.leader_epoch();
        let open = self.open_mut(&mut state)?;
        let Some(start) = open.log.lock()?.start_of_copies(copies) else { return Ok(()) };
        if open.leader().is_some_and(Leader::is_under_min_isr) {
            return Err(PartitionError::NotEnoughReplicas);
        }
        run_blocking(|| open.log.restart_at(start, now)).map_err(|error| failed(&open.log, error))?;
        open.log.lock()?.assign_epoch_start(leader_epoch);
        let effects = open.step(Event::Appended { log_end_offset: start, bytes: 0, is_awaited: true });
        self.apply_effects(&mut state, effects);
        state.waiters.watchers.moved(FetchIsolation::LogEnd, start);
        drop(state);
        // The log has nothing to fsync before its start.
        self.flushed(start);
        Ok(())
    }
}
