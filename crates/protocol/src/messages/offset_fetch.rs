//! OffsetFetch, API key 9: versions 1 to 10, flexible from 6.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 9, versions = "1-10", flexible = "6+")]
pub struct OffsetFetchRequest {
    #[kafka(versions = "0-7")]
    pub group_id: Str,
    /// `None` selects all topics.
    #[kafka(versions = "0-7", nullable = "2-7", default = Some(Default::default()))]
    pub topics: Option<Vec<OffsetFetchRequestTopic>>,
    #[kafka(versions = "8+")]
    pub groups: Vec<OffsetFetchRequestGroup>,
    /// Fails a partition with the retriable `UNSTABLE_OFFSET_COMMIT` while a commit is pending (KIP-447).
    #[kafka(versions = "7+")]
    pub require_stable: bool,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct OffsetFetchRequestTopic {
    #[kafka(versions = "0-7")]
    pub name: Str,
    #[kafka(versions = "0-7")]
    pub partition_indexes: Vec<i32>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct OffsetFetchRequestGroup {
    #[kafka(versions = "8+")]
    pub group_id: Str,
    #[kafka(versions = "9+", nullable = "9+", ignorable)]
    pub member_id: Option<Str>,
    /// Sent by members of KIP-848 groups only.
    #[kafka(versions = "9+", default = -1, ignorable)]
    pub member_epoch: i32,
    /// `None` selects all topics.
    #[kafka(versions = "8+", nullable = "8+", default = Some(Default::default()))]
    pub topics: Option<Vec<OffsetFetchRequestTopics>>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct OffsetFetchRequestTopics {
    #[kafka(versions = "8-9", ignorable)]
    pub name: Str,
    #[kafka(versions = "10+", ignorable)]
    pub topic_id: Uuid,
    #[kafka(versions = "8+")]
    pub partition_indexes: Vec<i32>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 9, versions = "1-10", flexible = "6+")]
pub struct OffsetFetchResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "3+", ignorable)]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0-7")]
    pub topics: Vec<OffsetFetchResponseTopic>,
    #[kafka(versions = "2-7", ignorable)]
    pub error_code: i16,
    #[kafka(versions = "8+")]
    pub groups: Vec<OffsetFetchResponseGroup>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct OffsetFetchResponseTopic {
    #[kafka(versions = "0-7")]
    pub name: Str,
    #[kafka(versions = "0-7")]
    pub partitions: Vec<OffsetFetchResponsePartition>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct OffsetFetchResponseGroup {
    #[kafka(versions = "8+")]
    pub group_id: Str,
    #[kafka(versions = "8+")]
    pub topics: Vec<OffsetFetchResponseTopics>,
    #[kafka(versions = "8+")]
    pub error_code: i16,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct OffsetFetchResponsePartition {
    #[kafka(versions = "0-7")]
    pub partition_index: i32,
    /// -1 if the group has no offset for the partition.
    #[kafka(versions = "0-7")]
    pub committed_offset: i64,
    /// Used to detect log truncation (KIP-320); -1 if unknown.
    #[kafka(versions = "5-7", default = -1, ignorable)]
    pub committed_leader_epoch: i32,
    #[kafka(versions = "0-7", nullable = "0-7", default = Some(Default::default()))]
    pub metadata: Option<Str>,
    #[kafka(versions = "0-7")]
    pub error_code: i16,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct OffsetFetchResponseTopics {
    #[kafka(versions = "8-9", ignorable)]
    pub name: Str,
    #[kafka(versions = "10+", ignorable)]
    pub topic_id: Uuid,
    #[kafka(versions = "8+")]
    pub partitions: Vec<OffsetFetchResponsePartitions>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct OffsetFetchResponsePartitions {
    #[kafka(versions = "8+")]
    pub partition_index: i32,
    /// -1 if the group has no offset for the partition.
    #[kafka(versions = "8+")]
    pub committed_offset: i64,
    /// Used to detect log truncation (KIP-320); -1 if unknown.
    #[kafka(versions = "8+", default = -1, ignorable)]
    pub committed_leader_epoch: i32,
    #[kafka(versions = "8+", nullable = "8+", default = Some(Default::default()))]
    pub metadata: Option<Str>,
    #[kafka(versions = "8+")]
    pub error_code: i16,
    pub unknown_tags: UnknownTags,
}
