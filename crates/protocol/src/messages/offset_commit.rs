//! OffsetCommit, API key 8: versions 1 to 10, flexible from 8.

use model::Uuid;
use protocol_derive::Wire;

use crate::legacy;
use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 8, versions = "2-10", legacy = "1", flexible = "8+")]
pub struct OffsetCommitRequest {
    #[kafka(versions = "0+")]
    pub group_id: Str,
    /// Generation for a classic group, member epoch for a KIP-848 group.
    #[kafka(versions = "1+", default = -1, ignorable)]
    pub generation_id_or_member_epoch: i32,
    #[kafka(versions = "1+", ignorable)]
    pub member_id: Str,
    /// Set for static members only (KIP-345).
    #[kafka(versions = "7+", nullable = "7+")]
    pub group_instance_id: Option<Str>,
    /// -1 selects the broker's retention.
    #[kafka(versions = "2-4", default = -1, ignorable)]
    pub retention_time_ms: i64,
    #[kafka(versions = "0+")]
    pub topics: Vec<OffsetCommitRequestTopic>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct OffsetCommitRequestTopic {
    #[kafka(versions = "0-9", ignorable)]
    pub name: Str,
    #[kafka(versions = "10+", ignorable)]
    pub topic_id: Uuid,
    #[kafka(versions = "0+")]
    pub partitions: Vec<OffsetCommitRequestPartition>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct OffsetCommitRequestPartition {
    #[kafka(versions = "0+")]
    pub partition_index: i32,
    /// Next offset to consume.
    #[kafka(versions = "0+", followed_by = legacy::COMMIT_TIMESTAMP)]
    pub committed_offset: i64,
    /// Used to detect log truncation (KIP-320); -1 if unknown.
    #[kafka(versions = "6+", default = -1, ignorable)]
    pub committed_leader_epoch: i32,
    /// Free-form client string, stored with the offset.
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub committed_metadata: Option<Str>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 8, versions = "2-10", legacy = "1", flexible = "8+")]
pub struct OffsetCommitResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "3+", ignorable)]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub topics: Vec<OffsetCommitResponseTopic>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct OffsetCommitResponseTopic {
    #[kafka(versions = "0-9", ignorable)]
    pub name: Str,
    #[kafka(versions = "10+", ignorable)]
    pub topic_id: Uuid,
    #[kafka(versions = "0+")]
    pub partitions: Vec<OffsetCommitResponsePartition>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct OffsetCommitResponsePartition {
    #[kafka(versions = "0+")]
    pub partition_index: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    pub unknown_tags: UnknownTags,
}
