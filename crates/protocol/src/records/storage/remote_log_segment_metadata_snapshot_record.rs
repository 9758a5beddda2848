//! RemoteLogSegmentMetadataSnapshotRecord, a record schema of Apache Kafka (API key 3).

use bytes::Bytes;
use model::Uuid;
use protocol_derive::Wire;

use crate::wire::UnknownTags;

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 3, versions = "0", flexible = "0+")]
pub struct RemoteLogSegmentMetadataSnapshotRecord {
    #[kafka(versions = "0+")]
    pub segment_id: Uuid,
    #[kafka(versions = "0+")]
    pub start_offset: i64,
    /// Inclusive.
    #[kafka(versions = "0+")]
    pub end_offset: i64,
    /// Broker that wrote this event.
    #[kafka(versions = "0+")]
    pub broker_id: i32,
    #[kafka(versions = "0+")]
    pub max_timestamp_ms: i64,
    #[kafka(versions = "0+")]
    pub event_timestamp_ms: i64,
    #[kafka(versions = "0+")]
    pub segment_leader_epochs: Vec<SegmentLeaderEpochEntry>,
    #[kafka(versions = "0+")]
    pub segment_size_in_bytes: i32,
    #[kafka(versions = "0+", nullable = "0+")]
    pub custom_metadata: Option<Bytes>,
    /// 0 = copy started, 1 = copy finished, 2 = delete started, 3 = delete finished.
    #[kafka(versions = "0+")]
    pub remote_log_segment_state: i8,
    #[kafka(versions = "0+", tagged = "0+", tag = 0)]
    pub txn_index_empty: bool,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct SegmentLeaderEpochEntry {
    #[kafka(versions = "0+")]
    pub leader_epoch: i32,
    /// First offset of the epoch.
    #[kafka(versions = "0+")]
    pub offset: i64,
    pub unknown_tags: UnknownTags,
}
