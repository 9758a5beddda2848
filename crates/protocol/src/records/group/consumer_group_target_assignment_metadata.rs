//! ConsumerGroupTargetAssignmentMetadata, a record schema of Apache Kafka (API key 6).

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 6, versions = "0")]
pub struct ConsumerGroupTargetAssignmentMetadataKey {
    #[kafka(versions = "0")]
    pub group_id: Str,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 6, versions = "0", flexible = "0+")]
pub struct ConsumerGroupTargetAssignmentMetadataValue {
    #[kafka(versions = "0+")]
    pub assignment_epoch: i32,
    /// When the assignment was computed, in Unix milliseconds.
    #[kafka(versions = "0+", tagged = "0+", tag = 0, ignorable)]
    pub assignment_timestamp: i64,
    pub unknown_tags: UnknownTags,
}
