//! The log: directories, segments, retention, flushes, timestamps.

use super::ConfigKey;
use crate::key::{boolean, class, int, list, long, string};

config_keys! {
    LOG for Broker

    /// Default partition count for new topics.
    NUM_PARTITIONS = "num.partitions", int().default("1").at_least(1).medium();
    /// Data directory, used if log.dirs is unset.
    LOG_DIR = "log.dir", list().default("ottla-data").not_empty().high();
    /// Comma-separated data directories. Unset: log.dir.
    LOG_DIRS = "log.dirs", list().not_empty().high();
    /// Log directories that get no new partitions; `*` for all of them.
    CORDONED_LOG_DIRS = "cordoned.log.dirs", list().default("").per_broker().medium();
    /// Size at which the log rolls to a new segment.
    LOG_SEGMENT_BYTES = "log.segment.bytes",
        int().default("1073741824").at_least(1048576).cluster_wide().high();
    /// Age at which a segment is rolled even if it is not full. Unset: log.roll.hours.
    LOG_ROLL_MS = "log.roll.ms", long().cluster_wide().high();
    /// Age in hours at which a segment is rolled even if it is not full.
    LOG_ROLL_HOURS = "log.roll.hours", int().default("168").at_least(1).high();
    /// Maximum random time subtracted from the roll age, so that segments do not all roll at once. Unset:
    /// log.roll.jitter.hours.
    LOG_ROLL_JITTER_MS = "log.roll.jitter.ms", long().cluster_wide().high();
    /// Same as log.roll.jitter.ms, in hours.
    LOG_ROLL_JITTER_HOURS = "log.roll.jitter.hours", int().default("0").at_least(0).high();
    /// How long a closed segment is kept; -1 for no limit. 0 is rejected. Unset: log.retention.minutes.
    LOG_RETENTION_MS = "log.retention.ms", long().cluster_wide().high();
    /// Same as log.retention.ms, in minutes. Unset: log.retention.hours.
    LOG_RETENTION_MINUTES = "log.retention.minutes", int().high();
    /// Same as log.retention.ms, in hours.
    LOG_RETENTION_HOURS = "log.retention.hours", int().default("168").high();
    /// Size of a partition above which its oldest segments are deleted; -1 for no limit.
    LOG_RETENTION_BYTES = "log.retention.bytes", long().default("-1").cluster_wide().high();
    /// How often to check for segments that retention can delete.
    LOG_RETENTION_CHECK_INTERVAL_MS = "log.retention.check.interval.ms",
        long().default("300000").at_least(1).medium();
    /// What happens to old segments: delete, compact, or both. Empty keeps everything.
    LOG_CLEANUP_POLICY = "log.cleanup.policy",
        list().default("delete").subset_of(&["compact", "delete"]).cluster_wide().medium();
    /// Maximum size of an offset or time index. A full index rolls the segment.
    LOG_INDEX_SIZE_MAX_BYTES = "log.index.size.max.bytes",
        int().default("10485760").at_least(4).cluster_wide().medium();
    /// Bytes of records between two entries of the offset index.
    LOG_INDEX_INTERVAL_BYTES = "log.index.interval.bytes",
        int().default("4096").at_least(0).cluster_wide().medium();
    /// Number of records after which a partition is flushed to disk. With 1, an acks=all write is
    /// acknowledged only once it is on disk on every required replica. With 9223372036854775807, it is
    /// acknowledged from the page cache, which is Apache Kafka's default.
    LOG_FLUSH_INTERVAL_MESSAGES = "log.flush.interval.messages",
        long().default("1").at_least(1).cluster_wide().high();
    /// Delay before a deleted segment's file is removed, so that readers can finish.
    LOG_SEGMENT_DELETE_DELAY_MS = "log.segment.delete.delay.ms",
        long().default("60000").at_least(0).cluster_wide().high();
    /// How often to check for logs that are due for a flush under log.flush.interval.ms. The check runs at
    /// least once per second.
    LOG_FLUSH_SCHEDULER_INTERVAL_MS = "log.flush.scheduler.interval.ms",
        long().default("9223372036854775807").high();
    /// Directory for the flush journals, on a device of its own. If unset, each log directory holds its own journal.
    OTTLA_FLUSH_JOURNAL_DIR = "ottla.flush.journal.dir", string().medium();
    /// Whether io_uring may write the flush journal. Turn it off where a seccomp filter kills processes that use it.
    OTTLA_FLUSH_IO_URING_ENABLE = "ottla.flush.io.uring.enable", boolean().default("true").low();
    /// Rate at which the scrub reads each log directory to find damaged records. 0 turns the scrub off; damage
    /// that a read meets is still repaired.
    OTTLA_SCRUB_BYTES_PER_SECOND = "ottla.scrub.bytes.per.second", long().default("8388608").at_least(0).medium();
    /// Time from the end of one scrub of a log directory to the start of the next.
    OTTLA_SCRUB_INTERVAL_MS = "ottla.scrub.interval.ms", long().default("604800000").at_least(1).medium();
    /// Maximum time that a record stays unflushed. Unset: log.flush.scheduler.interval.ms.
    LOG_FLUSH_INTERVAL_MS = "log.flush.interval.ms", long().cluster_wide().high();
    /// How often recovery points are checkpointed.
    LOG_FLUSH_OFFSET_CHECKPOINT_INTERVAL_MS = "log.flush.offset.checkpoint.interval.ms",
        int().default("60000").at_least(0).high().no_effect();
    /// How often log start offsets are checkpointed.
    LOG_FLUSH_START_OFFSET_CHECKPOINT_INTERVAL_MS = "log.flush.start.offset.checkpoint.interval.ms",
        int().default("60000").at_least(0).high().no_effect();
    /// Whether new segment files are preallocated to their full size.
    LOG_PREALLOCATE = "log.preallocate", boolean().default("false").cluster_wide().medium();
    /// Threads per data directory for log recovery after a crash.
    NUM_RECOVERY_THREADS_PER_DATA_DIR = "num.recovery.threads.per.data.dir",
        int().default("2").at_least(1).cluster_wide().after_restart().high();
    /// Whether a missing topic is created when a client requests it.
    AUTO_CREATE_TOPICS_ENABLE = "auto.create.topics.enable", boolean().default("true").high();
    /// Number of replicas that must have a record before an acks=all write is acknowledged and consumers can
    /// read it. Unless it is set, a partition with three or more replicas needs two.
    MIN_INSYNC_REPLICAS = "min.insync.replicas",
        int().default("1").at_least(1).cluster_wide().high();
    /// Whether a record's timestamp is the producer's (CreateTime) or the time of the append
    /// (LogAppendTime).
    LOG_MESSAGE_TIMESTAMP_TYPE = "log.message.timestamp.type",
        string().default("CreateTime").one_of(&["CreateTime", "LogAppendTime"]).cluster_wide().medium();
    /// How far in the past a record's timestamp can be. Older records are rejected.
    LOG_MESSAGE_TIMESTAMP_BEFORE_MAX_MS = "log.message.timestamp.before.max.ms",
        long().default("9223372036854775807").at_least(0).cluster_wide().medium();
    /// How far in the future a record's timestamp can be. Later records are rejected.
    LOG_MESSAGE_TIMESTAMP_AFTER_MAX_MS = "log.message.timestamp.after.max.ms",
        long().default("3600000").at_least(0).cluster_wide().medium();
    /// Java class that validates new topics. Ottla cannot load Java classes and does not start if this is
    /// set.
    CREATE_TOPIC_POLICY_CLASS_NAME = "create.topic.policy.class.name", class().low().no_effect();
    /// Java class that validates config changes. Ottla cannot load Java classes and does not start if this is
    /// set.
    ALTER_CONFIG_POLICY_CLASS_NAME = "alter.config.policy.class.name", class().low().no_effect();
    /// A broker stops if it cannot report a failed log directory to the controller within this time.
    LOG_DIR_FAILURE_TIMEOUT_MS = "log.dir.failure.timeout.ms",
        long().default("30000").at_least(1).low().not_yet();
}
