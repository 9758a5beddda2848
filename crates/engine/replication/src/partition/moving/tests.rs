use model::{BatchBuilder, EndTxnMarker, LeaderEpoch, ProducerEpoch, ProducerId, TransactionMarker};
use storage::epoch_cache::LeaderEpochCache;
use storage::log::{LogConfig, TieredStart};
use storage::producer_state::ProducerState;
use storage::sim_fs::SimFs;

use super::*;
use crate::testing::{NOW, append, follower, tiered_config};

const PRODUCER: (ProducerId, ProducerEpoch) = (ProducerId(7), ProducerEpoch(0));

fn begin_move(partition: &Partition) {
    let logs = &partition.host.log_manager;
    assert!(logs.dirs().iter().any(|dir| logs.begin_move(partition.id(), dir).unwrap()));
}

/// Writes a transaction whose record at offset 0 is only in remote storage, and whose abort marker at 1 is local.
fn abort_remote_transaction(log: &ManagedLog) {
    let mut record = BatchBuilder::new()
        .with_leader_epoch(LeaderEpoch(0))
        .with_producer(PRODUCER.0, PRODUCER.1, 0)
        .transactional();
    record.push(NOW.0, None, Some(b"aborted"), &[]);
    log.lock().unwrap().append_as_follower(record.build(), NOW).unwrap();
    let producers = ProducerState::decode(&log.lock().unwrap().producer_state().encode()).unwrap();
    let start = TieredStart {
        local_log_start_offset: Offset(1),
        log_start_offset: Offset(0),
        epochs: LeaderEpochCache::default(),
        producers,
    };
    log.restart_after_remote_log(start, NOW).unwrap();
    let marker = EndTxnMarker { marker: TransactionMarker::Abort, coordinator_epoch: 0 };
    log.lock().unwrap().append_marker(PRODUCER, marker, 0, LeaderEpoch(0), NOW).unwrap();
    log.store_offsets().unwrap();
}

#[test]
fn a_moved_log_keeps_aborted_transactions_that_began_in_remote_storage() {
    for rounds_before_crash in [None, Some(0), Some(1), Some(2), Some(3)] {
        let fs = SimFs::new();
        let mut partition = follower(&fs, tiered_config());
        abort_remote_transaction(&partition.open_local(NOW).unwrap());
        begin_move(&partition);
        if let Some(rounds) = rounds_before_crash {
            for _ in 0..rounds {
                partition.copy_some(1, NOW).unwrap();
            }
            drop(partition);
            partition = follower(&fs, tiered_config());
        }
        assert!((0..50).any(|_| partition.finish_move(1, NOW).unwrap()));

        let (aborted, _) = partition.local_aborted_transactions(Offset(0), Offset(1)).unwrap();
        let aborted: Vec<_> = aborted.iter().map(|it| (it.first_offset, it.last_offset)).collect();
        assert_eq!(aborted, [(Offset(0), Offset(1))], "crash after {rounds_before_crash:?} rounds");
    }
}

#[test]
fn a_moved_log_keeps_the_records_below_its_start_before_an_unclean_election() {
    for config in [LogConfig::default(), tiered_config()] {
        let partition = follower(&SimFs::new(), config);
        let log = partition.open_local(NOW).unwrap();
        log.restart_at(Offset(30), NOW).unwrap();
        append(&log, 30..35, LeaderEpoch(0));
        begin_move(&partition);
        assert!((0..50).any(|_| partition.copy_some(1, NOW).unwrap().is_complete));

        assert_eq!(log.truncate_to(Offset(15)).unwrap(), Offset(15));
        append(&log, 15..40, LeaderEpoch(1));
        assert!((0..50).any(|_| partition.finish_move(1, NOW).unwrap()));

        let moved = partition.open_local(NOW).unwrap();
        let moved = moved.lock().unwrap();
        assert_eq!(moved.log_start_offset()..moved.log_end_offset(), Offset(15)..Offset(40));
    }
}
