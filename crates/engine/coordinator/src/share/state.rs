//! The state of one share partition.

use model::{LeaderEpoch, Millis, Offset};

use super::{StateBatch, combine};

#[derive(Clone, Debug, PartialEq)]
pub struct ShareState {
    pub snapshot_epoch: i32,
    pub state_epoch: i32,
    pub leader_epoch: LeaderEpoch,
    /// `None` leaves the start offset to the partition's leader.
    pub start_offset: Option<Offset>,
    /// Number of records from the start offset on whose delivery is complete, or -1 if unknown.
    pub delivery_complete_count: i32,
    /// Sorted, without overlaps, and with nothing before the start offset.
    pub batches: Vec<StateBatch>,
    /// Time of the latest snapshot that was caused by a request.
    pub created_at: Millis,
    /// Time of the latest snapshot of any kind.
    pub written_at: Millis,
}

/// The contents of a ShareUpdate record.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Update {
    pub(super) snapshot_epoch: i32,
    pub(super) leader_epoch: LeaderEpoch,
    pub(super) start_offset: Option<Offset>,
    pub(super) delivery_complete_count: i32,
    pub(super) batches: Vec<StateBatch>,
}

impl ShareState {
    /// The state after an update.
    pub(super) fn updated(&self, update: &Update) -> Self {
        let start_offset = update.start_offset.or(self.start_offset);
        let batches = self.batches.iter().chain(&update.batches).copied();
        Self {
            leader_epoch: if update.leader_epoch == LeaderEpoch::NONE {
                self.leader_epoch
            } else {
                update.leader_epoch
            },
            start_offset,
            delivery_complete_count: update.delivery_complete_count,
            batches: combine(batches, start_offset.unwrap_or(Offset::ZERO)),
            ..self.clone()
        }
    }
}
