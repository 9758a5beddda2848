//! The progress of groups, as their coordinators report it.
//!
//! ```text
//! GroupSample ──▶ GroupHistory::questions ──▶ the partitions' brokers ──▶ Inspection
//!      │                                                                      │
//!      └──────────────▶ GroupHistory::observe ◀───────────────────────────────┘
//!                       GroupHistory::report ──▶ Group
//! ```
//!
//! `sample` has the evidence, `history` and `group_history` summarize it over time, `verdict` decides, `first_stops` keeps what it
//! has found about the partition that stopped first, and `report` is the result.

mod first_stops;
mod group_history;
mod history;
mod report;
mod sample;
#[cfg(test)]
mod tests;
mod verdict;

pub use group_history::{Detail, GroupHistory, Question};
pub use report::{Cause, Group, Page, Partition, Rank, State};
pub use sample::{ExpectedDelay, GroupSample, Inspection, Member, PartitionSample, TopicSample, Unread};

/// The Diagnostics section, whose body is a [`Page`]. With names, it has those groups in that order. Without, it has the groups that
/// have members or are [notable](Partition::is_notable), the worst first, each with only the topics in which a partition is notable.
pub const SECTION: &str = "groups";

const MINUTE_MS: i64 = 60_000;
const HOUR_MS: i64 = 60 * MINUTE_MS;
/// The least time that a group gets to commit a record. It exceeds the default commit intervals of Kafka Streams (30 s) and Connect (60 s).
const PATIENCE_MS: i64 = 90_000;
pub const FAR_BEHIND_MS: i64 = 10 * MINUTE_MS;
/// A rebalance is reported after this time, in which the default session timeout removes a dead member.
pub const LONG_REBALANCE_MS: i64 = MINUTE_MS;
