//! A producer expires by the time of its last append, whatever the timestamps of its records are.

use std::path::Path;

use model::{LeaderEpoch, Millis, Offset};

use super::batches::{BatchOf, NOW, flush, hint, new_log, open};
use crate::fs::Fs;
use crate::log::{Log, LogConfig};
use crate::sim_fs::SimFs;

const EXPIRATION_MS: i64 = 100;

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
