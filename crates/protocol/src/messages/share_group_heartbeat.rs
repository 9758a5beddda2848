//! ShareGroupHeartbeat, API key 76: version 1, flexible from 0.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 76, versions = "1", flexible = "0+")]
pub struct ShareGroupHeartbeatRequest {
    #[kafka(versions = "0+")]
    pub group_id: Str,
    /// Chosen by the client, and constant until its process exits.
    #[kafka(versions = "0+")]
    pub member_id: Str,
    /// Special values: 0 joins, -1 leaves.
    #[kafka(versions = "0+")]
    pub member_epoch: i32,
    /// `None` means unset or unchanged.
    #[kafka(versions = "0+", nullable = "0+")]
    pub rack_id: Option<Str>,
    /// `None` means unchanged.
    #[kafka(versions = "0+", nullable = "0+")]
    pub subscribed_topic_names: Option<Vec<Str>>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 76, versions = "1", flexible = "0+")]
pub struct ShareGroupHeartbeatResponse {
    /// Quota back-off for the client (KIP-219); 0 if not throttled.
    #[kafka(versions = "0+")]
    pub throttle_time_ms: i32,
    #[kafka(versions = "0+")]
    pub error_code: i16,
    #[kafka(versions = "0+", nullable = "0+")]
    pub error_message: Option<Str>,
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
    pub topic_partitions: Vec<TopicPartitions>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TopicPartitions {
    #[kafka(versions = "0+")]
    pub topic_id: Uuid,
    #[kafka(versions = "0+")]
    pub partitions: Vec<i32>,
    pub unknown_tags: UnknownTags,
}
