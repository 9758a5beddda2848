//! DescribeQuorum, API key 55: versions 0 to 2, flexible from 0.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 55, versions = "0-2", flexible = "0+")]
pub struct DescribeQuorumRequest {
    #[kafka(versions = "0+")]
    pub topics: Vec<RequestTopicData>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct RequestTopicData {
    #[kafka(versions = "0+")]
    pub topic_name: Str,
    #[kafka(versions = "0+")]
    pub partitions: Vec<RequestPartitionData>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct RequestPartitionData {
    #[kafka(versions = "0+")]
    pub partition_index: i32,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 55, versions = "0-2", flexible = "0+")]
pub struct DescribeQuorumResponse {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "2+", nullable = "2+", default = Some(Default::default()), ignorable)]
    pub error_message: Option<Str>,
    #[kafka(versions = "0+")]
    pub topics: Vec<ResponseTopicData>,
    #[kafka(versions = "2+")]
    pub nodes: Vec<Node>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ResponseTopicData {
    #[kafka(versions = "0+")]
    pub topic_name: Str,
    #[kafka(versions = "0+")]
    pub partitions: Vec<ResponsePartitionData>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct Node {
    #[kafka(versions = "2+")]
    pub node_id: i32,
    #[kafka(versions = "2+")]
    pub listeners: Vec<Listener>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ResponsePartitionData {
    #[kafka(versions = "0+")]
    pub partition_index: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "2+", nullable = "2+", default = Some(Default::default()), ignorable)]
    pub error_message: Option<Str>,
    /// -1 if unknown.
    #[kafka(versions = "0+")]
    pub leader_id: i32,
    #[kafka(versions = "0+")]
    pub leader_epoch: i32,
    #[kafka(versions = "0+")]
    pub high_watermark: i64,
    #[kafka(versions = "0+")]
    pub current_voters: Vec<ReplicaState>,
    #[kafka(versions = "0+")]
    pub observers: Vec<ReplicaState>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct Listener {
    #[kafka(versions = "2+")]
    pub name: Str,
    #[kafka(versions = "2+")]
    pub host: Str,
    #[kafka(versions = "2+")]
    pub port: u16,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ReplicaState {
    #[kafka(versions = "0+")]
    pub replica_id: i32,
    #[kafka(versions = "2+")]
    pub replica_directory_id: Uuid,
    /// -1 if unknown.
    #[kafka(versions = "0+")]
    pub log_end_offset: i64,
    /// Unix milliseconds on the leader's clock; -1 if unknown, and for the leader itself.
    #[kafka(versions = "1+", default = -1, ignorable)]
    pub last_fetch_timestamp: i64,
    /// When the replica last had the leader's whole log, in Unix milliseconds on the leader's clock; -1 if
    /// unknown. The leader reports the current time for itself.
    #[kafka(versions = "1+", default = -1, ignorable)]
    pub last_caught_up_timestamp: i64,
    pub unknown_tags: UnknownTags,
}
