//! AlterPartition, API key 56: versions 2 to 3, flexible from 0.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::UnknownTags;

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 56, versions = "2-3", flexible = "0+")]
pub struct AlterPartitionRequest {
    #[kafka(versions = "0+")]
    pub broker_id: i32,
    #[kafka(versions = "0+", default = -1)]
    pub broker_epoch: i64,
    #[kafka(versions = "0+")]
    pub topics: Vec<RequestTopicData>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct RequestTopicData {
    #[kafka(versions = "2+", ignorable)]
    pub topic_id: Uuid,
    #[kafka(versions = "0+")]
    pub partitions: Vec<RequestPartitionData>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct RequestPartitionData {
    #[kafka(versions = "0+")]
    pub partition_index: i32,
    #[kafka(versions = "0+")]
    pub leader_epoch: i32,
    /// Replaced by `new_isr_with_epochs` in version 3 (KIP-903).
    #[kafka(versions = "0-2")]
    pub new_isr: Vec<i32>,
    #[kafka(versions = "3+")]
    pub new_isr_with_epochs: Vec<BrokerState>,
    /// 0 = recovered, 1 = recovering from an unclean election (KIP-704).
    #[kafka(versions = "1+")]
    pub leader_recovery_state: i8,
    /// Compare-and-set guard: must equal the controller's partition epoch.
    #[kafka(versions = "0+")]
    pub partition_epoch: i32,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct BrokerState {
    #[kafka(versions = "3+")]
    pub broker_id: i32,
    /// -1 skips the epoch check.
    #[kafka(versions = "3+", default = -1)]
    pub broker_epoch: i64,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 56, versions = "2-3", flexible = "0+")]
pub struct AlterPartitionResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+")]
    pub topics: Vec<ResponseTopicData>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ResponseTopicData {
    #[kafka(versions = "2+", ignorable)]
    pub topic_id: Uuid,
    #[kafka(versions = "0+")]
    pub partitions: Vec<ResponsePartitionData>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ResponsePartitionData {
    #[kafka(versions = "0+")]
    pub partition_index: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+")]
    pub leader_id: i32,
    #[kafka(versions = "0+")]
    pub leader_epoch: i32,
    #[kafka(versions = "0+")]
    pub isr: Vec<i32>,
    /// 0 = recovered, 1 = recovering from an unclean election (KIP-704).
    #[kafka(versions = "1+", ignorable)]
    pub leader_recovery_state: i8,
    #[kafka(versions = "0+")]
    pub partition_epoch: i32,
    pub unknown_tags: UnknownTags,
}
