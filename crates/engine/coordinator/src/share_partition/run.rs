//! A run: consecutive records that have the same state, delivery count and key.

use std::sync::Arc;

use tokio::time::Instant;

use super::ArchiveCause;
use crate::share::DeliveryState;

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Run {
    pub(super) state: State,
    pub(super) delivery_count: i16,
    pub(super) key: Key,
    /// Whether the delay before the first delivery has been set. A timestamp in the future would otherwise set it again and again.
    pub(super) has_delivery_delay: bool,
    /// Whether the records had failed, and were made available again. They are neither delayed nor too old.
    pub(super) is_redriven: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum State {
    Available {
        /// End of the delay before a retry or the first delivery, if there is one.
        due: Option<Instant>,
    },
    Acquired(Lock),
    /// The member has acknowledged the records, or they have expired, and the state write is pending.
    Settling {
        write: u64,
        /// Restored if the write fails. Expired records have none.
        lock: Option<Lock>,
        next: Settled,
    },
    /// Being written to the dead-letter queue.
    Archiving(ArchiveCause),
    /// Acknowledged or archived.
    Done,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Lock {
    pub(super) member_id: Arc<str>,
    pub(super) deadline: Instant,
}

/// The next state of an acquired record.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Settled {
    Available {
        due: Option<Instant>,
    },
    Acknowledged,
    Archiving(ArchiveCause),
    Archived(ArchiveCause),
    /// The member has found no record.
    Gap,
}

/// The key of a run's records, for key ordering.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Key {
    Unknown,
    /// The records have no key, so they are not ordered.
    None,
    Hash(u64),
}

impl Run {
    /// Records with no known delivery.
    pub(super) const NEW: Self = Self {
        state: State::AVAILABLE,
        delivery_count: 0,
        key: Key::Unknown,
        has_delivery_delay: false,
        is_redriven: false,
    };

    /// Completed records. The other fields are reset, so that adjacent runs merge.
    pub(super) const DONE: Self = Self {
        state: State::Done,
        delivery_count: 0,
        key: Key::Unknown,
        has_delivery_delay: false,
        is_redriven: false,
    };

    pub(super) fn become_state(&mut self, state: State) {
        if state == State::Done {
            *self = Self::DONE;
        } else {
            self.state = state;
        }
    }

    pub(super) fn is_available(&self, now: Instant) -> bool {
        matches!(self.state, State::Available { due } if due.is_none_or(|due| due <= now))
    }

    /// Returns whether key ordering must read the key from the log before it can schedule the records.
    pub(super) fn needs_key(&self) -> bool {
        self.key == Key::Unknown && matches!(self.state, State::Available { .. })
    }

    /// Undoes an acquisition.
    pub(super) fn cancel_delivery(&mut self) {
        self.state = State::AVAILABLE;
        self.delivery_count -= 1;
    }

    pub(super) fn is_acquired_by(&self, member_id: &str) -> bool {
        matches!(&self.state, State::Acquired(lock) if &*lock.member_id == member_id)
    }

    /// Returns whether the records are acknowledged or archived, or will be once a pending write succeeds.
    pub(super) fn is_complete(&self) -> bool {
        matches!(
            self.state,
            State::Done
                | State::Settling { next: Settled::Acknowledged | Settled::Archived(_) | Settled::Gap, .. }
        )
    }
}

impl State {
    pub(super) const AVAILABLE: Self = Self::Available { due: None };
}

impl From<Settled> for State {
    fn from(settled: Settled) -> Self {
        match settled {
            Settled::Available { due } => Self::Available { due },
            Settled::Archiving(cause) => Self::Archiving(cause),
            Settled::Acknowledged | Settled::Archived(_) | Settled::Gap => Self::Done,
        }
    }
}

impl From<Settled> for DeliveryState {
    fn from(settled: Settled) -> Self {
        match settled {
            Settled::Available { .. } => Self::Available,
            Settled::Acknowledged => Self::Acknowledged,
            Settled::Archiving(_) => Self::Archiving,
            Settled::Archived(_) | Settled::Gap => Self::Archived,
        }
    }
}
