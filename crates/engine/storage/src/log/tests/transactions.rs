//! Each kind of rejection of a transactional append.

use model::{EndTxnMarker, LeaderEpoch, Millis, Offset, ProducerEpoch, ProducerId, TransactionMarker};

use super::batches::{BatchOf, NOW, new_log};
use crate::fs::Fs;
use crate::log::{AppendError, Log, LogConfig};
use crate::producer_state::ProducerError;
use crate::sim_fs::SimFs;

const EPOCH: LeaderEpoch = LeaderEpoch(0);

fn empty_log() -> Log {
    let fs = SimFs::new();
    fs.create_dir_all(std::path::Path::new("/data")).unwrap();
    new_log(&fs, &LogConfig { verifies_transactions: false, ..LogConfig::default() })
}

fn write(log: &mut Log, epoch: i16, sequence: i32) -> Result<i64, AppendError> {
    let batch = BatchOf { producer: Some((7, epoch, sequence)), attributes: 0x10, ..BatchOf::default() };
    log.append_as_leader(&batch.valid(), EPOCH, NOW).map(|info| info.base_offset.0)
}

fn end(log: &mut Log, epoch: i16, coordinator_epoch: i32, version: i16) -> Result<i64, ProducerError> {
    let marker = EndTxnMarker { marker: TransactionMarker::Abort, coordinator_epoch };
    let producer = (ProducerId(7), ProducerEpoch(epoch));
    match log.append_marker(producer, marker, version, EPOCH, NOW) {
        Ok(info) => Ok(info.base_offset.0),
        Err(AppendError::Producer(error)) => Err(error),
        Err(error) => panic!("{error}"),
    }
}

#[test]
fn a_marker_ends_the_transaction_and_fences_older_epochs_and_coordinators() {
    let mut log = empty_log();
    assert_eq!(write(&mut log, 3, 0).unwrap(), 0);
    assert!(matches!(end(&mut log, 2, 1, 1), Err(ProducerError::InvalidProducerEpoch { .. })));
    assert_eq!(log.first_unstable_offset(Offset(1)), Some(Offset(0)));
    assert_eq!(end(&mut log, 3, 5, 1), Ok(1));
    // The marker may still be lost, as long as the high watermark has not passed it.
    assert_eq!(log.first_unstable_offset(Offset(1)), Some(Offset(0)));
    assert_eq!(log.first_unstable_offset(Offset(2)), None);
    assert!(matches!(end(&mut log, 3, 4, 1), Err(ProducerError::CoordinatorFenced { .. })));
    let aborted = log.aborted_transactions(Offset(0), Offset(2)).unwrap();
    assert_eq!(aborted.iter().map(|it| (it.first_offset.0, it.last_offset.0)).collect::<Vec<_>>(), [(0, 1)]);
    // A repeated marker is harmless and aborts nothing.
    assert_eq!(end(&mut log, 3, 5, 1), Ok(2));
    assert_eq!(log.aborted_transactions(Offset(0), Offset(3)).unwrap().len(), 1);
}

#[test]
fn a_late_marker_does_not_end_the_next_transaction_of_version_2() {
    let mut log = empty_log();
    write(&mut log, 0, 0).unwrap();
    assert_eq!(end(&mut log, 1, 0, 2), Ok(1));
    assert!(write(&mut log, 0, 1).is_err(), "a zombie");
    write(&mut log, 1, 0).unwrap();
    assert!(matches!(end(&mut log, 1, 0, 2), Err(ProducerError::InvalidProducerEpoch { .. })));
    assert_eq!(end(&mut log, 2, 0, 2), Ok(3));
}

#[test]
fn a_marker_for_a_producer_that_wrote_nothing_fences_it() {
    let mut log = empty_log();
    assert_eq!(end(&mut log, 4, 2, 1), Ok(0));
    assert!(write(&mut log, 3, 0).is_err());
    assert!(log.aborted_transactions(Offset(0), Offset(1)).unwrap().is_empty());
    let [known] = &log.producers()[..] else { panic!("one producer") };
    assert_eq!((known.coordinator_epoch, known.current_txn_first_offset), (2, None));
    assert_eq!(known.last_timestamp, NOW.0);
}

#[test]
fn unverified_transactional_writes_are_rejected() {
    let mut log = empty_log();
    log.update_config(LogConfig::default());
    let refused = write(&mut log, 0, 0).unwrap_err();
    assert_eq!(refused.to_string(), "Record was not part of an ongoing transaction");
    let batch = BatchOf { producer: Some((7, 0, 0)), attributes: 0x10, ..BatchOf::default() };
    let header = batch.valid().header;
    let guard = log.begin_verification(&header, false, Millis(0)).unwrap();
    log.end_verification(ProducerId(7), guard, true);
    write(&mut log, 0, 0).unwrap();
    assert_eq!(write(&mut log, 0, 0).unwrap(), 0, "it is known");
    write(&mut log, 0, 1).unwrap();
    end(&mut log, 0, 0, 1).unwrap();
    assert!(write(&mut log, 0, 2).is_err(), "a batch that comes late");
    let reused = write(&mut log, 0, 1).unwrap_err();
    assert!(matches!(reused, AppendError::Producer(ProducerError::ReusedSequence { .. })), "{reused}");
}

#[test]
fn an_open_transaction_is_verified_again_in_each_leader_epoch() {
    let mut log = empty_log();
    write(&mut log, 0, 0).unwrap();
    log.update_config(LogConfig::default());
    let batch = |sequence| {
        BatchOf { producer: Some((7, 0, sequence)), attributes: 0x10, ..BatchOf::default() }.valid()
    };
    let begin = |log: &mut Log, sequence| log.begin_verification(&batch(sequence).header, false, NOW);
    let is_held = |log: &mut Log, epoch| {
        let appended = log.append_as_leader(&batch(1), LeaderEpoch(epoch), NOW);
        matches!(appended, Err(AppendError::Producer(ProducerError::NotReverified { .. })))
    };
    assert_eq!(begin(&mut log, 1), None);

    log.assign_epoch_start(LeaderEpoch(1));
    assert!(is_held(&mut log, 1));
    let outdated = begin(&mut log, 1).unwrap();
    assert!(is_held(&mut log, 1));
    log.end_verification(ProducerId(7), outdated, true);

    log.assign_epoch_start(LeaderEpoch(2));
    assert!(is_held(&mut log, 2));
    // After a leader change, the first batch is often a retry of one that is already stored.
    let guard = begin(&mut log, 0).unwrap();
    log.end_verification(ProducerId(7), outdated, true);
    assert!(is_held(&mut log, 2));
    log.end_verification(ProducerId(7), guard, true);
    assert!(log.append_as_leader(&batch(0), LeaderEpoch(2), NOW).unwrap().is_duplicate);
    assert_eq!(log.append_as_leader(&batch(1), LeaderEpoch(2), NOW).unwrap().base_offset, Offset(1));
    assert_eq!(begin(&mut log, 2), None);
    assert_eq!(log.append_as_leader(&batch(2), LeaderEpoch(2), NOW).unwrap().base_offset, Offset(2));
}
