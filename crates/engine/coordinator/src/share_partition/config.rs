//! A group's settings: Kafka's `group.share.*` and `share.*` keys, and Ottla's extensions.

use std::time::Duration;

use tokio::time::Instant;

use super::ArchiveCause;
use super::run::Settled;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SharePartitionConfig {
    /// `share.delivery.count.limit`
    pub delivery_count_limit: i16,
    /// `share.record.lock.duration.ms`
    pub record_lock_duration_ms: i64,
    /// `share.partition.max.record.locks`: the largest distance between the start and end offsets or, for an
    /// [extended](Self::is_extended) group, the most unfinished records. It can be exceeded, because a log batch is acquired as a whole.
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
    /// The most records in one response. The caller applies it, because a response can have several partitions.
    pub delivery_records_max: Option<i32>,
    /// The age before which a record is not delivered.
    pub delivery_delay_ms: Option<i64>,
    /// The age from which a record is archived instead of delivered.
    pub age_ms_max: Option<i64>,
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
            delivery_records_max: None,
            delivery_delay_ms: None,
            age_ms_max: None,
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
    /// Returns whether the group has a setting that Kafka lacks.
    #[must_use]
    pub fn is_extended(&self) -> bool {
        self.is_ordered_by_key
            || self.retry_delay.is_some()
            || self.delivery_records_max.is_some()
            || self.needs_ages()
    }

    /// Returns whether a record's age decides on its delivery.
    #[must_use]
    pub fn needs_ages(&self) -> bool {
        self.delivery_delay_ms.is_some() || self.age_ms_max.is_some()
    }

    /// Returns the next state of a record that is never delivered again.
    pub(super) fn archived(&self, cause: ArchiveCause) -> Settled {
        if self.is_dead_lettering { Settled::Archiving(cause) } else { Settled::Archived(cause) }
    }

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

pub(super) fn after(start: Instant, ms: i64) -> Instant {
    /// About 35 years. Keeps the addition from overflowing.
    const MS_MAX: i64 = 1 << 40;
    start + Duration::from_millis(ms.clamp(0, MS_MAX).unsigned_abs())
}
