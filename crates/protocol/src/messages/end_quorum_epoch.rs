//! EndQuorumEpoch, API key 54: versions 0 to 1, flexible from 1.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 54, versions = "0-1", flexible = "1+")]
pub struct EndQuorumEpochRequest {
    #[kafka(versions = "0+", nullable = "0+")]
    pub cluster_id: Option<Str>,
    #[kafka(versions = "0+")]
    pub topics: Vec<RequestTopicData>,
    #[kafka(versions = "1+", ignorable)]
    pub leader_endpoints: Vec<LeaderEndpoint>,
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
pub struct LeaderEndpoint {
    #[kafka(versions = "1+")]
    pub name: Str,
    #[kafka(versions = "1+")]
    pub host: Str,
    #[kafka(versions = "1+")]
    pub port: u16,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct RequestPartitionData {
    #[kafka(versions = "0+")]
    pub partition_index: i32,
    #[kafka(versions = "0+")]
    pub leader_id: i32,
    #[kafka(versions = "0+")]
    pub leader_epoch: i32,
    /// Voters that should stand for election, best first.
    #[kafka(versions = "0", ignorable)]
    pub preferred_successors: Vec<i32>,
    /// Voters that should stand for election, best first.
    #[kafka(versions = "1+", ignorable)]
    pub preferred_candidates: Vec<ReplicaInfo>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ReplicaInfo {
    #[kafka(versions = "1+")]
    pub candidate_id: i32,
    #[kafka(versions = "1+")]
    pub candidate_directory_id: Uuid,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 54, versions = "0-1", flexible = "1+")]
pub struct EndQuorumEpochResponse {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+")]
    pub topics: Vec<ResponseTopicData>,
    /// Addresses of the leaders named in this response.
    #[kafka(versions = "1+", tagged = "1+", tag = 0)]
    pub node_endpoints: Vec<NodeEndpoint>,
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
pub struct ResponsePartitionData {
    #[kafka(versions = "0+")]
    pub partition_index: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    /// -1 if unknown.
    #[kafka(versions = "0+")]
    pub leader_id: i32,
    #[kafka(versions = "0+")]
    pub leader_epoch: i32,
    pub unknown_tags: UnknownTags,
}
