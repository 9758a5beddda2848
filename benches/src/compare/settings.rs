//! The sizes and durations of measurements.

use std::time::Duration;

use super::Group;
use crate::server::System;

/// Sizes of one comparison.
#[derive(Clone, Debug)]
pub struct Settings {
    pub name: &'static str,
    pub group: Group,
    /// Rows that would start after this time are skipped.
    pub limit: Duration,
    pub systems: Vec<System>,
    /// Keys of the rows to measure; empty for all.
    pub rows: Vec<String>,
    pub pairs: usize,
    /// Maximum repetitions of a measurement disturbed by CPU steal.
    pub repetitions_max: usize,
    /// Bytes of each produce run.
    pub produce_bytes: u64,
    /// Bytes that each consume run receives from a log of `log_bytes`.
    pub fetch_bytes: u64,
    pub log_bytes: u64,
    /// Number of requests in each run with one record per request.
    pub small_requests: u64,
    pub latency_duration: Duration,
    pub latency_warm_up: Duration,
    pub recovery_bytes: u64,
    pub idle_partitions: i32,
    /// Number of commits in each run, spread over 1,000 groups.
    pub commits: u64,
    pub heartbeats_duration: Duration,
    pub groups: usize,
    /// Number of records that each share group run reads.
    pub shared_records: u64,
    /// Number of groups with 1,000 committed offsets each.
    pub groups_with_offsets: usize,
    /// Number of versions that the schema registry loads.
    pub schema_versions: u64,
    /// Size of the compacted log, followed by that of the log compacted under load, whose compaction must
    /// outlast the load.
    pub compaction_bytes: u64,
    pub compaction_beside_bytes: u64,
    /// Bytes produced to three brokers, and bytes that a broker catches up on.
    pub cluster_bytes: u64,
    /// Partition counts for each of the three brokers.
    pub cluster_partitions: [i32; 2],
    pub cluster_warm_up_bytes: u64,
    /// Bytes sent to Apache Kafka to warm up its JIT compiler before the first measurement.
    pub kafka_warm_up_bytes: u64,
}

const GIB: u64 = 1 << 30;

impl Settings {
    /// Returns the settings behind the documented figures. A run takes about half an hour.
    #[must_use]
    pub fn full() -> Self {
        Self {
            name: "full",
            group: Group::Single,
            limit: Group::Single.limit(),
            systems: vec![System::Floor, System::Ottla, System::Kafka],
            rows: Vec::new(),
            pairs: 5,
            repetitions_max: 3,
            produce_bytes: 3 * GIB,
            fetch_bytes: 8 * GIB,
            log_bytes: 2 * GIB,
            small_requests: 200_000,
            latency_duration: Duration::from_secs(10),
            latency_warm_up: Duration::from_secs(2),
            recovery_bytes: 10 * GIB,
            idle_partitions: 10_000,
            commits: 100_000,
            heartbeats_duration: Duration::from_secs(12),
            groups: 10_000,
            shared_records: 5_000_000,
            groups_with_offsets: 1_000,
            schema_versions: 100_000,
            compaction_bytes: 2 * GIB,
            compaction_beside_bytes: 8 * GIB,
            cluster_bytes: 2 * GIB,
            cluster_partitions: [4_000, 10_000],
            cluster_warm_up_bytes: GIB,
            kafka_warm_up_bytes: 8 * GIB,
        }
    }

    /// Returns settings for a quick check, with two pairs in a few minutes.
    #[must_use]
    pub fn quick() -> Self {
        Self {
            name: "quick",
            pairs: 2,
            produce_bytes: GIB,
            fetch_bytes: 3 * GIB,
            log_bytes: GIB / 2,
            small_requests: 60_000,
            latency_duration: Duration::from_secs(3),
            latency_warm_up: Duration::from_secs(1),
            recovery_bytes: GIB,
            commits: 20_000,
            heartbeats_duration: Duration::from_secs(6),
            shared_records: 2_000_000,
            compaction_bytes: GIB,
            compaction_beside_bytes: 4 * GIB,
            cluster_bytes: GIB,
            cluster_warm_up_bytes: GIB / 2,
            kafka_warm_up_bytes: 4 * GIB,
            ..Self::full()
        }
    }

    /// Returns settings that only show that everything runs. The figures are meaningless.
    #[must_use]
    pub fn smoke() -> Self {
        Self {
            name: "smoke",
            pairs: 1,
            produce_bytes: 16 << 20,
            fetch_bytes: 32 << 20,
            log_bytes: 16 << 20,
            small_requests: 1_000,
            latency_duration: Duration::from_secs(1),
            latency_warm_up: Duration::from_millis(200),
            recovery_bytes: 16 << 20,
            idle_partitions: 200,
            commits: 2_000,
            heartbeats_duration: Duration::from_secs(3),
            groups: 100,
            shared_records: 20_000,
            groups_with_offsets: 10,
            schema_versions: 1_000,
            compaction_bytes: 32 << 20,
            compaction_beside_bytes: 512 << 20,
            cluster_bytes: 32 << 20,
            cluster_partitions: [100, 200],
            cluster_warm_up_bytes: 16 << 20,
            kafka_warm_up_bytes: 16 << 20,
            ..Self::full()
        }
    }

    #[must_use]
    pub fn chooses(&self, key: &str) -> bool {
        self.rows.is_empty() || self.rows.iter().any(|row| key.starts_with(row.as_str()))
    }
}
