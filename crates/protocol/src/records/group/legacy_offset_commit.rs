//! LegacyOffsetCommit, a record schema of Apache Kafka (API key 0).

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 0, versions = "0")]
pub struct LegacyOffsetCommitKey {
    #[kafka(versions = "0")]
    pub group: Str,
    #[kafka(versions = "0")]
    pub topic: Str,
    #[kafka(versions = "0")]
    pub partition: i32,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 0, versions = "0")]
pub struct LegacyOffsetCommitValue {
    #[kafka(versions = "0")]
    pub offset: i64,
    #[kafka(versions = "0")]
    pub metadata: Str,
    /// Unix milliseconds.
    #[kafka(versions = "0")]
    pub commit_timestamp: i64,
    pub unknown_tags: UnknownTags,
}
