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
//! A write also records the failed jobs, which a [redrive](SharePartition::redrive) makes available again. If a write with such
//! [edits](StateWrite::edits) fails, the caller must load the state again: a later write could move the start offset past a failed job.
//!
//! The caller asks where to read ([`next_read`](SharePartition::next_read)), reads the log
//! there, and gives the member the records that [`acquire`](SharePartition::acquire) returns.
//!
//! The extensions to Kafka are off by default: see [`SharePartitionConfig::is_extended`]. With any of them, the window's limit counts
//! only the unfinished records, so one that waits does not hold up the others. All deadlines are monotonic ([`Instant`]).

mod acknowledge;
mod acknowledge_type;
mod acquire;
mod ages;
mod changes;
mod config;
mod effect;
mod expire;
mod key_order;
mod outcome;
mod receipts;
mod redrive;
mod retry_delay;
mod run;
mod status;
#[cfg(test)]
mod tests;
mod window;
mod written;

use model::Offset;
use tokio::time::Instant;

use crate::share::{DeliveryState, StateBatch, combine};

pub use acknowledge::AcknowledgeBatch;
pub use acknowledge_type::AcknowledgeType;
pub use acquire::{AcquireMode, AcquireOptions, AcquiredRecords, Fetched, FetchedBatch};
use changes::Changes;
pub use config::{RetryDelay, SharePartitionConfig};
pub use effect::{ArchiveCause, DeadLetter, Effect, StateWrite};
pub use outcome::{Fate, Outcome, Tally};
use receipts::RecentClaims;
pub use receipts::{Claim, ClaimStatus, holder_id};
use redrive::Redrive;
pub use retry_delay::DelayedRecords;
use run::{Run, State};
pub use status::{Blockage, WindowStatus};
use window::Window;

/// One share group's delivery state in one partition.
#[derive(Debug)]
pub struct SharePartition {
    config: SharePartitionConfig,
    window: Window,
    next_write: u64,
    /// Lower bound on every lock deadline and retry time. `None` if there are none.
    deadline: Option<Instant>,
    /// The outcomes that the caller has not [taken](Self::take_outcomes) yet.
    outcomes: Vec<Outcome>,
    redrive: Redrive,
    recent_claims: RecentClaims,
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
                        ArchiveCause::DeliveryCountExceeded
                    } else if batch.delivery_count == 0 {
                        ArchiveCause::Expired
                    } else {
                        ArchiveCause::Rejected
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
        let partition = Self {
            config,
            window,
            next_write: 0,
            deadline: None,
            outcomes: Vec::new(),
            redrive: Redrive::default(),
            recent_claims: RecentClaims::default(),
        };
        (partition, effects)
    }

    /// Applies changed group settings. Held locks keep their deadlines; pending retries are capped at the new delay.
    pub fn configure(&mut self, now: Instant, config: SharePartitionConfig) {
        let has_new_delay = config.retry_delay != self.config.retry_delay;
        let has_new_delivery_delay = config.delivery_delay_ms != self.config.delivery_delay_ms;
        self.config = config;
        if has_new_delay {
            self.cap_delays(now);
        }
        if has_new_delivery_delay {
            self.forget_delivery_delays(now);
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

    /// Returns whether the window's limit counts only the unfinished records, so that it can span any number of finished ones.
    fn is_sparse(&self) -> bool {
        self.config.is_extended() || self.redrive.is_running()
    }

    /// Returns by how many records the window may grow. It is negative if a whole batch has exceeded the limit.
    fn room(&self) -> i64 {
        let occupied = if self.is_sparse() { self.window.unfinished() } else { self.in_flight() };
        self.config.record_locks_max - occupied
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
        self.admit_deleted(log_start_offset.0);
        self.record_deletion(log_start_offset.0);
        self.window.drop_before(log_start_offset.0);
        self.advance();
    }

    /// Returns when [`Self::expire`] must next be called. May be early, never late.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Instant> {
        self.deadline
    }

    fn due_at(&mut self, at: Instant) {
        self.deadline = Some(self.deadline.map_or(at, |deadline| deadline.min(at)));
    }

    /// Returns the effect that persists `changes`, or `None` if there are none.
    fn persist(&mut self, changes: Changes) -> Option<Effect> {
        (!changes.is_empty()).then(|| Effect::Persist(self.write_of(changes)))
    }

    /// Returns a write of only the start offset and the number of completed records, from which the group's lag is computed. It is for
    /// offsets that were skipped while no record was acquired, so that no acknowledgement will store them.
    pub fn progress(&mut self) -> StateWrite {
        self.write_of(Changes::default())
    }

    /// Rewrites the finished batches so that they merge in the share coordinator, which would otherwise keep one for each change of
    /// state or delivery count in the whole window. Each one also covers the finished records around it, and takes precedence over
    /// whatever is stored for them. Apache Kafka merges by the same rule.
    fn merge_finished(&self, batches: Vec<StateBatch>) -> Vec<StateBatch> {
        let widened = batches.into_iter().map(|batch| match batch.state {
            DeliveryState::Available | DeliveryState::Archiving => batch,
            DeliveryState::Acknowledged | DeliveryState::Archived => {
                let before = self.window.done_around(batch.first_offset.0 - 1);
                let after = self.window.done_around(batch.last_offset.0 + 1);
                StateBatch {
                    first_offset: before.map_or(batch.first_offset, |done| Offset(done.start)),
                    last_offset: after.map_or(batch.last_offset, |done| Offset(done.end - 1)),
                    state: DeliveryState::Archived,
                    delivery_count: i16::MAX,
                }
            }
        });
        combine(widened, Offset::ZERO)
    }

    fn write_of(&mut self, changes: Changes) -> StateWrite {
        let Changes { mut batches, redriven, mut edits, receipts } = changes;
        let (start, complete) = self.stored_position();
        if self.is_sparse() && self.window.end() - start > self.config.record_locks_max {
            batches = self.merge_finished(batches);
        }
        self.add_redrive_edits(&mut edits);
        let id = self.next_write;
        self.next_write += 1;
        StateWrite {
            id,
            start_offset: Offset(start),
            // Saturates: a gap left by compaction counts as complete, and can span any number of offsets.
            delivery_complete_count: i32::try_from(complete).unwrap_or(i32::MAX),
            batches,
            edits,
            redriven,
            receipts,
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
