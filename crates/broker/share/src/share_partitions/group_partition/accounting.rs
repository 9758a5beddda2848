//! Enters the outcomes of records into the share partition's account and its group's counters.

use std::sync::Arc;

use coordinator::share_partition::{Fate, WindowStatus};
use storage::fs::serving;
use tokio::time::Instant;

use super::{GroupPartition, Open, State};

impl GroupPartition {
    pub(super) fn count_outcomes(&self, open: &mut Open) {
        let counters = &self.group.counters;
        let worker_of =
            |member_id: &Arc<str>| Arc::clone(self.group.workers.lock().get(member_id).unwrap_or(member_id));
        for outcome in open.core.take_outcomes() {
            self.account.entries.lock().add(&outcome, worker_of);
            let counter = match outcome.fate {
                Fate::Accepted => &counters.acknowledged,
                Fate::Gap | Fate::DeadLettered(_) | Fate::Discarded(_) | Fate::LetterDropped(_) => {
                    &counters.archived
                }
                Fate::TimedOut(_) => &counters.timed_out,
                Fate::Deleted => continue,
            };
            counter.add(outcome.offsets.end.abs_diff(outcome.offsets.start));
        }
    }

    /// Notes whether the window is full.
    pub(in crate::share_partitions) fn audit(&self, now: Instant) {
        let log_end = self.partition.status().map(|status| status.high_watermark);
        if let State::Open(open) = &*serving::lock(&self.state) {
            let blockage = log_end.and_then(|end| open.core.blockage(now, end));
            self.account.entries.lock().set_blockage(now, blockage);
        }
    }

    /// Returns `None` unless the share partition is open.
    pub(crate) fn window_status(&self, now: Instant) -> Option<WindowStatus> {
        match &*serving::lock(&self.state) {
            State::Open(open) => Some(open.core.status(now)),
            _ => None,
        }
    }
}
