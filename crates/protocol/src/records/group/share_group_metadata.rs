//! ShareGroupMetadata, a record schema of Apache Kafka (API key 11).

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 11, versions = "0")]
pub struct ShareGroupMetadataKey {
    #[kafka(versions = "0")]
    pub group_id: Str,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 11, versions = "0", flexible = "0+")]
pub struct ShareGroupMetadataValue {
    #[kafka(versions = "0+")]
    pub epoch: i32,
    /// Hash over the metadata of the group's topics, used to detect changes.
    #[kafka(versions = "0+")]
    pub metadata_hash: i64,
    pub unknown_tags: UnknownTags,
}
