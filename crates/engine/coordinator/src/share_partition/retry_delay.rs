//! Retry delays across a reload or a change of the settings.
//!
//! The share coordinator stores delivery counts but no times, so the caller keeps the pending delays of a share partition that it
//! closes, and passes them to the next one that it loads.

use std::ops::Range;

use tokio::time::Instant;

use super::SharePartition;
use super::run::State;

/// Consecutive records that wait for a retry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DelayedRecords {
    pub offsets: Range<i64>,
    /// Identifies the failed delivery. If the stored count differs, the group was reset or deleted, and the delay is obsolete.
    delivery_count: i16,
    /// End of the delay.
    pub due: Instant,
}

impl SharePartition {
    /// Returns the records that wait for a retry.
    #[must_use]
    pub fn delayed(&self) -> Vec<DelayedRecords> {
        let runs = self.window.within(self.window.start()..self.window.end());
        let delayed = runs.filter_map(|(offsets, run)| {
            let State::Available { due: Some(due) } = run.state else { return None };
            (run.delivery_count > 0).then_some(DelayedRecords {
                offsets,
                delivery_count: run.delivery_count,
                due,
            })
        });
        delayed.collect()
    }

    /// Restores retry delays after [`Self::load`].
    ///
    /// `saved` comes from [`Self::delayed`] of the previous instance on this broker. Any other failed record is treated as if it had
    /// failed at `leader_since`: a failure under another leader was earlier than that, and a delay that began later and is not in
    /// `saved` has ended. So no record is retried early, and reloading never extends a delay.
    pub fn restore_delays(&mut self, now: Instant, leader_since: Instant, saved: &[DelayedRecords]) {
        let config = &self.config;
        self.window.change(self.window.start()..self.window.end(), |_, run| {
            if let State::Available { due } = &mut run.state
                && run.delivery_count > 0
            {
                *due = config.retry_at(leader_since, run.delivery_count).filter(|due| *due > now);
            }
        });
        for delayed in saved {
            self.window.change(delayed.offsets.clone(), |_, run| {
                if let State::Available { due } = &mut run.state
                    && run.delivery_count == delayed.delivery_count
                {
                    *due = Some(delayed.due);
                }
            });
        }
        self.cap_delays(now);
    }

    /// Shortens every pending delay to the configured one, counted from `now`, and schedules the earliest.
    pub(super) fn cap_delays(&mut self, now: Instant) {
        for delayed in self.delayed() {
            let due = delayed.due.min(self.config.retry_at(now, delayed.delivery_count).unwrap_or(now));
            self.window.change(delayed.offsets, |_, run| run.state = State::Available { due: Some(due) });
            self.due_at(due);
        }
    }
}
