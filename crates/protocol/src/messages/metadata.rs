//! Metadata, API key 3: versions 0 to 13, flexible from 9.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 3, versions = "0-13", flexible = "9+", inline)]
pub struct MetadataRequest {
    /// `None` selects all topics, as does an empty list in version 0.
    #[kafka(versions = "0+", nullable = "1+", default = Some(Default::default()))]
    pub topics: Option<Vec<MetadataRequestTopic>>,
    /// Takes effect only if the broker has `auto.create.topics.enable` set.
    #[kafka(versions = "4+", default = true)]
    pub allow_auto_topic_creation: bool,
    #[kafka(versions = "8-10")]
    pub include_cluster_authorized_operations: bool,
    #[kafka(versions = "8+")]
    pub include_topic_authorized_operations: bool,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(inline)]
pub struct MetadataRequestTopic {
    #[kafka(versions = "10+", ignorable)]
    pub topic_id: Uuid,
    #[kafka(versions = "0+", nullable = "10+", default = Some(Default::default()))]
    pub name: Option<Str>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 3, versions = "0-13", flexible = "9+", inline)]
pub struct MetadataResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "3+", ignorable)]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub brokers: Vec<MetadataResponseBroker>,
    #[kafka(versions = "2+", nullable = "2+", ignorable)]
    pub cluster_id: Option<Str>,
    #[kafka(versions = "1+", default = -1, ignorable)]
    pub controller_id: i32,
    #[kafka(versions = "0+")]
    pub topics: Vec<MetadataResponseTopic>,
    /// Bit `n` is set if the caller may perform the ACL operation with code `n` (KIP-430).
    #[kafka(versions = "8-10", default = -2147483648)]
    pub cluster_authorized_operations: i32,
    #[kafka(versions = "13+", ignorable)]
    pub error_code: i16,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(inline)]
pub struct MetadataResponseBroker {
    #[kafka(versions = "0+")]
    pub node_id: i32,
    #[kafka(versions = "0+")]
    pub host: Str,
    #[kafka(versions = "0+")]
    pub port: i32,
    #[kafka(versions = "1+", nullable = "1+", ignorable)]
    pub rack: Option<Str>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(inline)]
pub struct MetadataResponseTopic {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    /// `None` only if a lookup by ID failed.
    #[kafka(versions = "0+", nullable = "12+", default = Some(Default::default()))]
    pub name: Option<Str>,
    /// Zero only if a lookup by name failed.
    #[kafka(versions = "10+", ignorable)]
    pub topic_id: Uuid,
    #[kafka(versions = "1+", ignorable)]
    pub is_internal: bool,
    #[kafka(versions = "0+")]
    pub partitions: Vec<MetadataResponsePartition>,
    /// Bit `n` is set if the caller may perform the ACL operation with code `n` (KIP-430).
    #[kafka(versions = "8+", default = -2147483648)]
    pub topic_authorized_operations: i32,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(inline)]
pub struct MetadataResponsePartition {
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+")]
    pub partition_index: i32,
    #[kafka(versions = "0+")]
    pub leader_id: i32,
    #[kafka(versions = "7+", default = -1, ignorable)]
    pub leader_epoch: i32,
    #[kafka(versions = "0+")]
    pub replica_nodes: Vec<i32>,
    #[kafka(versions = "0+")]
    pub isr_nodes: Vec<i32>,
    #[kafka(versions = "5+", ignorable)]
    pub offline_replicas: Vec<i32>,
    pub unknown_tags: UnknownTags,
}
