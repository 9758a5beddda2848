//! ConsumerGroupCurrentMemberAssignment, a record schema of Apache Kafka (API key 8).

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 8, versions = "0")]
pub struct ConsumerGroupCurrentMemberAssignmentKey {
    #[kafka(versions = "0")]
    pub group_id: Str,
    #[kafka(versions = "0")]
    pub member_id: Str,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 8, versions = "0", flexible = "0+")]
pub struct ConsumerGroupCurrentMemberAssignmentValue {
    #[kafka(versions = "0+")]
    pub member_epoch: i32,
    /// Still accepted in a heartbeat, because the response with the new epoch may have been lost.
    #[kafka(versions = "0+")]
    pub previous_member_epoch: i32,
    /// 0 = stable, 1 = must revoke partitions, 2 = waits for other members to release partitions.
    #[kafka(versions = "0+")]
    pub state: i8,
    #[kafka(versions = "0+")]
    pub assigned_partitions: Vec<TopicPartitions>,
    #[kafka(versions = "0+")]
    pub partitions_pending_revocation: Vec<TopicPartitions>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TopicPartitions {
    #[kafka(versions = "0+")]
    pub topic_id: Uuid,
    #[kafka(versions = "0+")]
    pub partitions: Vec<i32>,
    /// Parallel to `partitions`: the epoch in which the member received each one. Fences stale offset
    /// commits.
    #[kafka(versions = "0+", nullable = "0+", tagged = "0+", tag = 0, default = Some(Default::default()))]
    pub assignment_epochs: Option<Vec<i32>>,
    pub unknown_tags: UnknownTags,
}
