//! The progress of groups, as their coordinators report it.

mod history;
#[cfg(test)]
mod tests;

use serde::{Deserialize, Serialize};

pub use history::{ABANDONED_MS, FAR_BEHIND_MS, History, PATIENCE_MS, Sample};

/// The Diagnostics section, whose body is a list of [`Group`]. Without names it has every group, but only the partitions of those topics
/// in which one is [notable](Partition::is_notable).
pub const SECTION: &str = "progress";

/// The state of one partition of a group. Sorts the worst first. [`History::state`] decides it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    /// Records after the committed offset have been deleted.
    Lost,
    /// The group has members, and the offset does not move.
    Stuck,
    /// The next record belongs to an open transaction, or follows one.
    Blocked,
    /// Retention will soon delete unread records.
    Expiring,
    /// The consumers are gone, and did not just finish a batch job.
    Stopped,
    /// The offset moves, but too slowly to catch up.
    Behind,
    /// The partition is assigned and has no committed offset, so its lag is unknown.
    Uncommitted,
    #[default]
    Reading,
    /// No consumer is active, as between two runs of a batch job.
    Idle,
    /// The group's members subscribe to other topics.
    Unsubscribed,
    /// The partition's end is unknown, or the state is one of a newer release.
    #[serde(other)]
    Unknown,
}

impl State {
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Lost => "lost",
            Self::Stuck => "stuck",
            Self::Blocked => "blocked",
            Self::Expiring => "expiring",
            Self::Stopped => "stopped",
            Self::Behind => "behind",
            Self::Uncommitted => "uncommitted",
            Self::Reading => "reading",
            Self::Idle => "idle",
            Self::Unsubscribed => "unsubscribed",
            Self::Unknown => "unknown",
        }
    }

    #[must_use]
    pub fn is_problem(self) -> bool {
        self <= Self::Behind
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Group {
    pub id: String,
    pub is_share: bool,
    /// Empty for a share group, whose partitions have no single owner.
    pub members: Vec<Member>,
    /// The time since the latest commit in any partition.
    pub committed_ms_ago: Option<i64>,
    /// The topics that it reads.
    pub topics: Vec<String>,
    /// The worst first.
    pub partitions: Vec<Partition>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    pub client_id: String,
    pub address: String,
    /// The number of partitions that it owns.
    pub partitions: usize,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Partition {
    pub topic: String,
    pub partition: i32,
    pub state: State,
    /// An index into the group's members.
    pub owner: Option<usize>,
    /// The offset of the oldest record that remains to be processed.
    pub next: i64,
    /// The number of records that remain. Without a commit, this is all that the log has.
    pub records: i64,
    /// The age of the record at `next`.
    pub behind_ms: i64,
    /// How long the offset has stayed the same although records remained.
    pub waited_ms: i64,
    /// The time since the last sample before the log last grew. `None` if it was never seen to grow.
    pub grown_ms_ago: Option<i64>,
    pub has_open_transaction: bool,
    /// The number of offsets that were deleted before the group read them. It returns to 0 after a day without a loss.
    pub lost: i64,
    pub expires_in_ms: Option<i64>,
    pub reads_per_s: f64,
    pub writes_per_s: f64,
}

impl Partition {
    /// Returns whether the partition's lag alone would mislead.
    #[must_use]
    pub fn is_notable(&self) -> bool {
        self.lost > 0 || !matches!(self.state, State::Reading | State::Idle | State::Unknown)
    }
}
