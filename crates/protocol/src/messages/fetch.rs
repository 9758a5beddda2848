//! Fetch, API key 1: versions 4 to 18, flexible from 12.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Records, Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 1, versions = "4-18", flexible = "12+", inline)]
pub struct FetchRequest {
    /// Lets a controller reject a node of another cluster before that node has registered.
    #[kafka(versions = "12+", nullable = "12+", tagged = "12+", tag = 0, ignorable)]
    pub cluster_id: Option<Str>,
    /// Broker ID of a follower; consumers send -1.
    #[kafka(versions = "0-14", default = -1)]
    pub replica_id: i32,
    #[kafka(versions = "15+", tagged = "15+", tag = 1)]
    pub replica_state: ReplicaState,
    #[kafka(versions = "0+")]
    pub max_wait_ms: i32,
    #[kafka(versions = "0+")]
    pub min_bytes: i32,
    /// Soft limit: an oversized first batch is still returned (KIP-74).
    #[kafka(versions = "3+", default = i32::MAX, ignorable)]
    pub max_bytes: i32,
    /// 0 = read uncommitted, 1 = read committed (limited to the last stable offset).
    #[kafka(versions = "4+", ignorable)]
    pub isolation_level: i8,
    /// Incremental fetch session (KIP-227); 0 for none.
    #[kafka(versions = "7+", ignorable)]
    pub session_id: i32,
    /// Sequence number within the session. 0 starts a session; -1 fetches without one.
    #[kafka(versions = "7+", default = -1, ignorable)]
    pub session_epoch: i32,
    #[kafka(versions = "0+")]
    pub topics: Vec<FetchTopic>,
    /// Partitions to drop from the session.
    #[kafka(versions = "7+")]
    pub forgotten_topics_data: Vec<ForgottenTopic>,
    /// Lets the leader redirect the consumer to a nearby replica (KIP-392).
    #[kafka(versions = "11+", ignorable)]
    pub rack_id: Str,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(inline)]
pub struct ReplicaState {
    /// Broker ID of a follower; consumers send -1.
    #[kafka(versions = "15+", default = -1)]
    pub replica_id: i32,
    /// Broker epoch of the follower (KIP-903); -1 if unknown.
    #[kafka(versions = "15+", default = -1)]
    pub replica_epoch: i64,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(inline)]
pub struct FetchTopic {
    #[kafka(versions = "0-12", ignorable)]
    pub topic: Str,
    #[kafka(versions = "13+", ignorable)]
    pub topic_id: Uuid,
    #[kafka(versions = "0+")]
    pub partitions: Vec<FetchPartition>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(inline)]
pub struct ForgottenTopic {
    #[kafka(versions = "7-12", ignorable)]
    pub topic: Str,
    #[kafka(versions = "13+", ignorable)]
    pub topic_id: Uuid,
    #[kafka(versions = "7+")]
    pub partitions: Vec<i32>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(inline)]
pub struct FetchPartition {
    #[kafka(versions = "0+")]
    pub partition: i32,
    /// Leader epoch known to the sender; -1 if unknown. A mismatch fails with `FENCED_LEADER_EPOCH` (too old)
    /// or `UNKNOWN_LEADER_EPOCH` (too new).
    #[kafka(versions = "9+", default = -1, ignorable)]
    pub current_leader_epoch: i32,
    #[kafka(versions = "0+")]
    pub fetch_offset: i64,
    /// Leader epoch of the record before `fetch_offset`, used to detect divergence; -1 for none.
    #[kafka(versions = "12+", default = -1)]
    pub last_fetched_epoch: i32,
    /// Sent by followers only.
    #[kafka(versions = "5+", default = -1, ignorable)]
    pub log_start_offset: i64,
    /// Soft limit: an oversized first batch is still returned (KIP-74).
    #[kafka(versions = "0+")]
    pub partition_max_bytes: i32,
    #[kafka(versions = "17+", tagged = "17+", tag = 0, ignorable)]
    pub replica_directory_id: Uuid,
    /// The fetcher's own high watermark: -1 if unknown, `i64::MAX` if it does not report one.
    #[kafka(versions = "18+", tagged = "18+", tag = 1, default = i64::MAX, ignorable)]
    pub high_watermark: i64,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 1, versions = "4-18", flexible = "12+", inline)]
pub struct FetchResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "1+", ignorable)]
    pub throttle_time_ms: i32,
    #[kafka(versions = "7+", ignorable)]
    pub error_code: i16,
    /// 0 if the broker keeps no session.
    #[kafka(versions = "7+")]
    pub session_id: i32,
    #[kafka(versions = "0+")]
    pub responses: Vec<FetchableTopicResponse>,
    /// Addresses of the brokers named in `current_leader`, so that a redirected client needs no Metadata
    /// request (KIP-951).
    #[kafka(versions = "16+", tagged = "16+", tag = 0)]
    pub node_endpoints: Vec<NodeEndpoint>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(inline)]
pub struct FetchableTopicResponse {
    #[kafka(versions = "0-12", ignorable)]
    pub topic: Str,
    #[kafka(versions = "13+", ignorable)]
    pub topic_id: Uuid,
    #[kafka(versions = "0+")]
    pub partitions: Vec<PartitionData>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(inline)]
pub struct NodeEndpoint {
    #[kafka(versions = "16+")]
    pub node_id: i32,
    #[kafka(versions = "16+")]
    pub host: Str,
    #[kafka(versions = "16+")]
    pub port: i32,
    #[kafka(versions = "16+", nullable = "16+")]
    pub rack: Option<Str>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(inline)]
pub struct PartitionData {
    #[kafka(versions = "0+")]
    pub partition_index: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+")]
    pub high_watermark: i64,
    /// Every transaction with records below this offset has committed or aborted.
    #[kafka(versions = "4+", default = -1, ignorable)]
    pub last_stable_offset: i64,
    #[kafka(versions = "5+", default = -1, ignorable)]
    pub log_start_offset: i64,
    /// Set if the fetcher's log has diverged: the last epoch that may be common to both logs, and its end
    /// offset.
    #[kafka(versions = "12+", tagged = "12+", tag = 0)]
    pub diverging_epoch: EpochEndOffset,
    #[kafka(versions = "12+", tagged = "12+", tag = 1)]
    pub current_leader: LeaderIdAndEpoch,
    /// Snapshot to request with FetchSnapshot, set if `fetch_offset` is below the log start offset (KIP-630).
    #[kafka(versions = "12+", tagged = "12+", tag = 2)]
    pub snapshot_id: SnapshotId,
    /// Lets a read-committed consumer filter aborted records out of `records`.
    #[kafka(versions = "4+", nullable = "4+", default = Some(Default::default()), ignorable)]
    pub aborted_transactions: Option<Vec<AbortedTransaction>>,
    /// Broker that the consumer should fetch from instead (KIP-392); -1 for no redirect.
    #[kafka(versions = "11+", default = -1)]
    pub preferred_read_replica: i32,
    #[kafka(versions = "0+", nullable = "0+")]
    pub records: Records,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(inline)]
pub struct EpochEndOffset {
    #[kafka(versions = "12+", default = -1)]
    pub epoch: i32,
    #[kafka(versions = "12+", default = -1)]
    pub end_offset: i64,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(inline)]
pub struct LeaderIdAndEpoch {
    /// -1 if unknown.
    #[kafka(versions = "12+", default = -1)]
    pub leader_id: i32,
    #[kafka(versions = "12+", default = -1)]
    pub leader_epoch: i32,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(inline)]
pub struct SnapshotId {
    #[kafka(versions = "0+", default = -1)]
    pub end_offset: i64,
    #[kafka(versions = "0+", default = -1)]
    pub epoch: i32,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(inline)]
pub struct AbortedTransaction {
    #[kafka(versions = "4+")]
    pub producer_id: i64,
    #[kafka(versions = "4+")]
    pub first_offset: i64,
    pub unknown_tags: UnknownTags,
}
