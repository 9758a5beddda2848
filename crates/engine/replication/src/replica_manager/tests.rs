use std::path::Path;

use metadata::MetadataRecord;
use model::{BatchBuilder, LeaderEpoch, Offset};
use protocol::records::metadata::partition_record::PartitionRecord;
use protocol::records::metadata::topic_record::TopicRecord;
use storage::fs::Fs;
use storage::log::LogConfig;
use storage::log_manager::LogManager;
use storage::sim_fs::SimFs;
use storage::validate::{ValidationRules, validate};

use super::*;
use crate::testing::{NOW, TOPIC_ID, host, log_manager, log_manager_of};

#[test]
fn deleted_log_is_restored_although_a_late_report_has_named_its_directory() {
    let (fs, config, id) = (SimFs::new(), LogConfig::default(), TopicPartition::new("t", 0));
    let logs = log_manager(&fs);
    let mut batch = BatchBuilder::new();
    batch.push(NOW.0, None, Some(b"x"), &[]);
    let batch = validate(&batch.build(), &ValidationRules::of(&config, true), NOW).unwrap();
    let log = logs.get_or_create(&id, TOPIC_ID, config.clone(), NOW).unwrap();
    log.lock().unwrap().append_as_leader(&batch, LeaderEpoch(0), NOW).unwrap();
    logs.keep_deleted(TOPIC_ID);
    logs.delete_later(&id);
    logs.finish_deletions();

    let logs = log_manager(&fs.crash_of_process());
    let partition = PartitionRecord {
        topic_id: TOPIC_ID,
        partition_id: 0,
        replicas: vec![1],
        isr: vec![1],
        leader: 1,
        partition_epoch: 2,
        directories: vec![logs.dirs()[0].id()],
        ..Default::default()
    };
    let records: [MetadataRecord; 2] =
        [TopicRecord { name: "t".into(), topic_id: TOPIC_ID, ..Default::default() }.into(), partition.into()];
    let mut image = MetadataImage::default();
    image.apply(&records, Offset(1)).unwrap();
    let replicas = ReplicaManager::new(host(Arc::clone(&logs), &config));
    replicas.load(&image);
    assert_eq!(logs.remove_deleted(), 0);
    logs.retry_unreadable(&replicas, NOW);
    let log = logs.get_or_create(&id, TOPIC_ID, config, NOW).unwrap();
    assert_eq!(log.lock().unwrap().log_end_offset(), Offset(1));
}

#[test]
fn an_out_of_sync_replica_relies_on_others_only_while_there_is_a_leader() {
    let replicas = vec![BrokerId(1), BrokerId(2)];
    let leaderless = PartitionImage { replicas, ..PartitionImage::default() };
    assert_eq!(redundancy(&leaderless, BrokerId(1)), Redundancy::Candidate);
    let only = PartitionImage { replicas: vec![BrokerId(1)], ..PartitionImage::default() };
    assert_eq!(redundancy(&only, BrokerId(1)), Redundancy::Candidate, "its short log has to be surveyed");
    let led = PartitionImage { leader: Some(BrokerId(2)), isr: vec![BrokerId(2)], ..leaderless };
    assert_eq!(redundancy(&led, BrokerId(1)), Redundancy::OutOfSync);
    let eligible = PartitionImage { elr: vec![BrokerId(1)], ..led };
    assert_eq!(redundancy(&eligible, BrokerId(1)), Redundancy::InSync, "it leads if broker 2 fails");
    let short = PartitionImage { directories: vec![INCOMPLETE_DIR, Uuid::UNASSIGNED_DIR], ..eligible };
    assert_eq!(
        redundancy(&short, BrokerId(1)),
        Redundancy::OutOfSync,
        "its next report ends its eligibility"
    );
    let waiting = PartitionImage { leader: None, isr: Vec::new(), ..short };
    assert_eq!(
        redundancy(&waiting, BrokerId(1)),
        Redundancy::InSync,
        "broker 2 may be down, with a longer log"
    );
    let elected = PartitionImage {
        leader: Some(BrokerId(1)),
        isr: vec![BrokerId(1)],
        leader_recovery_state: LeaderRecoveryState::Recovering,
        ..waiting
    };
    assert_eq!(redundancy(&elected, BrokerId(1)), Redundancy::Elected, "an operator has accepted the loss");
}

#[test]
fn a_directory_is_reported_again_if_a_snapshot_hides_a_deletion_and_a_restore() {
    let (config, id) = (LogConfig::default(), TopicPartition::new("t", 0));
    let logs = log_manager(&SimFs::new());
    logs.get_or_create(&id, TOPIC_ID, config.clone(), NOW).unwrap();
    let image = |dir, partition_epoch| {
        let partition = PartitionRecord {
            topic_id: TOPIC_ID,
            partition_id: 0,
            replicas: vec![1],
            isr: vec![1],
            leader: -1,
            partition_epoch,
            directories: vec![dir],
            ..Default::default()
        };
        let topic = TopicRecord { name: "t".into(), topic_id: TOPIC_ID, ..Default::default() };
        let mut image = MetadataImage::default();
        image.apply(&[topic.into(), partition.into()], Offset(1)).unwrap();
        image
    };
    let (before, restored) = (image(logs.dirs()[0].id(), 0), image(Uuid::DELETED_DIR, 1));
    let replicas = ReplicaManager::new(host(Arc::clone(&logs), &config));
    replicas.load(&before);
    assert_eq!(logs.take_placements().len(), 1, "the new log");

    replicas.apply(&restored, &restored.delta_from(&before));
    logs.retry_unreadable(&replicas, NOW);
    assert_eq!(logs.take_placements().len(), 1);
}

/// Restarts a broker whose log in `dirs[old]` has topic ID `old_id` and could not be deleted. The other directory has the current log.
fn load_with_obsolete_log(old: usize, old_id: Uuid, is_reported: bool, isr: i32) -> (SimFs, Arc<LogManager>) {
    let (fs, config, id) = (SimFs::new(), LogConfig::default(), TopicPartition::new("t", 0));
    let logs = log_manager_of(&fs, &["/a", "/b"]);
    let mut batch = BatchBuilder::new();
    batch.push(NOW.0, None, Some(b"x"), &[]);
    let batch = validate(&batch.build(), &ValidationRules::of(&config, true), NOW).unwrap();
    let write = |topic_id, records| {
        let log = logs.get_or_create(&id, topic_id, config.clone(), NOW).unwrap();
        for _ in 0..records {
            log.lock().unwrap().append_as_leader(&batch, LeaderEpoch(0), NOW).unwrap();
        }
    };
    logs.set_preferred_dir(&id, &logs.dirs()[old]);
    write(old_id, 2);
    logs.keep_deleted(old_id);
    logs.dirs()[old].take_offline(&std::io::Error::other("the disk fails"));
    logs.delete_later(&id);
    write(TOPIC_ID, 1);

    let fs = fs.crash_of_process();
    let logs = log_manager_of(&fs, &["/a", "/b"]);
    let partition = PartitionRecord {
        topic_id: TOPIC_ID,
        partition_id: 0,
        replicas: vec![1, 2],
        isr: vec![isr],
        leader: isr,
        directories: vec![if is_reported { logs.dirs()[1 - old].id() } else { Uuid::UNASSIGNED_DIR }; 2],
        ..Default::default()
    };
    let topic = TopicRecord { name: "t".into(), topic_id: TOPIC_ID, ..Default::default() };
    let mut image = MetadataImage::default();
    image.apply(&[topic.into(), partition.into()], Offset(1)).unwrap();
    ReplicaManager::new(host(Arc::clone(&logs), &config)).load(&image);
    (fs, logs)
}

#[test]
fn a_log_that_stayed_in_an_offline_directory_yields_to_its_successor() {
    let older_topic = Uuid::from_u128(77 << 100);
    for (old, dir) in ["/a", "/b"].into_iter().enumerate() {
        for (old_id, is_reported) in [(older_topic, false), (older_topic, true), (TOPIC_ID, true)] {
            let (fs, logs) = load_with_obsolete_log(old, old_id, is_reported, 1);
            logs.check_duplicates().unwrap();
            let log = logs.get_or_create(&TopicPartition::new("t", 0), TOPIC_ID, LogConfig::default(), NOW);
            assert_eq!(log.unwrap().lock().unwrap().log_end_offset(), Offset(1));
            let names = fs.read_dir(Path::new(dir)).unwrap();
            assert!(names.iter().any(|name| name.ends_with("-stray")), "{names:?}");
        }
    }
}

#[test]
fn two_logs_that_the_metadata_cannot_tell_apart_are_refused_if_the_replica_is_in_sync() {
    assert!(load_with_obsolete_log(0, TOPIC_ID, false, 1).1.check_duplicates().is_err());
    assert!(load_with_obsolete_log(0, TOPIC_ID, false, 2).1.check_duplicates().is_ok());
}

/// Returns a broker that is the only replica of `t-0`, which has one record, and its metadata.
fn broker_with_a_record(fs: &SimFs, config: &LogConfig) -> (ReplicaManager, MetadataImage) {
    let (topic_id, directories) = (TOPIC_ID, vec![Uuid::UNASSIGNED_DIR]);
    let records: [MetadataRecord; 2] = [
        TopicRecord { name: "t".into(), topic_id, ..Default::default() }.into(),
        PartitionRecord {
            topic_id,
            replicas: vec![1],
            isr: vec![1],
            leader: 1,
            directories,
            partition_id: 0,
            ..Default::default()
        }
        .into(),
    ];
    let mut image = MetadataImage::default();
    image.apply(&records, Offset(1)).unwrap();
    let replicas = start(fs, config, &image);
    let mut batch = BatchBuilder::new();
    batch.push(NOW.0, None, Some(b"x"), &[]);
    let batch = validate(&batch.build(), &ValidationRules::of(config, true), NOW).unwrap();
    replicas.topic("t").unwrap().partition(0).unwrap().append_as_leader(&batch, false, NOW).unwrap();
    (replicas, image)
}

fn start(fs: &SimFs, config: &LogConfig, image: &MetadataImage) -> ReplicaManager {
    let replicas = ReplicaManager::new(host(log_manager(fs), config));
    replicas.load(image);
    replicas
}

#[test]
fn a_log_is_deleted_if_the_metadata_has_removed_its_topic_but_kept_if_it_merely_lacks_it() {
    for (source, is_removed) in
        [("record", true), ("snapshot", true), ("snapshot", false), ("start", true), ("start", false)]
    {
        let (mut fs, config) = (SimFs::new(), LogConfig::default());
        let (mut replicas, before) = broker_with_a_record(&fs, &config);
        let mut image = before.clone();
        let removal = image.apply(&[metadata::remove_topic(TOPIC_ID, None)], Offset(2)).unwrap();
        let image = if is_removed { image } else { MetadataImage::default() };
        match source {
            "record" => _ = replicas.apply(&image, &removal),
            "snapshot" => _ = replicas.apply(&image, &image.delta_from(&before)),
            _ => {
                fs = fs.crash_of_process();
                replicas = start(&fs, &config, &image);
            }
        }
        replicas.host.log_manager.finish_deletions();
        // A restart within the delay must not forget the files.
        let fs = fs.crash_of_process();
        log_manager(&fs).remove_old_files(Monotonic(0), 0);
        let names = fs.read_dir(Path::new("/data")).unwrap();
        let kept = names.iter().filter(|name| name.starts_with("t-0")).map(|name| name.ends_with("-stray"));
        assert_eq!(kept.collect::<Vec<_>>(), if is_removed { vec![] } else { vec![true] }, "{source}");
    }
}

#[test]
fn a_recovered_log_that_no_client_uses_commits_its_records_and_follows_its_settings() {
    let (fs, config) =
        (SimFs::new(), LogConfig { flush_messages: i64::MAX, retention_ms: 1, ..LogConfig::default() });
    let (_killed, image) = broker_with_a_record(&fs, &config);
    let replicas = start(&fs.crash_of_process(), &config, &image);
    let logs = &replicas.host.log_manager;
    logs.recover(1, &replicas, NOW);
    let expired_with = |retention_ms| {
        replicas.topic("t").unwrap().settings.config.store(LogConfig { retention_ms, ..config.clone() });
        logs.enforce_retention(&replicas, &|_| Some(Offset(i64::MAX)), Millis(1 << 50)).expired.segments()
    };
    assert_eq!([-1, 1].map(expired_with), [0, 1]);
}

#[test]
fn a_trimmed_segment_is_removed_after_a_clean_restart() {
    let (fs, config) = (SimFs::new(), LogConfig { flush_messages: i64::MAX, ..LogConfig::default() });
    let (stopped, image) = broker_with_a_record(&fs, &config);
    stopped.topic("t").unwrap().partition(0).unwrap().delete_records(None, NOW).unwrap();
    stopped.host.log_manager.close(1);
    let replicas = start(&fs.crash_of_process(), &config, &image);
    replicas.host.log_manager.enforce_retention(&replicas, &|_| Some(Offset(i64::MAX)), NOW);
    assert_eq!(replicas.host.log_manager.segments_deleted(), 1);
}

#[test]
fn a_replica_that_has_left_a_failed_directory_returns_to_a_healthy_one() {
    let image = |replicas: &[i32], adding: &[i32], partition_epoch| {
        let partition = PartitionRecord {
            topic_id: TOPIC_ID,
            partition_id: 0,
            replicas: replicas.to_vec(),
            adding_replicas: adding.to_vec(),
            isr: vec![2],
            leader: 2,
            leader_epoch: 0,
            partition_epoch,
            directories: vec![Uuid::UNASSIGNED_DIR; replicas.len()],
            ..Default::default()
        };
        let topic = TopicRecord { name: "t".into(), topic_id: TOPIC_ID, ..Default::default() };
        let mut image = MetadataImage::default();
        image.apply(&[topic.into(), partition.into()], Offset(1)).unwrap();
        image
    };
    let before = image(&[2, 1], &[], 0);
    let away = image(&[2], &[], 1);
    let back = image(&[2, 1], &[1], 2);
    // A snapshot can hide that the replica was away.
    for images in [&[&before, &away, &back][..], &[&before, &back]] {
        let logs = log_manager_of(&SimFs::new(), &["/a", "/b"]);
        let replicas = ReplicaManager::new(host(Arc::clone(&logs), &LogConfig::default()));
        replicas.load(&before);
        let partition = replicas.topic("t").unwrap().partition(0).unwrap();
        let old = partition.open_local(NOW).unwrap();
        old.dir().take_offline(&std::io::Error::other("the disk fails"));
        replicas.close_offline();
        assert_eq!(partition.followed_leader(), None);

        for pair in images.windows(2) {
            replicas.apply(pair[1], &pair[1].delta_from(pair[0]));
        }
        assert!(!partition.open_local(NOW).unwrap().dir().is_offline());
        // The old log reports its failure late.
        storage::log_manager::LogListener::failed(&*partition, &std::io::Error::other("the disk fails"));
        assert_eq!(partition.followed_leader(), Some((BrokerId(2), LeaderEpoch(0))));
    }
}

#[test]
fn an_only_replica_does_not_start_empty_while_its_log_may_be_in_an_offline_directory() {
    let config = LogConfig::default();
    let (_, image) = broker_with_a_record(&SimFs::new(), &config);
    for is_offline in [false, true] {
        let logs = log_manager_of(&SimFs::new(), &["/a", "/b"]);
        if is_offline {
            logs.dirs()[0].take_offline(&std::io::Error::other("the disk fails"));
        }
        let replicas = ReplicaManager::new(host(logs, &config));
        replicas.load(&image);
        let opened = replicas.topic("t").unwrap().partition(0).unwrap().open_local(NOW);
        assert_eq!(opened.is_err(), is_offline);
    }
}
