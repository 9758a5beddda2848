//! DescribeLogDirs, API key 35: versions 0 to 5, flexible from 2.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 35, versions = "1-5", legacy = "0", flexible = "2+")]
pub struct DescribeLogDirsRequest {
    /// `None` selects all topics.
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub topics: Option<Vec<DescribableLogDirTopic>>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DescribableLogDirTopic {
    #[kafka(versions = "0+")]
    pub topic: Str,
    #[kafka(versions = "0+")]
    pub partitions: Vec<i32>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 35, versions = "1-5", legacy = "0", flexible = "2+")]
pub struct DescribeLogDirsResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "3+", ignorable)]
    pub error_code: i16,
    #[kafka(versions = "0+")]
    pub results: Vec<DescribeLogDirsResult>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DescribeLogDirsResult {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+")]
    pub log_dir: Str,
    #[kafka(versions = "0+")]
    pub topics: Vec<DescribeLogDirsTopic>,
    /// Capacity of the local volume; tiered storage is not counted.
    #[kafka(versions = "4+", default = -1, ignorable)]
    pub total_bytes: i64,
    /// Free space on the local volume.
    #[kafka(versions = "4+", default = -1, ignorable)]
    pub usable_bytes: i64,
    /// Whether the directory is closed to new replicas (KIP-1066).
    #[kafka(versions = "5+", ignorable)]
    pub is_cordoned: bool,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DescribeLogDirsTopic {
    #[kafka(versions = "0+")]
    pub name: Str,
    #[kafka(versions = "0+")]
    pub partitions: Vec<DescribeLogDirsPartition>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct DescribeLogDirsPartition {
    #[kafka(versions = "0+")]
    pub partition_index: i32,
    /// In bytes.
    #[kafka(versions = "0+")]
    pub partition_size: i64,
    /// Offsets by which this log trails the high watermark or, for a future log, the current log.
    #[kafka(versions = "0+")]
    pub offset_lag: i64,
    /// Marks a future log: the destination of an unfinished move between log directories (KIP-113).
    #[kafka(versions = "0+")]
    pub is_future_key: bool,
    pub unknown_tags: UnknownTags,
}
