//! Counts of a share group's records by state and outcome. Its users call these records jobs.

use serde::{Deserialize, Serialize};

/// The section of the Diagnostics API. Its names are a group, and then topics. Its body is a list of [`PartitionJobs`].
pub const SECTION: &str = "jobs";

/// One broker's knowledge of one partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PartitionJobs {
    pub topic: String,
    pub partition: i32,
    /// Only the leader knows them.
    pub unfinished: Option<Unfinished>,
    /// While this broker has led the partition, since it started.
    pub counts: Counts,
    /// The first and last offsets of the latest discarded ranges.
    pub discarded_offsets: Vec<(i64, i64)>,
    /// From the durable state. Only the leader reports them, and not while the share coordinator is unavailable.
    pub failed: Option<FailedCounts>,
}

/// The numbers of a partition's jobs that were rejected, used up their deliveries, or expired.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct FailedCounts {
    /// Jobs that a redrive would make available.
    pub waiting: u64,
    /// Those of the waiting jobs that have expired.
    pub expired: u64,
    /// Jobs that the topic no longer has. Only their dead letters may remain.
    pub deleted: u64,
    /// Jobs that were redriven and are not finished. [`Unfinished`] includes them.
    pub redriven: u64,
    /// Whether `waiting` includes finished jobs, because of a range with the cause [`FailureCause::Mixed`].
    pub is_approximate: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FailureCause {
    Rejected,
    DeliveryLimit,
    Expired,
    /// Ranges were joined to bound the state, so this one also has the finished jobs between them.
    Mixed,
}

/// Consecutive failed jobs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedRange {
    pub first_offset: i64,
    /// Inclusive.
    pub last_offset: i64,
    pub cause: FailureCause,
    /// The Unix time of the latest of these failures.
    pub failed_at_ms: i64,
}

/// The most ranges in a [`FailedJobsPage`] and in a [`FailedJobsSelection`].
pub const RANGES_MAX: usize = 10_000;

/// The body of the Queues API's operation LIST, whose response is a [`FailedJobsPage`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedJobsQuery {
    pub group: String,
    pub topic: String,
    pub partition: i32,
    pub from_offset: i64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct FailedJobsPage {
    /// In offset order. Each lies entirely before or after the log start offset.
    pub ranges: Vec<FailedRange>,
    /// The offset at which the next page begins, if there is one.
    pub next_offset: Option<i64>,
    /// The jobs before it are deleted.
    pub log_start_offset: i64,
    /// The first and last offset between which all redriven, unfinished jobs lie, if there are any.
    pub redriven_span: Option<(i64, i64)>,
    /// The counts of the whole partition.
    pub counts: FailedCounts,
}

/// The body of the Queues API's operations REDRIVE and FORGET. Their response is the number of jobs that they have changed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedJobsSelection {
    pub group: String,
    pub topic: String,
    pub partition: i32,
    /// First and last offsets, in ascending order. Offsets that are not those of failed jobs are ignored.
    pub offsets: Vec<(i64, i64)>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Unfinished {
    pub waiting: u64,
    pub in_flight: u64,
    pub delayed: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Counts {
    pub done: u64,
    /// Deliveries after the first.
    pub retried: u64,
    /// Deliveries whose lock expired.
    pub timed_out: u64,
    pub dead_lettered: u64,
    pub discarded: u64,
    /// Those of the dead-lettered and discarded jobs that were too old.
    pub expired: u64,
    /// Removed from the log before they were finished.
    pub deleted: u64,
}

impl Unfinished {
    /// Returns the numbers with their names in metrics and JSON.
    #[must_use]
    pub fn named(self) -> [(&'static str, u64); 3] {
        [("waiting", self.waiting), ("in_flight", self.in_flight), ("delayed", self.delayed)]
    }
}

impl Counts {
    /// Returns the numbers with their names in metrics and JSON.
    #[must_use]
    pub fn named(self) -> [(&'static str, u64); 7] {
        [
            ("done", self.done),
            ("retried", self.retried),
            ("timed_out", self.timed_out),
            ("dead_lettered", self.dead_lettered),
            ("discarded", self.discarded),
            ("expired", self.expired),
            ("deleted", self.deleted),
        ]
    }
}

/// Formats inclusive ranges of offsets, such as `3, 7 to 9`.
#[must_use]
pub fn list_offsets(ranges: &[(i64, i64)]) -> String {
    let text = |(first, last): &(i64, i64)| {
        if first == last { first.to_string() } else { format!("{first} to {last}") }
    };
    ranges.iter().map(text).collect::<Vec<_>>().join(", ")
}
