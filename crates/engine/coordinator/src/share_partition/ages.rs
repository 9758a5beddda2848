//! The delay before a record's first delivery, and its maximum age. Both are applied whenever the record is read.
//!
//! Records that are too young wait in the window, so that one with a wrong timestamp does not hold up those after it. Once the window
//! is full of them, the rest stay in the log and take no memory.

use model::Offset;
use tokio::time::Instant;

use super::changes::Changes;
use super::config::after;
use super::run::State;
use super::{ArchiveCause, Fetched, SharePartition};

impl SharePartition {
    /// Returns whether the batches were read before the group got a setting that needs ages.
    pub(super) fn lacks_ages(&self, fetched: &Fetched<'_>) -> bool {
        self.config.needs_ages()
            && fetched.batches.iter().any(|batch| !batch.is_skipped && batch.ages_ms.is_none())
    }

    /// Delays or expires the available records among the fetched ones. Returns the expired ones, which must go into the next write.
    pub(super) fn apply_ages(&mut self, now: Instant, fetched: &Fetched<'_>) -> Changes {
        let mut expired = Changes::default();
        for batch in fetched.batches {
            let Some(ages) = &batch.ages_ms else { continue };
            let runs =
                self.window.within(batch.first_offset.0..(batch.last_offset.0 + 1).min(self.window.end()));
            let available =
                runs.filter(|(_, run)| matches!(run.state, State::Available { .. }) && !run.is_redriven);
            let available: Vec<_> = available
                .map(|(range, run)| (range, run.delivery_count == 0 && !run.has_delivery_delay))
                .collect();
            for (range, is_new) in available {
                let ages = self.finish_gaps(range, ages);
                self.apply_to_run(now, ages, is_new, &mut expired);
            }
        }
        expired
    }

    /// Delays or expires the records of one available run. `is_new` says that they have been neither delayed nor delivered.
    fn apply_to_run(&mut self, now: Instant, ages: &[(Offset, i64)], is_new: bool, expired: &mut Changes) {
        for (offset, age_ms) in ages {
            let next_offset = offset.0 + 1;
            let wait_ms = self.config.delivery_delay_ms.map_or(0, |delay| delay.saturating_sub(*age_ms));
            if self.config.age_ms_max.is_some_and(|max| *age_ms >= max) {
                let next = self.config.archived(ArchiveCause::Expired);
                self.window.change(offset.0..next_offset, |range, run| {
                    run.state = State::Settling { write: self.next_write, lock: None, next };
                    expired.add(&range, run, next);
                });
            } else if is_new && wait_ms > 0 {
                let due = after(now, wait_ms);
                self.window.change(offset.0..next_offset, |_, run| {
                    run.state = State::Available { due: Some(due) };
                    run.has_delivery_delay = true;
                });
                self.due_at(due);
            }
        }
    }

    /// Ends the pending delivery delays after the setting has changed. The next read of each record applies the new delay.
    pub(super) fn forget_delivery_delays(&mut self, now: Instant) {
        self.window.change(self.window.start()..self.window.end(), |_, run| {
            if run.delivery_count == 0 && matches!(run.state, State::Available { .. }) {
                run.state = State::Available { due: Some(now) };
                run.has_delivery_delay = false;
            }
        });
        self.due_at(now);
    }
}
