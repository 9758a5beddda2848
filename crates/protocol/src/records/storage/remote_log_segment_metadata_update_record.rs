//! RemoteLogSegmentMetadataUpdateRecord, a record schema of Apache Kafka (API key 1).

use bytes::Bytes;
use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 1, versions = "0", flexible = "0+")]
pub struct RemoteLogSegmentMetadataUpdateRecord {
    #[kafka(versions = "0+")]
    pub remote_log_segment_id: RemoteLogSegmentIdEntry,
    /// Broker that wrote this event.
    #[kafka(versions = "0+")]
    pub broker_id: i32,
    #[kafka(versions = "0+")]
    pub event_timestamp_ms: i64,
    #[kafka(versions = "0+", nullable = "0+")]
    pub custom_metadata: Option<Bytes>,
    /// 0 = copy started, 1 = copy finished, 2 = delete started, 3 = delete finished.
    #[kafka(versions = "0+")]
    pub remote_log_segment_state: i8,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct RemoteLogSegmentIdEntry {
    #[kafka(versions = "0+")]
    pub topic_id_partition: TopicIdPartitionEntry,
    #[kafka(versions = "0+")]
    pub id: Uuid,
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
