//! Counts what becomes of the records of each share partition, and keeps the evidence of its problems.
//!
//! An account is in memory only. It outlives its share partition and the leadership, so that the sum over all brokers survives both.

use std::collections::{BTreeSet, HashMap, VecDeque};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use coordinator::share::SharePartitionKey;
use coordinator::share_partition::{Blockage, Fate, Outcome, Tally};
use diagnosis::jobs::{Counts, list_offsets};
use metadata::MetadataDelta;
use model::Uuid;
use node::failures::RECENT;
use parking_lot::Mutex;
use tokio::time::Instant;

/// At this number, the accounts of closed share partitions are dropped. Each has about 500 bytes.
const ACCOUNTS_MAX: usize = 20_000;
/// The account of a closed share partition is dropped after this time.
const UNUSED_MAX: Duration = Duration::from_secs(24 * 3_600);
/// Ranges of discarded offsets that are remembered.
const RANGES_MAX: usize = 8;
/// Locks keep expiring if that has recently happened on this many occasions. A worker that hangs once loses all its locks at one.
const OCCASIONS_MIN: usize = 3;
const OCCASION: Duration = Duration::from_secs(10);
/// A window is reported once it has been held for this long.
const BLOCKED_MIN: Duration = Duration::from_secs(60);

#[derive(Debug, Default)]
pub(crate) struct Accounts(Mutex<HashMap<SharePartitionKey, Arc<Account>>>);

#[derive(Debug)]
pub(super) struct Account {
    topic: Arc<str>,
    pub(super) entries: Mutex<Entries>,
}

#[derive(Debug, Default)]
pub(super) struct Entries {
    tally: Tally,
    pub(super) retried: u64,
    /// The first and last offsets of the latest discarded ranges.
    discarded: VecDeque<(i64, i64)>,
    /// The number of discarded records that the log has mentioned.
    logged: u64,
    /// The latest occasions on which locks expired, and the client that held the last one.
    expiries: VecDeque<Instant>,
    late_worker: Arc<str>,
    /// The record or key that keeps the window full, and the time at which it was first seen.
    blocked: Option<(Blockage, Instant)>,
    closed_since: Option<Instant>,
}

/// A copy of an account.
#[derive(Debug)]
pub(crate) struct Statement {
    pub key: SharePartitionKey,
    pub topic: Arc<str>,
    pub counts: Counts,
    /// The end of the deleted offsets that are counted.
    pub deleted_end: i64,
    pub discarded_offsets: Vec<(i64, i64)>,
    pub problems: Vec<Problem>,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Problem {
    /// From the durable state, and not from an account.
    FailedJobs {
        count: u64,
        is_approximate: bool,
        last_offset: i64,
    },
    LocksExpire {
        worker: Arc<str>,
    },
    WindowFull(Blockage),
}

impl Accounts {
    pub(super) fn open(&self, key: &SharePartitionKey, topic: &Arc<str>) -> Arc<Account> {
        let mut accounts = self.0.lock();
        // The second condition keeps the work linear if that many are open.
        if accounts.len() >= ACCOUNTS_MAX && accounts.len() == accounts.capacity() {
            accounts.retain(|_, account| Arc::strong_count(account) > 1);
        }
        let new = || Arc::new(Account { topic: Arc::clone(topic), entries: Mutex::default() });
        Arc::clone(accounts.entry(key.clone()).or_insert_with(new))
    }

    pub(crate) fn statement(&self, now: Instant, key: &SharePartitionKey) -> Option<Statement> {
        Some(self.0.lock().get(key)?.statement(now, key))
    }

    pub(crate) fn statements(&self, now: Instant) -> Vec<Statement> {
        let mut statements: Vec<_> =
            self.0.lock().iter().map(|(key, account)| account.statement(now, key)).collect();
        statements.sort_unstable_by(|a, b| a.key.cmp(&b.key));
        statements
    }

    pub(super) fn apply(&self, delta: &MetadataDelta) {
        if !delta.topics_deleted.is_empty() {
            let deleted: BTreeSet<_> = delta.topics_deleted.iter().map(|topic| topic.id).collect();
            self.0.lock().retain(|key, _| !deleted.contains(&key.topic_id));
        }
    }

    /// Drops a group's accounts for `topic_ids`. Returns whether it has none left.
    pub(crate) fn forget(&self, group_id: &str, topic_ids: &BTreeSet<Uuid>) -> bool {
        let mut accounts = self.0.lock();
        accounts.retain(|key, _| &*key.group_id != group_id || !topic_ids.contains(&key.topic_id));
        accounts.keys().all(|key| &*key.group_id != group_id)
    }

    /// Logs the discards since the last call, and drops the accounts that are unused.
    pub(super) fn audit(&self, now: Instant) {
        self.0.lock().retain(|key, account| {
            let mut entries = account.entries.lock();
            let count = entries.tally.discarded - entries.logged;
            if count > 0 {
                entries.logged = entries.tally.discarded;
                let partition = format!("{}-{}", account.topic, key.partition);
                let latest_offsets = list_offsets(entries.discarded.make_contiguous());
                tracing::warn!(group = &*key.group_id, %partition, count, latest_offsets, "share group has discarded records");
            }
            let is_closed = Arc::strong_count(account) == 1;
            entries.closed_since = is_closed.then(|| entries.closed_since.unwrap_or(now));
            entries.closed_since.is_none_or(|since| now - since < UNUSED_MAX)
        });
    }
}

impl Account {
    fn statement(&self, now: Instant, key: &SharePartitionKey) -> Statement {
        let entries = self.entries.lock();
        let Tally { accepted, dead_lettered, discarded, expired, deleted, timed_out, deleted_end } =
            entries.tally;
        Statement {
            key: key.clone(),
            topic: Arc::clone(&self.topic),
            counts: Counts {
                done: accepted,
                retried: entries.retried,
                timed_out,
                dead_lettered,
                discarded,
                expired,
                deleted,
            },
            deleted_end,
            discarded_offsets: entries.discarded.iter().copied().collect(),
            problems: entries.problems(now),
        }
    }
}

impl Entries {
    /// `worker_of` returns the client of a member.
    pub(super) fn add(&mut self, outcome: &Outcome, worker_of: impl FnOnce(&Arc<str>) -> Arc<str>) {
        self.tally.add(outcome);
        let offsets = &outcome.offsets;
        match &outcome.fate {
            Fate::Discarded(_) | Fate::LetterDropped(_) => self.add_discarded(offsets),
            Fate::TimedOut(member_id) => {
                let now = Instant::now();
                self.late_worker = worker_of(member_id);
                if self.expiries.back().is_none_or(|last| now - *last >= OCCASION) {
                    self.expiries.push_back(now);
                    self.expiries.drain(..self.expiries.len().saturating_sub(OCCASIONS_MIN));
                }
            }
            Fate::Accepted | Fate::Gap | Fate::DeadLettered(_) | Fate::Deleted => {}
        }
    }

    fn add_discarded(&mut self, offsets: &Range<i64>) {
        let (mut first, mut last) = (offsets.start, offsets.end - 1);
        self.discarded.retain(|other| {
            let is_adjacent = other.1 + 1 == offsets.start || other.0 == offsets.end;
            if is_adjacent {
                first = first.min(other.0);
                last = last.max(other.1);
            }
            !is_adjacent
        });
        self.discarded.push_back((first, last));
        self.discarded.drain(..self.discarded.len().saturating_sub(RANGES_MAX));
    }

    /// Notes what holds the window. A key's backlog holds it although its first record changes.
    pub(super) fn set_blockage(&mut self, now: Instant, blockage: Option<Blockage>) {
        self.blocked = blockage.map(|new| {
            let is_same = |old: &Blockage| {
                old.offset == new.offset || (old.same_key.is_some() && new.same_key.is_some())
            };
            (new, self.blocked.filter(|(old, _)| is_same(old)).map_or(now, |(_, since)| since))
        });
    }

    fn problems(&self, now: Instant) -> Vec<Problem> {
        let occasions = self.expiries.iter().filter(|time| now - **time < RECENT).count();
        let locks = (occasions >= OCCASIONS_MIN)
            .then(|| Problem::LocksExpire { worker: Arc::clone(&self.late_worker) });
        let window = self
            .blocked
            .filter(|(_, since)| now - *since >= BLOCKED_MIN)
            .map(|(blockage, _)| Problem::WindowFull(blockage));
        [locks, window].into_iter().flatten().collect()
    }
}
