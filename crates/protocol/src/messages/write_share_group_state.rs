//! WriteShareGroupState, API key 85: versions 0 to 1, flexible from 0.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 85, versions = "0-1", flexible = "0+")]
pub struct WriteShareGroupStateRequest {
    #[kafka(versions = "0+")]
    pub group_id: Str,
    #[kafka(versions = "0+")]
    pub topics: Vec<WriteStateData>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct WriteStateData {
    #[kafka(versions = "0+")]
    pub topic_id: Uuid,
    #[kafka(versions = "0+")]
    pub partitions: Vec<PartitionData>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct PartitionData {
    #[kafka(versions = "0+")]
    pub partition: i32,
    #[kafka(versions = "0+")]
    pub state_epoch: i32,
    #[kafka(versions = "0+")]
    pub leader_epoch: i32,
    /// -1 means unchanged.
    #[kafka(versions = "0+")]
    pub start_offset: i64,
    /// Count of records, from the start offset on, that need no further delivery.
    #[kafka(versions = "1+", default = -1, ignorable)]
    pub delivery_complete_count: i32,
    #[kafka(versions = "0+")]
    pub state_batches: Vec<StateBatch>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct StateBatch {
    #[kafka(versions = "0+")]
    pub first_offset: i64,
    /// Inclusive.
    #[kafka(versions = "0+")]
    pub last_offset: i64,
    /// 0 = available, 2 = acknowledged, 4 = archived.
    #[kafka(versions = "0+")]
    pub delivery_state: i8,
    #[kafka(versions = "0+")]
    pub delivery_count: i16,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 85, versions = "0-1", flexible = "0+")]
pub struct WriteShareGroupStateResponse {
    #[kafka(versions = "0+")]
    pub results: Vec<WriteStateResult>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct WriteStateResult {
    #[kafka(versions = "0+")]
    pub topic_id: Uuid,
    #[kafka(versions = "0+")]
    pub partitions: Vec<PartitionResult>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct PartitionResult {
    #[kafka(versions = "0+")]
    pub partition: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+")]
    pub error_message: Option<Str>,
    pub unknown_tags: UnknownTags,
}
