//! The checker for a topic's records. It knows only what clients sent, were told, and read. It does no I/O.
//!
//! Every record has a unique id. Ids increase in the order in which records are first sent.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use model::{BATCH_HEADER_LEN, BrokerId};

use crate::clocks;

/// An upper limit on the bytes that a record adds to a log besides its value, if it is alone in its batch.
const OVERHEAD_LEN: usize = BATCH_HEADER_LEN + 40;
/// The longest value of a record.
pub(crate) const VALUE_LEN_MAX: usize = 1_500;

/// The ways in which a topic's records may disappear, besides DeleteRecords.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Policy {
    KeepAll,
    /// With this `retention.bytes`.
    RetentionBytes(usize),
    /// With this `retention.ms`.
    RetentionMs(i64),
    Compaction,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Sent {
    pub(crate) key: u64,
    /// `None` for a tombstone.
    pub(crate) value_len: Option<usize>,
    pub(crate) timestamp: i64,
    /// The transaction that has it.
    pub(crate) transaction: Option<u64>,
}

impl Sent {
    pub(crate) fn is_tombstone(self) -> bool {
        self.value_len.is_none()
    }

    fn len_max(self) -> usize {
        OVERHEAD_LEN + self.value_len.unwrap_or(0)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// The producer has not asked to commit, and may never do so.
    Uncommitted,
    Unknown,
    Committed,
}

/// One partition of a `read_committed` fetch response.
#[derive(Clone, Debug)]
pub(crate) struct Fetched {
    pub(crate) source: BrokerId,
    pub(crate) offsets: Range<i64>,
    pub(crate) records: Vec<Seen>,
    /// The end of the last batch of each leader epoch.
    pub(crate) epoch_ends: BTreeMap<i32, i64>,
    pub(crate) log_start_offset: i64,
    pub(crate) last_stable_offset: i64,
    pub(crate) high_watermark: i64,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Seen {
    pub(crate) offset: i64,
    pub(crate) id: u64,
    /// Whether a consumer gets it, rather than skipping it as aborted.
    pub(crate) is_visible: bool,
}

pub(crate) struct Ledger {
    pub(crate) topic: &'static str,
    pub(crate) partitions: i32,
    pub(crate) policy: Policy,
    /// One segment can hold all records, so that retention by size removes none.
    pub(crate) has_large_segments: Cell<bool>,
    /// Even the active segment is compacted in the end.
    pub(crate) has_compaction_deadline: Cell<bool>,
    /// The number of consecutive ids that have the same key, unless the topic is compacted.
    pub(crate) records_per_key: Cell<u64>,
    logs: Vec<RefCell<Log>>,
    transactions: RefCell<BTreeMap<u64, Outcome>>,
}

#[derive(Default)]
struct Log {
    sent: BTreeMap<u64, Sent>,
    /// The records of each key. One producer writes them, so their ids have the order of the log.
    versions: BTreeMap<u64, BTreeSet<u64>>,
    /// The records that were acknowledged or read, by offset and by id. A record that is stored twice has its later offset.
    ids: BTreeMap<i64, u64>,
    offsets: BTreeMap<u64, i64>,
    /// The offsets of second copies, which are out of order.
    repeated: BTreeSet<i64>,
    /// The records that were unacknowledged when a copy of a disk kept batches after a torn write. They may be in the hole.
    torn: BTreeSet<u64>,
    /// The largest offset that any DeleteRecords has named.
    deletable_before: i64,
    /// Each acknowledged DeleteRecords, by the first id that was sent after it.
    deletions: BTreeMap<u64, i64>,
}

impl Log {
    fn may_be_torn(&self, id: u64) -> bool {
        self.torn.contains(&id) && !self.offsets.contains_key(&id)
    }

    /// Returns the most bytes that a replica can have from `start` on, including those that are not committed.
    fn len_max_from(&self, start: i64) -> usize {
        let (known, end) =
            (self.ids.range(start..), self.ids.last_key_value().map_or(0, |(offset, _)| offset + 1));
        let unknown_offsets = (end - start).max(0) as usize - known.clone().count();
        let unplaced = self.sent.keys().filter(|id| !self.offsets.contains_key(id));
        let records = known.map(|(_, id)| id).chain(unplaced).map(|id| self.sent[id].len_max());
        records.sum::<usize>() + unknown_offsets * (OVERHEAD_LEN + VALUE_LEN_MAX)
    }
}

impl Ledger {
    pub(crate) fn new(topic: &'static str, partitions: i32, policy: Policy) -> Self {
        let logs = (0..partitions).map(|_| RefCell::default()).collect();
        let (has_large_segments, has_compaction_deadline) = Default::default();
        Self {
            topic,
            partitions,
            policy,
            has_large_segments,
            has_compaction_deadline,
            records_per_key: Cell::new(1),
            logs,
            transactions: RefCell::default(),
        }
    }

    fn log(&self, partition: i32) -> std::cell::RefMut<'_, Log> {
        self.logs[partition as usize].borrow_mut()
    }

    pub(crate) fn send(&self, partition: i32, id: u64, sent: Sent) {
        let mut log = self.log(partition);
        log.sent.insert(id, sent);
        log.versions.entry(sent.key).or_default().insert(id);
    }

    pub(crate) fn sent(&self, partition: i32, id: u64) -> Sent {
        self.log(partition).sent[&id]
    }

    /// Records where a producer was told, or a consumer saw, that a record is.
    pub(crate) fn place(&self, partition: i32, offset: i64, id: u64) {
        let (name, mut log) = (format!("{}-{partition}", self.topic), self.log(partition));
        let sent =
            *log.sent.get(&id).unwrap_or_else(|| panic!("{name} has record {id}, which was not sent there"));
        let other = *log.ids.entry(offset).or_insert(id);
        assert!(other == id, "offset {offset} of {name} had record {other}, and has record {id}");
        let known = *log.offsets.entry(id).or_insert(offset);
        log.offsets.insert(id, known.max(offset));
        log.repeated.extend((known != offset).then_some(known.max(offset)));
        // A leader that never had a batch cannot recognize its retry, and stores it after the batches that followed it.
        let may_be_gone = |offset| self.may_start_at(&log, offset + 1);
        assert!(
            known == offset || may_be_gone(known.min(offset)),
            "record {id} of {name} is at offsets {known} and {offset}"
        );
        let is_first = |(offset, _): &(&i64, &u64)| !log.repeated.contains(offset);
        let (before, after) =
            (log.ids.range(..offset).rfind(is_first), log.ids.range(offset + 1..).find(is_first));
        let is_ordered = before.is_none_or(|(earlier, other)| *other < id || may_be_gone(*earlier))
            && after.is_none_or(|(_, other)| id < *other || may_be_gone(offset));
        assert!(
            is_ordered || sent.transaction.is_some() || log.repeated.contains(&offset),
            "{name} has record {id} at offset {offset}, between {before:?} and {after:?}"
        );
    }

    /// Returns whether DeleteRecords or retention may have removed all offsets before `start`, on any replica.
    fn may_start_at(&self, log: &Log, start: i64) -> bool {
        start <= log.deletable_before
            || match self.policy {
                Policy::KeepAll | Policy::Compaction => false,
                Policy::RetentionBytes(bytes) => log.len_max_from(start) >= bytes,
                Policy::RetentionMs(ms) => {
                    let (expired, removed) =
                        (clocks::latest_ms() - ms, log.ids.range(log.deletable_before..start));
                    removed.rev().all(|(_, id)| log.sent[id].timestamp <= expired)
                }
            }
    }

    /// Returns whether a record may have been stored and removed, though its producer has yet to learn its offset.
    pub(crate) fn may_be_removed(&self, partition: i32, id: u64) -> bool {
        let log = self.log(partition);
        let lowest_offset =
            log.ids.iter().take_while(|(_, other)| **other < id).last().map_or(0, |(offset, _)| offset + 1);
        self.may_start_at(&log, lowest_offset + 1) || self.may_be_cleaned(&log, id) || log.may_be_torn(id)
    }

    /// Returns whether the start of the partition may have been deleted.
    pub(crate) fn may_shrink(&self, partition: i32) -> bool {
        !matches!(self.policy, Policy::KeepAll | Policy::Compaction)
            || self.log(partition).deletable_before > 0
    }

    /// Returns the number of offsets that DeleteRecords may have deleted, in all partitions.
    pub(crate) fn deletable_offsets(&self) -> i64 {
        (0..self.partitions).map(|partition| self.log(partition).deletable_before).sum()
    }

    /// Returns whether a DeleteRecords request has covered this offset, whatever its result.
    pub(crate) fn is_deletable(&self, partition: i32, offset: i64) -> bool {
        offset < self.log(partition).deletable_before
    }

    /// Returns the offset after the last record that is known.
    pub(crate) fn end(&self, partition: i32) -> i64 {
        self.log(partition).ids.last_key_value().map_or(0, |(offset, _)| offset + 1)
    }

    pub(crate) fn ends(&self) -> i64 {
        (0..self.partitions).map(|partition| self.end(partition)).sum()
    }

    pub(crate) fn placed_ids(&self) -> BTreeSet<u64> {
        self.logs.iter().flat_map(|log| log.borrow().offsets.keys().copied().collect::<Vec<_>>()).collect()
    }

    pub(crate) fn begin_deletion(&self, partition: i32, before: i64) {
        let mut log = self.log(partition);
        log.deletable_before = log.deletable_before.max(before);
    }

    /// `next_id` is below the ids of all records that are yet to be sent, and above the others.
    pub(crate) fn complete_deletion(&self, partition: i32, before: i64, next_id: u64) {
        let mut log = self.log(partition);
        let before = log.deletions.values().copied().fold(before, i64::max);
        log.deletions.insert(next_id, before);
    }

    /// An unclean election prefers the longest log, so it keeps only the deletions that a record has followed.
    pub(crate) fn expect_unclean_election(&self) {
        for mut log in self.logs.iter().map(RefCell::borrow_mut) {
            let newest = log.offsets.last_key_value().map_or(0, |(id, _)| *id);
            log.deletions.retain(|next_id, _| *next_id < newest);
        }
    }

    /// A copy that keeps a batch after a torn write refuses the retries of those in between. No transaction may commit without them.
    pub(crate) fn expect_torn_write(&self, partition: i32) {
        let log = &mut *self.log(partition);
        let unplaced = log.sent.iter().filter(|(id, _)| !log.offsets.contains_key(id));
        log.torn.extend(unplaced.filter(|(_, sent)| sent.transaction.is_none()).map(|(id, _)| id));
    }

    /// Returns the records of all committed transactions.
    pub(crate) fn committed_ids(&self) -> Vec<u64> {
        let is_committed =
            |sent: &Sent| sent.transaction.is_some() && self.outcome_of(*sent) == Outcome::Committed;
        let sent = self.logs.iter().flat_map(|log| log.borrow().sent.clone());
        sent.filter(|(_, sent)| is_committed(sent)).map(|(id, _)| id).collect()
    }

    pub(crate) fn set_outcome(&self, transaction: u64, outcome: Outcome) {
        self.transactions.borrow_mut().insert(transaction, outcome);
    }

    pub(crate) fn outcome(&self, transaction: u64) -> Outcome {
        self.transactions.borrow().get(&transaction).copied().unwrap_or(Outcome::Uncommitted)
    }

    /// Checks a response of any replica at any time. It may come from a broker that is cut off, and so be out of date.
    pub(crate) fn check_fetched(&self, partition: i32, fetched: &Fetched) {
        let name = format!("{}-{partition} on broker {}", self.topic, fetched.source);
        for seen in &fetched.records {
            self.place(partition, seen.offset, seen.id);
            self.check_visibility(partition, *seen, &name);
        }
        let log = self.log(partition);
        let present: BTreeSet<i64> = fetched.records.iter().map(|seen| seen.offset).collect();
        let keys: BTreeMap<u64, u64> = fetched
            .records
            .iter()
            .rev()
            .filter(|it| it.is_visible)
            .map(|it| (log.sent[&it.id].key, it.id))
            .collect();
        for (offset, id) in
            log.ids.range(fetched.offsets.clone()).filter(|(offset, _)| !present.contains(offset))
        {
            assert!(self.may_be_cleaned(&log, *id), "{name} has lost record {id} at offset {offset}");
            let sent @ Sent { key, .. } = log.sent[id];
            let value =
                keys.get(&key).filter(|_| sent.is_tombstone() && self.outcome_of(sent) == Outcome::Committed);
            assert!(
                value.is_none(),
                "{name} has record {value:?} for key {key}, which record {id} has replaced or deleted"
            );
        }
        let start = fetched.log_start_offset;
        assert!(self.may_start_at(&log, start), "{name} has lost the records before offset {start}");
    }

    /// The first read decides an unknown outcome, for all records of the transaction.
    pub(crate) fn check_visibility(&self, partition: i32, Seen { offset, id, is_visible }: Seen, name: &str) {
        let Some(transaction) = self.sent(partition, id).transaction else {
            return assert!(is_visible, "{name} hides record {id} at offset {offset}");
        };
        let shown = if is_visible { Outcome::Committed } else { Outcome::Uncommitted };
        let outcome = self.outcome(transaction);
        assert!(
            outcome == shown || outcome == Outcome::Unknown,
            "transaction {transaction} is {outcome:?}, but {shown:?} at offset {offset} of {name}"
        );
        self.set_outcome(transaction, shown);
    }

    /// Checks a leader's log start offset. A leader that has a record is not older than a deletion from before that record.
    pub(crate) fn check_deletions(&self, partition: i32, fetched: &Fetched) {
        let (log, start) = (self.log(partition), fetched.log_start_offset);
        let newest = fetched.records.last().map_or(0, |seen| seen.id);
        let deleted = log.deletions.range(..=newest).next_back().map_or(0, |(_, before)| *before);
        assert!(
            start >= deleted,
            "{}-{partition} starts at {start} again, after a deletion up to {deleted}",
            self.topic
        );
    }

    /// A record outside a transaction counts as committed.
    fn outcome_of(&self, sent: Sent) -> Outcome {
        sent.transaction.map_or(Outcome::Committed, |transaction| self.outcome(transaction))
    }

    fn may_be_cleaned(&self, log: &Log, id: u64) -> bool {
        let sent = log.sent[&id];
        let may_be_replaced = || {
            log.versions[&sent.key]
                .range(id + 1..)
                .any(|later| self.outcome_of(log.sent[later]) != Outcome::Uncommitted)
        };
        self.policy == Policy::Compaction
            && (sent.is_tombstone() || self.outcome_of(sent) != Outcome::Committed || may_be_replaced())
    }

    /// Checks all that a replica has, once everything has been acknowledged and replicated. Each part was checked when it was fetched.
    pub(crate) fn check_whole(&self, partition: i32, whole: &Fetched) {
        let name = format!("{}-{partition} on broker {}", self.topic, whole.source);
        let end = self.end(partition).max(whole.offsets.end);
        self.check_fetched(partition, &Fetched { offsets: whole.offsets.start..end, ..whole.clone() });
        let log = self.log(partition);
        let (start, deleted) = (whole.log_start_offset, log.deletions.values().copied().max().unwrap_or(0));
        assert!(start >= deleted, "{name} starts at {start} again, after a deletion up to {deleted}");
        let visible = whole.records.iter().filter(|seen| seen.is_visible);
        let last_of_keys: BTreeMap<u64, u64> =
            visible.map(|seen| (log.sent[&seen.id].key, seen.id)).collect();
        for (key, versions) in log.versions.iter().filter(|_| self.policy == Policy::Compaction) {
            // The replica would have shown a transaction that is still unknown, if it were committed.
            let committed = versions.iter().filter(|id| self.outcome_of(log.sent[id]) == Outcome::Committed);
            let latest = committed.clone().rfind(|id| !log.may_be_torn(**id));
            // A tombstone can be stored and removed before anyone has seen it.
            let may_be_deleted = committed.clone().next_back().is_some_and(|id| log.sent[id].is_tombstone());
            let found = last_of_keys.get(key);
            assert!(
                found == latest || found.is_none() && may_be_deleted,
                "{name} has record {found:?} for key {key}, which record {latest:?} has replaced or deleted"
            );
        }
    }
}

#[cfg(test)]
mod tests;
