//! The statuses that a heartbeat response reports in addition to the tasks.

use protocol::Str;
pub(super) use protocol::messages::streams_group_heartbeat::Status as WireStatus;

/// The discriminants are Kafka's status codes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::group) enum Status {
    StaleTopology = 0,
    MissingSourceTopics = 1,
    IncorrectlyPartitionedTopics = 2,
    MissingInternalTopics = 3,
    ShutdownApplication = 4,
    AssignmentDelayed = 5,
    MissingClientTags = 6,
}

impl Status {
    pub(super) fn with_detail(self, detail: impl Into<String>) -> WireStatus {
        WireStatus {
            status_code: self as i8,
            status_detail: Str::from(detail.into()),
            ..WireStatus::default()
        }
    }
}
