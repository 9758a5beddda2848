//! Groups of rows, each measured by one command.

use std::time::Duration;

use super::rows::{self, Row};
use crate::server::System;

/// A benchmark group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub enum Group {
    /// One broker: produce, consume, latency, start, memory, recovery, groups
    #[default]
    Single,
    /// One broker or three: Apache Kafka's producer, consumer and end-to-end latency tools with their defaults
    PerfTest,
    /// One broker or three: throughput, latency and CPU of producing, with a client that is never the bottleneck
    CommitPath,
    /// One broker and three: librdkafka as the client
    Librdkafka,
    /// One broker: transactions, and read_committed consumers
    Transactions,
    /// One broker: consumer groups with server-side assignment (KIP-848)
    ConsumerGroups,
    /// One broker: share groups (KIP-932)
    ShareGroups,
    /// One broker: TLS and ACLs
    Security,
    /// One broker: compaction and retention
    LogLife,
    /// One broker: uploads to and reads from remote storage
    Tiered,
    /// One broker: the schema registry, and validation of produced records
    Registry,
    /// Three brokers: leader and controller failover, and replica catch-up
    Failover,
    /// Three brokers with thousands of partitions: memory, idle CPU, failover time
    Partitions,
}

impl Group {
    pub(super) fn rows(self) -> &'static [Row] {
        match self {
            Self::Single => rows::SINGLE,
            // These groups have their own loads and reports: see `perf_test.rs` and `commit_path.rs`.
            Self::PerfTest | Self::CommitPath => &[],
            Self::Librdkafka => rows::LIBRDKAFKA,
            Self::Transactions => rows::TRANSACTIONS,
            Self::ConsumerGroups => rows::CONSUMER_GROUPS,
            Self::ShareGroups => rows::SHARE_GROUPS,
            Self::Security => rows::SECURITY,
            Self::LogLife => rows::LOG_LIFE,
            Self::Tiered => rows::TIERED,
            Self::Registry => rows::REGISTRY,
            Self::Failover => rows::FAILOVER,
            Self::Partitions => rows::PARTITIONS,
        }
    }

    /// Returns the time limit. Rows that would start later are skipped and noted in the report.
    #[must_use]
    pub fn limit(self) -> Duration {
        let is_long = matches!(self, Self::Single | Self::Librdkafka | Self::PerfTest | Self::CommitPath);
        Duration::from_secs(60 * if is_long { 90 } else { 5 })
    }

    /// Returns whether a system runs all such rows before the next system. Three brokers are slow to start
    /// and warm up, so they are reused.
    pub(super) fn keeps_brokers(self, row: &Row) -> bool {
        match self {
            Self::Single => false,
            Self::Librdkafka => row.fresh_brokers,
            _ => true,
        }
    }

    pub(super) fn has(self, system: System) -> bool {
        match self {
            Self::Single | Self::Security | Self::Librdkafka => true,
            // Apache Kafka ships without a remote storage implementation.
            Self::Tiered => system == System::Ottla,
            Self::Registry => system != System::Kafka,
            _ => system != System::Floor,
        }
    }
}
