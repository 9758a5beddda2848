//! A queue of logs that wait for a flush.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use crate::flush_target::{FlushTarget, address_of};

/// Each log is queued at most once, so the number of logs bounds the queue.
#[derive(Default)]
pub(super) struct Requests {
    targets: Vec<Arc<dyn FlushTarget>>,
    /// The addresses of `targets`, which stay valid while they are queued.
    queued: HashSet<usize>,
    /// The number of requests, and the sum of their times.
    count: u32,
    time_sum: Duration,
}

impl Requests {
    pub(super) fn push(&mut self, target: Arc<dyn FlushTarget>, requested: Duration) {
        if let Some(count) = self.count.checked_add(1) {
            (self.count, self.time_sum) = (count, self.time_sum + requested);
        }
        if self.queued.insert(address_of(&target)) {
            self.targets.push(target);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.targets.is_empty()
    }

    pub(super) fn targets(&self) -> &[Arc<dyn FlushTarget>] {
        &self.targets
    }

    /// Returns the mean time of the requests.
    pub(super) fn requested(&self) -> Duration {
        self.time_sum.checked_div(self.count).unwrap_or_default()
    }

    /// Empties the queue, which keeps its memory.
    pub(super) fn drain(&mut self) -> impl Iterator<Item = Arc<dyn FlushTarget>> {
        (self.count, self.time_sum) = (0, Duration::ZERO);
        self.queued.clear();
        self.targets.drain(..)
    }
}
