//! OffsetDelete, API key 47: version 0.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 47, versions = "0")]
pub struct OffsetDeleteRequest {
    #[kafka(versions = "0+")]
    pub group_id: Str,
    #[kafka(versions = "0+")]
    pub topics: Vec<OffsetDeleteRequestTopic>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct OffsetDeleteRequestTopic {
    #[kafka(versions = "0+")]
    pub name: Str,
    #[kafka(versions = "0+")]
    pub partitions: Vec<OffsetDeleteRequestPartition>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct OffsetDeleteRequestPartition {
    #[kafka(versions = "0+")]
    pub partition_index: i32,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 47, versions = "0")]
pub struct OffsetDeleteResponse {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+", ignorable)]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub topics: Vec<OffsetDeleteResponseTopic>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct OffsetDeleteResponseTopic {
    #[kafka(versions = "0+")]
    pub name: Str,
    #[kafka(versions = "0+")]
    pub partitions: Vec<OffsetDeleteResponsePartition>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct OffsetDeleteResponsePartition {
    #[kafka(versions = "0+")]
    pub partition_index: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    pub unknown_tags: UnknownTags,
}
