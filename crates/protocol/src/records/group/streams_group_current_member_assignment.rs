//! StreamsGroupCurrentMemberAssignment, a record schema of Apache Kafka (API key 22).

use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 22, versions = "0")]
pub struct StreamsGroupCurrentMemberAssignmentKey {
    #[kafka(versions = "0")]
    pub group_id: Str,
    #[kafka(versions = "0")]
    pub member_id: Str,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(api_key = 22, versions = "0", flexible = "0+")]
pub struct StreamsGroupCurrentMemberAssignmentValue {
    #[kafka(versions = "0+")]
    pub member_epoch: i32,
    /// Still accepted in a heartbeat, because the response with the new epoch may have been lost.
    #[kafka(versions = "0+")]
    pub previous_member_epoch: i32,
    /// 1 = stable, 2 = must revoke tasks, 3 = waits for other members to release tasks.
    #[kafka(versions = "0+")]
    pub state: i8,
    #[kafka(versions = "0+")]
    pub active_tasks: Vec<TaskIds>,
    #[kafka(versions = "0+")]
    pub standby_tasks: Vec<TaskIds>,
    #[kafka(versions = "0+")]
    pub warmup_tasks: Vec<TaskIds>,
    #[kafka(versions = "0+")]
    pub active_tasks_pending_revocation: Vec<TaskIds>,
    #[kafka(versions = "0+")]
    pub standby_tasks_pending_revocation: Vec<TaskIds>,
    #[kafka(versions = "0+")]
    pub warmup_tasks_pending_revocation: Vec<TaskIds>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct TaskIds {
    #[kafka(versions = "0+")]
    pub subtopology_id: Str,
    #[kafka(versions = "0+")]
    pub partitions: Vec<i32>,
    /// Parallel to `partitions`: the epoch in which the member received each one. Fences stale offset
    /// commits. Active tasks only.
    #[kafka(versions = "0+", nullable = "0+", tagged = "0+", tag = 0, default = Some(Default::default()))]
    pub assignment_epochs: Option<Vec<i32>>,
    pub unknown_tags: UnknownTags,
}
