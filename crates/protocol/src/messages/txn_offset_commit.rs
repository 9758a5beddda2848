//! TxnOffsetCommit, API key 28: versions 0 to 6, flexible from 3.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 28, versions = "0-6", flexible = "3+")]
pub struct TxnOffsetCommitRequest {
    #[kafka(versions = "0+")]
    pub transactional_id: Str,
    #[kafka(versions = "0+")]
    pub group_id: Str,
    #[kafka(versions = "0+")]
    pub producer_id: i64,
    #[kafka(versions = "0+")]
    pub producer_epoch: i16,
    /// Generation for a classic group, member epoch for a KIP-848 group.
    #[kafka(versions = "3+", default = -1)]
    pub generation_id_or_member_epoch: i32,
    #[kafka(versions = "3+")]
    pub member_id: Str,
    /// Set for static members only (KIP-345).
    #[kafka(versions = "3+", nullable = "3+")]
    pub group_instance_id: Option<Str>,
    #[kafka(versions = "0+")]
    pub topics: Vec<TxnOffsetCommitRequestTopic>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TxnOffsetCommitRequestTopic {
    #[kafka(versions = "0-5", ignorable)]
    pub name: Str,
    #[kafka(versions = "6+", ignorable)]
    pub topic_id: Uuid,
    #[kafka(versions = "0+")]
    pub partitions: Vec<TxnOffsetCommitRequestPartition>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TxnOffsetCommitRequestPartition {
    #[kafka(versions = "0+")]
    pub partition_index: i32,
    /// Next offset to consume.
    #[kafka(versions = "0+")]
    pub committed_offset: i64,
    /// Used to detect log truncation (KIP-320); -1 if unknown.
    #[kafka(versions = "2+", default = -1, ignorable)]
    pub committed_leader_epoch: i32,
    /// Free-form client string, stored with the offset.
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub committed_metadata: Option<Str>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 28, versions = "0-6", flexible = "3+")]
pub struct TxnOffsetCommitResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub topics: Vec<TxnOffsetCommitResponseTopic>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TxnOffsetCommitResponseTopic {
    #[kafka(versions = "0-5", ignorable)]
    pub name: Str,
    #[kafka(versions = "6+", ignorable)]
    pub topic_id: Uuid,
    #[kafka(versions = "0+")]
    pub partitions: Vec<TxnOffsetCommitResponsePartition>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TxnOffsetCommitResponsePartition {
    #[kafka(versions = "0+")]
    pub partition_index: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    pub unknown_tags: UnknownTags,
}
