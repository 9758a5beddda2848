//! Lets a follower's fetch skip a partition whose lock is held for disk work, so that its other partitions do not wait.

use std::sync::atomic::Ordering;
use std::time::Duration;

use storage::fs::serving::lock_within;

use super::Partition;

/// Longer than an append or a read holds a lock, even if its thread is preempted.
const WAIT_MAX: Duration = Duration::from_millis(50);

impl Partition {
    /// Returns whether the partition or its log stays locked. Only the first call that finds it so has to wait. A partition on a hung
    /// disk is not busy, because it fails at once.
    #[inline]
    #[must_use]
    pub fn is_busy(&self) -> bool {
        let wait = if self.was_busy.load(Ordering::Relaxed) { Duration::ZERO } else { WAIT_MAX };
        let is_busy = lock_within(&self.state, wait)
            .is_none_or(|state| state.open.as_ref().is_some_and(|open| open.log.is_locked_for(wait)));
        self.was_busy.store(is_busy, Ordering::Relaxed);
        is_busy && !self.host.log_manager.has_hung_dir()
    }
}
