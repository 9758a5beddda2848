//! The checker must object to each kind of anomaly.

use super::*;

fn record(transaction: Option<u64>) -> Sent {
    Sent { key: 7, value_len: Some(100), timestamp: clocks::latest_ms(), transaction }
}

/// Has records 1 and 2 at offsets 0 and 1. The second is a tombstone for the first.
fn ledger(policy: Policy, transaction: Option<u64>) -> Ledger {
    let ledger = Ledger::new("t", 1, policy);
    for id in [1, 2] {
        ledger.send(0, id, Sent { value_len: (id == 1).then_some(100), ..record(transaction) });
        ledger.place(0, id as i64 - 1, id);
    }
    ledger
}

fn fetched(records: &[(i64, u64, bool)]) -> Fetched {
    Fetched {
        source: BrokerId(1),
        offsets: 0..2,
        records: records.iter().map(|&(offset, id, is_visible)| Seen { offset, id, is_visible }).collect(),
        epoch_ends: BTreeMap::new(),
        log_start_offset: 0,
        last_stable_offset: 2,
        high_watermark: 2,
    }
}

#[test]
#[should_panic(expected = "has lost record 2")]
fn a_lost_record() {
    ledger(Policy::KeepAll, None).check_whole(0, &fetched(&[(0, 1, true)]));
}

#[test]
#[should_panic(expected = "is at offsets 1 and 2")]
fn a_duplicate() {
    ledger(Policy::KeepAll, None).place(0, 2, 2);
}

#[test]
#[should_panic(expected = "had record 1, and has record 2")]
fn a_reused_offset() {
    ledger(Policy::RetentionBytes(0), None).place(0, 0, 2);
}

#[test]
#[should_panic(expected = "replaced or deleted")]
fn a_value_that_outlives_its_tombstone() {
    let ledger = ledger(Policy::Compaction, None);
    ledger.check_whole(0, &fetched(&[]));
    ledger.check_whole(0, &fetched(&[(0, 1, true)]));
}

#[test]
#[should_panic(expected = "is Committed, but Uncommitted")]
fn half_a_transaction() {
    let ledger = ledger(Policy::KeepAll, Some(0));
    ledger.set_outcome(0, Outcome::Unknown);
    ledger.check_fetched(0, &fetched(&[(0, 1, true), (1, 2, false)]));
}

#[test]
#[should_panic(expected = "starts at 0 again")]
fn deleted_records_that_return() {
    let ledger = ledger(Policy::KeepAll, None);
    ledger.begin_deletion(0, 1);
    ledger.complete_deletion(0, 1, 2);
    ledger.check_deletions(0, &fetched(&[(0, 1, true), (1, 2, true)]));
}

#[test]
#[should_panic(expected = "is at offsets 1 and 2")]
fn a_duplicate_of_a_record_that_no_deletion_covers() {
    let ledger = ledger(Policy::KeepAll, None);
    ledger.begin_deletion(0, 1);
    ledger.place(0, 2, 2);
}

#[test]
#[should_panic(expected = "has lost the records before offset 1")]
fn retention_that_keeps_too_few_bytes() {
    let from_second = Fetched { offsets: 1..2, log_start_offset: 1, ..fetched(&[(1, 2, true)]) };
    ledger(Policy::RetentionBytes(OVERHEAD_LEN + 1), None).check_fetched(0, &from_second);
}

#[test]
#[should_panic(expected = "has lost the records before offset 1")]
fn retention_that_removes_a_young_record() {
    let from_second = Fetched { offsets: 1..2, log_start_offset: 1, ..fetched(&[(1, 2, true)]) };
    ledger(Policy::RetentionMs(86_400_000), None).check_fetched(0, &from_second);
}

#[test]
#[should_panic(expected = "has lost record 1")]
fn an_aborted_record_that_replaces_a_committed_one() {
    let ledger = Ledger::new("t", 1, Policy::Compaction);
    for id in [1, 2] {
        ledger.send(0, id, record(Some(id)));
        ledger.place(0, id as i64 - 1, id);
    }
    ledger.set_outcome(1, Outcome::Committed);
    ledger.check_fetched(0, &fetched(&[(1, 2, false)]));
}

#[test]
#[should_panic(expected = "has lost record 2")]
fn a_torn_write_that_takes_an_acknowledged_record() {
    let ledger = Ledger::new("t", 1, Policy::Compaction);
    (1..=3).for_each(|id| ledger.send(0, id, Sent { key: id, ..record(None) }));
    ledger.place(0, 0, 1);
    ledger.expect_torn_write(0);
    assert_eq!([1, 2, 3].map(|id| ledger.may_be_removed(0, id)), [false, true, true]);
    ledger.place(0, 1, 2);
    ledger.check_whole(0, &fetched(&[(0, 1, true), (1, 2, true)]));
    ledger.check_whole(0, &fetched(&[(0, 1, true)]));
}
