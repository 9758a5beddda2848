//! A producer expires by the time of its last append, whatever the timestamps of its records are. Only for batches of unknown age do
//! the timestamps count.

use std::path::Path;

use model::{LeaderEpoch, Millis, Offset};

use super::batches::{BatchOf, NOW, flush, hint, new_log, open};
use crate::fs::Fs;
use crate::log::{Log, LogConfig};
use crate::producer_state::expiry::PRESUMED_EXPIRED_KEPT;
use crate::sim_fs::SimFs;

const EXPIRATION_MS: i64 = 100;
/// The time that a presumably expired producer is given, so that an eighth of the expiration remains.
const PRESUMED: Millis = Millis(NOW.0 - EXPIRATION_MS + EXPIRATION_MS / 8);
const ALL_COMMITTED: Offset = Offset(i64::MAX);

fn empty_log() -> (SimFs, Log) {
    let fs = SimFs::new();
    fs.create_dir_all(Path::new("/data")).unwrap();
    fs.sync_all();
    let config =
        LogConfig { producer_id_expiration_ms: EXPIRATION_MS, retention_ms: 10, ..LogConfig::default() };
    let log = new_log(&fs, &config);
    (fs, log)
}

/// Returns a batch whose timestamp is much older than `NOW`.
fn old_batch(sequence: i32) -> BatchOf {
    BatchOf { base_offset: sequence.into(), producer: Some((9, 0, sequence)), ..BatchOf::default() }
}

fn append(log: &mut Log, batch: &BatchOf, now: Millis) -> bool {
    log.append_as_leader(&batch.valid(), LeaderEpoch(0), now).unwrap().is_duplicate
}

fn reopen(fs: &SimFs, log: &Log, is_clean: bool) -> Log {
    open(fs, log.config(), hint(log.recovery_point(), log.log_start_offset(), is_clean))
}

#[track_caller]
fn assert_expires_after(mut log: Log, written: Millis) {
    log.remove_expired_producers(Millis(written.0 + EXPIRATION_MS - 1));
    assert_eq!(log.producers().len(), 1, "expired early");
    log.remove_expired_producers(Millis(written.0 + EXPIRATION_MS));
    assert_eq!(log.producers().len(), 0, "did not expire");
}

#[test]
fn leaders_and_followers_count_from_their_own_append() {
    for first_timestamp in [1_000, 2 * NOW.0] {
        let batch = BatchOf { first_timestamp, ..old_batch(0) };
        let ((_, mut leader), (_, mut follower)) = (empty_log(), empty_log());
        append(&mut leader, &batch, NOW);
        assert_eq!(leader.producers()[0].last_timestamp, first_timestamp);
        assert_expires_after(leader, NOW);
        follower.append_as_follower(batch.bytes(), NOW).unwrap();
        assert_expires_after(follower, NOW);
    }
}

#[test]
fn a_snapshot_keeps_the_time_of_the_append() {
    for (idle_ms, is_kept) in [(EXPIRATION_MS - 1, true), (EXPIRATION_MS, false)] {
        let ((fs, mut log), written) = (empty_log(), Millis(NOW.0 - idle_ms));
        (0..2).for_each(|sequence| assert!(!append(&mut log, &old_batch(sequence), written)));
        log.close_clean().unwrap();
        let mut log = reopen(&fs, &log, true);
        assert_eq!(log.producers().len(), usize::from(is_kept));
        if is_kept {
            assert!(append(&mut log, &old_batch(0), NOW), "earlier batches are known too");
            assert_expires_after(log, written);
        }
    }
}

#[test]
fn replay_after_a_crash_or_a_truncation_does_not_expire_a_producer_early() {
    let (fs, mut log) = empty_log();
    (0..2).for_each(|sequence| assert!(!append(&mut log, &old_batch(sequence), NOW)));
    flush(&fs, &mut log);
    assert_expires_after(reopen(&fs, &log, false), NOW);
    log.truncate_to(Offset(1)).unwrap();
    assert_expires_after(log, NOW);
}

#[test]
fn a_producer_outlives_the_records_that_retention_deletes() {
    let (fs, mut log) = empty_log();
    append(&mut log, &old_batch(0), NOW);
    flush(&fs, &mut log);
    assert_eq!(log.enforce_retention(Offset(1), NOW).unwrap().by_time, 1);
    flush(&fs, &mut log);
    assert_eq!(log.remove_old_segments(Offset(1)).unwrap(), 1);
    assert!(append(&mut log, &old_batch(0), NOW));
    assert!(append(&mut reopen(&fs, &log, false), &old_batch(0), NOW));
}

/// Returns the only batch of the producer whose id is `offset`.
fn only_batch(offset: i64, first_timestamp: i64) -> BatchOf {
    BatchOf { base_offset: offset, first_timestamp, producer: Some((offset, 0, 0)), ..BatchOf::default() }
}

#[test]
fn a_new_replica_counts_from_the_timestamps_and_still_recognizes_a_retry() {
    let recent = Millis(NOW.0 - 30);
    for (first_timestamp, written) in
        [(-1, PRESUMED), (1_000, PRESUMED), (recent.0, recent), (2 * NOW.0, NOW)]
    {
        let ((_, mut log), batch) = (empty_log(), only_batch(0, first_timestamp));
        log.append_fetched(batch.bytes(), ALL_COMMITTED, NOW).unwrap();
        log.remove_expired_producers(NOW);
        assert!(append(&mut log, &batch, NOW));
        assert_expires_after(log, written);
    }
}

#[test]
fn old_timestamps_do_not_count_against_other_evidence() {
    let (_, mut log) = empty_log();
    log.append_fetched(old_batch(0).bytes(), Offset(0), NOW).unwrap();
    log.append_fetched(old_batch(1).bytes(), ALL_COMMITTED, NOW).unwrap();
    assert_expires_after(log, NOW);

    let (_, mut log) = empty_log();
    for (offset, timestamp) in (0..).zip([2 * NOW.0, 1_000, NOW.0 - 30, 1_000]) {
        log.append_fetched(only_batch(offset, timestamp).bytes(), ALL_COMMITTED, NOW).unwrap();
    }
    log.remove_expired_producers(Millis(NOW.0 + 50));
    let is_known = [0, 1, 2, 3].map(|id| log.producer_state().contains(model::ProducerId(id)));
    assert_eq!(is_known, [true, false, true, true]);
}

#[test]
fn a_new_replica_holds_a_bounded_number_of_expired_producers_and_frees_them() {
    let ((_, mut log), kept) = (empty_log(), PRESUMED_EXPIRED_KEPT as i64);
    let open_transaction = BatchOf { attributes: 0x10, ..only_batch(0, 1_000) };
    let batches =
        [open_transaction].into_iter().chain((1..=3 * kept).map(|offset| only_batch(offset, 1_000)));
    let batches: Vec<_> = batches.map(|batch| batch.bytes()).collect();
    log.append_fetched(batches.concat().into(), ALL_COMMITTED, NOW).unwrap();
    assert!(log.producer_state().len() <= 2 * PRESUMED_EXPIRED_KEPT);
    assert!(append(&mut log, &only_batch(2 * kept + 1, 1_000), NOW));
    log.remove_expired_producers(Millis(PRESUMED.0 + EXPIRATION_MS));
    let state = log.producer_state();
    state.check_invariants();
    assert_eq!((state.len(), state.first_undecided_offset()), (1, Some(Offset(0))));
    assert!(state.capacity() < 10, "{}", state.capacity());
}

#[test]
fn a_crash_does_not_revive_an_expired_producer() {
    let (fs, mut log) = empty_log();
    append(&mut log, &only_batch(0, 1_000), Millis(NOW.0 - EXPIRATION_MS));
    append(&mut log, &only_batch(1, 1_000), Millis(NOW.0 - 1));
    flush(&fs, &mut log);
    log.remove_expired_producers(NOW);
    assert_eq!(reopen(&fs.crash_of_process(), &log, false).producers().len(), 1);
    // The snapshot becomes that of a segment, which must survive a power cut.
    log.roll(Offset(2), NOW).unwrap();
    flush(&fs, &mut log);
    assert_expires_after(reopen(&fs.only_synced(), &log, false), Millis(NOW.0 - 1));
}

#[test]
fn a_replay_of_old_segments_counts_from_the_timestamps() {
    let (fs, mut log) = empty_log();
    append(&mut log, &old_batch(0), Millis(1_000));
    log.roll(Offset(1), NOW).unwrap();
    append(&mut log, &BatchOf::default(), NOW);
    flush(&fs, &mut log);
    fs.remove_file(Path::new("/data/orders-0/00000000000000000001.snapshot")).unwrap();
    assert_expires_after(reopen(&fs, &log, false), PRESUMED);
}

#[test]
fn a_follower_forgets_the_transactions_whose_markers_are_committed() {
    let (_, mut log) = empty_log();
    for first in [0, 2, 4] {
        let batches =
            [BatchOf { attributes: 0x10, ..old_batch(first) }.bytes(), old_batch(first + 1).marker(1, 0)];
        log.append_fetched(batches.concat().into(), Offset(5), NOW).unwrap();
    }
    assert_eq!(log.first_unstable_offset(Offset(0)), Some(Offset(4)));
}
