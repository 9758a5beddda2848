//! The filter's decisions about single batches, at their boundaries.

use std::collections::HashMap;

use model::{
    BatchBuilder, BatchHeader, EndTxnMarker, LeaderEpoch, Millis, Offset, ProducerEpoch, ProducerId,
    TransactionMarker,
};

use crate::cleaner::filter::{Counts, Filter, FilterRules, Verdict};
use crate::cleaner::newest::{Found, Newest};
use crate::cleaner::offset_map::{Fingerprint, OffsetMap};
use crate::cleaner::transactions::Transactions;
use crate::log::LastOfProducer;
use crate::txn_index::AbortedTxn;

const PRODUCER: ProducerId = ProducerId(7);
const NOW: i64 = 5_000;
const HORIZON: i64 = 6_000;

fn rules(now: i64) -> FilterRules {
    FilterRules {
        leader_epoch: Some(LeaderEpoch(1)),
        now: Millis(now),
        delete_retention_ms: HORIZON - NOW,
        held_from: Offset(i64::MAX),
        last_record: None,
        last_of_producers: HashMap::new(),
        level_of: None,
    }
}

/// Returns the result of a key scan that ended at offset 100.
fn newest(offsets: &[(u8, i64)]) -> Newest {
    let mut map = OffsetMap::new(1 << 16, 0.5, 100, Offset(0));
    for (key, offset) in offsets {
        map.put(Fingerprint::new(&[*key], 0), Offset(*offset)).unwrap();
    }
    Newest { end_offset: Offset(100), seed: 0, found: Found::Offsets(map) }
}

fn at(offset: i64) -> BatchBuilder {
    BatchBuilder::new().with_base_offset(Offset(offset))
}

fn of_producer(offset: i64) -> BatchBuilder {
    at(offset).with_producer(PRODUCER, ProducerEpoch(0), 0)
}

/// Builds a batch with timestamps from 1,000 on. `a` is a record with that key, `A` its tombstone, and `-` a record without a key.
fn batch(mut builder: BatchBuilder, records: &str) -> Vec<u8> {
    for (timestamp, letter) in (1_000..).zip(records.bytes()) {
        let (key, value) =
            ([letter.to_ascii_lowercase()], (!letter.is_ascii_uppercase()).then_some(&b"value"[..]));
        builder.push(timestamp, (letter != b'-').then_some(&key[..]), value, &[]);
    }
    builder.build().to_vec()
}

fn marker(offset: i64, marker: TransactionMarker) -> Vec<u8> {
    let mut bytes =
        EndTxnMarker { marker, coordinator_epoch: 0 }.batch(0, PRODUCER, ProducerEpoch(0)).to_vec();
    bytes[..8].copy_from_slice(&offset.to_be_bytes());
    bytes
}

fn header(batch: &[u8]) -> BatchHeader {
    BatchHeader::parse(batch).unwrap()
}

fn filtered(filter: &mut Filter<'_>, batch: &[u8]) -> Option<Vec<u8>> {
    match filter.filter(&header(batch), batch, false).unwrap() {
        Verdict::Removed => None,
        Verdict::Unchanged => Some(batch.to_vec()),
        Verdict::Rewritten(_, bytes) => Some(bytes.to_vec()),
    }
}

/// Returns the number of retained records, or `None` if not even the header is retained.
fn kept(filter: &mut Filter<'_>, batch: &[u8]) -> Option<i32> {
    filtered(filter, batch).map(|batch| header(&batch).records_count)
}

/// Returns a batch after a first compaction at [`NOW`].
fn with_horizon(batch: &[u8]) -> Vec<u8> {
    filtered(&mut Filter::new(rules(NOW), &newest(&[]), Transactions::default()), batch).unwrap()
}

#[test]
fn a_rewritten_batch_keeps_its_offsets_and_has_the_largest_retained_timestamp() {
    let newest = newest(&[(b'a', 11), (b'b', 50)]);
    let mut filter = Filter::new(rules(NOW), &newest, Transactions::default());
    let after = header(&filtered(&mut filter, &batch(at(10), "aa-B")).unwrap());
    assert_eq!(
        (after.base_offset, after.last_offset(), after.max_timestamp),
        (Offset(10), Offset(13), 1_001)
    );
    assert_eq!(filter.counts, Counts { read: 4, kept: 1, without_key: 1 });
    // No reader needs a superseded tombstone.
    assert_eq!((after.attributes.has_delete_horizon(), filter.removed_below), (false, Offset(0)));
}

#[test]
fn records_after_the_key_scan_are_retained_even_past_their_horizon() {
    let newest = newest(&[]);
    for (offset, expected) in [(97, None), (98, Some(1)), (100, Some(3))] {
        let mut filter = Filter::new(rules(HORIZON), &newest, Transactions::default());
        assert_eq!(kept(&mut filter, &with_horizon(&batch(at(offset), "ABC"))), expected, "{offset}");
    }
}

#[test]
fn tombstones_and_unused_markers_go_at_their_horizon_unless_a_copy_needs_them() {
    let newest = newest(&[]);
    for batch in
        [batch(at(10), "A"), marker(10, TransactionMarker::Commit), marker(10, TransactionMarker::Abort)]
    {
        let outcome = |now, held_from| {
            let rules = FilterRules { held_from: Offset(held_from), ..rules(now) };
            let mut filter = Filter::new(rules, &newest, Transactions::default());
            (kept(&mut filter, &with_horizon(&batch)), filter.removed_below.0)
        };
        assert_eq!(outcome(HORIZON - 1, 11), (Some(1), 0));
        assert_eq!(outcome(HORIZON, 10), (Some(1), 0));
        assert_eq!(outcome(HORIZON, 11), (None, 11));
    }
}

#[test]
fn the_last_record_of_a_log_outlives_its_horizon() {
    let newest = newest(&[]);
    let expired =
        [batch(at(9), "AB"), marker(10, TransactionMarker::Commit), marker(10, TransactionMarker::Abort)];
    for batch in expired.map(|batch| with_horizon(&batch)).into_iter().chain([batch(at(10), "-")]) {
        for (last_record, expected) in [(10, Some(1)), (11, None)] {
            let rules = FilterRules { last_record: Some(Offset(last_record)), ..rules(HORIZON) };
            let mut filter = Filter::new(rules, &newest, Transactions::default());
            assert_eq!(kept(&mut filter, &batch), expected);
        }
    }
}

#[test]
fn only_a_retained_tombstone_schedules_another_run() {
    let (newest, tombstone) = (newest(&[]), batch(at(10), "A"));
    let schedule = |now, batch: &[u8]| {
        let rules = FilterRules { held_from: Offset(0), ..rules(now) };
        let mut filter = Filter::new(rules, &newest, Transactions::default());
        assert_eq!(kept(&mut filter, batch), Some(1));
        (filter.retained.next_horizon.0, filter.retained.oldest.0)
    };
    assert_eq!(schedule(NOW, &tombstone), (HORIZON, 1_000));
    assert_eq!(schedule(HORIZON - 1, &with_horizon(&tombstone)), (HORIZON, 1_000));
    assert_eq!(schedule(HORIZON, &with_horizon(&tombstone)), (HORIZON + 60_000, 1_000), "a copy holds it");
    assert_eq!(schedule(999, &tombstone), (1_999, 0), "its timestamp is in the future");
    assert_eq!(schedule(NOW, &batch(at(10), "a")), (i64::MAX, i64::MAX));
    assert_eq!(schedule(NOW, &marker(10, TransactionMarker::Commit)), (i64::MAX, i64::MAX));
}

#[test]
fn only_the_first_batch_of_a_new_leader_epoch_stays_as_a_header() {
    let newest = newest(&[(b'a', 50)]);
    let mut filter = Filter::new(rules(NOW), &newest, Transactions::default());
    for (offset, epoch, expected) in [(0, 1, None), (1, 2, Some(0)), (2, 2, None), (3, 5, Some(0))] {
        let batch = batch(at(offset).with_leader_epoch(LeaderEpoch(epoch)), "a");
        assert_eq!(kept(&mut filter, &batch), expected, "{offset}");
    }
}

#[test]
fn only_the_batch_with_the_last_sequence_or_epoch_of_a_producer_stays_as_a_header() {
    let newest = newest(&[(b'a', 50)]);
    let batches = [batch(of_producer(10), "aa"), with_horizon(&marker(12, TransactionMarker::Commit))];
    for (last, expected) in [
        (LastOfProducer::Data(Offset(11)), [Some(0), None]),
        (LastOfProducer::Data(Offset(50)), [None, None]),
        (LastOfProducer::Marker(ProducerEpoch(0)), [None, Some(0)]),
        (LastOfProducer::Marker(ProducerEpoch(1)), [None, None]),
    ] {
        let rules = FilterRules { last_of_producers: HashMap::from([(PRODUCER, last)]), ..rules(HORIZON) };
        let mut filter = Filter::new(rules, &newest, Transactions::default());
        assert_eq!(batches.each_ref().map(|batch| kept(&mut filter, batch)), expected);
    }
}

#[test]
fn an_abort_removes_only_the_records_of_its_own_transaction() {
    let (newest, in_transaction) = (newest(&[]), |offset| batch(of_producer(offset).transactional(), "a"));
    let aborted = AbortedTxn {
        producer_id: PRODUCER,
        first_offset: Offset(2),
        last_offset: Offset(4),
        last_stable_offset: Offset(3),
    };
    let mut filter = Filter::new(rules(NOW), &newest, Transactions::new(vec![aborted]));
    for (batch, is_unchanged) in [
        (in_transaction(0), true),
        (marker(1, TransactionMarker::Commit), true),
        (in_transaction(2), false),
        (batch(at(3).with_producer(ProducerId(8), ProducerEpoch(0), 0).transactional(), "b"), true),
        (marker(4, TransactionMarker::Abort), true),
        (in_transaction(5), true),
    ] {
        assert_eq!(filtered(&mut filter, &batch), is_unchanged.then_some(batch));
    }
    assert_eq!(filter.transactions.take_kept(), [aborted]);
}
