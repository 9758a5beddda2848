//! Logs that have lost derived files: producer snapshots, transaction indexes and `.log-state`.

use model::{EndTxnMarker, LeaderEpoch, ProducerEpoch, ProducerId, TransactionMarker};

use super::*;
use crate::StorageError;
use crate::log::TieredConfig;
use crate::log::tests::batches::{BatchOf, contents};
use crate::log_manager::{ManagedLog, Redundancy};
use crate::producer_state::ProducerState;

const EPOCH: LeaderEpoch = LeaderEpoch(3);
const ALL: [Redundancy; 5] = [
    Redundancy::OnlyReplica,
    Redundancy::Elected,
    Redundancy::InSync,
    Redundancy::Candidate,
    Redundancy::OutOfSync,
];

/// One batch per segment.
fn config() -> LogConfig {
    let tiered = TieredConfig {
        is_read_only: false,
        local_retention_ms: 0,
        local_retention_bytes: -1,
        copy_lag_ms: 0,
        copy_lag_bytes: 0,
    };
    LogConfig {
        segment_bytes: 100,
        retention_ms: -1,
        tiered: Some(tiered),
        verifies_transactions: false,
        ..LogConfig::default()
    }
}

fn open_log(logs: &LogManager, redundancy: Redundancy) -> Result<Arc<ManagedLog>, LogManagerError> {
    logs.set_redundancy(&partition("t", 0), redundancy);
    logs.get_or_create(&partition("t", 0), id(7), config(), NOW)
}

/// Writes a transaction at offsets 0 to 2, its abort at 3, and a plain batch. Returns the producer state at `local_start`, below which
/// the records are only in remote storage.
fn write(logs: &LogManager, local_start: i64) -> ProducerState {
    let managed = open_log(logs, Redundancy::InSync).unwrap();
    logs.write_checkpoints();
    let mut log = managed.lock().unwrap();
    for sequence in 0..3 {
        let batch = BatchOf { producer: Some((7, 0, sequence)), attributes: 0x10, ..BatchOf::default() };
        log.append_as_leader(&batch.valid(), EPOCH, NOW).unwrap();
    }
    let abort = EndTxnMarker { marker: TransactionMarker::Abort, coordinator_epoch: 0 };
    log.append_marker((ProducerId(7), ProducerEpoch(0)), abort, 1, EPOCH, NOW).unwrap();
    log.append_as_leader(&BatchOf::default().valid(), EPOCH, NOW).unwrap();
    log.sync().unwrap();
    let mut producers = ProducerState::default();
    producers.replay_batches(&contents(&log, Offset(0), 1 << 20), Offset(local_start), NOW, 60_000);
    log.set_copied_up_to(Offset(local_start));
    drop(log);
    managed.set_high_watermark(Offset(5));
    logs.enforce_retention(
        &|_: &_| Some((id(7), config())),
        &|_| Some(model::Offset(i64::MAX)),
        Millis(1 << 40),
    );
    logs.write_checkpoints();
    assert_eq!(managed.lock().unwrap().log_start_offset(), Offset(local_start));
    producers
}

/// Returns the disk after a power cut, a kill and a clean stop.
fn stopped(local_start: i64) -> ([SimFs; 3], ProducerState) {
    let fs = SimFs::new();
    let logs = open(&fs, &["/a"]);
    let producers = write(&logs, local_start);
    fs.sync_all();
    let [cut, killed] = [fs.crash(1), fs.crash_of_process()];
    logs.close(1);
    ([cut, killed, fs], producers)
}

fn remove(fs: &SimFs, dir: &str, part: &str) {
    let names = names_like(fs, dir, part);
    assert!(!names.is_empty(), "{part}");
    names.iter().for_each(|name| fs.remove_file(&Path::new(dir).join(name)).unwrap());
}

/// Returns the first offset and the marker of each aborted transaction.
fn aborted(log: &ManagedLog) -> Vec<(i64, i64)> {
    let aborted = log.lock().unwrap().aborted_transactions(Offset(0), Offset(5)).unwrap();
    aborted.iter().map(|it| (it.first_offset.0, it.last_offset.0)).collect()
}

#[test]
fn a_transaction_index_that_is_lost_with_its_digest_is_rebuilt() {
    for is_checkpoint_lost in [false, true] {
        for fs in stopped(0).0 {
            remove(&fs, "/a", ".log-state");
            remove(&fs, "/a/t-0", ".txnindex");
            if is_checkpoint_lost {
                remove(&fs, "/a", "-checkpoint");
            }
            // This start writes `.log-state` again, without having opened the log.
            open(&fs, &["/a"]).close(1);
            assert_eq!(aborted(&open_log(&open(&fs, &["/a"]), Redundancy::InSync).unwrap()), [(0, 3)]);
        }
    }
}

#[test]
fn a_log_with_its_digest_is_not_rebuilt() {
    for local_start in [0, 2] {
        for fs in stopped(local_start).0 {
            let report = open(&fs, &["/a"]).recover_one(&partition("t", 0), id(7), &config().into(), NOW);
            assert!(!report.unwrap().unwrap().is_rebuilt);
        }
    }
}

#[test]
fn a_log_without_its_first_snapshot_keeps_its_records_until_that_is_restored() {
    let also_lost: [&[(&str, &str)]; 3] = [
        &[],
        &[("/a/t-0", "leader-epoch-checkpoint")],
        &[("/a/t-0", ".txnindex"), ("/a", ".log-state"), ("/a", "-checkpoint")],
    ];
    for (redundancy, files) in ALL.into_iter().flat_map(|it| also_lost.map(|files| (it, files))) {
        let (disks, producers) = stopped(2);
        for fs in disks {
            remove(&fs, "/a/t-0", ".snapshot");
            files.iter().for_each(|(dir, part)| remove(&fs, dir, part));
            let logs = open(&fs, &["/a"]);
            assert!(open_log(&logs, redundancy).is_err(), "{redundancy:?}, {files:?}");
            assert!(logs.offline_logs()[0].reason.contains("00000000000000000002.snapshot is missing"));

            let lost = logs.lost_beginnings().remove(0);
            assert_eq!(lost.remote_offsets, Offset(0)..Offset(2));
            assert_eq!(lost.epochs.epoch_for_offset(Offset(2)), Some(EPOCH));
            logs.restore_beginning(&lost, &producers).unwrap();
            let log = open_log(&logs, redundancy).unwrap();
            assert_eq!(log.lock().unwrap().log_end_offset(), Offset(5));
            assert_eq!(aborted(&log), [(0, 3)]);
            assert!(!logs.has_lost_beginnings() && logs.offline_logs().is_empty());
        }
    }
}

#[test]
fn only_an_out_of_sync_log_is_discarded_when_the_leader_has_a_replacement() {
    for redundancy in ALL {
        let [_, _, fs] = stopped(2).0;
        remove(&fs, "/a/t-0", ".snapshot");
        let logs = open(&fs, &["/a"]);
        assert!(open_log(&logs, redundancy).is_err());
        logs.allow_replacement(&partition("t", 0));
        let end = open_log(&logs, redundancy).ok().map(|log| log.lock().unwrap().log_end_offset());
        assert_eq!(end, (redundancy == Redundancy::OutOfSync).then_some(Offset(0)));
    }
}

#[test]
fn an_open_log_gets_its_first_snapshot_back_when_a_truncation_needs_it() {
    let fs = SimFs::new();
    let logs = open(&fs, &["/a"]);
    let producers = write(&logs, 2);
    remove(&fs, "/a/t-0", ".snapshot");
    let log = open_log(&logs, Redundancy::OutOfSync).unwrap();
    let error = log.truncate_to(Offset(3)).unwrap_err();
    assert!(matches!(error, StorageError::LostBeginning { .. }), "{error}");
    log.check_disk(&error);
    logs.restore_beginning(&logs.lost_beginnings()[0], &producers).unwrap();
    assert_eq!(log.truncate_to(Offset(3)).unwrap(), Offset(3));
    assert_eq!(log.lock().unwrap().first_unstable_offset(Offset(3)), Some(Offset(0)));
}
