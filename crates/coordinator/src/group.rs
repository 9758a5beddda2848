//! The shard of `__consumer_offsets`: groups and their committed offsets.
//!
//! [`GroupShard`] holds the groups and routes requests; each kind of group and each request has a file of its own: `classic`,
//! `consumer` (KIP-848), `share` (KIP-932) and `streams` (KIP-1071). What the newer kinds have in common is in `modern`.

pub mod assignor;
mod classic;
mod cluster;
mod committed_offset;
mod config;
mod consumer;
mod event_log;
mod group_shard;
mod join;
mod kind;
mod migration;
mod modern;
mod offsets;
mod rebalances;
mod records;
mod request;
mod responses;
mod route;
mod share;
mod snapshot;
mod streams;
#[cfg(test)]
mod tests;
mod timers;
mod visible_topics;

pub use classic::tag::GroupTag;
use classic::{step, tag};
pub use cluster::{
    Cluster, ConsumerGroupConfig, ConsumerGroupConfigs, GroupConfigs, ShareGroupConfig, StreamsGroupConfig,
};
pub use config::{GroupConfig, MigrationPolicy};
pub use group_shard::GroupShard;
pub use rebalances::Rebalances;
pub use request::{
    ClientContext, CommitOffsets, DeleteStates, FetchOffsets, FetchedOffset, GroupRequest, GroupResponse,
    GroupSnapshot, InitializeStates, InternalTopic, Membership, OffsetToCommit, ShareHeartbeat,
    ShareStatesRequest, ShareStatesResponse, Snapshot, StateToInitialize, StreamsHeartbeat,
};
pub use visible_topics::VisibleTopics;

/// What is wrong with a pattern of topics that a member would subscribe to, if anything is.
#[must_use]
pub fn pattern_fault(pattern: &str) -> Option<String> {
    consumer::pattern::fault(pattern)
}

type GroupEffect = crate::shard::Effect<GroupResponse, GroupTag>;
