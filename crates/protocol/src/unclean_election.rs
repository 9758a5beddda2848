//! Ottla's tagged fields for unclean elections, in which the controller compares the logs of a partition's replicas.
//!
//! A preview request names no partitions outside its tag, so a controller that does not know the tag elects nobody.

use model::Uuid;
use protocol_derive::Wire;

use crate::wire::{Str, UnknownTags};

/// Maximum length of [`LogEnds::logs`] and of [`ElectionPreviews::partitions`].
pub const PARTITIONS_MAX: usize = 1000;

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "0", flexible = "0+")]
pub struct LogEnds {
    #[kafka(versions = "0+")]
    pub logs: Vec<LogEnd>,
    pub unknown_tags: UnknownTags,
}

/// The end of one broker's log of a partition without a leader.
#[derive(Wire, Clone, Debug, PartialEq)]
pub struct LogEnd {
    #[kafka(versions = "0+")]
    pub topic_id: Uuid,
    #[kafka(versions = "0+")]
    pub partition: i32,
    /// The state of the partition for which the report is valid. The log cannot change while this state lasts.
    #[kafka(versions = "0+")]
    pub partition_epoch: i32,
    /// Leader epoch of the last record, or -1.
    #[kafka(versions = "0+", default = -1)]
    pub last_epoch: i32,
    #[kafka(versions = "0+", default = -1)]
    pub end_offset: i64,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
#[kafka(versions = "0", flexible = "0+")]
pub struct ElectionPreviews {
    #[kafka(versions = "0+")]
    pub partitions: Vec<ElectionPreview>,
    pub unknown_tags: UnknownTags,
}

/// The outcome that an unclean election of one partition would have.
#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ElectionPreview {
    #[kafka(versions = "0+")]
    pub topic: Str,
    #[kafka(versions = "0+")]
    pub partition: i32,
    /// The error that the election would return.
    #[kafka(versions = "0+")]
    pub error_code: i16,
    /// Without an error, the reason why the election needs `tags::ABANDON_REMOTE`, if it does.
    #[kafka(versions = "0+", nullable = "0+")]
    pub error_message: Option<Str>,
    /// The broker that would lead, or -1 after an error.
    #[kafka(versions = "0+", default = -1)]
    pub leader: i32,
    #[kafka(versions = "0+")]
    pub replicas: Vec<ReplicaLog>,
    pub unknown_tags: UnknownTags,
}

#[derive(Wire, Clone, Debug, PartialEq)]
pub struct ReplicaLog {
    #[kafka(versions = "0+")]
    pub broker_id: i32,
    /// Whether the replica had all committed records when the partition lost its leader.
    #[kafka(versions = "0+")]
    pub was_in_sync: bool,
    /// Leader epoch of the last record, or -1.
    #[kafka(versions = "0+", default = -1)]
    pub last_epoch: i32,
    /// The log end offset, or -1 if the replica is offline or has not reported it.
    #[kafka(versions = "0+", default = -1)]
    pub end_offset: i64,
    pub unknown_tags: UnknownTags,
}
