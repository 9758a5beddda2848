//! Share groups and their coordinator.

use super::ConfigKey;
use crate::key::{boolean, int, short, string};

config_keys! {
    SHARE for Broker

    /// Maximum delivery attempts before a share group archives a record.
    GROUP_SHARE_DELIVERY_COUNT_LIMIT = "group.share.delivery.count.limit",
        int().default("5").between(2, 10).medium();
    /// Upper bound for a group's share.delivery.count.limit.
    GROUP_SHARE_MAX_DELIVERY_COUNT_LIMIT = "group.share.max.delivery.count.limit",
        int().default("10").between(5, 25).medium();
    /// Lower bound for a group's share.delivery.count.limit.
    GROUP_SHARE_MIN_DELIVERY_COUNT_LIMIT = "group.share.min.delivery.count.limit",
        int().default("2").between(2, 5).medium();
    /// How long a share group member holds the lock on an acquired record.
    GROUP_SHARE_RECORD_LOCK_DURATION_MS = "group.share.record.lock.duration.ms",
        int().default("30000").between(1000, 3600000).medium();
    /// Lower bound for a group's share.record.lock.duration.ms.
    GROUP_SHARE_MIN_RECORD_LOCK_DURATION_MS = "group.share.min.record.lock.duration.ms",
        int().default("15000").between(1000, 30000).medium();
    /// Upper bound for a group's share.record.lock.duration.ms.
    GROUP_SHARE_MAX_RECORD_LOCK_DURATION_MS = "group.share.max.record.lock.duration.ms",
        int().default("60000").between(30000, 3600000).medium();
    /// Maximum number of records that a share group acquires at once in a partition.
    GROUP_SHARE_PARTITION_MAX_RECORD_LOCKS = "group.share.partition.max.record.locks",
        int().default("2000").between(100, 10000).medium();
    /// Upper bound for a group's share.partition.max.record.locks.
    GROUP_SHARE_MAX_PARTITION_MAX_RECORD_LOCKS = "group.share.max.partition.max.record.locks",
        int().default("4000").between(2000, 10000).medium();
    /// Lower bound for a group's share.partition.max.record.locks.
    GROUP_SHARE_MIN_PARTITION_MAX_RECORD_LOCKS = "group.share.min.partition.max.record.locks",
        int().default("100").between(100, 2000).medium();
    /// Purge interval of Apache Kafka's request purgatory, which Ottla does not have.
    SHARE_FETCH_PURGATORY_PURGE_INTERVAL_REQUESTS = "share.fetch.purgatory.purge.interval.requests",
        int().default("1000").medium().no_effect();
    /// Maximum number of share sessions on this broker.
    GROUP_SHARE_MAX_SHARE_SESSIONS = "group.share.max.share.sessions",
        int().default("2000").at_least(1).medium();
    /// Partition count of the share state topic.
    SHARE_COORDINATOR_STATE_TOPIC_NUM_PARTITIONS = "share.coordinator.state.topic.num.partitions",
        int().default("50").at_least(1).high();
    /// Replication factor of the share state topic. It is lower while the cluster has fewer brokers.
    SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR = "share.coordinator.state.topic.replication.factor",
        short().default("3").at_least(1).high();
    /// min.insync.replicas of the share state topic.
    SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR = "share.coordinator.state.topic.min.isr",
        short().default("2").at_least(1).high();
    /// Segment size of the share state topic.
    SHARE_COORDINATOR_STATE_TOPIC_SEGMENT_BYTES = "share.coordinator.state.topic.segment.bytes",
        int().default("104857600").at_least(1).high();
    /// Threads of the share coordinator in Apache Kafka.
    SHARE_COORDINATOR_THREADS = "share.coordinator.threads",
        int().default("1").at_least(1).medium().no_effect();
    /// Number of updates written between snapshots of a share partition's state.
    SHARE_COORDINATOR_SNAPSHOT_UPDATE_RECORDS_PER_SNAPSHOT = "share.coordinator.snapshot.update.records.per.snapshot",
        int().default("500").between(0, 500).medium();
    /// Read size in bytes when a coordinator loads share group state.
    SHARE_COORDINATOR_LOAD_BUFFER_SIZE = "share.coordinator.load.buffer.size",
        int().default("5242880").at_least(1).high().no_effect();
    /// Numeric ID of the share state topic's compression codec; 0 is none.
    SHARE_COORDINATOR_STATE_TOPIC_COMPRESSION_CODEC = "share.coordinator.state.topic.compression.codec",
        int().default("0").between(0, 4).high();
    /// How long the share coordinator batches records before writing them; -1 is adaptive.
    SHARE_COORDINATOR_APPEND_LINGER_MS = "share.coordinator.append.linger.ms",
        int().default("-1").at_least(-1).medium().no_effect();
    /// How long a share coordinator write waits for replication.
    SHARE_COORDINATOR_WRITE_TIMEOUT_MS = "share.coordinator.write.timeout.ms",
        int().default("5000").at_least(1).high();
    /// Largest buffer that the share coordinator keeps for reuse.
    SHARE_COORDINATOR_CACHED_BUFFER_MAX_BYTES = "share.coordinator.cached.buffer.max.bytes",
        int().default("1048588").at_least(524288).cluster_wide().medium().no_effect();
    /// Whether a share group's dead-letter topic is created if it does not exist.
    ERRORS_DEADLETTERQUEUE_AUTO_CREATE_TOPICS_ENABLE = "errors.deadletterqueue.auto.create.topics.enable",
        boolean().default("false").cluster_wide().medium();
    /// Required name prefix for dead-letter topics; empty allows any name.
    ERRORS_DEADLETTERQUEUE_TOPIC_NAME_PREFIX = "errors.deadletterqueue.topic.name.prefix",
        string().default("dlq.").cluster_wide().medium();
}
