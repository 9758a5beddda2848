//! Actions that the state machine asks its caller to perform.

use model::Offset;

use super::AcknowledgeType;
use crate::share::{DeliveryState, Edit, StateBatch};

/// An action. Effects must be executed in order.
#[derive(Clone, Debug, PartialEq)]
pub enum Effect {
    /// Write this to the share coordinator, then report the result with
    /// [`written`](super::SharePartition::written). The acknowledging member is answered after that.
    Persist(StateWrite),
    /// Copy the records to the dead-letter queue, then call
    /// [`dead_lettered`](super::SharePartition::dead_lettered), whether the copy succeeded or failed for
    /// good.
    DeadLetter(DeadLetter),
    /// Wake waiting fetches, because records may have become available.
    Wake,
}

/// The contents of a WriteShareGroupState request, apart from the epochs.
#[derive(Clone, Debug, PartialEq)]
pub struct StateWrite {
    pub(super) id: u64,
    pub start_offset: Offset,
    /// Number of completed records from the start offset on.
    pub delivery_complete_count: i32,
    /// In order, not overlapping.
    pub batches: Vec<StateBatch>,
    /// The changes to the failed jobs.
    pub edits: Vec<Edit>,
    /// The redriven records that the write settles.
    pub(super) redriven: Vec<StateBatch>,
    pub(super) receipts: Vec<Redeemed>,
}

/// A receipt's holder and offset, and the type of its acknowledgement.
pub(super) type Redeemed = (u64, Offset, AcknowledgeType);

impl StateWrite {
    /// Returns whether the write has only the start offset and the count, so that any later write supersedes it.
    #[must_use]
    pub fn is_progress(&self) -> bool {
        self.batches.is_empty() && self.edits.is_empty()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DeadLetter {
    pub first_offset: Offset,
    /// Inclusive.
    pub last_offset: Offset,
    pub delivery_count: i16,
    pub cause: ArchiveCause,
}

/// The reason for which a record is dead-lettered or discarded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ArchiveCause {
    Rejected,
    DeliveryCountExceeded,
    /// It has reached the group's maximum age.
    Expired,
}

impl DeadLetter {
    pub(super) fn of(batch: &StateBatch, cause: ArchiveCause) -> Self {
        let StateBatch { first_offset, last_offset, delivery_count, .. } = *batch;
        Self { first_offset, last_offset, delivery_count, cause }
    }

    pub(super) fn archived(&self) -> StateBatch {
        let Self { first_offset, last_offset, delivery_count, .. } = *self;
        StateBatch { first_offset, last_offset, delivery_count, state: DeliveryState::Archived }
    }
}
