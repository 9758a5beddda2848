//! The state of one share partition.

use std::sync::Arc;

use model::{LeaderEpoch, Millis, Offset};

use super::{ALL_OFFSETS, DeliveryState, Edits, FailedJobs, StateBatch, combine};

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
    pub failed_jobs: Arc<FailedJobs>,
    /// Time of the latest snapshot that was caused by a request.
    pub created_at: Millis,
    /// Time of the latest snapshot of any kind.
    pub written_at: Millis,
}

/// Ottla's additions to the summary.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
    /// The oldest unfinished job, which may be a redriven one. Meaningless without a start offset.
    pub first_unfinished: Offset,
    /// The number of redriven jobs that are not finished.
    pub redriven: u64,
    /// See [`FailedJobs::load_id`].
    pub load_id: u64,
}

/// The contents of a ShareUpdate record.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Update {
    pub(super) snapshot_epoch: i32,
    pub(super) leader_epoch: LeaderEpoch,
    pub(super) start_offset: Option<Offset>,
    pub(super) delivery_complete_count: i32,
    pub(super) batches: Vec<StateBatch>,
    pub(super) edits: Option<Edits>,
}

impl ShareState {
    pub(super) fn apply(&mut self, update: &Update) {
        if update.leader_epoch != LeaderEpoch::NONE {
            self.leader_epoch = update.leader_epoch;
        }
        self.start_offset = update.start_offset.or(self.start_offset);
        self.delivery_complete_count = update.delivery_complete_count;
        let batches = self.batches.iter().chain(&update.batches).copied();
        self.batches = combine(batches, self.start_offset.unwrap_or(Offset::ZERO));
        if let Some(edits) = &update.edits {
            Arc::make_mut(&mut self.failed_jobs).apply(edits);
        }
    }

    pub(super) fn progress(&self) -> Progress {
        let redriven = &self.failed_jobs.redriven;
        let first_redriven = redriven.iter().next().map_or(i64::MAX, |(range, _)| range.start);
        Progress {
            first_unfinished: self.first_unfinished().min(Offset(first_redriven)),
            redriven: redriven.count(ALL_OFFSETS),
            load_id: self.failed_jobs.load_id,
        }
    }

    /// Returns the first offset that is not finished. The start offset can be lower, because a write has the start offset from before
    /// its own acknowledgements.
    fn first_unfinished(&self) -> Offset {
        let is_finished = |batch: &&StateBatch| {
            matches!(batch.state, DeliveryState::Acknowledged | DeliveryState::Archived)
        };
        let length = |batch: &StateBatch| batch.last_offset.0 + 1 - batch.first_offset.0;
        let in_batches: i64 = self.batches.iter().filter(is_finished).map(length).sum();
        // Transaction markers and gaps count as complete, but have no batch.
        let mut skipped = (i64::from(self.delivery_complete_count) - in_batches).max(0);
        let mut next = self.start_offset.unwrap_or(Offset::ZERO).0;
        for batch in &self.batches {
            let hole = batch.first_offset.0 - next;
            if hole > skipped {
                return Offset(next);
            } else if !is_finished(&batch) {
                return batch.first_offset;
            }
            skipped -= hole;
            next = batch.last_offset.0 + 1;
        }
        Offset(next.saturating_add(skipped))
    }
}
