//! Shard load times, for metrics.

use std::sync::atomic::{AtomicU64, Ordering};

/// Statistics over all shards loaded since start-up.
#[derive(Debug, Default)]
pub struct LoadTimes {
    count: AtomicU64,
    sum_ms: AtomicU64,
    longest_ms: AtomicU64,
}

impl LoadTimes {
    pub(super) fn add(&self, took_ms: u64) {
        self.count.fetch_add(1, Ordering::Relaxed);
        self.sum_ms.fetch_add(took_ms, Ordering::Relaxed);
        self.longest_ms.fetch_max(took_ms, Ordering::Relaxed);
    }

    /// Returns the average load time. This and `longest` are in milliseconds.
    #[must_use]
    pub fn average(&self) -> u64 {
        self.sum_ms.load(Ordering::Relaxed) / self.count.load(Ordering::Relaxed).max(1)
    }

    #[must_use]
    pub fn longest(&self) -> u64 {
        self.longest_ms.load(Ordering::Relaxed)
    }
}
