//! Compaction.

use super::ConfigKey;
use crate::key::{boolean, double, int, long};

config_keys! {
    CLEANER for Broker

    /// Number of compactions that run in parallel.
    LOG_CLEANER_THREADS = "log.cleaner.threads",
        int().default("1").at_least(0).cluster_wide().medium();
    /// I/O limit for compaction, in bytes per second read and written.
    LOG_CLEANER_IO_MAX_BYTES_PER_SECOND = "log.cleaner.io.max.bytes.per.second",
        double().default("1.7976931348623157E308").cluster_wide().medium();
    /// Total memory for the key maps of all cleaner threads, in bytes. Unless it is set, at most a quarter of the memory budget.
    LOG_CLEANER_DEDUPE_BUFFER_SIZE = "log.cleaner.dedupe.buffer.size",
        long().default("134217728").cluster_wide().medium();
    /// Memory for compaction I/O buffers, in bytes.
    LOG_CLEANER_IO_BUFFER_SIZE = "log.cleaner.io.buffer.size",
        int().default("524288").at_least(0).cluster_wide().medium();
    /// Maximum load factor of the cleaner's key map.
    LOG_CLEANER_IO_BUFFER_LOAD_FACTOR = "log.cleaner.io.buffer.load.factor",
        double().default("0.9").cluster_wide().medium();
    /// How long the cleaner sleeps when there is nothing to compact.
    LOG_CLEANER_BACKOFF_MS = "log.cleaner.backoff.ms",
        long().default("15000").at_least(0).cluster_wide().medium();
    /// Fraction of a log that must be uncompacted before the cleaner selects it.
    LOG_CLEANER_MIN_CLEANABLE_RATIO = "log.cleaner.min.cleanable.ratio",
        double().default("0.5").ratio_between(0.0, 1.0).cluster_wide().medium();
    /// Whether compaction is enabled.
    LOG_CLEANER_ENABLE = "log.cleaner.enable", boolean().default("true").medium();
    /// How long tombstones and transaction markers of a compacted log are kept.
    LOG_CLEANER_DELETE_RETENTION_MS = "log.cleaner.delete.retention.ms",
        long().default("86400000").at_least(0).cluster_wide().medium();
    /// Minimum age of a record before it can be compacted.
    LOG_CLEANER_MIN_COMPACTION_LAG_MS = "log.cleaner.min.compaction.lag.ms",
        long().default("0").at_least(0).cluster_wide().medium();
    /// Maximum time that a record stays uncompacted.
    LOG_CLEANER_MAX_COMPACTION_LAG_MS = "log.cleaner.max.compaction.lag.ms",
        long().default("9223372036854775807").at_least(1).cluster_wide().medium();
}
