//! OffsetCommit, a record schema of Apache Kafka (API key 1).

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 1, versions = "0")]
pub struct OffsetCommitKey {
    #[kafka(versions = "0")]
    pub group: Str,
    #[kafka(versions = "0")]
    pub topic: Str,
    #[kafka(versions = "0")]
    pub partition: i32,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 1, versions = "0-4", flexible = "4+")]
pub struct OffsetCommitValue {
    #[kafka(versions = "0+")]
    pub offset: i64,
    #[kafka(versions = "3+", default = -1, ignorable)]
    pub leader_epoch: i32,
    #[kafka(versions = "0+")]
    pub metadata: Str,
    /// Unix milliseconds.
    #[kafka(versions = "0+")]
    pub commit_timestamp: i64,
    /// Unix milliseconds.
    #[kafka(versions = "1", default = -1, ignorable)]
    pub expire_timestamp: i64,
    #[kafka(versions = "4+", tagged = "4+", tag = 0, ignorable)]
    pub topic_id: Uuid,
    pub unknown_tags: UnknownTags,
}
