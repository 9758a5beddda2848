//! ShareSnapshot, a record schema of Apache Kafka (API key 0).

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 0, versions = "0")]
pub struct ShareSnapshotKey {
    #[kafka(versions = "0")]
    pub group_id: Str,
    #[kafka(versions = "0")]
    pub topic_id: Uuid,
    #[kafka(versions = "0")]
    pub partition: i32,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 0, versions = "0", flexible = "0+")]
pub struct ShareSnapshotValue {
    #[kafka(versions = "0+")]
    pub snapshot_epoch: i32,
    #[kafka(versions = "0+")]
    pub state_epoch: i32,
    #[kafka(versions = "0+")]
    pub leader_epoch: i32,
    #[kafka(versions = "0+")]
    pub start_offset: i64,
    /// Count of records, from the start offset on, that need no further delivery.
    #[kafka(versions = "0+", tagged = "0+", tag = 0, default = -1)]
    pub delivery_complete_count: i32,
    /// Unix milliseconds.
    #[kafka(versions = "0+")]
    pub create_timestamp: i64,
    /// Unix milliseconds.
    #[kafka(versions = "0+")]
    pub write_timestamp: i64,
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
