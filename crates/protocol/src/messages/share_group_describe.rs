//! ShareGroupDescribe, API key 77: version 1, flexible from 0.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 77, versions = "1", flexible = "0+")]
pub struct ShareGroupDescribeRequest {
    #[kafka(versions = "0+")]
    pub group_ids: Vec<Str>,
    #[kafka(versions = "0+")]
    pub include_authorized_operations: bool,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 77, versions = "1", flexible = "0+")]
pub struct ShareGroupDescribeResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub groups: Vec<DescribedGroup>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DescribedGroup {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+")]
    pub error_message: Option<Str>,
    #[kafka(versions = "0+")]
    pub group_id: Str,
    #[kafka(versions = "0+")]
    pub group_state: Str,
    #[kafka(versions = "0+")]
    pub group_epoch: i32,
    #[kafka(versions = "0+")]
    pub assignment_epoch: i32,
    #[kafka(versions = "0+")]
    pub assignor_name: Str,
    #[kafka(versions = "0+")]
    pub members: Vec<Member>,
    /// Bit `n` is set if the caller may perform the ACL operation with code `n` (KIP-430).
    #[kafka(versions = "0+", default = -2147483648)]
    pub authorized_operations: i32,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct Member {
    #[kafka(versions = "0+")]
    pub member_id: Str,
    #[kafka(versions = "0+", nullable = "0+")]
    pub rack_id: Option<Str>,
    #[kafka(versions = "0+")]
    pub member_epoch: i32,
    #[kafka(versions = "0+")]
    pub client_id: Str,
    #[kafka(versions = "0+")]
    pub client_host: Str,
    #[kafka(versions = "0+")]
    pub subscribed_topic_names: Vec<Str>,
    #[kafka(versions = "0+")]
    pub assignment: Assignment,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct Assignment {
    #[kafka(versions = "0+")]
    pub topic_partitions: Vec<TopicPartitions>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TopicPartitions {
    #[kafka(versions = "0+")]
    pub topic_id: Uuid,
    #[kafka(versions = "0+")]
    pub topic_name: Str,
    #[kafka(versions = "0+")]
    pub partitions: Vec<i32>,
    pub unknown_tags: UnknownTags,
}
