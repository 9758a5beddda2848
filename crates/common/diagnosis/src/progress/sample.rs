//! The evidence about a group at one moment. It can be serialized, so that tests replay what a real coordinator has seen.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::LONG_REBALANCE_MS;
use crate::clients::Fetches;
use crate::timeline::Membership;

/// The group's `ottla.group.expected.delay.ms`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ExpectedDelay {
    /// The group is judged by its usual pace.
    #[default]
    Unset,
    Ms(i64),
    Muted,
}

impl ExpectedDelay {
    #[must_use]
    pub fn from_setting(ms: i64) -> Self {
        match ms {
            ..0 => Self::Muted,
            0 => Self::Unset,
            ms => Self::Ms(ms),
        }
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct GroupSample {
    pub id: String,
    /// On a monotonic clock.
    pub time_ms: i64,
    pub is_share: bool,
    pub has_members: bool,
    /// Empty for a share group.
    pub members: Vec<Member>,
    pub membership: Membership,
    /// The time since the group's latest commit in any partition.
    pub committed_ms_ago: Option<i64>,
    pub expected_delay: ExpectedDelay,
    /// The brokers' `transaction.max.timeout.ms`.
    pub transaction_timeout_ms_max: i64,
    pub topics: Vec<TopicSample>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Member {
    pub client_id: String,
    pub address: String,
    /// The number of partitions that it owns.
    pub partitions: usize,
    /// The rebalance timeout that it has declared, which is `max.poll.interval.ms` in most libraries.
    pub poll_interval_ms: i64,
    /// Whether the current rebalance waits for it.
    pub is_awaited: bool,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct TopicSample {
    pub name: String,
    /// Differs for a recreated topic.
    pub id: u64,
    /// Whether a member subscribes to the topic. True if the subscriptions are unknown.
    pub is_subscribed: bool,
    /// `retention.ms`, if the topic deletes records by age.
    pub retention_ms: Option<i64>,
    /// `retention.bytes`, if the topic deletes records by size.
    pub retention_bytes: Option<i64>,
    /// Whether an offset may lack a record, because the topic is compacted or the cluster has transactions.
    pub may_have_gaps: bool,
    /// Those that have a committed offset or an owner, or are unassigned.
    pub partitions: Vec<PartitionSample>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct PartitionSample {
    pub index: i32,
    /// The offsets from the log's start to its high watermark, if they are known.
    pub log: Option<Range<i64>>,
    /// For a share group, its start offset plus the number of later records that are finished.
    pub committed: Option<i64>,
    /// The offset of a share group's oldest unfinished record.
    pub share_start: Option<i64>,
    /// An index into the group's members.
    pub owner: Option<usize>,
    /// Whether the members subscribe to the topic, and a finished rebalance has given the partition to none of them.
    pub is_unassigned: bool,
    /// The answer to a [`Question`](super::Question), if one was asked and answered.
    pub inspection: Option<Box<Inspection>>,
}

/// What the brokers of a partition know about a group that lags in it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Inspection {
    /// The last stable offset.
    pub stable_end: Option<i64>,
    pub unread: Option<Unread>,
    /// The fetches of the partition's consumer.
    pub fetches: Option<Fetches>,
}

/// The records after an offset, from the headers of their batches. Transaction markers and aborted records do not count.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Unread {
    /// No record precedes this offset. It is `end` if there is none.
    pub first: i64,
    /// The age of the first record, by the first timestamp of its batch.
    pub age_ms: Option<i64>,
    pub end: i64,
    /// The number of records before `end`. Offsets that were not scanned count as records.
    pub records: i64,
    pub is_exact: bool,
    /// The share of transaction markers and aborted records among the scanned offsets.
    pub overhead: f64,
}

impl Inspection {
    /// Adds the answer of another replica. The consumer may have fetched from several, because leaders change.
    pub fn merge(&mut self, other: &Self) {
        self.stable_end = self.stable_end.or(other.stable_end);
        self.unread = self.unread.or(other.unread);
        self.fetches = match (self.fetches, other.fetches) {
            (Some(a), Some(b)) if a.end.is_some() && b.end.is_some() => {
                // Records that it skipped at one replica may have come from the other.
                Some(Fetches { skip: None, ..if a.s_ago <= b.s_ago { a } else { b } })
            }
            (a, b) => a.into_iter().chain(b).max_by_key(|it| (it.end.is_some(), std::cmp::Reverse(it.s_ago))),
        };
    }
}

impl GroupSample {
    pub(super) fn is_in_long_rebalance(&self) -> bool {
        self.membership.rebalancing_ms >= Some(LONG_REBALANCE_MS)
            && self.members.iter().any(|it| it.is_awaited)
    }
}

impl PartitionSample {
    /// Returns the committed offset within `0..=end`, or the log's start. Clients may commit any number.
    pub(super) fn position(&self, log: &Range<i64>) -> i64 {
        self.committed.unwrap_or(log.start).min(log.end).max(0)
    }

    /// Returns the number of offsets from the committed one to the end, including deleted ones.
    pub(super) fn unread_offsets(&self) -> i64 {
        self.log.as_ref().map_or(0, |log| log.end - self.position(log))
    }
}
