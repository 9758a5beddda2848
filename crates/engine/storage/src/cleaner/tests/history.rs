//! A model of every record written to a log, used to check the records that a reader finds after compaction.

use std::collections::{BTreeMap, BTreeSet};

use model::batch::check_crc;
use model::{BATCH_HEADER_LEN, Batches, Millis, Offset, Records, TransactionMarker, decompress};

use crate::log::Log;

/// A record that was written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Written {
    pub(super) offset: i64,
    pub(super) key: u8,
    /// `None`: a tombstone.
    pub(super) value: Option<u32>,
    pub(super) timestamp: i64,
    pub(super) kind: Kind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Plain,
    /// Part of this producer's open transaction.
    Open(i64),
    /// Part of an ended transaction: the producer, the marker and the marker's offset.
    Ended(i64, TransactionMarker, i64),
}

impl Written {
    fn is_committed(&self) -> bool {
        matches!(self.kind, Kind::Plain | Kind::Ended(_, TransactionMarker::Commit, _))
    }

    fn found(&self) -> Found {
        (self.offset, self.key, self.value, self.timestamp)
    }
}

/// A record that was read.
pub(super) type Found = (i64, u8, Option<u32>, i64);

#[derive(Clone, Debug, Default)]
pub(super) struct History {
    written: Vec<Written>,
    /// For each run, its end offset and the time from which the tombstones that it saw first may be removed.
    cleaned: Vec<(i64, i64)>,
    /// A failed run may have compacted the records before this offset.
    tried_up_to: i64,
}

impl History {
    pub(super) fn push(&mut self, written: Written) {
        self.written.push(written);
    }

    pub(super) fn end_transaction(&mut self, producer: i64, marker: TransactionMarker, offset: Offset) {
        let open = self.written.iter_mut().filter(|record| record.kind == Kind::Open(producer));
        open.for_each(|record| record.kind = Kind::Ended(producer, marker, offset.0));
    }

    pub(super) fn note_cleaned(&mut self, end_offset: Offset, now: Millis, delete_retention_ms: i64) {
        self.cleaned.push((end_offset.0, now.0 + delete_retention_ms));
    }

    pub(super) fn note_failure(&mut self, up_to: Offset) {
        self.tried_up_to = self.tried_up_to.max(up_to.0);
    }

    /// Removes the records and markers from `offset` on. Transactions that lose their marker are open again.
    pub(super) fn truncate(&mut self, offset: Offset) {
        self.written.retain(|record| record.offset < offset.0);
        for record in &mut self.written {
            if let Kind::Ended(producer, _, marker) = record.kind
                && marker >= offset.0
            {
                record.kind = Kind::Open(producer);
            }
        }
        self.cleaned.iter_mut().for_each(|(end, _)| *end = (*end).min(offset.0));
    }

    fn clean_up_to(&self) -> i64 {
        self.cleaned.last().map_or(0, |(end, _)| *end)
    }

    /// Checks `found`, the records that a read-uncommitted reader got from `start` to `end`.
    pub(super) fn check_all(&self, found: &[Found], start: Offset, end: Offset) {
        let within = |record: &&Written| (start.0..end.0).contains(&record.offset);
        let written: BTreeMap<i64, Found> =
            self.written.iter().filter(within).map(|record| (record.offset, record.found())).collect();
        assert!(found.is_sorted_by(|a, b| a.0 < b.0), "out of order: {found:?}");
        for record in found {
            assert_eq!(written.get(&record.0), Some(record));
        }
        // If the checkpoint is lost, the next run starts over and may end earlier.
        let seen_up_to = self.cleaned.iter().map(|(end, _)| *end).max().unwrap_or(0).max(self.tried_up_to);
        let dirty = |record: &i64| *record >= seen_up_to;
        let there: BTreeSet<i64> = found.iter().map(|record| record.0).filter(dirty).collect();
        let gone: Vec<i64> = written.into_keys().filter(dirty).filter(|at| !there.contains(at)).collect();
        assert!(gone.is_empty(), "{gone:?} of {start} to {end} are gone, and no run has seen them");
    }

    /// Checks `found`, the records that a read-committed reader got from `start` to the last stable offset.
    pub(super) fn check(&self, found: &[Found], (start, end): (Offset, Offset), now: Millis) {
        let readable = |record: &&Written| record.is_committed() && (start.0..end.0).contains(&record.offset);
        let committed: BTreeMap<i64, &Written> =
            self.written.iter().filter(readable).map(|record| (record.offset, record)).collect();
        assert!(found.is_sorted_by(|a, b| a.0 < b.0), "out of order: {found:?}");
        for record in found {
            let written = committed.get(&record.0).unwrap_or_else(|| {
                panic!("{:?}", self.written.iter().find(|written| written.offset == record.0))
            });
            assert_eq!(written.found(), *record);
        }
        let there: BTreeSet<i64> = found.iter().map(|record| record.0).collect();
        let mut newest: BTreeMap<u8, &Written> = BTreeMap::new();
        for record in committed.values() {
            newest.insert(record.key, record);
        }
        for (key, newest) in &newest {
            if there.contains(&newest.offset) {
                continue;
            }
            assert_eq!(
                newest.value,
                None,
                "the newest value of {key} before {end} is gone: {newest:?}, {:?}",
                self.cleaned.iter().rev().take(4).collect::<Vec<_>>()
            );
            // A run must have seen the tombstone, and its retention must have expired since.
            let first_seen = self.cleaned.iter().find(|(end, _)| *end > newest.offset);
            let may_go = first_seen.is_some_and(|(_, at)| *at <= now.0);
            assert!(may_go, "a tombstone is gone early: {newest:?}, {:?}, {now:?}", self.cleaned);
            assert!(!found.iter().any(|record| record.1 == *key), "{key} is risen from the dead");
        }
        let clean = found.iter().filter(|record| record.0 < self.clean_up_to());
        let mut seen = BTreeSet::new();
        for record in clean {
            assert!(seen.insert(record.1), "two records of key {} below {}", record.1, self.clean_up_to());
        }
    }
}

/// A reader's isolation level.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reader {
    Everything,
    Committed,
}

/// Reads the records from the log start to `end`, as a client would receive them.
pub(super) fn read(log: &Log, end: Offset, reader: Reader) -> Vec<Found> {
    let mut from = log.log_start_offset();
    let start = from;
    let mut found = Vec::new();
    while from < end {
        let read = log.read(from, end, 700, true).unwrap();
        let Some(slice) = read.slice else { break };
        let mut bytes = Vec::new();
        slice.read_to(&mut bytes).unwrap();
        let aborted = match reader {
            Reader::Everything => Vec::new(),
            Reader::Committed => log.aborted_transactions(from, read.next_offset).unwrap(),
        };
        let mut aborting: BTreeMap<i64, ()> = BTreeMap::new();
        let mut pending = aborted.into_iter().peekable();
        for batch in Batches::new(&bytes) {
            let (header, bytes) = batch.unwrap();
            check_crc(bytes).unwrap();
            while let Some(next) = pending.next_if(|next| next.first_offset <= header.last_offset()) {
                aborting.insert(next.producer_id.0, ());
            }
            let mut plain = Vec::new();
            let stored = &bytes[BATCH_HEADER_LEN..];
            if header.records_count > 0 {
                let codec = header.attributes.compression().unwrap();
                decompress(codec, stored, 1 << 20, &mut plain).unwrap();
            }
            let records: Vec<_> = Records::new(&plain, header.records_count).map(Result::unwrap).collect();
            if header.attributes.is_control() {
                if records.first().and_then(|record| record.key) == Some(&[0, 0, 0, 0]) {
                    aborting.remove(&header.producer_id.0);
                }
                continue;
            }
            if header.attributes.is_transactional() && aborting.contains_key(&header.producer_id.0) {
                continue;
            }
            let max = records.iter().map(|record| header.base_timestamp + record.timestamp_delta).max();
            assert!(max.is_none_or(|max| max == header.max_timestamp), "max timestamp of {header:?}");
            for record in records {
                let offset = header.base_offset.0 + i64::from(record.offset_delta);
                let value = record.value.map(|value| u32::from_be_bytes(value.try_into().unwrap()));
                let key = record.key.unwrap()[0];
                if offset >= start.0 {
                    found.push((offset, key, value, header.base_timestamp + record.timestamp_delta));
                }
                assert_eq!(record.headers.len(), usize::from(key.is_multiple_of(3)), "headers of {key}");
            }
        }
        assert!(read.next_offset > from, "{from} to {}", read.next_offset);
        from = read.next_offset;
    }
    found
}
