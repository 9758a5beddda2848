//! Reads a replica as consumers do, from its disk and from the bucket, and compares the results with the list.

use std::collections::HashSet;
use std::ops::Range;

use model::batch::check_crc;
use model::{
    BATCH_HEADER_LEN, BatchHeader, Batches, EndTxnMarker, LeaderEpoch, Millis, Offset, Records,
    TransactionMarker, decompress,
};
use storage::fs::read_exact_at;
use storage::fs::serving::while_serving;
use storage::log::SegmentToCopy;
use storage::producer_state::ProducerState;
use storage::scrub::check_read;
use storage::{AbortedTxn, LogConfig, ManagedLog, StorageError};

use super::list::{Batch, List, Record};
use super::script::Role;

type Checked<T = ()> = Result<T, StorageError>;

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

    /// Returns the producer state at `offset`, which may lie within a segment.
    pub(super) fn producers_at(&self, offset: Offset, now: Millis) -> ProducerState {
        let around = self.0.iter().rfind(|(it, _)| it.base_offset < offset && offset < it.end_offset);
        let from = around.map_or(offset, |(it, _)| it.base_offset);
        let before = self.0.iter().rfind(|(it, _)| it.end_offset == from);
        let mut producers =
            before.map_or_default(|(it, _)| ProducerState::decode(&it.producer_snapshot).unwrap());
        if let Some((_, batches)) = around {
            producers.replay_batches(batches, offset, now, LogConfig::default().producer_id_expiration_ms);
        }
        producers
    }

    /// Returns the batches from the one that holds `offset` to the end of its segment.
    pub(super) fn read(&self, offset: Offset) -> Vec<u8> {
        let batches = Batches::new(&self.find(offset).1).map(Result::unwrap);
        batches.filter(|(header, _)| header.next_offset() > offset).flat_map(|it| it.1).copied().collect()
    }
}

/// What the run has allowed to be removed so far.
pub(super) struct Rules {
    pub(super) deleted_below: i64,
    pub(super) compactions: u32,
    pub(super) has_unclean_election: bool,
    /// The lowest `delete.retention.ms` of any compaction.
    tombstone_age_min: i64,
}

impl Rules {
    pub(super) const NOTHING: Self =
        Self { deleted_below: 0, compactions: 0, has_unclean_election: false, tombstone_age_min: i64::MAX };

    pub(super) fn has_compacted(&self) -> bool {
        self.compactions > 0
    }

    pub(super) fn note_compaction(&mut self, config: &LogConfig) {
        if config.cleanup_policy.compact {
            self.compactions += 1;
            self.tombstone_age_min = self.tombstone_age_min.min(config.delete_retention_ms);
        }
    }

    /// New records will take the offsets from `end` on.
    pub(super) fn note_unclean_election(&mut self, end: i64) {
        self.has_unclean_election = true;
        self.deleted_below = self.deleted_below.min(end);
    }
}

/// One replica, with the truth to compare it to.
pub(super) struct View<'a> {
    pub(super) role: Role,
    pub(super) log: &'a ManagedLog,
    /// The replica has yet to truncate its log here.
    pub(super) diverges_at: Option<i64>,
    /// It may fail any request.
    pub(super) is_harmed: bool,
    pub(super) list: &'a List,
    pub(super) bucket: &'a Bucket,
    pub(super) rules: &'a Rules,
    pub(super) now: i64,
    /// Decides the bounds of some reads.
    pub(super) dice: u64,
}

impl View<'_> {
    /// Returns the records that the replica shares with the list.
    pub(super) fn records(&self) -> Checked<Vec<Record>> {
        self.read(self.start()..self.end(), false, usize::MAX)
    }

    pub(super) fn check(&self) {
        if let Err(error) = self.try_check() {
            assert!(self.is_harmed, "{:?}: {error}", self.role);
            self.log.check_disk(&error);
        }
    }

    /// Panics at a wrong answer, and returns the first refusal.
    pub(super) fn try_check(&self) -> Checked {
        let log = self.log.lock().unwrap();
        log.check();
        if !self.is_harmed {
            log.check_deeply();
        }
        drop(log);
        let records = self.records()?;
        self.check_records(&records);
        self.check_epochs(&records);
        self.check_lookups(&records)?;
        self.check_bounded_read()?;
        let stable = self.check_last_stable_offset(&records)?;
        self.check_committed(&records, stable)
    }

    /// The leader uploads no deleted records, although a follower may not know of the deletion yet.
    fn start(&self) -> Offset {
        let log = self.log.lock().unwrap();
        log.earliest_offset().max(log.log_start_offset().min(Offset(self.rules.deleted_below)))
    }

    fn end(&self) -> Offset {
        self.log.lock().unwrap().log_end_offset().min(Offset(self.diverges_at.unwrap_or(i64::MAX)))
    }

    /// Returns one of the local offsets, or the end.
    fn any_offset(&self, salt: u64) -> Offset {
        let end = self.end().0;
        let start = self.log.lock().unwrap().log_start_offset().0.min(end);
        Offset(start + (self.dice * salt % (end.abs_diff(start) + 1)) as i64)
    }

    fn check_records(&self, found: &[Record]) {
        let role = self.role;
        let start = self.start().0;
        let end = self.end().0;
        assert!(start.min(end) <= self.rules.deleted_below, "{role:?} starts at {start}");
        assert!(found.is_sorted_by(|a, b| a.offset < b.offset), "{role:?} has records out of order");
        let mut found = found.iter().peekable();
        let mut keys = HashSet::new();
        for (batch, record) in self.list.records().filter(|(_, it)| (start..end).contains(&it.offset)) {
            if let Some(found) = found.next_if(|it| it.offset == record.offset) {
                assert_eq!(found, record, "{role:?}");
                keys.extend((!batch.is_aborted() && !record.is_tombstone()).then_some(record.key));
                continue;
            }
            // A log that has deleted a record does not miss it, even if a crash has undone the deletion.
            if self.is_harmed && record.offset < self.rules.deleted_below {
                continue;
            }
            assert!(self.rules.has_compacted() && batch.is_decided, "{role:?} lacks {record:?}");
            if batch.is_aborted() || self.is_superseded(record) {
                continue;
            }
            let has_expired = self.now - batch.appended_at >= self.rules.tombstone_age_min;
            assert!(
                record.is_tombstone() && has_expired,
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

    fn check_epochs(&self, found: &[Record]) {
        let log = self.log.lock().unwrap();
        let start = log.log_start_offset();
        let mut previous: Option<(LeaderEpoch, i64)> = None;
        for record in found.iter().filter(|it| it.offset >= start.0) {
            let epoch = LeaderEpoch(self.list.holding(record.offset).leader_epoch);
            let answer = log.epoch_for_offset(Offset(record.offset));
            assert_eq!(answer, Some(epoch), "{:?}: the epoch of {record:?}", self.role);
            if let Some((earlier, last)) = previous.replace((epoch, record.offset)).filter(|it| it.0 < epoch)
            {
                let (answer, end) = log.end_offset_for_epoch(earlier);
                let is_right = answer == earlier && last < end.0 && end.0 <= record.offset;
                assert!(is_right, "{:?}: epoch {earlier} ends as {answer} at {end}", self.role);
            }
        }
    }

    fn check_lookups(&self, found: &[Record]) -> Checked {
        let bound = if self.dice.is_multiple_of(4) { self.any_offset(7) } else { self.end() };
        let log = &mut *self.log.lock().unwrap();
        let start = log.log_start_offset().0;
        let local = || found.iter().filter(|it| (start..bound.0).contains(&it.offset));
        let times: HashSet<i64> = found.iter().map(|it| it.timestamp).filter(|time| *time >= 0).collect();
        for time in times {
            let first = local().find(|it| it.timestamp >= time).map(|it| (it.offset, it.timestamp));
            let answer = while_serving(|| log.offset_for_timestamp(time, bound))?;
            let answer = answer.map(|it| (it.offset.0, it.timestamp));
            // A marker is a record too.
            let is_earlier_marker = |(offset, timestamp): (i64, i64)| {
                let is_marker = self.list.holding(offset).records.is_empty();
                is_marker && timestamp >= time && offset < first.map_or(bound.0, |it| it.0)
            };
            assert!(
                answer == first || answer.is_some_and(is_earlier_marker),
                "{:?}: time {time} is at {answer:?}, not {first:?}",
                self.role
            );
        }
        Ok(())
    }

    /// A read has whole batches within its bounds, and is empty only if the first one is not.
    fn check_bounded_read(&self) -> Checked {
        let offsets = self.any_offset(31)..self.any_offset(17);
        let max_bytes = (self.dice * 37 % 500) as usize;
        let min_one_batch = self.dice.is_multiple_of(2);
        let log = self.log.lock().unwrap();
        let end = log.log_end_offset();
        let outside = log.read(Offset(end.0 + 1), Offset(end.0 + 1), 100, true);
        assert!(matches!(outside, Err(StorageError::OffsetOutOfRange { .. })));
        if self.is_harmed || offsets.start < log.log_start_offset() {
            return Ok(());
        }
        let read = while_serving(|| log.read(offsets.start, offsets.end, max_bytes, min_one_batch))?;
        drop(log);
        let mut bytes = Vec::new();
        read.slice.iter().for_each(|slice| slice.read_to(&mut bytes).unwrap());
        let whole = read_local(self.log, offsets.start..end, usize::MAX, false)?;
        let first = BatchHeader::parse(&whole).ok().filter(|it| it.next_offset() <= offsets.end);
        let first_len = first.filter(|_| !offsets.is_empty()).map(|it| it.size());
        let fits = first_len.is_some_and(|len| min_one_batch || len <= max_bytes);
        let mut batches = Batches::new(&bytes);
        let next = batches.by_ref().last().map_or(offsets.start, |last| last.unwrap().0.next_offset());
        let is_right = whole.starts_with(&bytes)
            && batches.rest().is_empty()
            && bytes.is_empty() != fits
            && (bytes.len() <= max_bytes || Some(bytes.len()) == first_len)
            && next <= offsets.end.max(offsets.start)
            && (read.next_offset == next || self.rules.has_compacted() && read.next_offset > next);
        assert!(
            is_right,
            "{:?}: {} of {max_bytes} bytes in {offsets:?}, up to {next}",
            self.role,
            bytes.len()
        );
        Ok(())
    }

    fn check_last_stable_offset(&self, found: &[Record]) -> Checked<Offset> {
        let committed = self.log.high_watermark().min(self.end());
        let mut log = self.log.lock().unwrap();
        let stable = log.first_unstable_offset(committed).map_or(committed, |first| first.min(committed));
        if self.diverges_at.is_some() {
            return Ok(stable);
        }
        // With an unknown outcome, a consumer gets an error and not this offset.
        log.aborted_transactions(log.log_start_offset(), committed)?;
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
        Ok(stable)
    }

    /// Reads the whole log in large responses, and its second half batch by batch.
    fn check_committed(&self, found: &[Record], stable: Offset) -> Checked {
        let start = self.start();
        // A follower that has yet to truncate can have the marker of another history, or none.
        let is_decided = |it: &Batch| self.diverges_at.is_none() || !self.list.is_open_at(it, self.end().0);
        let undecided = self.list.batches.iter().find(|it| it.end > start.0 && !is_decided(it));
        let stable = undecided.map_or(stable, |it| stable.min(Offset(it.base)));
        for (from, max_bytes) in [(start, usize::MAX), (Offset(start.0.midpoint(stable.0).max(start.0)), 1)] {
            let is_due = |it: &&Record| {
                let batch = self.list.holding(it.offset);
                it.offset >= from.0 && batch.end <= stable.0 && !batch.is_aborted()
            };
            let due: Vec<i64> = found.iter().filter(is_due).map(|it| it.offset).collect();
            let read: Vec<i64> =
                self.read(from..stable, true, max_bytes)?.iter().map(|it| it.offset).collect();
            assert_eq!(read, due, "{:?}: read_committed from {from} to {stable}", self.role);
        }
        Ok(())
    }

    fn read(&self, offsets: Range<Offset>, is_committed: bool, max_bytes: usize) -> Checked<Vec<Record>> {
        let mut from = offsets.start;
        let mut records = Vec::new();
        while from < offsets.end {
            let is_remote = self.log.lock().unwrap().is_in_remote_storage(from);
            let bytes = match is_remote {
                true => self.bucket.read(from),
                false => read_local(self.log, from..offsets.end, max_bytes, self.is_harmed)?,
            };
            let all = Batches::new(&bytes).map(Result::unwrap);
            let batches: Vec<_> = all.filter(|(it, _)| it.next_offset() <= offsets.end).collect();
            let Some(to) = batches.last().map(|(last, _)| last.next_offset()) else { break };
            let aborted = if is_committed { self.aborted(from..to, is_remote)? } else { Vec::new() };
            consume(&batches, aborted, &mut records);
            from = to;
        }
        records.retain(|record| record.offset >= offsets.start.0);
        Ok(records)
    }

    fn aborted(&self, offsets: Range<Offset>, is_remote: bool) -> Checked<Vec<AbortedTxn>> {
        let mut aborted = self.log.lock().unwrap().aborted_transactions(offsets.start, offsets.end)?;
        if is_remote {
            let remote = self.bucket.0.iter().flat_map(|(segment, _)| &segment.aborted);
            aborted
                .extend(remote.filter(|it| it.last_offset >= offsets.start && it.first_offset < offsets.end));
            aborted.sort_by_key(|it| it.first_offset);
        }
        Ok(aborted)
    }
}

/// Reads at least one batch. A broker `verifies` records that may have been damaged before it sends them.
pub(super) fn read_local(
    log: &ManagedLog,
    offsets: Range<Offset>,
    max_bytes: usize,
    verifies: bool,
) -> Checked<Vec<u8>> {
    let read = log.lock().unwrap().read(offsets.start, offsets.end, max_bytes, true)?;
    let mut bytes = Vec::new();
    let Some((slice, extent)) = read.slice.zip(read.extent) else { return Ok(bytes) };
    if verifies {
        check_read(log, &slice, &extent)?;
    }
    slice.read_to(&mut bytes).unwrap();
    Ok(bytes)
}

/// Takes the records of one response, and skips those of `aborted` transactions as a consumer does.
fn consume(batches: &[(BatchHeader, &[u8])], aborted: Vec<AbortedTxn>, records: &mut Vec<Record>) {
    assert!(aborted.is_sorted_by_key(|it| it.first_offset), "{aborted:?}");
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
            records.extend(decode(header, bytes));
        }
    }
}

fn decode(header: &BatchHeader, batch: &[u8]) -> Vec<Record> {
    let mut plain = Vec::new();
    if header.records_count > 0 {
        let codec = header.attributes.compression().unwrap();
        decompress(codec, &batch[BATCH_HEADER_LEN..], 1 << 20, &mut plain).unwrap();
    }
    let decoded = Records::new(&plain, header.records_count).map(|stored| {
        let stored = stored.unwrap();
        let record = Record {
            offset: header.base_offset.0 + i64::from(stored.offset_delta),
            key: stored.key.unwrap()[0],
            payload: stored.value.map(|value| value[0]),
            timestamp: header.base_timestamp + stored.timestamp_delta,
        };
        assert_eq!((stored.value, stored.headers.len()), (record.value().as_deref(), record.headers()));
        record
    });
    let records: Vec<Record> = decoded.collect();
    let max_timestamp = records.iter().map(|it| it.timestamp).max();
    assert!(max_timestamp.is_none_or(|max| max == header.max_timestamp), "the timestamp of {header:?}");
    records
}
