//! DescribeTopicPartitions, API key 75: version 0, flexible from 0.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 75, versions = "0", flexible = "0+")]
pub struct DescribeTopicPartitionsRequest {
    #[kafka(versions = "0+")]
    pub topics: Vec<TopicRequest>,
    #[kafka(versions = "0+", default = 2000)]
    pub response_partition_limit: i32,
    /// Pagination: the `next_cursor` of the previous response, or `None` for the first page.
    #[kafka(versions = "0+", nullable = "0+")]
    pub cursor: Option<Box<RequestCursor>>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TopicRequest {
    #[kafka(versions = "0+")]
    pub name: Str,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct RequestCursor {
    #[kafka(versions = "0+")]
    pub topic_name: Str,
    #[kafka(versions = "0+")]
    pub partition_index: i32,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 75, versions = "0", flexible = "0+")]
pub struct DescribeTopicPartitionsResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+", ignorable)]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub topics: Vec<DescribeTopicPartitionsResponseTopic>,
    /// Start of the next page; `None` on the last page.
    #[kafka(versions = "0+", nullable = "0+")]
    pub next_cursor: Option<Box<ResponseCursor>>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DescribeTopicPartitionsResponseTopic {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub name: Option<Str>,
    #[kafka(versions = "0+", ignorable)]
    pub topic_id: Uuid,
    #[kafka(versions = "0+", ignorable)]
    pub is_internal: bool,
    #[kafka(versions = "0+")]
    pub partitions: Vec<DescribeTopicPartitionsResponsePartition>,
    /// Bit `n` is set if the caller may perform the ACL operation with code `n` (KIP-430).
    #[kafka(versions = "0+", default = -2147483648)]
    pub topic_authorized_operations: i32,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ResponseCursor {
    #[kafka(versions = "0+")]
    pub topic_name: Str,
    #[kafka(versions = "0+")]
    pub partition_index: i32,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DescribeTopicPartitionsResponsePartition {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+")]
    pub partition_index: i32,
    #[kafka(versions = "0+")]
    pub leader_id: i32,
    #[kafka(versions = "0+", default = -1, ignorable)]
    pub leader_epoch: i32,
    #[kafka(versions = "0+")]
    pub replica_nodes: Vec<i32>,
    #[kafka(versions = "0+")]
    pub isr_nodes: Vec<i32>,
    /// Replicas outside the ISR that can be elected without data loss (KIP-966).
    #[kafka(versions = "0+", nullable = "0+")]
    pub eligible_leader_replicas: Option<Vec<i32>>,
    #[kafka(versions = "0+", nullable = "0+")]
    pub last_known_elr: Option<Vec<i32>>,
    #[kafka(versions = "0+", ignorable)]
    pub offline_replicas: Vec<i32>,
    pub unknown_tags: UnknownTags,
}
