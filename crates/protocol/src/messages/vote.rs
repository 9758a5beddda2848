//! Vote, API key 52: versions 0 to 2, flexible from 0.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 52, versions = "0-2", flexible = "0+")]
pub struct VoteRequest {
    #[kafka(versions = "0+", nullable = "0+")]
    pub cluster_id: Option<Str>,
    /// Node ID of the recipient.
    #[kafka(versions = "1+", default = -1, ignorable)]
    pub voter_id: i32,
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
    #[kafka(versions = "0+")]
    pub replica_epoch: i32,
    /// Node ID of the candidate.
    #[kafka(versions = "0+")]
    pub replica_id: i32,
    #[kafka(versions = "1+", ignorable)]
    pub replica_directory_id: Uuid,
    #[kafka(versions = "1+", ignorable)]
    pub voter_directory_id: Uuid,
    #[kafka(versions = "0+")]
    pub last_offset_epoch: i32,
    /// The candidate's log end offset (exclusive, despite the name).
    #[kafka(versions = "0+")]
    pub last_offset: i64,
    /// Polls the voter without changing its stored state (KIP-996).
    #[kafka(versions = "2+")]
    pub pre_vote: bool,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 52, versions = "0-2", flexible = "0+")]
pub struct VoteResponse {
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
    #[kafka(versions = "0+")]
    pub vote_granted: bool,
    pub unknown_tags: UnknownTags,
}
