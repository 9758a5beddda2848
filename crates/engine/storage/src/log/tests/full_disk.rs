//! Writes that a full or read-only disk leaves incomplete.

use std::path::Path;

use model::{EndTxnMarker, LeaderEpoch, Offset, ProducerEpoch, ProducerId, TransactionMarker};
use platform::Errno;

use super::batches::{BatchOf, NOW, flush, hint, new_log, open, open_after_kill};
use crate::fault::Fault;
use crate::fs::Fs;
use crate::log::{AppendError, Log, LogConfig, StorageError};
use crate::sim_fs::SimFs;

const EPOCH: LeaderEpoch = LeaderEpoch(0);

fn config() -> LogConfig {
    LogConfig { verifies_transactions: false, ..LogConfig::default() }
}

fn log_on(fs: &SimFs) -> Log {
    fs.create_dir_all(Path::new("/data")).unwrap();
    fs.sync_all();
    new_log(fs, &config())
}

fn append(log: &mut Log, sequence: i32) -> Result<Offset, StorageError> {
    let batch = BatchOf { producer: Some((7, 0, sequence)), attributes: 0x10, ..BatchOf::default() };
    match log.append_as_leader(&batch.valid(), EPOCH, NOW) {
        Ok(info) => Ok(info.base_offset),
        Err(AppendError::Storage(error)) => Err(error),
        Err(error) => panic!("{error}"),
    }
}

fn abort(log: &mut Log) -> Offset {
    let marker = EndTxnMarker { marker: TransactionMarker::Abort, coordinator_epoch: 0 };
    let producer = (ProducerId(7), ProducerEpoch(0));
    log.append_marker(producer, marker, 1, EPOCH, NOW).unwrap().base_offset
}

fn aborted(log: &Log) -> Vec<(i64, i64)> {
    let found = log.aborted_transactions(Offset(0), log.log_end_offset()).unwrap();
    found.iter().map(|it| (it.first_offset.0, it.last_offset.0)).collect()
}

#[test]
fn a_write_that_cannot_be_undone_now_is_undone_before_the_next() {
    let fs = SimFs::new();
    let mut log = log_on(&fs);
    append(&mut log, 0).unwrap();
    // Fail the write, its rollback, and the retried rollback at the start of the next write.
    (0..3).for_each(|after| fs.fail_write(after, Errno::ROFS));
    for _ in 0..2 {
        assert_eq!(append(&mut log, 1).unwrap_err().fault(), Fault::ReadOnly);
    }
    assert_eq!(append(&mut log, 1).unwrap(), Offset(1));
    let log = open_after_kill(&fs, &config(), hint(Offset(0), Offset(0), false));
    assert_eq!(log.log_end_offset(), Offset(2));
}

#[test]
fn an_aborted_transaction_is_known_to_readers_and_after_a_crash_though_its_index_had_no_room() {
    let fs = SimFs::new();
    let mut log = log_on(&fs);
    append(&mut log, 0).unwrap();
    flush(&fs, &mut log);
    // Fail the write that follows the marker's.
    fs.fail_write(1, Errno::NOSPC);
    assert_eq!(abort(&mut log), Offset(1));
    assert_eq!(aborted(&log), [(0, 1)]);
    let after_kill = open_after_kill(&fs.crash_of_process(), &config(), hint(Offset(1), Offset(0), false));
    assert_eq!(aborted(&after_kill), [(0, 1)]);
    flush(&fs, &mut log);
    assert_eq!((log.durable_end(), log.recovery_point()), (Offset(2), Offset(1)));
    for seed in 0..10 {
        let log = open(&fs.crash(seed), &config(), hint(log.recovery_point(), Offset(0), false));
        assert_eq!(aborted(&log), [(0, 1)]);
    }

    fs.fail_write(0, Errno::NOSPC);
    assert_eq!(append(&mut log, 1).unwrap_err().fault(), Fault::NoSpace);
    assert_eq!(append(&mut log, 1).unwrap(), Offset(2));
    assert_eq!(abort(&mut log), Offset(3));
    assert_eq!(aborted(&log), [(0, 1), (2, 3)]);
    flush(&fs, &mut log);
    for seed in 0..10 {
        let log = open(&fs.crash(seed), &config(), hint(Offset(4), Offset(0), false));
        assert_eq!(aborted(&log), [(0, 1), (2, 3)]);
    }
}

#[test]
fn no_failed_truncation_takes_a_removed_batch_for_a_duplicate() {
    let retried = BatchOf { producer: Some((7, 0, 1)), attributes: 0x10, ..BatchOf::default() }.valid();
    let mut appended = 0;
    for writes_before_failure in 0..12 {
        let fs = SimFs::new();
        let mut log = log_on(&fs);
        append(&mut log, 0).unwrap();
        log.append_as_leader(&retried, LeaderEpoch(1), NOW).unwrap();
        fs.fail_write(writes_before_failure, Errno::NOSPC);
        log.truncate_to(Offset(1)).or_else(|_| log.truncate_to(Offset(1))).unwrap();
        if let Ok(info) = log.append_as_leader(&retried, LeaderEpoch(2), NOW) {
            assert!(!info.is_duplicate, "after {writes_before_failure} writes");
            appended += 1;
        }
    }
    assert!(appended > 0);
}
