//! ShareFetch, API key 78: versions 1 to 2, flexible from 0.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Records, Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 78, versions = "1-2", flexible = "0+")]
pub struct ShareFetchRequest {
    #[kafka(versions = "0+", nullable = "0+")]
    pub group_id: Option<Str>,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub member_id: Option<Str>,
    /// Sequence number within the share session. 0 starts a session and -1 ends it.
    #[kafka(versions = "0+")]
    pub share_session_epoch: i32,
    #[kafka(versions = "0+")]
    pub max_wait_ms: i32,
    #[kafka(versions = "0+")]
    pub min_bytes: i32,
    /// Soft limit: an oversized first batch is still returned (KIP-74).
    #[kafka(versions = "0+", default = i32::MAX)]
    pub max_bytes: i32,
    /// Soft limit: may be rounded up to a batch boundary.
    #[kafka(versions = "1+")]
    pub max_records: i32,
    /// Preferred number of records in each acquired range.
    #[kafka(versions = "1+")]
    pub batch_size: i32,
    /// 0 = whole batches, 1 = no more than `max_records`.
    #[kafka(versions = "2+", ignorable)]
    pub share_acquire_mode: i8,
    /// Set if any acknowledgement in the request has the type renew.
    #[kafka(versions = "2+")]
    pub is_renew_ack: bool,
    #[kafka(versions = "0+")]
    pub topics: Vec<FetchTopic>,
    /// Partitions to drop from the session.
    #[kafka(versions = "0+")]
    pub forgotten_topics_data: Vec<ForgottenTopic>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct FetchTopic {
    #[kafka(versions = "0+")]
    pub topic_id: Uuid,
    #[kafka(versions = "0+")]
    pub partitions: Vec<FetchPartition>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ForgottenTopic {
    #[kafka(versions = "0+")]
    pub topic_id: Uuid,
    #[kafka(versions = "0+")]
    pub partitions: Vec<i32>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct FetchPartition {
    #[kafka(versions = "0+")]
    pub partition_index: i32,
    /// Soft limit: an oversized first batch is still returned (KIP-74).
    #[kafka(versions = "0")]
    pub partition_max_bytes: i32,
    #[kafka(versions = "0+")]
    pub acknowledgement_batches: Vec<AcknowledgementBatch>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct AcknowledgementBatch {
    #[kafka(versions = "0+")]
    pub first_offset: i64,
    /// Inclusive.
    #[kafka(versions = "0+")]
    pub last_offset: i64,
    /// 0 = gap, 1 = accept, 2 = release, 3 = reject, 4 = renew. One entry per offset, or a single entry for
    /// the whole range.
    #[kafka(versions = "0+")]
    pub acknowledge_types: Vec<i8>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 78, versions = "1-2", flexible = "0+")]
pub struct ShareFetchResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+")]
    pub error_message: Option<Str>,
    #[kafka(versions = "1+")]
    pub acquisition_lock_timeout_ms: i32,
    #[kafka(versions = "0+")]
    pub responses: Vec<ShareFetchableTopicResponse>,
    /// Addresses of the brokers named in `current_leader`, so that a redirected client needs no Metadata
    /// request (KIP-951).
    #[kafka(versions = "0+")]
    pub node_endpoints: Vec<NodeEndpoint>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ShareFetchableTopicResponse {
    #[kafka(versions = "0+")]
    pub topic_id: Uuid,
    #[kafka(versions = "0+")]
    pub partitions: Vec<PartitionData>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct NodeEndpoint {
    #[kafka(versions = "0+")]
    pub node_id: i32,
    #[kafka(versions = "0+")]
    pub host: Str,
    #[kafka(versions = "0+")]
    pub port: i32,
    #[kafka(versions = "0+", nullable = "0+")]
    pub rack: Option<Str>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct PartitionData {
    #[kafka(versions = "0+")]
    pub partition_index: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+")]
    pub error_message: Option<Str>,
    #[kafka(versions = "0+")]
    pub acknowledge_error_code: i16,
    #[kafka(versions = "0+", nullable = "0+")]
    pub acknowledge_error_message: Option<Str>,
    #[kafka(versions = "0+")]
    pub current_leader: LeaderIdAndEpoch,
    #[kafka(versions = "0+", nullable = "0")]
    pub records: Records,
    #[kafka(versions = "0+")]
    pub acquired_records: Vec<AcquiredRecords>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct LeaderIdAndEpoch {
    /// -1 if unknown.
    #[kafka(versions = "0+")]
    pub leader_id: i32,
    #[kafka(versions = "0+")]
    pub leader_epoch: i32,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct AcquiredRecords {
    #[kafka(versions = "0+")]
    pub first_offset: i64,
    /// Inclusive.
    #[kafka(versions = "0+")]
    pub last_offset: i64,
    #[kafka(versions = "0+")]
    pub delivery_count: i16,
    pub unknown_tags: UnknownTags,
}
