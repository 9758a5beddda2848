//! The topic configuration that applies to a log.
//!
//! `config` computes these values and `storage` uses them. With the types here, neither depends on the other.

mod min_isr;

use model::{Compression, Millis, clamp};
use std::sync::Arc;

pub use min_isr::MinIsr;

/// Log settings, with the names and defaults of Kafka's topic configuration (see `kafka-configs.sh`).
#[derive(Clone, Debug, PartialEq)]
pub struct LogConfig {
    pub segment_bytes: i32,
    pub segment_ms: i64,
    pub segment_jitter_ms: i64,
    pub segment_index_bytes: i32,
    pub index_interval_bytes: i32,
    /// -1: no limit.
    pub retention_bytes: i64,
    /// -1: no limit.
    pub retention_ms: i64,
    pub flush_messages: i64,
    pub flush_ms: i64,
    pub max_message_bytes: i32,
    /// Maximum decompressed size of one record in a producer's compressed batch.
    pub max_decompressed_message_bytes: i32,
    pub message_timestamp_type: model::batch::TimestampType,
    pub message_timestamp_before_max_ms: i64,
    pub message_timestamp_after_max_ms: i64,
    pub compression: TopicCompression,
    pub cleanup_policy: CleanupPolicy,
    pub delete_retention_ms: i64,
    pub min_compaction_lag_ms: i64,
    pub max_compaction_lag_ms: i64,
    /// Whether compaction may remove the log's last record.
    pub erases_last_tombstone: bool,
    pub min_cleanable_dirty_ratio: f64,
    pub file_delete_delay_ms: i64,
    pub preallocate: bool,
    pub producer_id_expiration_ms: i64,
    /// Not used by the log itself, only by its owner.
    pub min_insync_replicas: MinIsr,
    /// Whether a transaction's first batch must be verified with its coordinator.
    pub verifies_transactions: bool,
    /// `None` if all records are on local disk.
    pub tiered: Option<TieredConfig>,
    /// Not used by the log itself, only by the produce handler. `None` if records need no schema.
    pub schema_validation: Option<SchemaValidation>,
    /// Not used by the log itself, only by its owner.
    pub writers: Writers,
    /// `None` unless the topic has a table.
    pub hold: Option<Arc<Hold>>,
}

/// Makes retention and compaction wait for a reader inside the cluster.
#[derive(Debug, PartialEq, Eq)]
pub struct Hold {
    /// By partition, the first offset that the reader still needs. It needs all of a partition that is not listed.
    pub offsets: Vec<i64>,
    /// The longest wait, in milliseconds.
    pub ms: i64,
}

/// Who may append to a topic. Only a mirror restricts that.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Writers {
    #[default]
    Everyone,
    /// Only transaction coordinators, which end the open transactions of a topic that is moving to another cluster.
    Coordinators,
    /// Only the mirror, with copies of the source's batches.
    MirrorCopies,
    /// Only the mirror, with abort markers before the topic becomes writable.
    MirrorAborts,
}

/// Settings of a topic whose records are validated against the schema registry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SchemaValidation {
    /// `None` if keys are not validated.
    pub key: Option<SubjectStrategy>,
    /// `None` if values are not validated.
    pub value: Option<SubjectStrategy>,
    /// Whether payloads must match their schema, in addition to naming it.
    pub checks_payloads: bool,
    /// Whether invalid records are only counted, not rejected.
    pub is_audit: bool,
}

/// The subject under which a record's schema must be registered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SubjectStrategy {
    /// `TOPIC-key` or `TOPIC-value`.
    TopicName,
    /// The full name of the record's type.
    RecordName,
    /// `TOPIC-` and the full name of the record's type.
    TopicRecordName,
}

/// Settings of a topic whose sealed segments are copied to remote storage. Sentinels that defer to other keys
/// (−2, −1) are already resolved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TieredConfig {
    /// `remote.log.copy.disable`: remote segments stay readable, but no more are copied.
    pub is_read_only: bool,
    /// `local.retention.ms`; -1: no limit.
    pub local_retention_ms: i64,
    /// `local.retention.bytes`; -1: no limit.
    pub local_retention_bytes: i64,
    /// `remote.copy.lag.ms`; -1: a segment's age does not make it due for copying.
    pub copy_lag_ms: i64,
    /// `remote.copy.lag.bytes`; -1: the amount of newer data does not make a segment due for copying.
    pub copy_lag_bytes: i64,
}

impl LogConfig {
    /// Returns the age at which a segment is rolled: `segment.ms`, or `max.compaction.lag.ms` if that is less
    /// and the log is compacted, since the active segment is never compacted.
    #[must_use]
    pub fn roll_ms(&self) -> i64 {
        let must_compact_within =
            if self.cleanup_policy.compact { self.max_compaction_lag_ms } else { i64::MAX };
        self.segment_ms.min(must_compact_within.max(1))
    }
}

/// `compression.type` of a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum TopicCompression {
    /// Keep the producer's codec.
    #[default]
    Producer,
    Codec {
        codec: Compression,
        level: Option<i32>,
    },
}

/// `cleanup.policy`. If neither flag is set, all records are kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CleanupPolicy {
    pub compact: bool,
    pub delete: bool,
}

impl LogConfig {
    /// Returns the initial length of a new segment's file.
    #[must_use]
    pub fn file_bytes(&self) -> u64 {
        if self.preallocate { clamp::unsigned(self.segment_bytes) } else { 0 }
    }
}

const WEEK: Millis = Millis(7 * 24 * 60 * 60 * 1000);
const DAY: Millis = Millis(24 * 60 * 60 * 1000);

impl Default for LogConfig {
    fn default() -> Self {
        Self {
            segment_bytes: 1 << 30,
            segment_ms: WEEK.0,
            segment_jitter_ms: 0,
            segment_index_bytes: 10 << 20,
            index_interval_bytes: 4096,
            retention_bytes: -1,
            retention_ms: WEEK.0,
            flush_messages: i64::MAX,
            flush_ms: i64::MAX,
            max_message_bytes: (1 << 20) + 12,
            max_decompressed_message_bytes: i32::MAX - 8,
            message_timestamp_type: model::batch::TimestampType::CreateTime,
            message_timestamp_before_max_ms: i64::MAX,
            message_timestamp_after_max_ms: 60 * 60 * 1000,
            compression: TopicCompression::Producer,
            cleanup_policy: CleanupPolicy { compact: false, delete: true },
            delete_retention_ms: DAY.0,
            min_compaction_lag_ms: 0,
            max_compaction_lag_ms: i64::MAX,
            erases_last_tombstone: false,
            min_cleanable_dirty_ratio: 0.5,
            file_delete_delay_ms: 60_000,
            preallocate: false,
            producer_id_expiration_ms: DAY.0,
            min_insync_replicas: MinIsr::Fixed(1),
            verifies_transactions: true,
            tiered: None,
            schema_validation: None,
            writers: Writers::Everyone,
            hold: None,
        }
    }
}
