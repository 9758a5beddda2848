//! The types that the steps of stage 1 share.

use model::{LeaderEpoch, Offset};
use node::schema_validation::CatchUp;
use protocol::messages::produce::{PartitionProduceResponse, TopicProduceData};
use replication::Topic;
use storage::log::SchemaValidation;
use storage::validate::{Allowance, ValidationRules};

use crate::Context;

/// Appends to the partitions of one topic.
pub(super) struct Appender<'a> {
    pub(super) context: &'a Context,
    pub(super) topic: &'a Topic,
    /// The topic's part of the request.
    pub(super) requested: &'a TopicProduceData,
    pub(super) rules: ValidationRules,
    pub(super) retention_ms: i64,
    pub(super) schema_validation: Option<SchemaValidation>,
    /// Whether the response waits until the records are committed.
    pub(super) is_awaited: bool,
    /// Whether a mirror has made the topic read-only.
    pub(super) is_read_only: bool,
}

/// The state that a request carries from one batch to the next.
pub(super) struct Progress {
    pub(super) allowance: Allowance,
    pub(super) catch_up: CatchUp,
    /// Whether a wait for a restored log has timed out.
    pub(super) has_waited_for_restore: bool,
}

/// A batch that is in the log.
pub(super) struct Appended {
    pub(super) response: PartitionProduceResponse,
    pub(super) leader_epoch: LeaderEpoch,
    /// The offset after its last record.
    pub(super) end: Offset,
    pub(super) condition: Condition,
}

/// A further condition that committed records must meet before they are acknowledged.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Condition {
    None,
    /// The records were appended in a mirror's source, and have yet to be copied.
    Copied,
    /// The controller confirms the leader epoch.
    StillLeader,
}
