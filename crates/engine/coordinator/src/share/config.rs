//! The shard's configuration and the interface to its host.

use model::Uuid;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareConfig {
    /// `share.coordinator.snapshot.update.records.per.snapshot`
    pub updates_per_snapshot: u32,
    /// `share.coordinator.cold.partition.snapshot.interval.ms`
    pub cold_snapshot_interval_ms: i64,
}

impl Default for ShareConfig {
    fn default() -> Self {
        Self { updates_per_snapshot: 500, cold_snapshot_interval_ms: 300_000 }
    }
}

/// The information that the shard needs from the broker.
pub trait ShareHost: Send {
    /// Returns a topic's partition count, or `None` if the topic does not exist.
    fn partitions(&self, topic_id: &Uuid) -> Option<i32>;

    /// Returns whether the metadata records the topic's deletion as final.
    fn is_purged(&self, topic_id: &Uuid) -> bool;
}
