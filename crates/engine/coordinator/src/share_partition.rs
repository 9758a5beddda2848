//! A partition leader's state for one share group's in-flight records (KIP-932).
//!
//! ```text
//!            acquire            accept, reject, gap, delivery limit reached
//! Available ─────────▶ Acquired ────────────────────────────────────────────▶ Done
//!     ▲                   │                                │                   ▲
//!     └───────────────────┘      with a dead-letter queue: └─▶ Archiving ──────┘
//!     release, lock timeout                                             copied
//! ```
//!
//! ```text
//!   completed │ in flight: at most record_locks_max │ not read yet
//! ────────────┼─────────────────────────────────────┼─────────────▶ offsets
//!        start_offset                           end_offset
//! ```
//!
//! Pure: no clock, no lock, no I/O. Time is an argument, and required actions are returned as [`Effect`]s. An
//! acknowledgement takes effect once the share coordinator has written it. Until then the record is settling,
//! and it returns to its member if the write fails.
//!
//! The caller asks where to read ([`next_read`](SharePartition::next_read)), reads the log
//! there, and gives the member the records that [`acquire`](SharePartition::acquire) returns.
//!
//! Two extensions to Kafka are off by default: [key ordering](SharePartitionConfig::is_ordered_by_key) and a
//! [retry delay](SharePartitionConfig::retry_delay). All deadlines are monotonic ([`Instant`]).

mod acknowledge;
mod acquire;
mod config;
mod effect;
mod expire;
mod key_order;
mod retry_delay;
mod run;
#[cfg(test)]
mod tests;
mod window;
mod written;

use model::Offset;
use tokio::time::Instant;

use crate::share::{DeliveryState, StateBatch, combine};

pub use acknowledge::{AcknowledgeBatch, AcknowledgeType};
pub use acquire::{AcquireMode, AcquireOptions, AcquiredRecords, Fetched, FetchedBatch};
pub use config::{RetryDelay, SharePartitionConfig};
pub use effect::{DeadLetter, DeadLetterCause, Effect, StateWrite};
pub use retry_delay::DelayedRecords;
use run::{Run, State};
use window::Window;

/// One share group's delivery state in one partition.
#[derive(Debug)]
pub struct SharePartition {
    config: SharePartitionConfig,
    window: Window,
    next_write: u64,
    /// Lower bound on every lock deadline and retry time. `None` if there are none.
    deadline: Option<Instant>,
}

impl SharePartition {
    /// Restores the state that the share coordinator stored. Records that were acquired or never read become
    /// available. Those that were being dead-lettered are sent to the dead-letter queue again.
    #[must_use]
    pub fn load(
        config: SharePartitionConfig,
        start_offset: Offset,
        batches: &[StateBatch],
    ) -> (Self, Vec<Effect>) {
        let mut window = Window::new(start_offset.0);
        let mut effects = Vec::new();
        for batch in combine(batches.iter().copied(), start_offset) {
            let (first, end) = (batch.first_offset.0, batch.last_offset.0 + 1);
            window.extend(first, Run::NEW);
            let state = match batch.state {
                DeliveryState::Available => State::AVAILABLE,
                DeliveryState::Acknowledged | DeliveryState::Archived => State::Done,
                DeliveryState::Archiving => {
                    let cause = if batch.delivery_count >= config.delivery_count_limit {
                        DeadLetterCause::DeliveryCountExceeded
                    } else {
                        DeadLetterCause::Rejected
                    };
                    effects.push(Effect::DeadLetter(DeadLetter::of(&batch, cause)));
                    State::Archiving(cause)
                }
            };
            let mut run = Run { delivery_count: batch.delivery_count, ..Run::NEW };
            run.become_state(state);
            window.extend(end, run);
        }
        window.advance();
        (Self { config, window, next_write: 0, deadline: None }, effects)
    }

    /// Applies changed group settings. Held locks keep their deadlines; pending retries are capped at the new delay.
    pub fn configure(&mut self, now: Instant, config: SharePartitionConfig) {
        let has_new_delay = config.retry_delay != self.config.retry_delay;
        self.config = config;
        if has_new_delay {
            self.cap_delays(now);
        }
    }

    /// Returns the offset before which all records are complete.
    #[must_use]
    pub fn start_offset(&self) -> Offset {
        Offset(self.window.start())
    }

    /// Returns the offset from which no record has been acquired yet.
    #[must_use]
    fn end_offset(&self) -> Offset {
        Offset(self.window.end())
    }

    /// Returns the number of records that are available again, acquired, or complete but behind an incomplete
    /// one.
    #[must_use]
    pub fn in_flight(&self) -> i64 {
        self.window.end() - self.window.start()
    }

    /// Returns the start offset plus the number of completed records after it.
    #[must_use]
    pub fn completed(&self) -> i64 {
        self.window.start() + self.window.complete()
    }

    /// Returns the number of records that members currently hold.
    #[must_use]
    pub fn acquired(&self) -> u64 {
        let runs = self.window.within(self.window.start()..self.window.end());
        let acquired = runs.filter(|(_, run)| matches!(run.state, State::Acquired(_)));
        acquired.map(|(range, _)| range.end.abs_diff(range.start)).sum()
    }

    /// Drops all state before the log's new start offset, including records that members still hold.
    pub fn log_start_moved(&mut self, log_start_offset: Offset) {
        self.window.drop_before(log_start_offset.0);
        self.window.advance();
    }

    /// Returns when [`Self::expire`] must next be called. May be early, never late.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Instant> {
        self.deadline
    }

    fn due_at(&mut self, at: Instant) {
        self.deadline = Some(self.deadline.map_or(at, |deadline| deadline.min(at)));
    }

    /// Returns the effect that persists `batches`, or `None` if there are none.
    fn persist(&mut self, batches: Vec<StateBatch>) -> Option<Effect> {
        (!batches.is_empty()).then(|| Effect::Persist(self.write_of(batches)))
    }

    /// Returns a write of only the start offset and the number of completed records, from which the group's lag is computed. It is for
    /// offsets that were skipped while no record was acquired, so that no acknowledgement will store them.
    pub fn progress(&mut self) -> StateWrite {
        self.write_of(Vec::new())
    }

    fn write_of(&mut self, batches: Vec<StateBatch>) -> StateWrite {
        let id = self.next_write;
        self.next_write += 1;
        StateWrite {
            id,
            start_offset: self.start_offset(),
            // Saturates: a gap left by compaction counts as complete, and can span any number of offsets.
            delivery_complete_count: i32::try_from(self.window.complete()).unwrap_or(i32::MAX),
            batches,
        }
    }

    /// Asserts the invariants that hold between calls.
    ///
    /// # Panics
    /// If an invariant is violated.
    pub fn check(&self) {
        self.window.check();
        for (first, run) in self.window.runs() {
            let due = match &run.state {
                State::Acquired(lock) => Some(lock.deadline),
                State::Available { due } => *due,
                _ => None,
            };
            assert!(
                due.is_none_or(|due| self.deadline.is_some_and(|deadline| deadline <= due)),
                "{first} {run:?}"
            );
        }
    }
}
