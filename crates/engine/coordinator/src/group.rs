//! The shard of `__consumer_offsets`: groups and their committed offsets.
//!
//! [`GroupShard`] holds the groups and routes requests. Each group type and each request has its own file:
//! `classic`, `consumer` (KIP-848), `share` (KIP-932) and `streams` (KIP-1071). `modern` holds the code that
//! the last three share.

pub mod assignor;
mod classic;
mod cluster;
mod committed_offset;
mod config;
mod consumer;
mod count;
mod dormant;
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

pub use classic::subscription::subscribed_topics;
pub use classic::tag::GroupTag;
use classic::{step, tag};
pub use cluster::{Cluster, ConsumerGroupConfig, GroupConfigs, ShareGroupConfig, StreamsGroupConfig};
pub use config::{GroupConfig, MigrationPolicy};
pub use group_shard::GroupShard;
pub use rebalances::{Departure, GroupEvent, GroupEventKind, GroupEvents, OffsetJump, Rebalances};
pub use request::{
    ClientContext, CommitOffsets, DeleteStates, FetchOffsets, FetchedOffset, GroupRequest, GroupResponse,
    GroupSnapshot, InitializeStates, InternalTopic, LogStarts, Membership, OffsetToCommit, Owner, Reclaim,
    ReclaimCause, ShareHeartbeat, ShareStatesRequest, ShareStatesResponse, Snapshot, StateToInitialize,
    StreamsHeartbeat,
};
pub use visible_topics::VisibleTopics;

type GroupEffect = crate::shard::Effect<GroupResponse, GroupTag>;
