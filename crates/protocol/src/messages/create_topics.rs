//! CreateTopics, API key 19: versions 0 to 7, flexible from 5.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 19, versions = "2-7", legacy = "0-1", flexible = "5+")]
pub struct CreateTopicsRequest {
    #[kafka(versions = "0+")]
    pub topics: Vec<CreatableTopic>,
    #[kafka(versions = "0+", default = 60000)]
    pub timeout_ms: i32,
    /// Dry run: nothing is changed.
    #[kafka(versions = "1+")]
    pub validate_only: bool,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct CreatableTopic {
    #[kafka(versions = "0+")]
    pub name: Str,
    /// -1 selects the broker's default, and is required if `assignments` is given.
    #[kafka(versions = "0+")]
    pub num_partitions: i32,
    /// -1 selects the broker's default, and is required if `assignments` is given.
    #[kafka(versions = "0+")]
    pub replication_factor: i16,
    /// Empty lets the controller place the replicas.
    #[kafka(versions = "0+")]
    pub assignments: Vec<CreatableReplicaAssignment>,
    #[kafka(versions = "0+")]
    pub configs: Vec<CreatableTopicConfig>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct CreatableReplicaAssignment {
    #[kafka(versions = "0+")]
    pub partition_index: i32,
    #[kafka(versions = "0+")]
    pub broker_ids: Vec<i32>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct CreatableTopicConfig {
    #[kafka(versions = "0+")]
    pub name: Str,
    #[kafka(versions = "0+", nullable = "0+", default = Some(Default::default()))]
    pub value: Option<Str>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 19, versions = "2-7", legacy = "0-1", flexible = "5+")]
pub struct CreateTopicsResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "2+", ignorable)]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub topics: Vec<CreatableTopicResult>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct CreatableTopicResult {
    #[kafka(versions = "0+")]
    pub name: Str,
    #[kafka(versions = "7+", ignorable)]
    pub topic_id: Uuid,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "1+", nullable = "0+", default = Some(Default::default()), ignorable)]
    pub error_message: Option<Str>,
    /// Reason why `configs` is missing, if it is.
    #[kafka(versions = "5+", tagged = "5+", tag = 0, ignorable)]
    pub topic_config_error_code: i16,
    #[kafka(versions = "5+", default = -1, ignorable)]
    pub num_partitions: i32,
    #[kafka(versions = "5+", default = -1, ignorable)]
    pub replication_factor: i16,
    #[kafka(versions = "5+", nullable = "5+", default = Some(Default::default()), ignorable)]
    pub configs: Option<Vec<CreatableTopicConfigs>>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct CreatableTopicConfigs {
    #[kafka(versions = "5+")]
    pub name: Str,
    #[kafka(versions = "5+", nullable = "5+", default = Some(Default::default()))]
    pub value: Option<Str>,
    #[kafka(versions = "5+")]
    pub read_only: bool,
    /// 1 = topic, 2 = dynamic broker, 3 = dynamic broker default, 4 = static broker, 5 = built-in default, 6
    /// = broker logger, 7 = client metrics, 8 = group.
    #[kafka(versions = "5+", default = -1, ignorable)]
    pub config_source: i8,
    #[kafka(versions = "5+")]
    pub is_sensitive: bool,
    pub unknown_tags: UnknownTags,
}
