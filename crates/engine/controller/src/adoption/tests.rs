use std::sync::Mutex;

use metadata::METADATA_VERSION;
use model::{LeaderEpoch, Millis, Offset};
use platform::Errno;
use protocol::records::metadata::config_record::ConfigRecord;
use protocol::records::metadata::zk_migration_state_record::ZkMigrationStateRecord;
use storage::fs::Open;
use storage::sim_fs::SimFs;

use super::written_by_kafka::{CLUSTER, KafkaDirectory, broker, feature, metadata_version, topic};
use super::*;
use crate::MetadataExport;
use crate::controller::tests::test_start;

const DIR: &str = "/data";

fn node() -> FormerKafkaNode {
    FormerKafkaNode {
        node_id: BrokerId(1),
        static_voters: Vec::new(),
        feature_levels: FeatureLevels::Final,
        log_dirs: vec![DIR.into()],
    }
}

/// The disk of a stopped Kafka node with topic `a`, and topic `b` in its last batch.
fn stopped(torn_bytes: usize) -> SimFs {
    let fs = SimFs::new();
    let mut kafka = KafkaDirectory::new(&fs, Path::new(DIR), (1, Uuid([4; 16])));
    kafka.elect(&[1]);
    kafka.write(&[metadata_version()]);
    kafka.write(&[broker(2)]);
    kafka.write(&topic("a"));
    kafka.write(&topic("b"));
    kafka.stop(torn_bytes);
    fs
}

fn adopt(fs: &SimFs) -> Result<Option<Adopted>, AdoptionError> {
    let fs: Arc<dyn Fs> = Arc::new(fs.clone());
    node().adopt(&fs, Path::new(DIR))
}

/// Returns the sizes of the files of Kafka's log, wherever it is now.
fn kept(fs: &SimFs) -> Vec<u64> {
    let is_of_kafka = |dir: &PathBuf| {
        let mut first = [0];
        let state = fs.open(&dir.join("quorum-state"), Open::Read);
        state.is_ok_and(|state| state.read_at(&mut first, 0).is_ok()) && first == *b"{"
    };
    let mut dirs = fs.read_dir(Path::new(DIR)).unwrap().into_iter().map(|name| Path::new(DIR).join(name));
    let dir = dirs.find(is_of_kafka).unwrap();
    ["00000000000000000000.log", "quorum-state"].map(|name| fs.file_len(&dir.join(name)).unwrap()).to_vec()
}

/// Returns the disk states that a kill or power cut could leave during an adoption.
fn killed(fs: &SimFs) -> Vec<SimFs> {
    let images: Arc<Mutex<Vec<SimFs>>> = Arc::default();
    let seen = Arc::clone(&images);
    fs.observe(move |fs| {
        let mut seen = seen.lock().unwrap();
        let seed = seen.len() as u64;
        seen.extend([fs.crash_of_process(), fs.crash(seed), fs.crash(seed + 1000)]);
    });
    adopt(fs).unwrap().unwrap();
    std::mem::take(&mut *images.lock().unwrap())
}

/// Returns the index of the disk operation that exchanges the two logs.
fn exchanged_at() -> u64 {
    let (fs, seen) = (stopped(0), Arc::new(Mutex::new(Vec::new())));
    let seen_here = Arc::clone(&seen);
    fs.observe(move |fs| seen_here.lock().unwrap().push(is_of_kafka(fs, Path::new(DIR))));
    adopt(&fs).unwrap().unwrap();
    seen.lock().unwrap().iter().position(|is_of_kafka| !is_of_kafka).unwrap() as u64
}

#[tokio::test]
async fn controller_resumes_from_kafkas_metadata_log() {
    let fs = stopped(0);
    let files = kept(&fs);
    let Adopted { survey, kept: kept_at } = adopt(&fs).unwrap().unwrap();
    assert_eq!((survey.end_offset, survey.image.topic_count()), (Offset(7), 2));
    assert!(kept_at.ends_with("__cluster_metadata-0.kafka-stray") && kept(&fs) == files);
    assert!(adopt(&fs).unwrap().is_none(), "it is ours now");
    for start in 1..3 {
        let (controller, broker_epoch) = test_start(Arc::new(fs.clone()), Path::new(DIR)).await;
        let image = controller.image();
        image.check();
        assert!(broker_epoch.0 > 7, "{broker_epoch:?}");
        assert_eq!((image.topic_count(), image.feature_level(METADATA_VERSION)), (2, 30));
        let partition = &image.topic("b").unwrap().partitions[0];
        assert_eq!((partition.leader, partition.leader_epoch), (Some(BrokerId(1)), LeaderEpoch(5 + start)));
        controller.shutdown().await;
    }
}

#[tokio::test]
async fn interrupted_adoption_completes_on_next_start() {
    for can_exchange in [true, false] {
        let fs = stopped(0);
        let files = kept(&fs);
        if !can_exchange {
            fs.fail_operation(exchanged_at(), Errno::INVAL);
        }
        let images = killed(&fs);
        assert!(images.len() > 60, "{}", images.len());
        let names = |image: &SimFs| {
            let names = image.read_dir(Path::new(DIR)).unwrap().into_iter();
            names.filter(|name| name.starts_with("__cluster")).collect::<Vec<_>>()
        };
        for (number, image) in images.iter().enumerate() {
            assert_eq!(kept(image), files, "{number}: nothing of Kafka's is lost");
            let has_log = names(image).iter().any(|name| name == "__cluster_metadata-0");
            assert!(has_log || !can_exchange, "{number}: Kafka would begin anew");
            image.heal();
            adopt(image).unwrap();
            assert_eq!((kept(image), names(image).len()), (files.clone(), 2), "{number}: {:?}", names(image));
            if number % 7 == 0 {
                let (controller, _) = test_start(Arc::new(image.clone()), Path::new(DIR)).await;
                assert_eq!(controller.image().topic_count(), 2, "{number}");
                controller.shutdown().await;
            }
        }
    }
}

#[test]
fn generated_directory_ids_are_recognized_and_never_exported() {
    let fs = SimFs::new();
    let mut kafka = KafkaDirectory::new(&fs, Path::new(DIR), (1, Uuid([4; 16])));
    kafka.elect(&[1, 2, 3]);
    kafka.write_voters(&[1, 2, 3].map(|id| (id, static_voter_directory(BrokerId(id)))));
    kafka.write(&[metadata_version()]);
    kafka.stop(0);
    let Adopted { survey, .. } = adopt(&fs).unwrap().unwrap();
    assert_eq!(survey.voter_directory, Some(static_voter_directory(BrokerId(1))));
    let disk: Arc<dyn Fs> = Arc::new(fs);
    let export = MetadataExport::read(&disk, Path::new(DIR), CLUSTER, || Millis(9)).unwrap().unwrap();
    assert_eq!((export.voters().len(), export.has_voters_in_log()), (3, false));
}

#[test]
fn an_adopted_cluster_keeps_last_tombstones_unlike_one_of_release_0_3() {
    let Adopted { survey, .. } = adopt(&stopped(0)).unwrap().unwrap();
    assert!(!survey.image.erases_last_tombstone_by_default());
    let mut earlier = metadata::MetadataImage::new(CLUSTER);
    earlier.apply(&[metadata_version()], Offset(0)).unwrap();
    assert!(earlier.erases_last_tombstone_by_default());
}

#[test]
fn torn_last_batch_is_ignored() {
    for torn_bytes in [1, 60, 100] {
        let survey = node().survey(&stopped(torn_bytes), Path::new(DIR)).unwrap().unwrap();
        assert_eq!((survey.end_offset, survey.image.topic_count()), (Offset(5), 1));
    }
}

#[test]
fn damage_before_the_end_is_an_error() {
    // Corrupt a record, and a length field so that it points beyond the end of the file.
    for (position, bytes) in [(70, &b"?"[..]), (8, &[0, 1, 0, 0])] {
        let fs = stopped(0);
        let path = Path::new(DIR).join("__cluster_metadata-0/00000000000000000000.log");
        let file = fs.open(&path, Open::Write).unwrap();
        file.write_at(&[std::io::IoSlice::new(bytes)], position).unwrap();
        let error = adopt(&fs).unwrap_err().to_string();
        assert!(error.contains("the batch at position 0 is damaged"), "{error}");
    }
}

/// Writes the first bytes of a partition's log.
fn write_partition(fs: &SimFs, name: &str, magic: u8) {
    let dir = Path::new(DIR).join(name);
    fs.create_dir_all(&dir).unwrap();
    let file = fs.open(&dir.join("00000000000000000000.log"), Open::CreateNew).unwrap();
    let header = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 40, 0, 0, 0, 0, magic, 0, 0];
    file.write_at(&[std::io::IoSlice::new(&header)], 0).unwrap();
}

#[test]
fn broker_only_node_with_legacy_records_is_refused() {
    let fs = stopped(0);
    write_partition(&fs, "old-0", 1);
    let refused = node().archive_observed_log(&fs, Path::new(DIR)).unwrap_err().to_string();
    assert!(refused.ends_with("which cannot be read here: old-0"), "{refused}");
    assert!(is_of_kafka(&fs, Path::new(DIR)));
    fs.remove_dir_all(&Path::new(DIR).join("old-0")).unwrap();
    let kept = node().archive_observed_log(&fs, Path::new(DIR)).unwrap().unwrap();
    assert!(fs.exists(&kept) && !is_of_kafka(&fs, Path::new(DIR)));
}

#[test]
fn adoption_reports_all_obstacles_and_writes_nothing() {
    let fs = SimFs::new();
    let mut kafka = KafkaDirectory::new(&fs, Path::new(DIR), (2, Uuid([4; 16])));
    kafka.elect(&[1, 2, 3]);
    kafka.write(&[metadata_version(), feature("new.feature", 1), feature("group.version", 9)]);
    kafka.write(&topic("far"));
    let config = ConfigRecord {
        resource_type: 2,
        resource_name: "far".into(),
        name: "remote.storage.enable".into(),
        value: Some("True ".into()),
        ..ConfigRecord::default()
    };
    kafka.write(&[config.into()]);
    kafka.write_unknown();
    kafka.stop(0);
    write_partition(&fs, "old-0", 1);
    write_partition(&fs, "new-0", 2);
    let before = fs.counts();
    let AdoptionError::Refused(obstacles) = adopt(&fs).unwrap_err() else { panic!() };
    for (obstacle, word) in obstacles.iter().zip([
        "belongs to node 2",
        "Kafka's voters were 1, 2, 3",
        "record type 99",
        "group.version=9",
        "new.feature=1",
        "remote storage, which cannot be read here: far",
        "before Apache Kafka 0.11, which cannot be read here: old-0",
    ]) {
        assert!(obstacle.contains(word), "{obstacle}");
    }
    assert_eq!(obstacles.len(), 7, "{obstacles:?}");
    assert_eq!((fs.counts().writes, fs.counts().syncs), (before.writes, before.syncs));
}

#[test]
fn only_an_unfinished_migration_from_zookeeper_is_refused() {
    for (states, is_refused) in [(&[0][..], false), (&[2], true), (&[2, 1], true), (&[2, 1, 3], false)] {
        let fs = SimFs::new();
        let mut kafka = KafkaDirectory::new(&fs, Path::new(DIR), (1, Uuid([4; 16])));
        kafka.elect(&[1]);
        kafka.write(&[metadata_version()]);
        for state in states {
            kafka
                .write(&[ZkMigrationStateRecord { zk_migration_state: *state, ..Default::default() }.into()]);
        }
        kafka.stop(0);
        let obstacles = node().survey(&fs, Path::new(DIR)).unwrap().unwrap().obstacles;
        assert_eq!(obstacles.concat().contains("ZooKeeper"), is_refused, "{states:?}: {obstacles:?}");
    }
}
