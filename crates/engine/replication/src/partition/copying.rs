//! Appends batches from another cluster with their original offsets (`ottla import` and mirrors).

use model::{LeaderEpoch, Millis};
use storage::fs::serving::run_blocking;
use storage::log::{AppendError, AppendInfo, CopiedBatches, Writers};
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
        self.append_copies_as(Writers::Everyone, LeaderEpoch::NONE, copies, now)
    }

    /// Like [`Self::append_copies`], for the topic's mirror, and only in the leader epoch in which it has read the log's end.
    ///
    /// # Errors
    /// Same as [`Self::append_copies`]; `ReadOnly` once the mirror is stopping.
    pub fn append_mirrored(
        &self,
        copies: &CopiedBatches,
        leader_epoch: LeaderEpoch,
        now: Millis,
    ) -> Result<AppendInfo, PartitionError> {
        self.append_copies_as(Writers::MirrorCopies, leader_epoch, copies, now)
    }

    /// Like [`Self::append_mirrored`], for a record of the mirror's own that follows the last copy.
    ///
    /// # Errors
    /// Same as [`Self::append_copies`]; `ReadOnly` unless the mirror is stopping.
    pub fn append_after_copies(
        &self,
        batches: &CopiedBatches,
        leader_epoch: LeaderEpoch,
        now: Millis,
    ) -> Result<AppendInfo, PartitionError> {
        self.append_copies_as(Writers::MirrorAborts, leader_epoch, batches, now)
    }

    fn append_copies_as(
        &self,
        writer: Writers,
        expected: LeaderEpoch,
        copies: &CopiedBatches,
        now: Millis,
    ) -> Result<AppendInfo, PartitionError> {
        self.adopt_start(writer, expected, copies, now)?;
        let appended = self.append_with(writer, copies.bytes(), true, now, |log, leader_epoch| {
            if ![LeaderEpoch::NONE, leader_epoch].contains(&expected) {
                let log_end_offset = log.log_end_offset();
                return Err(AppendError::OffsetTaken { base_offset: log_end_offset, log_end_offset });
            }
            Ok((log.append_copies(copies, leader_epoch, now)?, copies.size_bytes() as u64))
        });
        appended.map(|(info, _)| info)
    }

    /// Restarts an empty log at the source's log start offset.
    fn adopt_start(
        &self,
        writer: Writers,
        expected: LeaderEpoch,
        copies: &CopiedBatches,
        now: Millis,
    ) -> Result<(), PartitionError> {
        let mut state = self.leading(expected, now)?;
        state.admit(writer)?;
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
