//! ShareGroupCurrentMemberAssignment, a record schema of Apache Kafka (API key 14).

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 14, versions = "0")]
pub struct ShareGroupCurrentMemberAssignmentKey {
    #[kafka(versions = "0")]
    pub group_id: Str,
    #[kafka(versions = "0")]
    pub member_id: Str,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 14, versions = "0", flexible = "0+")]
pub struct ShareGroupCurrentMemberAssignmentValue {
    #[kafka(versions = "0+")]
    pub member_epoch: i32,
    /// Still accepted in a heartbeat, because the response with the new epoch may have been lost.
    #[kafka(versions = "0+")]
    pub previous_member_epoch: i32,
    #[kafka(versions = "0+")]
    pub state: i8,
    #[kafka(versions = "0+")]
    pub assigned_partitions: Vec<TopicPartitions>,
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
