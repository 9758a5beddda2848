//! A group's settings: Kafka's `group.share.*` and `share.*` keys, and two Ottla extensions.

use std::time::Duration;

use tokio::time::Instant;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SharePartitionConfig {
    /// `share.delivery.count.limit`
    pub delivery_count_limit: i16,
    /// `share.record.lock.duration.ms`
    pub record_lock_duration_ms: i64,
    /// `share.partition.max.record.locks`: the largest distance between the start and end offsets. It can be
    /// exceeded, because a log batch is acquired as a whole.
    pub record_locks_max: i64,
    /// Whether records that are rejected, or delivered too often, go to a dead-letter queue.
    pub is_dead_lettering: bool,
    /// `share.renew.acknowledge.enable`
    pub is_renewing: bool,
    /// Whether at most one record per key is acquired at a time, in offset order. A member that held two could accept the second
    /// after releasing the first.
    pub is_ordered_by_key: bool,
    /// With `None`, released records are available at once.
    pub retry_delay: Option<RetryDelay>,
}

impl Default for SharePartitionConfig {
    fn default() -> Self {
        Self {
            delivery_count_limit: 5,
            record_lock_duration_ms: 30_000,
            record_locks_max: 2_000,
            is_dead_lettering: false,
            is_renewing: true,
            is_ordered_by_key: false,
            retry_delay: None,
        }
    }
}

/// Backoff before a redelivery, doubled after each delivery. It follows every failed delivery: a release, an expired lock, or the
/// end of the member's session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RetryDelay {
    /// Delay after the first failed delivery.
    pub first_ms: i64,
    pub max_ms: i64,
}

impl SharePartitionConfig {
    /// Returns the earliest redelivery time of a record whose delivery failed at `failed_at`. `None` if there is no delay.
    pub(super) fn retry_at(&self, failed_at: Instant, delivery_count: i16) -> Option<Instant> {
        let delay = self.retry_delay?;
        let doublings = (delivery_count - 1).clamp(0, 32);
        Some(after(failed_at, delay.first_ms.saturating_mul(1 << doublings).min(delay.max_ms)))
    }

    /// Returns the deadline of a lock that is taken or renewed at `now`.
    pub(super) fn lock_deadline(&self, now: Instant) -> Instant {
        after(now, self.record_lock_duration_ms)
    }
}

fn after(start: Instant, ms: i64) -> Instant {
    /// About 35 years. Keeps the addition from overflowing.
    const MS_MAX: i64 = 1 << 40;
    start + Duration::from_millis(ms.clamp(0, MS_MAX).unsigned_abs())
}
