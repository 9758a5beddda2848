//! A coordinator's report about its groups. Fields that release 0.5 lacks have defaults.

use std::cmp::Reverse;

use serde::{Deserialize, Serialize};

use super::{ExpectedDelay, Member};
use crate::clients::Repeats;
use crate::timeline::{Departure, Timeline};

/// The state of one partition of a group. Sorts the worst first. The `verdict` module decides it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    /// Records after the committed offset have been deleted.
    Lost,
    /// The offset does not move, and the evidence rules out the harmless causes.
    Stuck,
    /// The next record belongs to an open transaction, or follows one.
    Blocked,
    /// The offset does not move during a long rebalance.
    Rebalancing,
    /// Retention will soon delete unread records.
    Expiring,
    /// The consumers are gone, and records are unread.
    Stopped,
    /// The consumer works, but does not catch up soon.
    Behind,
    /// The offset does not move, which may be on purpose.
    Waiting,
    /// The members subscribe to the topic, but none of them owns the partition.
    Unassigned,
    /// The partition is assigned and has no committed offset, so its lag is unknown.
    Uncommitted,
    #[default]
    Reading,
    /// No consumer is active, as between two runs of a batch job.
    Idle,
    /// The group's members subscribe to other topics.
    Unsubscribed,
    /// The partition's end is unknown, it has no history, or the state is one of a newer release.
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
            Self::Rebalancing => "rebalancing",
            Self::Expiring => "expiring",
            Self::Stopped => "stopped",
            Self::Behind => "behind",
            Self::Waiting => "waiting",
            Self::Unassigned => "unassigned",
            Self::Uncommitted => "uncommitted",
            Self::Reading => "reading",
            Self::Idle => "idle",
            Self::Unsubscribed => "unsubscribed",
            Self::Unknown => "unknown",
        }
    }
}

/// What the consumer of a partition was seen to do while the offset stood still. Sorts the most telling first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    /// It keeps returning to the same records in this partition alone, and its other partitions advance.
    Fails,
    /// It keeps returning to the same records, and its other partitions prove nothing.
    Repeats,
    /// It has stopped fetching this partition, and its other partitions advance.
    LeftOut,
    /// It neither fetches nor commits in any partition.
    Halted,
    /// It has fetched every record, and no more arrive.
    Fetched,
    /// Its fetches advance.
    Reads,
    /// There is no consumer, because the partition is [`State::Unassigned`].
    NoOwner,
    /// Its fetches are unknown, or cannot be told from those of another consumer.
    #[serde(other)]
    Unmatched,
}

/// A part of a coordinator's groups.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Page {
    pub groups: Vec<Group>,
    /// The start of the next page, if there is one.
    pub next: Option<u64>,
    /// The number of groups with members whose history does not fit the memory budget.
    pub unfollowed: usize,
    /// The topics that any group reads, also one that is not listed. Only the first page of a listing has them.
    pub read_topics: Vec<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Group {
    pub id: String,
    pub is_share: bool,
    /// Empty for a share group, whose partitions have no single owner.
    pub members: Vec<Member>,
    /// The time since the latest commit in any partition.
    pub committed_ms_ago: Option<i64>,
    pub expected_delay: ExpectedDelay,
    /// The duration of the current rebalance.
    pub rebalancing_ms: Option<i64>,
    /// The member that left last, and the time since then.
    pub last_departure: Option<(Departure, i64)>,
    /// The topics that it reads.
    pub topics: Vec<String>,
    /// Whether the report omits partitions because the caller may not describe their topics.
    pub has_hidden_topics: bool,
    /// The worst first.
    pub partitions: Vec<Partition>,
    /// `None` where only the states are wanted.
    pub timeline: Option<Timeline>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Partition {
    pub topic: String,
    pub partition: i32,
    pub state: State,
    /// Set if the offset stands still although a consumer is active.
    pub cause: Option<Cause>,
    /// Whether the evidence also fits a harmless cause, or the group is muted.
    pub is_note: bool,
    /// An index into the group's members.
    pub owner: Option<usize>,
    /// The offset of the oldest record that remains to be processed.
    pub next: i64,
    pub end: i64,
    /// The number of records that remain. Without a commit, this is all that the log has.
    pub records: i64,
    /// Whether `records` may include offsets without a record: transaction markers, aborted records, or gaps of compaction.
    pub is_upper_bound: bool,
    /// Whether the same holds for `lost`.
    pub may_have_gaps: bool,
    /// The age of the record at `next`.
    pub behind_ms: i64,
    /// How long the offset has stayed the same although records remained.
    pub waited_ms: i64,
    /// The highest offset up to which the consumer has fetched, and the time since its latest fetch.
    pub fetched: Option<(i64, i64)>,
    /// Set for [`Cause::Fails`] and [`Cause::Repeats`].
    pub repeats: Option<Repeats>,
    /// Whether it was seen to stand still before the other partitions of its owner.
    pub has_stopped_first: bool,
    /// The age of `cause` and `repeats`, if they are kept from an earlier sample.
    pub evidence_ms_ago: Option<i64>,
    pub has_open_transaction: bool,
    /// The committed offset, if it lies beyond `end`.
    pub past_end: Option<i64>,
    /// The number of offsets that were deleted before the group read them. It returns to 0 after a day without a loss.
    pub lost: i64,
    pub expires_in_ms: Option<i64>,
    /// The setting that will delete unread records, with its value, for [`State::Expiring`].
    pub retention: Option<(String, i64)>,
    pub reads_per_s: f64,
    pub writes_per_s: f64,
    /// The same for all partitions of the owner together.
    pub owner_rates: Option<(f64, f64)>,
}

impl Partition {
    /// Returns whether the partition's lag alone would mislead.
    #[must_use]
    pub fn is_notable(&self) -> bool {
        self.has_finding() || !matches!(self.state, State::Reading | State::Idle | State::Unknown)
    }

    /// Returns whether something is wrong, and no harmless cause fits.
    #[must_use]
    pub fn needs_attention(&self) -> bool {
        self.has_finding() && !self.is_note
    }

    fn has_finding(&self) -> bool {
        self.state <= State::Waiting || self.cause.is_some() || self.lost > 0 || self.past_end.is_some()
    }
}

/// Sorts the worst group first: those that need attention, those with a note, and then the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Rank(u8, State);

impl Group {
    /// Sorts the worst partition first. Of those that stand still alike, that is the one that has done so for longest.
    pub(super) fn sort_partitions(&mut self) {
        self.partitions.sort_by_key(|it| {
            let standstill = it.cause.map(|_| (it.has_stopped_first, it.waited_ms, it.behind_ms));
            (it.state, it.is_note, it.cause.is_none(), it.cause, Reverse((it.lost, standstill, it.records)))
        });
    }

    /// Returns `None` for a group without members about which there is nothing to say.
    #[must_use]
    pub fn rank(&self) -> Option<Rank> {
        let of_partition =
            |it: &Partition| Rank(if it.has_finding() { u8::from(it.is_note) } else { 2 }, it.state);
        let notable = self.partitions.iter().filter(|it| it.is_notable()).map(of_partition);
        let rebalancing = self.awaited().next().map(|_| Rank(0, State::Rebalancing));
        let is_active =
            !self.members.is_empty() || self.partitions.iter().any(|it| it.state == State::Reading);
        notable.chain(rebalancing).chain(is_active.then_some(Rank(3, State::Reading))).min()
    }

    /// Returns the members that a long rebalance waits for.
    pub fn awaited(&self) -> impl Iterator<Item = &Member> {
        let is_long = self.rebalancing_ms >= Some(super::LONG_REBALANCE_MS);
        self.members.iter().filter(move |member| is_long && member.is_awaited)
    }
}
