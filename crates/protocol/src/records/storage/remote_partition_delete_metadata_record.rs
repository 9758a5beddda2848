//! RemotePartitionDeleteMetadataRecord, a record schema of Apache Kafka (API key 2).

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 2, versions = "0", flexible = "0+")]
pub struct RemotePartitionDeleteMetadataRecord {
    #[kafka(versions = "0+")]
    pub topic_id_partition: TopicIdPartitionEntry,
    /// Broker that wrote this event.
    #[kafka(versions = "0+")]
    pub broker_id: i32,
    #[kafka(versions = "0+")]
    pub event_timestamp_ms: i64,
    /// 0 = marked for deletion, 1 = delete started, 2 = delete finished.
    #[kafka(versions = "0+")]
    pub remote_partition_delete_state: i8,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TopicIdPartitionEntry {
    #[kafka(versions = "0+")]
    pub name: Str,
    #[kafka(versions = "0+")]
    pub id: Uuid,
    #[kafka(versions = "0+")]
    pub partition: i32,
    pub unknown_tags: UnknownTags,
}
