//! Rebalance counters for all shards of a broker since it started.

use std::sync::atomic::{AtomicU64, Ordering};

/// Monotonic counters that outlive the shards, which are loaded and dropped as leadership moves.
#[derive(Debug, Default)]
pub struct Rebalances {
    classic: AtomicU64,
    consumer: AtomicU64,
}

impl Rebalances {
    /// Returns the number of assignments submitted by classic group leaders.
    pub fn classic(&self) -> u64 {
        self.classic.load(Ordering::Relaxed)
    }

    /// Returns the number of consumer group epoch bumps.
    pub fn consumer(&self) -> u64 {
        self.consumer.load(Ordering::Relaxed)
    }

    pub(super) fn count_classic(&self) {
        self.classic.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn count_consumer(&self) {
        self.consumer.fetch_add(1, Ordering::Relaxed);
    }
}
