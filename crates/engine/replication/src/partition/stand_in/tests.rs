use std::sync::mpsc::channel;
use std::thread;

use model::{BatchBuilder, BrokerId, LeaderEpoch, TopicPartition};
use storage::LogConfig;
use storage::sim_fs::SimFs;
use storage::validate::{ValidationRules, validate};

use super::*;
use crate::partition::PartitionError;
use crate::testing::{NOW, TOPIC_ID, follower, host, log_manager};

#[test]
fn an_append_that_hangs_blocks_nobody_and_the_partition_catches_up_afterwards() {
    let (fs, config, me) = (SimFs::new(), LogConfig::default(), BrokerId(1));
    fs.set_flushes_manually(true);
    let replicas = vec![me, BrokerId(2)];
    let image = PartitionImage { isr: replicas.clone(), replicas, leader: Some(me), ..Default::default() };
    let mut batch = BatchBuilder::new();
    batch.push(NOW.0, None, Some(b"x"), &[]);
    let batch = validate(&batch.build(), &ValidationRules::of(&config, true), NOW).unwrap();
    let (id, host) = (TopicPartition::new("orders", 0), host(log_manager(&fs), &config));
    let partition =
        Partition::new(id, TOPIC_ID, host, Arc::new(image.clone()), Arc::new(config.clone().into()));
    let append = || partition.append_as_leader(&batch, false, NOW);
    append().unwrap();

    let ((entered, is_stuck), (release, released)) = (channel(), channel::<()>());
    let released = Mutex::new(released);
    fs.observe(move |_| {
        entered.send(()).unwrap_or_default();
        released.lock().recv().unwrap_or_default();
    });
    let logs = partition.log_manager();
    thread::scope(|scope| {
        let stuck = scope.spawn(append);
        is_stuck.recv().unwrap();
        let waiting = scope.spawn(append);
        assert!(!partition.may_be_stuck(true));
        while !logs.has_hung_dir() {
            logs.check_devices();
        }
        assert!(matches!(waiting.join().unwrap(), Err(PartitionError::Hung)));
        assert!(partition.may_be_stuck(false), "no caller waits for a partition on the hung disk");
        let (leader, leader_epoch) = (Some(BrokerId(2)), LeaderEpoch(1));
        partition.follow(&Arc::new(PartitionImage { leader, leader_epoch, partition_epoch: 1, ..image }));
        partition.settings.config.store(LogConfig { retention_ms: 7, ..config });
        assert!(matches!(append(), Err(PartitionError::NotLeader { .. })));
        assert_eq!(partition.followed_leader(), Some((BrokerId(2), leader_epoch)));
        drop(release);
        stuck.join().unwrap().unwrap();
    });
    logs.check_devices();
    assert_eq!(partition.fetch_position(LeaderEpoch(1), NOW).unwrap().offset.0, 2);
    let state = partition.lock();
    let open = state.open.as_ref().unwrap();
    assert!(open.leader().is_none());
    assert_eq!(open.log.lock().unwrap().config().retention_ms, 7);
}

#[test]
fn a_replica_that_leaves_and_returns_while_its_disk_hangs_gets_a_new_log() {
    let fs = SimFs::new();
    let partition = follower(&fs, LogConfig::default());
    crate::testing::append(&partition.open_local(NOW).unwrap(), 0..3, LeaderEpoch(0));
    let image = PartitionImage::clone(&partition.lock().image);
    let logs = partition.log_manager();
    let dir = Arc::clone(partition.open_local(NOW).unwrap().dir());

    let (release, released) = channel::<()>();
    let released = Mutex::new(released);
    fs.observe(move |_| released.lock().recv().unwrap_or_default());
    thread::scope(|scope| {
        scope.spawn(|| dir.probe());
        while !logs.has_hung_dir() {
            logs.check_devices();
        }
        let replicas = vec![BrokerId(2)];
        partition.follow(&Arc::new(PartitionImage { replicas, partition_epoch: 1, ..image.clone() }));
        partition.release_log();
        logs.delete_later(partition.id());
        partition.follow(&Arc::new(PartitionImage { partition_epoch: 2, ..image }));
        drop(release);
    });
    logs.check_devices();
    logs.finish_deletions();
    assert_eq!(partition.fetch_position(LeaderEpoch(0), NOW).unwrap().offset.0, 0);
}
