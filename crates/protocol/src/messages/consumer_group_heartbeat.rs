//! ConsumerGroupHeartbeat, API key 68: versions 0 to 1, flexible from 0.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 68, versions = "0-1", flexible = "0+")]
pub struct ConsumerGroupHeartbeatRequest {
    #[kafka(versions = "0+")]
    pub group_id: Str,
    /// Chosen by the client, and constant until its process exits.
    #[kafka(versions = "0+")]
    pub member_id: Str,
    /// Special values: 0 joins, -1 leaves, -2 leaves temporarily (static members).
    #[kafka(versions = "0+")]
    pub member_epoch: i32,
    /// Static membership ID (KIP-345). `None` means unset or unchanged.
    #[kafka(versions = "0+", nullable = "0+")]
    pub instance_id: Option<Str>,
    /// `None` means unset or unchanged.
    #[kafka(versions = "0+", nullable = "0+")]
    pub rack_id: Option<Str>,
    /// Time that the member has to complete a revocation; -1 means unchanged.
    #[kafka(versions = "0+", default = -1)]
    pub rebalance_timeout_ms: i32,
    /// `None` means unchanged.
    #[kafka(versions = "0+", nullable = "0+")]
    pub subscribed_topic_names: Option<Vec<Str>>,
    /// `None` means unchanged.
    #[kafka(versions = "1+", nullable = "1+")]
    pub subscribed_topic_regex: Option<Str>,
    /// `None` means unset or unchanged.
    #[kafka(versions = "0+", nullable = "0+")]
    pub server_assignor: Option<Str>,
    /// Partitions that the member currently owns; `None` means unchanged.
    #[kafka(versions = "0+", nullable = "0+")]
    pub topic_partitions: Option<Vec<RequestTopicPartitions>>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct RequestTopicPartitions {
    #[kafka(versions = "0+")]
    pub topic_id: Uuid,
    #[kafka(versions = "0+")]
    pub partitions: Vec<i32>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 68, versions = "0-1", flexible = "0+")]
pub struct ConsumerGroupHeartbeatResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+")]
    pub error_message: Option<Str>,
    /// Version 0 lets the coordinator generate the ID; later versions echo the client's (KIP-1082).
    #[kafka(versions = "0+", nullable = "0+")]
    pub member_id: Option<Str>,
    #[kafka(versions = "0+")]
    pub member_epoch: i32,
    #[kafka(versions = "0+")]
    pub heartbeat_interval_ms: i32,
    /// `None` if the response carries no new assignment.
    #[kafka(versions = "0+", nullable = "0+")]
    pub assignment: Option<Box<Assignment>>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct Assignment {
    #[kafka(versions = "0+")]
    pub topic_partitions: Vec<ResponseTopicPartitions>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ResponseTopicPartitions {
    #[kafka(versions = "0+")]
    pub topic_id: Uuid,
    #[kafka(versions = "0+")]
    pub partitions: Vec<i32>,
    pub unknown_tags: UnknownTags,
}
