//! ListOffsets, API key 2: versions 0 to 11, flexible from 6.

use protocol_derive::Wire;

use crate::legacy;
use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 2, versions = "1-11", legacy = "0", flexible = "6+")]
pub struct ListOffsetsRequest {
    /// Broker ID of a follower; consumers send -1.
    #[kafka(versions = "0+")]
    pub replica_id: i32,
    /// 0 = read uncommitted, 1 = read committed (limited to the last stable offset).
    #[kafka(versions = "2+")]
    pub isolation_level: i8,
    #[kafka(versions = "0+")]
    pub topics: Vec<ListOffsetsTopic>,
    /// Applies to lookups in tiered storage (KIP-1075).
    #[kafka(versions = "10+", ignorable)]
    pub timeout_ms: i32,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ListOffsetsTopic {
    #[kafka(versions = "0+")]
    pub name: Str,
    #[kafka(versions = "0+")]
    pub partitions: Vec<ListOffsetsPartition>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ListOffsetsPartition {
    #[kafka(versions = "0+")]
    pub partition_index: i32,
    /// Leader epoch known to the sender; -1 if unknown. A mismatch fails with `FENCED_LEADER_EPOCH` (too old)
    /// or `UNKNOWN_LEADER_EPOCH` (too new).
    #[kafka(versions = "4+", default = -1, ignorable)]
    pub current_leader_epoch: i32,
    /// Unix milliseconds to search for, or a negative selector such as -1 (latest), -2 (earliest) or -3
    /// (largest timestamp).
    #[kafka(versions = "0+", followed_by = legacy::MAX_NUM_OFFSETS)]
    pub timestamp: i64,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 2, versions = "1-11", legacy = "0", flexible = "6+")]
pub struct ListOffsetsResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "2+", ignorable)]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub topics: Vec<ListOffsetsTopicResponse>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ListOffsetsTopicResponse {
    #[kafka(versions = "0+")]
    pub name: Str,
    #[kafka(versions = "0+")]
    pub partitions: Vec<ListOffsetsPartitionResponse>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ListOffsetsPartitionResponse {
    #[kafka(versions = "0+")]
    pub partition_index: i32,
    #[kafka(versions = "0+", followed_by = legacy::OLD_STYLE_OFFSETS)]
    pub error_code: i16,
    #[kafka(versions = "1+", default = -1)]
    pub timestamp: i64,
    #[kafka(versions = "1+", default = -1)]
    pub offset: i64,
    #[kafka(versions = "4+", default = -1)]
    pub leader_epoch: i32,
    pub unknown_tags: UnknownTags,
}
