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
