//! CreatePartitions, API key 37: versions 0 to 3, flexible from 2.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 37, versions = "0-3", flexible = "2+")]
pub struct CreatePartitionsRequest {
    #[kafka(versions = "0+")]
    pub topics: Vec<CreatePartitionsTopic>,
    #[kafka(versions = "0+")]
    pub timeout_ms: i32,
    /// Dry run: nothing is changed.
    #[kafka(versions = "0+")]
    pub validate_only: bool,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct CreatePartitionsTopic {
    #[kafka(versions = "0+")]
    pub name: Str,
    /// Total number of partitions after the change.
    #[kafka(versions = "0+")]
    pub count: i32,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub assignments: Option<Vec<CreatePartitionsAssignment>>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct CreatePartitionsAssignment {
    #[kafka(versions = "0+")]
    pub broker_ids: Vec<i32>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 37, versions = "0-3", flexible = "2+")]
pub struct CreatePartitionsResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub results: Vec<CreatePartitionsTopicResult>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct CreatePartitionsTopicResult {
    #[kafka(versions = "0+")]
    pub name: Str,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+")]
    pub error_message: Option<Str>,
    pub unknown_tags: UnknownTags,
}
