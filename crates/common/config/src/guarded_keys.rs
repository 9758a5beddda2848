//! The keys that decide how long records are kept, on how many disks, or where.

use super::keys;

pub(super) const GUARDED: &[&str] = &[
    keys::LOG_RETENTION_MS.name(),
    keys::LOG_RETENTION_MINUTES.name(),
    keys::LOG_RETENTION_HOURS.name(),
    keys::LOG_RETENTION_BYTES.name(),
    keys::LOG_LOCAL_RETENTION_MS.name(),
    keys::LOG_LOCAL_RETENTION_BYTES.name(),
    keys::LOG_CLEANUP_POLICY.name(),
    keys::LOG_CLEANER_DELETE_RETENTION_MS.name(),
    keys::LOG_CLEANER_MIN_COMPACTION_LAG_MS.name(),
    keys::LOG_CLEANER_MAX_COMPACTION_LAG_MS.name(),
    keys::OFFSETS_RETENTION_MINUTES.name(),
    keys::DELETE_TOPIC_ENABLE.name(),
    keys::DEFAULT_REPLICATION_FACTOR.name(),
    keys::MIN_INSYNC_REPLICAS.name(),
    keys::UNCLEAN_LEADER_ELECTION_ENABLE.name(),
    keys::BROKER_RACK.name(),
    keys::OFFSETS_TOPIC_REPLICATION_FACTOR.name(),
    keys::TRANSACTION_STATE_LOG_REPLICATION_FACTOR.name(),
    keys::TRANSACTION_STATE_LOG_MIN_ISR.name(),
    keys::SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR.name(),
    keys::SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR.name(),
    keys::LOG_FLUSH_INTERVAL_MESSAGES.name(),
    keys::LOG_FLUSH_INTERVAL_MS.name(),
    keys::LOG_DIRS.name(),
    keys::METADATA_LOG_DIR.name(),
    keys::OTTLA_FLUSH_JOURNAL_DIR.name(),
];

/// Returns whether `key` is one for retention, replication or durability.
pub(super) fn is_guarded(key: &str) -> bool {
    GUARDED.contains(&key)
}
