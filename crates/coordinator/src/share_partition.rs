//! What the leader of a partition knows of one share group's records in flight (KIP-932).
//!
//! ```text
//!                   acquire                accept, reject, gap, the deliveries are used up
//!      Available ─────────────▶ Acquired ──────────────────────────────────────────────▶ Done
//!          ▲                       │                                     │                 ▲
//!          └─ release, lock time-out ┘       with a dead-letter queue: └▶ Archiving ─┘ copied
//!
//!      done with │ in flight: records_locks_max at most     │ not read yet
//!     ───────────┼──────────────────────────────────────────┼────────────▶ offsets
//!           start_offset                                end_offset
//! ```
//! Pure: no clock, no lock, no I/O. Time is an argument; what is to be done comes out as [`Effect`]s. What a member says of a
//! record holds when the share coordinator has written it: until then the record is settling, and back with its member if the
//! write fails.
//!
//! Whoever runs it asks where to read ([`next_fetch_offset`](SharePartition::next_fetch_offset)), reads the log there, and gives
//! the member what [`acquire`](SharePartition::acquire) names of that.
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
pub use acquire::{AcquireMode, AcquiredRecords, Fetched, FetchedBatch, Wish};
pub use config::{RetryDelay, SharePartitionConfig};
pub use effect::{DeadLetter, DeadLetterCause, Effect, StateWrite};
pub use retry_delay::DelayedRecords;
use run::{Run, State};
use window::Window;

/// One partition as one share group reads it.
#[derive(Debug)]
pub struct SharePartition {
    config: SharePartitionConfig,
    window: Window,
    next_write: u64,
    /// Lower bound on every lock deadline and retry time. `None` if there are none.
    deadline: Option<Instant>,
}

impl SharePartition {
    /// Takes over where the share coordinator says that the group is. Records that were acquired then, or were never read,
    /// are available; those on their way to the dead-letter queue are sent there again.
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

    /// Everything before it is done with.
    #[must_use]
    pub fn start_offset(&self) -> Offset {
        Offset(self.window.start())
    }

    /// Nothing from here on was acquired yet.
    #[must_use]
    pub fn end_offset(&self) -> Offset {
        Offset(self.window.end())
    }

    /// Records that are available again, acquired, or wait for records before them.
    #[must_use]
    pub fn in_flight(&self) -> i64 {
        self.window.end() - self.window.start()
    }

    /// Records that members have now.
    #[must_use]
    pub fn acquired(&self) -> u64 {
        let runs = self.window.within(self.window.start()..self.window.end());
        let acquired = runs.filter(|(_, run)| matches!(run.state, State::Acquired(_)));
        acquired.map(|(range, _)| range.end.abs_diff(range.start)).sum()
    }

    /// The log was cut at its front. What members still have of that is nobody's business any more.
    pub fn log_start_moved(&mut self, log_start_offset: Offset) {
        self.window.drop_before(log_start_offset.0);
        self.window.advance();
    }

    /// When [`Self::expire`] is to be called next. May be early, never late.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Instant> {
        self.deadline
    }

    fn due_at(&mut self, at: Instant) {
        self.deadline = Some(self.deadline.map_or(at, |deadline| deadline.min(at)));
    }

    /// What is to be written of `batches`; none: nothing.
    fn persist(&mut self, batches: Vec<StateBatch>) -> Option<Effect> {
        if batches.is_empty() {
            return None;
        }
        let id = self.next_write;
        self.next_write += 1;
        Some(Effect::Persist(StateWrite {
            id,
            start_offset: self.start_offset(),
            delivery_complete_count: i32::try_from(self.window.complete()).unwrap_or(i32::MAX),
            batches,
        }))
    }

    /// Asserts what always holds between two calls.
    ///
    /// # Panics
    /// When something does not.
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
