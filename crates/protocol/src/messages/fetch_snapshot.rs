//! FetchSnapshot, API key 59: versions 0 to 1, flexible from 0.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Records, Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 59, versions = "0-1", flexible = "0+")]
pub struct FetchSnapshotRequest {
    /// Lets a controller reject a node of another cluster before that node has registered.
    #[kafka(versions = "0+", nullable = "0+", tagged = "0+", tag = 0)]
    pub cluster_id: Option<Str>,
    #[kafka(versions = "0+", default = -1)]
    pub replica_id: i32,
    #[kafka(versions = "0+", default = i32::MAX)]
    pub max_bytes: i32,
    #[kafka(versions = "0+")]
    pub topics: Vec<RequestTopicSnapshot>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct RequestTopicSnapshot {
    #[kafka(versions = "0+")]
    pub name: Str,
    #[kafka(versions = "0+")]
    pub partitions: Vec<RequestPartitionSnapshot>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct RequestPartitionSnapshot {
    #[kafka(versions = "0+")]
    pub partition: i32,
    /// Leader epoch known to the sender; -1 if unknown. A mismatch fails with `FENCED_LEADER_EPOCH` (too old)
    /// or `UNKNOWN_LEADER_EPOCH` (too new).
    #[kafka(versions = "0+")]
    pub current_leader_epoch: i32,
    #[kafka(versions = "0+")]
    pub snapshot_id: RequestSnapshotId,
    /// Byte position of the chunk in the snapshot file.
    #[kafka(versions = "0+")]
    pub position: i64,
    #[kafka(versions = "1+", tagged = "1+", tag = 0, ignorable)]
    pub replica_directory_id: Uuid,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct RequestSnapshotId {
    #[kafka(versions = "0+")]
    pub end_offset: i64,
    #[kafka(versions = "0+")]
    pub epoch: i32,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 59, versions = "0-1", flexible = "0+")]
pub struct FetchSnapshotResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+", ignorable)]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+")]
    pub topics: Vec<ResponseTopicSnapshot>,
    /// Addresses of the leaders named in this response.
    #[kafka(versions = "1+", tagged = "1+", tag = 0)]
    pub node_endpoints: Vec<NodeEndpoint>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ResponseTopicSnapshot {
    #[kafka(versions = "0+")]
    pub name: Str,
    #[kafka(versions = "0+")]
    pub partitions: Vec<ResponsePartitionSnapshot>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct NodeEndpoint {
    #[kafka(versions = "1+")]
    pub node_id: i32,
    #[kafka(versions = "1+")]
    pub host: Str,
    #[kafka(versions = "1+")]
    pub port: u16,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ResponsePartitionSnapshot {
    #[kafka(versions = "0+")]
    pub index: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+")]
    pub snapshot_id: ResponseSnapshotId,
    #[kafka(versions = "0+", tagged = "0+", tag = 0)]
    pub current_leader: LeaderIdAndEpoch,
    /// Size of the whole snapshot in bytes.
    #[kafka(versions = "0+")]
    pub size: i64,
    /// Byte position of the chunk in the snapshot file.
    #[kafka(versions = "0+")]
    pub position: i64,
    /// A chunk of the snapshot file; it may start or end inside a batch.
    #[kafka(versions = "0+")]
    pub unaligned_records: Records,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ResponseSnapshotId {
    #[kafka(versions = "0+")]
    pub end_offset: i64,
    #[kafka(versions = "0+")]
    pub epoch: i32,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct LeaderIdAndEpoch {
    /// -1 if unknown.
    #[kafka(versions = "0+")]
    pub leader_id: i32,
    #[kafka(versions = "0+")]
    pub leader_epoch: i32,
    pub unknown_tags: UnknownTags,
}
