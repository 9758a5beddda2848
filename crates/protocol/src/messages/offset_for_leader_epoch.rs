//! OffsetForLeaderEpoch, API key 23: versions 0 to 4, flexible from 4.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 23, versions = "2-4", legacy = "0-1", flexible = "4+")]
pub struct OffsetForLeaderEpochRequest {
    /// Broker ID of a follower; consumers send -1.
    #[kafka(versions = "3+", default = -2, ignorable)]
    pub replica_id: i32,
    #[kafka(versions = "0+")]
    pub topics: Vec<OffsetForLeaderTopic>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct OffsetForLeaderTopic {
    #[kafka(versions = "0+")]
    pub topic: Str,
    #[kafka(versions = "0+")]
    pub partitions: Vec<OffsetForLeaderPartition>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct OffsetForLeaderPartition {
    #[kafka(versions = "0+")]
    pub partition: i32,
    /// Leader epoch known to the sender; -1 if unknown. A mismatch fails with `FENCED_LEADER_EPOCH` (too old)
    /// or `UNKNOWN_LEADER_EPOCH` (too new).
    #[kafka(versions = "2+", default = -1, ignorable)]
    pub current_leader_epoch: i32,
    /// Epoch whose end offset is requested.
    #[kafka(versions = "0+")]
    pub leader_epoch: i32,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 23, versions = "2-4", legacy = "0-1", flexible = "4+")]
pub struct OffsetForLeaderEpochResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "2+", ignorable)]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub topics: Vec<OffsetForLeaderTopicResult>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct OffsetForLeaderTopicResult {
    #[kafka(versions = "0+")]
    pub topic: Str,
    #[kafka(versions = "0+")]
    pub partitions: Vec<EpochEndOffset>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct EpochEndOffset {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+")]
    pub partition: i32,
    #[kafka(versions = "1+", default = -1, ignorable)]
    pub leader_epoch: i32,
    #[kafka(versions = "0+", default = -1)]
    pub end_offset: i64,
    pub unknown_tags: UnknownTags,
}
