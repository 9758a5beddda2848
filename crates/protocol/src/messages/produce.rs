//! Produce, API key 0: versions 3 to 13, flexible from 9.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Records, Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 0, versions = "3-13", flexible = "9+", inline)]
pub struct ProduceRequest {
    /// `None` for a producer without transactions.
    #[kafka(versions = "3+", nullable = "3+")]
    pub transactional_id: Option<Str>,
    /// 0 = no response, 1 = respond after the leader's append, -1 = wait for all in-sync replicas.
    #[kafka(versions = "0+")]
    pub acks: i16,
    #[kafka(versions = "0+")]
    pub timeout_ms: i32,
    #[kafka(versions = "0+")]
    pub topic_data: Vec<TopicProduceData>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(inline)]
pub struct TopicProduceData {
    #[kafka(versions = "0-12", ignorable)]
    pub name: Str,
    #[kafka(versions = "13+", ignorable)]
    pub topic_id: Uuid,
    #[kafka(versions = "0+")]
    pub partition_data: Vec<PartitionProduceData>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(inline)]
pub struct PartitionProduceData {
    #[kafka(versions = "0+")]
    pub index: i32,
    #[kafka(versions = "0+", nullable = "0+")]
    pub records: Records,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 0, versions = "3-13", flexible = "9+", inline)]
pub struct ProduceResponse {
    #[kafka(versions = "0+")]
    pub responses: Vec<TopicProduceResponse>,
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "1+", ignorable)]
    pub throttle_time_ms: i32,
    /// Addresses of the brokers named in `current_leader`, so that a redirected client needs no Metadata
    /// request (KIP-951).
    #[kafka(versions = "10+", tagged = "10+", tag = 0)]
    pub node_endpoints: Vec<NodeEndpoint>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(inline)]
pub struct TopicProduceResponse {
    #[kafka(versions = "0-12", ignorable)]
    pub name: Str,
    #[kafka(versions = "13+", ignorable)]
    pub topic_id: Uuid,
    #[kafka(versions = "0+")]
    pub partition_responses: Vec<PartitionProduceResponse>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(inline)]
pub struct NodeEndpoint {
    #[kafka(versions = "10+")]
    pub node_id: i32,
    #[kafka(versions = "10+")]
    pub host: Str,
    #[kafka(versions = "10+")]
    pub port: i32,
    #[kafka(versions = "10+", nullable = "10+")]
    pub rack: Option<Str>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(inline)]
pub struct PartitionProduceResponse {
    #[kafka(versions = "0+")]
    pub index: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+")]
    pub base_offset: i64,
    /// Timestamp assigned by the broker if the topic uses `LogAppendTime`; otherwise -1.
    #[kafka(versions = "2+", default = -1, ignorable)]
    pub log_append_time_ms: i64,
    #[kafka(versions = "5+", default = -1, ignorable)]
    pub log_start_offset: i64,
    /// Records that made the broker reject the batch (KIP-467).
    #[kafka(versions = "8+", ignorable)]
    pub record_errors: Vec<BatchIndexAndErrorMessage>,
    #[kafka(versions = "8+", nullable = "8+", ignorable)]
    pub error_message: Option<Str>,
    #[kafka(versions = "10+", tagged = "10+", tag = 0)]
    pub current_leader: LeaderIdAndEpoch,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(inline)]
pub struct BatchIndexAndErrorMessage {
    /// Index of the record within its batch.
    #[kafka(versions = "8+")]
    pub batch_index: i32,
    #[kafka(versions = "8+", nullable = "8+")]
    pub batch_index_error_message: Option<Str>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(inline)]
pub struct LeaderIdAndEpoch {
    /// -1 if unknown.
    #[kafka(versions = "10+", default = -1)]
    pub leader_id: i32,
    #[kafka(versions = "10+", default = -1)]
    pub leader_epoch: i32,
    pub unknown_tags: UnknownTags,
}
