//! WriteTxnMarkers, API key 27: versions 0 to 2, flexible from 1.

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 27, versions = "1-2", legacy = "0", flexible = "1+")]
pub struct WriteTxnMarkersRequest {
    #[kafka(versions = "0+")]
    pub markers: Vec<WritableTxnMarker>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct WritableTxnMarker {
    #[kafka(versions = "0+")]
    pub producer_id: i64,
    #[kafka(versions = "0+")]
    pub producer_epoch: i16,
    /// True commits, false aborts.
    #[kafka(versions = "0+")]
    pub transaction_result: bool,
    #[kafka(versions = "0+")]
    pub topics: Vec<WritableTxnMarkerTopic>,
    /// Leader epoch of the coordinator's `__transaction_state` partition; fences earlier coordinators.
    #[kafka(versions = "0+")]
    pub coordinator_epoch: i32,
    /// Level of `transaction.version` under which the transaction ran (KIP-890).
    #[kafka(versions = "2+", ignorable)]
    pub transaction_version: i8,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct WritableTxnMarkerTopic {
    #[kafka(versions = "0+")]
    pub name: Str,
    #[kafka(versions = "0+")]
    pub partition_indexes: Vec<i32>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 27, versions = "1-2", legacy = "0", flexible = "1+")]
pub struct WriteTxnMarkersResponse {
    #[kafka(versions = "0+")]
    pub markers: Vec<WritableTxnMarkerResult>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct WritableTxnMarkerResult {
    #[kafka(versions = "0+")]
    pub producer_id: i64,
    #[kafka(versions = "0+")]
    pub topics: Vec<WritableTxnMarkerTopicResult>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct WritableTxnMarkerTopicResult {
    #[kafka(versions = "0+")]
    pub name: Str,
    #[kafka(versions = "0+")]
    pub partitions: Vec<WritableTxnMarkerPartitionResult>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct WritableTxnMarkerPartitionResult {
    #[kafka(versions = "0+")]
    pub partition_index: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    pub unknown_tags: UnknownTags,
}
