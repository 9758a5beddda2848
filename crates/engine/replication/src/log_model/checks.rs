//! Reads a replica as consumers do, from its disk and from the bucket, and compares the results with the list.

use std::collections::HashSet;

use model::batch::check_crc;
use model::{
    BATCH_HEADER_LEN, BatchHeader, Batches, EndTxnMarker, LeaderEpoch, Offset, Records, TransactionMarker,
};
use storage::fs::read_exact_at;
use storage::log::SegmentToCopy;
use storage::{AbortedTxn, Log, LogConfig, ManagedLog};

use super::list::{Batch, List, Record};
use super::script::Role;

/// The segments in remote storage, with their bytes. Those of different leaders may overlap.
#[derive(Default)]
pub(super) struct Bucket(Vec<(SegmentToCopy, Vec<u8>)>);

impl Bucket {
    pub(super) fn add(&mut self, segment: SegmentToCopy) {
        let mut bytes = vec![0; usize::try_from(segment.size_bytes).unwrap()];
        read_exact_at(&*segment.file, &mut bytes, 0).unwrap();
        self.0.push((segment, bytes));
    }

    pub(super) fn end(&self) -> Offset {
        self.0.last().map_or(Offset(0), |(segment, _)| segment.end_offset)
    }

    fn find(&self, offset: Offset) -> &(SegmentToCopy, Vec<u8>) {
        let found = self.0.iter().rfind(|(it, _)| (it.base_offset..it.end_offset).contains(&offset));
        found.unwrap_or_else(|| panic!("offset {offset} is neither on the disk nor in the bucket"))
    }

    pub(super) fn holding(&self, offset: Offset) -> &SegmentToCopy {
        &self.find(offset).0
    }
}

/// What the run has allowed to be removed so far.
pub(super) struct Rules {
    pub(super) deleted_below: i64,
    pub(super) has_compacted: bool,
    /// The lowest `delete.retention.ms` of any compaction.
    tombstone_age_min: i64,
}

impl Rules {
    pub(super) const NOTHING: Self =
        Self { deleted_below: 0, has_compacted: false, tombstone_age_min: i64::MAX };

    pub(super) fn note_compaction(&mut self, config: &LogConfig) {
        if config.cleanup_policy.compact {
            self.has_compacted = true;
            self.tombstone_age_min = self.tombstone_age_min.min(config.delete_retention_ms);
        }
    }
}

/// One replica, with the truth to compare it to.
pub(super) struct View<'a> {
    pub(super) role: Role,
    pub(super) log: &'a ManagedLog,
    /// The replica has yet to truncate its log here.
    pub(super) diverges_at: Option<i64>,
    pub(super) list: &'a List,
    pub(super) bucket: &'a Bucket,
    pub(super) rules: &'a Rules,
    pub(super) now: i64,
}

impl View<'_> {
    /// Returns the records that the replica shares with the list.
    pub(super) fn records(&self) -> Vec<Record> {
        let log = self.log.lock().unwrap();
        self.read(&log, self.start(&log), self.end(&log), false, usize::MAX)
    }

    pub(super) fn check(&self) {
        let records = self.records();
        let log = &mut *self.log.lock().unwrap();
        log.check();
        log.producer_state().check_invariants();
        self.check_records(log, &records);
        self.check_epochs(log, &records);
        self.check_lookups(log, &records);
        let stable = self.check_last_stable_offset(log, &records);
        self.check_committed(log, &records, stable);
    }

    /// The leader uploads no deleted records, although a follower may not know of the deletion yet.
    fn start(&self, log: &Log) -> Offset {
        log.earliest_offset().max(log.log_start_offset().min(Offset(self.rules.deleted_below)))
    }

    fn end(&self, log: &Log) -> Offset {
        log.log_end_offset().min(Offset(self.diverges_at.unwrap_or(i64::MAX)))
    }

    fn check_records(&self, log: &Log, found: &[Record]) {
        let role = self.role;
        let (start, end) = (self.start(log).0, self.end(log).0);
        assert!(start <= self.rules.deleted_below, "{role:?} starts at {start}");
        assert!(found.is_sorted_by(|a, b| a.offset < b.offset), "{role:?} has records out of order");
        let mut found = found.iter().peekable();
        let mut keys = HashSet::new();
        for (batch, record) in self.list.records().filter(|(_, it)| (start..end).contains(&it.offset)) {
            if let Some(found) = found.next_if(|it| it.offset == record.offset) {
                assert_eq!(found, record, "{role:?}");
                keys.extend((!batch.is_aborted() && !record.is_tombstone).then_some(record.key));
                continue;
            }
            assert!(self.rules.has_compacted && batch.is_decided, "{role:?} lacks {record:?}");
            if batch.is_aborted() || self.is_superseded(record) {
                continue;
            }
            let has_expired = self.now - batch.appended_at >= self.rules.tombstone_age_min;
            assert!(
                record.is_tombstone && has_expired,
                "{role:?} lacks the newest record of a key: {record:?}"
            );
            assert!(!keys.contains(&record.key), "{role:?} lacks {record:?}, but has an earlier value");
        }
        assert_eq!(found.next(), None, "{role:?} has a record that is not in the list");
    }

    fn is_superseded(&self, record: &Record) -> bool {
        let counts = |batch: &Batch| !batch.is_aborted() && batch.is_decided;
        self.list
            .records()
            .any(|(batch, it)| it.key == record.key && it.offset > record.offset && counts(batch))
    }

    fn check_epochs(&self, log: &Log, found: &[Record]) {
        // A moved log takes the original's epochs. If those were rebuilt after a compaction, the copy may have older records.
        let first_known =
            log.epochs().entries().first().filter(|_| self.rules.has_compacted).map(|it| it.start_offset);
        let start = log.log_start_offset().max(first_known.unwrap_or_default());
        for record in found.iter().filter(|it| it.offset >= start.0) {
            let epoch = LeaderEpoch(self.list.holding(record.offset).leader_epoch);
            assert_eq!(
                log.epoch_for_offset(Offset(record.offset)),
                Some(epoch),
                "{:?}: the epoch of {record:?}",
                self.role
            );
        }
    }

    fn check_lookups(&self, log: &mut Log, found: &[Record]) {
        let (start, end) = (log.log_start_offset().0, self.end(log));
        let local = || found.iter().filter(|it| it.offset >= start);
        let times: HashSet<i64> = local().map(|it| it.timestamp).filter(|time| *time >= 0).collect();
        for time in times {
            let first = local().find(|it| it.timestamp >= time).map(|it| it.offset);
            let answer = log.offset_for_timestamp(time, end).unwrap().map(|it| it.offset.0);
            // A marker is a record too.
            let is_marker =
                |offset: i64| self.list.holding(offset).records.is_empty() && Some(offset) < first;
            assert!(
                answer == first || answer.is_some_and(is_marker),
                "{:?}: time {time} is at {answer:?}, not {first:?}",
                self.role
            );
        }
    }

    fn check_last_stable_offset(&self, log: &mut Log, found: &[Record]) -> Offset {
        let committed = self.log.high_watermark().min(self.end(log));
        let stable = log.first_unstable_offset(committed).map_or(committed, |first| first.min(committed));
        if self.diverges_at.is_some() {
            return stable;
        }
        let end = log.log_end_offset().0;
        let open = found.iter().find(|it| self.list.is_open_at(self.list.holding(it.offset), end));
        assert!(
            open.is_none_or(|it| it.offset >= stable.0),
            "{:?} is stable up to {stable}, although {open:?} is open",
            self.role
        );
        let unstable = self.list.batches.iter().find(|batch| self.list.is_open_at(batch, committed.0));
        let lowest = unstable.map_or(committed.0, |batch| batch.base.min(committed.0));
        assert!(stable.0 >= lowest, "{:?} is stable only up to {stable}, not {lowest}", self.role);
        stable
    }

    /// Reads the whole log in large responses, and its second half batch by batch.
    fn check_committed(&self, log: &Log, found: &[Record], stable: Offset) {
        let start = self.start(log);
        for (from, max_bytes) in [(start, usize::MAX), (Offset(start.0.midpoint(stable.0).max(start.0)), 1)] {
            let is_due = |it: &&Record| {
                let batch = self.list.holding(it.offset);
                it.offset >= from.0 && batch.end <= stable.0 && !batch.is_aborted()
            };
            let due: Vec<i64> = found.iter().filter(is_due).map(|it| it.offset).collect();
            let read: Vec<i64> =
                self.read(log, from, stable, true, max_bytes).iter().map(|it| it.offset).collect();
            assert_eq!(read, due, "{:?}: read_committed from {from} to {stable}", self.role);
        }
    }

    fn read(
        &self,
        log: &Log,
        start: Offset,
        end: Offset,
        is_committed: bool,
        max_bytes: usize,
    ) -> Vec<Record> {
        let (mut from, mut records) = (start, Vec::new());
        while from < end {
            let bytes = self.fetch(log, from, end, max_bytes);
            let all = Batches::new(&bytes).map(Result::unwrap);
            let batches: Vec<_> =
                all.filter(|(it, _)| it.next_offset() > from && it.next_offset() <= end).collect();
            let Some(to) = batches.last().map(|(last, _)| last.next_offset()) else { break };
            let aborted = if is_committed { self.aborted(log, from, to) } else { Vec::new() };
            consume(&batches, aborted, &mut records);
            from = to;
        }
        records.retain(|record| record.offset >= start.0);
        records
    }

    fn fetch(&self, log: &Log, from: Offset, end: Offset, max_bytes: usize) -> Vec<u8> {
        if log.is_in_remote_storage(from) {
            return self.bucket.find(from).1.clone();
        }
        let mut bytes = Vec::new();
        let read =
            log.read(from, end, max_bytes, true).unwrap_or_else(|error| panic!("{:?}: {error}", self.role));
        read.slice.iter().for_each(|slice| slice.read_to(&mut bytes).unwrap());
        bytes
    }

    fn aborted(&self, log: &Log, from: Offset, to: Offset) -> Vec<AbortedTxn> {
        let mut aborted =
            log.aborted_transactions(from, to).unwrap_or_else(|error| panic!("{:?}: {error}", self.role));
        if log.is_in_remote_storage(from) {
            let remote = self.bucket.0.iter().flat_map(|(segment, _)| &segment.aborted);
            aborted.extend(remote.filter(|it| it.last_offset >= from && it.first_offset < to));
            aborted.sort_by_key(|it| it.first_offset);
        }
        aborted
    }
}

/// Takes the records of one response, and skips those of `aborted` transactions as a consumer does.
fn consume(batches: &[(BatchHeader, &[u8])], aborted: Vec<AbortedTxn>, records: &mut Vec<Record>) {
    let mut pending = aborted.into_iter().peekable();
    let mut aborting = HashSet::new();
    for (header, bytes) in batches {
        check_crc(bytes).unwrap();
        while let Some(next) = pending.next_if(|next| next.first_offset <= header.last_offset()) {
            aborting.insert(next.producer_id);
        }
        if header.attributes.is_control() {
            let marker = EndTxnMarker::of_batch(header, bytes).ok().flatten();
            if marker.is_some_and(|it| it.marker == TransactionMarker::Abort) {
                aborting.remove(&header.producer_id);
            }
        } else if !(header.attributes.is_transactional() && aborting.contains(&header.producer_id)) {
            records.extend(Records::new(&bytes[BATCH_HEADER_LEN..], header.records_count).map(|record| {
                let record = record.unwrap();
                Record {
                    offset: header.base_offset.0 + i64::from(record.offset_delta),
                    key: record.key.unwrap()[0],
                    is_tombstone: record.value.is_none(),
                    timestamp: header.base_timestamp + record.timestamp_delta,
                }
            }));
        }
    }
}
