//! Group coordinator configuration (Kafka's `group.*` and `offsets.*` keys).

use super::assignor::Assignor;

/// All times in milliseconds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupConfig {
    /// `group.min.session.timeout.ms`
    pub min_session_timeout_ms: i32,
    /// `group.max.session.timeout.ms`
    pub max_session_timeout_ms: i32,
    /// `group.initial.rebalance.delay.ms`
    pub initial_rebalance_delay_ms: i32,
    /// `group.max.size`
    pub max_size: usize,
    /// `offset.metadata.max.bytes`
    pub offset_metadata_bytes_max: usize,
    /// `offsets.retention.minutes`, in milliseconds.
    pub offsets_retention_ms: i64,
    /// Whether offsets outlast that time while their records remain, because nobody has set it.
    pub keeps_dormant_offsets: bool,
    /// `offsets.retention.check.interval.ms`
    pub offsets_retention_check_interval_ms: i64,
    /// `group.consumer.max.size`
    pub consumer_max_size: usize,
    /// `group.streams.max.size`
    pub streams_max_size: usize,
    /// `group.consumer.assignors`. Never empty; the first is the default.
    pub consumer_assignors: Vec<Assignor>,
    /// `group.share.max.size`
    pub share_max_size: usize,
    /// `group.share.initialize.retry.interval.ms`
    pub share_initialize_retry_interval_ms: i64,
    /// `group.consumer.migration.policy`
    pub consumer_migration: MigrationPolicy,
}

/// Whether a group that has members may change its protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MigrationPolicy {
    /// Allows classic to consumer, when the first member that uses the consumer protocol joins.
    pub upgrades: bool,
    /// Allows consumer to classic, when the last member that uses the consumer protocol leaves.
    pub downgrades: bool,
}

impl Default for GroupConfig {
    fn default() -> Self {
        Self {
            min_session_timeout_ms: 6_000,
            max_session_timeout_ms: 1_800_000,
            initial_rebalance_delay_ms: 3_000,
            max_size: i32::MAX as usize,
            offset_metadata_bytes_max: 4_096,
            offsets_retention_ms: 7 * 24 * 60 * 60 * 1_000,
            keeps_dormant_offsets: false,
            offsets_retention_check_interval_ms: 600_000,
            consumer_max_size: i32::MAX as usize,
            streams_max_size: i32::MAX as usize,
            consumer_assignors: vec![Assignor::Uniform, Assignor::Range],
            share_max_size: 200,
            share_initialize_retry_interval_ms: 30_000,
            consumer_migration: MigrationPolicy { upgrades: true, downgrades: true },
        }
    }
}
