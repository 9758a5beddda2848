//! Partitions and their replicas: leadership, the high watermark, and requests that wait on them.
//!
//! The decisions ([`leader`], [`isr`], [`follower`]) are pure. Nothing here knows the wire protocol.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests may spawn without a supervisor"))]

pub mod counters;
pub mod fetcher;
pub mod follower;
pub mod isr;
pub mod leader;
#[cfg(test)]
mod log_model;
pub mod partition;
#[cfg(test)]
mod power_cuts;
pub mod replica_manager;
pub mod throttle;
pub mod topic_settings;

pub use fetcher::{Fetched, Fetcher, LeaderEndpoint, PartitionFetch};
pub use partition::admission::WriterQueues;
pub use partition::contacts::FollowerContacts;
pub use partition::drain::EarlyAcks;
pub use partition::isr_changes::IsrChanges;
pub use partition::unflushed_partitions::UnflushedPartitions;
pub use partition::watch::{Watch, WatchCallback, Watching};
pub use partition::{
    Brokers, ConsumerView, FetchIsolation, Filler, Host, IsrProposal, IsrResponse, LeaderOffsets, LogSize,
    Partition, PartitionError, PartitionOffsets, PartitionRead, PartitionStatus, ReadRequest, RemoteBatches,
    RemoteReadRequest, RemoteRecords, ReplicaState, TopicConfigs,
};
pub use replica_manager::{ReplicaManager, Topic};
pub use throttle::{ReplicationThrottles, Throttled, ThrottledReplicas, TopicThrottles};

#[cfg(test)]
mod simulation;
#[cfg(test)]
mod testing;
