//! DeleteRecords, API key 21: versions 0 to 2, flexible from 2.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 21, versions = "0-2", flexible = "2+")]
pub struct DeleteRecordsRequest {
    #[kafka(versions = "0+")]
    pub topics: Vec<DeleteRecordsTopic>,
    #[kafka(versions = "0+")]
    pub timeout_ms: i32,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DeleteRecordsTopic {
    #[kafka(versions = "0+")]
    pub name: Str,
    #[kafka(versions = "0+")]
    pub partitions: Vec<DeleteRecordsPartition>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DeleteRecordsPartition {
    #[kafka(versions = "0+")]
    pub partition_index: i32,
    /// Records below this offset are deleted; -1 stands for the high watermark.
    #[kafka(versions = "0+")]
    pub offset: i64,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 21, versions = "0-2", flexible = "2+")]
pub struct DeleteRecordsResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub topics: Vec<DeleteRecordsTopicResult>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DeleteRecordsTopicResult {
    #[kafka(versions = "0+")]
    pub name: Str,
    #[kafka(versions = "0+")]
    pub partitions: Vec<DeleteRecordsPartitionResult>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DeleteRecordsPartitionResult {
    #[kafka(versions = "0+")]
    pub partition_index: i32,
    /// Log start offset after the deletion.
    #[kafka(versions = "0+")]
    pub low_watermark: i64,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    pub unknown_tags: UnknownTags,
}
