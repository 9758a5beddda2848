use metadata::PartitionImage;
use model::{
    BatchBuilder, BrokerId, EndTxnMarker, LeaderEpoch, ProducerEpoch, ProducerId, TopicPartition,
    TransactionMarker,
};
use storage::epoch_cache::LeaderEpochCache;
use storage::log::{LogConfig, TieredConfig, TieredStart};
use storage::producer_state::ProducerState;
use storage::sim_fs::SimFs;

use super::*;
use crate::testing::{NOW, TOPIC_ID, host, log_manager_of};

const PRODUCER: (ProducerId, ProducerEpoch) = (ProducerId(7), ProducerEpoch(0));

/// Starts a broker with two log directories on `fs`, and returns its replica of a tiered topic.
fn tiered_follower(fs: &SimFs) -> Arc<Partition> {
    let tiered = TieredConfig {
        is_read_only: false,
        local_retention_ms: -1,
        local_retention_bytes: -1,
        copy_lag_ms: 0,
        copy_lag_bytes: 0,
    };
    let config = LogConfig { tiered: Some(tiered), ..LogConfig::default() };
    let image = PartitionImage {
        replicas: vec![BrokerId(1), BrokerId(2)],
        leader: Some(BrokerId(2)),
        ..PartitionImage::default()
    };
    let (id, host) = (TopicPartition::new("orders", 0), host(log_manager_of(fs, &["/one", "/two"]), &config));
    Partition::new(id, TOPIC_ID, host, Arc::new(image), Arc::new(config.into()))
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
        let mut partition = tiered_follower(&fs);
        abort_remote_transaction(&partition.open_local(NOW).unwrap());
        let logs = &partition.host.log_manager;
        assert!(logs.dirs().iter().any(|dir| logs.begin_move(partition.id(), dir).unwrap()));
        if let Some(rounds) = rounds_before_crash {
            for _ in 0..rounds {
                partition.copy_some(1, NOW).unwrap();
            }
            drop(partition);
            partition = tiered_follower(&fs);
        }
        assert!((0..50).any(|_| partition.finish_move(1, NOW).unwrap()));

        let (aborted, _) = partition.local_aborted_transactions(Offset(0), Offset(1)).unwrap();
        let aborted: Vec<_> = aborted.iter().map(|it| (it.first_offset, it.last_offset)).collect();
        assert_eq!(aborted, [(Offset(0), Offset(1))], "crash after {rounds_before_crash:?} rounds");
    }
}
