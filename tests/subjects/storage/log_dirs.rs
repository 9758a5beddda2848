//! A broker with several log directories, one of which fails.

use std::collections::BTreeMap;
use std::fs;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};

use model::{ErrorCode, Uuid};
use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use protocol::messages::create_topics::CreateTopicsRequest;
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use protocol::messages::produce::ProduceRequest;
use testkit::requests::{self, ConfigResource, topic};
use testkit::wait::DEADLINE;
use testkit::{RawBatch, RawClient};
use tests::broker_process::BrokerProcess;
use tests::tool::Tool;
use tests::wait::until;

const TOPIC: &str = "spread";
const PARTITIONS: i32 = 6;

/// Directories below one temporary directory, and a broker that uses them all.
struct Fixture {
    _base: tempfile::TempDir,
    dirs: Vec<PathBuf>,
    broker: BrokerProcess,
}

fn start(names: &[&str], overrides: &[&str]) -> Fixture {
    let base = tempfile::Builder::new().prefix("ottla-test-").tempdir().unwrap();
    let dirs: Vec<PathBuf> = names.iter().map(|name| base.path().join(name)).collect();
    let list: Vec<&str> = dirs.iter().map(|dir| dir.to_str().unwrap()).collect();
    let metadata = format!("metadata.log.dir={}/metadata", base.path().display());
    let overrides: Vec<&str> = overrides.iter().copied().chain([metadata.as_str()]).collect();
    let broker = BrokerProcess::start_on(Path::new(&list.join(",")), &overrides);
    Fixture { _base: base, dirs, broker }
}

fn produce_request(topic: &str, partition: i32) -> ProduceRequest {
    requests::produce(topic, partition, RawBatch::of(&["a", "b"], 1_000).encode())
}

/// Sends two records, once, and returns the error code.
fn produce(broker: &BrokerProcess, topic: &str, partition: i32) -> i16 {
    broker.connect().produce(&produce_request(topic, partition)).map_or_else(ErrorCode::code, |_| 0)
}

/// Partition → error, leader, whether its replica is offline.
fn metadata(broker: &BrokerProcess) -> BTreeMap<i32, (i16, i32, bool)> {
    let request = requests::metadata(TOPIC);
    let partitions = &broker.connect().answer(&request, 7).topics[0].partitions;
    let seen = partitions.iter().map(|partition| {
        let seen = (partition.error_code, partition.leader_id, !partition.offline_replicas.is_empty());
        (partition.partition_index, seen)
    });
    seen.collect()
}

/// Directory → error, and the partitions of the topic in it.
fn described(broker: &BrokerProcess) -> BTreeMap<PathBuf, (i16, Vec<i32>)> {
    let results =
        broker.connect().answer(&DescribeLogDirsRequest { topics: None, ..Default::default() }, 4).results;
    let described = results.iter().map(|dir| {
        let of_topic = dir.topics.iter().filter(|topic| *topic.name == *TOPIC);
        let partitions = of_topic.flat_map(|topic| &topic.partitions).map(|one| one.partition_index);
        (PathBuf::from(&*dir.log_dir), (dir.error_code, partitions.collect()))
    });
    described.collect()
}

fn partitions_in(dir: &Path) -> Vec<i32> {
    let names = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let mut found: Vec<i32> = names
        .filter_map(|name| name.strip_prefix("spread-").and_then(|number| number.parse().ok()))
        .collect();
    found.sort_unstable();
    found
}

/// Makes a directory's next checkpoint fail, as on a broken disk.
fn break_dir(dir: &Path) {
    for name in ["recovery-point-offset-checkpoint.tmp", "replication-offset-checkpoint.tmp"] {
        fs::create_dir_all(dir.join(name).join("in-the-way")).unwrap();
    }
}

fn repair_dir(dir: &Path) {
    for name in ["recovery-point-offset-checkpoint.tmp", "replication-offset-checkpoint.tmp"] {
        fs::remove_dir_all(dir.join(name)).unwrap();
    }
}

#[test]
fn failed_log_directory_takes_only_its_partitions_offline_until_repaired() {
    let Fixture { _base, dirs, mut broker } = start(&["a", "b"], &[]);
    broker.client().create_topic(topic(TOPIC, PARTITIONS, 1));
    for partition in 0..PARTITIONS {
        assert_eq!(produce(&broker, TOPIC, partition), 0);
    }
    let [kept, lost] = [partitions_in(&dirs[0]), partitions_in(&dirs[1])];
    assert_eq!((kept.len(), lost.len()), (3, 3), "they go where the fewest are");
    let fine = BTreeMap::from([(dirs[0].clone(), (0, kept.clone())), (dirs[1].clone(), (0, lost.clone()))]);
    assert_eq!(described(&broker), fine);

    break_dir(&dirs[1]);
    until("the metadata has no leader for what is lost", || {
        assert_eq!(produce(&broker, TOPIC, kept[0]), 0, "what is kept is not held up");
        // Produce, so that there is a checkpoint to write.
        produce(&broker, TOPIC, lost[0]);
        metadata(&broker).values().filter(|(_, leader, _)| *leader == -1).count() == lost.len()
    });
    check_degraded(&broker, &kept, &lost);
    let storage_error = ErrorCode::KafkaStorageError.code();
    assert_eq!(described(&broker)[&dirs[1]], (storage_error, Vec::new()));
    assert_eq!(described(&broker)[&dirs[0]], (0, kept.clone()));
    broker.client().create_topic(topic("later", 2, 1));
    assert_eq!([produce(&broker, "later", 0), produce(&broker, "later", 1)], [0, 0]);

    // The disk is missing. Its partitions must not be recreated empty on another one.
    broker.stop();
    repair_dir(&dirs[1]);
    let away = dirs[1].with_extension("away");
    fs::rename(&dirs[1], &away).unwrap();
    fs::write(&dirs[1], b"no directory").unwrap();
    let mut broker = broker.restart();
    check_degraded(&broker, &kept, &lost);
    assert_eq!(partitions_in(&dirs[0]), kept);

    // The disk is back.
    broker.stop();
    fs::remove_file(&dirs[1]).unwrap();
    fs::rename(&away, &dirs[1]).unwrap();
    let broker = broker.restart();
    for partition in 0..PARTITIONS {
        assert_eq!(produce(&broker, TOPIC, partition), 0);
    }
    assert!(metadata(&broker).values().all(|seen| *seen == (0, 1, false)));
    assert_eq!(described(&broker), fine);
}

fn check_degraded(broker: &BrokerProcess, kept: &[i32], lost: &[i32]) {
    let not_available = ErrorCode::LeaderNotAvailable.code();
    for (partition, seen) in metadata(broker) {
        let is_lost = lost.contains(&partition);
        assert_eq!(seen, if is_lost { (not_available, -1, true) } else { (0, 1, false) }, "{partition}");
    }
    assert!(kept.iter().all(|partition| produce(broker, TOPIC, *partition) == 0));
    let storage_error = ErrorCode::KafkaStorageError.code();
    assert!(lost.iter().all(|partition| produce(broker, TOPIC, *partition) == storage_error));
}

#[test]
fn a_partition_whose_files_cannot_be_opened_is_offline_until_they_can() {
    let Fixture { _base, dirs, mut broker } = start(&["a"], &[]);
    broker.client().create_topic(topic(TOPIC, 2, 1));
    assert_eq!([produce(&broker, TOPIC, 0), produce(&broker, TOPIC, 1)], [0, 0]);
    broker.stop();
    let topic_id = dirs[0].join("spread-1/partition.metadata");
    let whole = fs::read(&topic_id).unwrap();
    fs::remove_file(&topic_id).unwrap();
    fs::create_dir(&topic_id).unwrap();
    let mut broker = broker.restart();
    until("its replica is offline", || {
        assert_ne!(produce(&broker, TOPIC, 1), 0);
        metadata(&broker)[&1] == (ErrorCode::LeaderNotAvailable.code(), -1, true)
    });
    assert_eq!(metadata(&broker)[&0], (0, 1, false));

    broker.stop();
    fs::remove_dir(&topic_id).unwrap();
    fs::write(&topic_id, whole).unwrap();
    let broker = broker.restart();
    until("it leads again", || metadata(&broker)[&1] == (0, 1, false));
    assert_eq!(produce(&broker, TOPIC, 1), 0);
}

#[test]
fn the_broker_stops_when_its_last_log_directory_has_failed() {
    let Fixture { _base, dirs, mut broker } = start(&["a", "b"], &[]);
    broker.client().create_topic(topic(TOPIC, 2, 1));
    dirs.iter().for_each(|dir| break_dir(dir));
    until("the end of the broker", || {
        // Produce, so that there is a checkpoint to write.
        for partition in [0, 1] {
            let request = ProduceRequest { timeout_ms: 1_000, ..produce_request(TOPIC, partition) };
            if let Ok(mut client) = RawClient::connect(broker.address(), "test", DEADLINE) {
                drop(client.ask(&request, 7));
            }
        }
        !broker.is_running()
    });
}

/// Returns the directory of partition 0 and, during a move, that of its future replica.
fn replica_dirs(broker: &BrokerProcess) -> (Option<PathBuf>, Option<PathBuf>) {
    let results =
        broker.connect().answer(&DescribeLogDirsRequest { topics: None, ..Default::default() }, 4).results;
    let mut replica_dirs = (None, None);
    for dir in results {
        let of_topic = dir.topics.iter().filter(|topic| *topic.name == *TOPIC);
        for partition in of_topic.flat_map(|topic| &topic.partitions) {
            let slot = if partition.is_future_key { &mut replica_dirs.1 } else { &mut replica_dirs.0 };
            assert_eq!(slot.replace(PathBuf::from(&*dir.log_dir)), None, "one of each kind");
        }
    }
    replica_dirs
}

fn move_to(broker: &BrokerProcess, dir: &str, topic: &str) -> ErrorCode {
    let topic = AlterReplicaLogDirTopic {
        name: topic.into(),
        partitions: vec![0],
        ..AlterReplicaLogDirTopic::default()
    };
    let dir = AlterReplicaLogDir { path: dir.into(), topics: vec![topic], ..AlterReplicaLogDir::default() };
    let request = AlterReplicaLogDirsRequest { dirs: vec![dir], ..AlterReplicaLogDirsRequest::default() };
    ErrorCode::from_code(broker.connect().answer(&request, 2).results[0].partitions[0].error_code)
}

/// Sets or lifts the throttle on moves between directories.
fn limit_moves(broker: &BrokerProcess, bytes_per_second: &str) {
    let name = "replica.alter.log.dirs.io.max.bytes.per.second";
    assert_eq!(set(broker, name, bytes_per_second), ErrorCode::None);
}

#[test]
#[ignore = "tier 2: needs kcat, python"]
fn a_replica_moves_to_another_log_directory_while_it_is_written_to_and_after_kills() {
    const RECORDS: usize = 6_000;
    let Fixture { _base, dirs, broker } = start(&["a", "b"], &[]);
    broker.client().create_topic(topic(TOPIC, 1, 1));
    assert_eq!(produce(&broker, TOPIC, 0), 0);
    let (at, copy) = replica_dirs(&broker);
    assert_eq!(copy, None);
    let at = at.unwrap();
    let other = dirs.iter().find(|dir| **dir != at).unwrap().clone();
    let (home, away) = (at.to_str().unwrap(), other.to_str().unwrap());
    assert_eq!(move_to(&broker, home, TOPIC), ErrorCode::None, "it is there");
    assert_eq!(move_to(&broker, "/no/such/dir", TOPIC), ErrorCode::LogDirNotFound);
    assert_eq!(move_to(&broker, away, "missing"), ErrorCode::UnknownTopicOrPartition);

    // Move the partition and move it back under load.
    let bootstrap = broker.address().to_string();
    let count = RECORDS.to_string();
    let mut producer =
        Tool::python("steady.py").args([&bootstrap, TOPIC, &count, "enable.idempotence=true"]).spawn();
    let mut acknowledged = BufReader::new(producer.stdout.take().unwrap()).lines().map(Result::unwrap);
    let mut counted = 0;
    for (to, dir) in [(away, &other), (home, &at), (away, &other), (home, &at)] {
        counted += acknowledged.by_ref().take(RECORDS / 8).count();
        assert_eq!(move_to(&broker, to, TOPIC), ErrorCode::None);
        until("it has moved", || replica_dirs(&broker) == (Some(dir.clone()), None));
    }
    assert_eq!(counted + acknowledged.count(), RECORDS);
    assert!(producer.wait().unwrap().success());

    // Cancel one move by moving to the current directory, then resume another after a kill.
    limit_moves(&broker, "1000");
    assert_eq!(move_to(&broker, away, TOPIC), ErrorCode::None);
    assert_eq!(replica_dirs(&broker), (Some(at.clone()), Some(other.clone())));
    assert_eq!(move_to(&broker, home, TOPIC), ErrorCode::None);
    assert_eq!(replica_dirs(&broker), (Some(at.clone()), None));
    assert_eq!(move_to(&broker, away, TOPIC), ErrorCode::None);
    let broker = broker.kill_and_restart();
    assert_eq!(replica_dirs(&broker), (Some(at.clone()), Some(other.clone())));
    assert_eq!(produce(&broker, TOPIC, 0), 0);
    limit_moves(&broker, "9223372036854775807");
    until("it has moved", || replica_dirs(&broker) == (Some(other.clone()), None));
    until("nothing is left behind", || names_of(&at).iter().all(|name| !name.starts_with(TOPIC)));
    assert_eq!(names_of(&other).iter().filter(|name| name.starts_with(TOPIC)).count(), 1);
    let broker = broker.kill_and_restart();
    assert_eq!(replica_dirs(&broker), (Some(other.clone()), None));
    let read = ["-C", "-q", "-e", "-t", TOPIC, "-p", "0", "-o", "beginning", "-X", "check.crcs=true"];
    let output = Tool::new("kcat").args(["-b", &broker.address().to_string()]).args(read).stdout();
    let numbers: Vec<usize> =
        output.lines().filter_map(|line| line.split_once(':')?.0.parse().ok()).collect();
    assert_eq!(numbers, (0..RECORDS).collect::<Vec<_>>(), "no record twice, none missing, none out of order");
    assert_eq!(output.lines().count(), RECORDS + 4);
}

#[test]
fn a_log_does_not_restart_empty_if_its_new_directory_is_missing_after_a_kill() {
    for (is_moved, looks_new) in [(false, false), (false, true), (true, false), (true, true)] {
        let Fixture { _base, dirs, mut broker } = start(&["a", "b"], &[]);
        broker.client().create_topic(topic(TOPIC, 1, 1));
        assert_eq!(produce(&broker, TOPIC, 0), 0);
        let mut at = replica_dirs(&broker).0.unwrap();
        if is_moved {
            at = dirs.iter().find(|dir| **dir != at).unwrap().clone();
            assert_eq!(move_to(&broker, at.to_str().unwrap(), TOPIC), ErrorCode::None);
            until("it has moved", || replica_dirs(&broker) == (Some(at.clone()), None));
        }
        // The controller may not have learned of the directory yet.
        broker.kill();
        let away = at.with_extension("away");
        fs::rename(&at, &away).unwrap();
        if !looks_new {
            fs::write(&at, b"no directory").unwrap();
        }
        let mut broker = broker.restart();
        assert_ne!(produce(&broker, TOPIC, 0), 0, "moved: {is_moved}, looks new: {looks_new}");

        broker.stop();
        if looks_new { fs::remove_dir_all(&at) } else { fs::remove_file(&at) }.unwrap();
        fs::rename(&away, &at).unwrap();
        assert_eq!(next_offset(&broker.restart()), 2);
    }
}

#[test]
fn a_log_without_a_known_directory_leads_after_another_disk_was_replaced() {
    let Fixture { _base, dirs, mut broker } = start(&["a", "b"], &[]);
    broker.client().create_topic(topic(TOPIC, 1, 1));
    assert_eq!(produce(&broker, TOPIC, 0), 0);
    broker.kill();
    fs::remove_dir_all(dirs.iter().find(|dir| partitions_in(dir).is_empty()).unwrap()).unwrap();
    let broker = broker.restart();
    assert_eq!(next_offset(&broker), 2);
}

/// Produces to partition 0 once it has a leader.
fn next_offset(broker: &BrokerProcess) -> i64 {
    let mut offset = None;
    until("it leads again", || {
        offset = broker.connect().produce(&produce_request(TOPIC, 0)).ok();
        offset.is_some()
    });
    offset.unwrap()
}

/// Returns each directory that the metadata log has assigned to the only replica, oldest first.
fn assignments(base: &Path) -> Vec<Uuid> {
    let log = base.join("metadata/__cluster_metadata-0/00000000000000000000.log");
    let dump = Tool::ottla("", &["storage", "dump", "--records"]).arg(log).run().stdout;
    let changes = dump.split("directories: Some([").skip(1);
    changes.map(|change| change.split_once(']').unwrap().0.parse().unwrap()).collect()
}

#[test]
fn a_move_unassigns_the_old_directory_before_the_new_one_is_assigned() {
    let Fixture { _base: base, dirs, broker } = start(&["a", "b"], &[]);
    broker.client().create_topic(topic(TOPIC, 1, 1));
    assert_eq!(produce(&broker, TOPIC, 0), 0);
    let old = replica_dirs(&broker).0.unwrap();
    let new = dirs.iter().find(|dir| **dir != old).unwrap();
    let id_of = |dir: &Path| {
        let properties = fs::read_to_string(dir.join("meta.properties")).unwrap();
        properties.lines().find_map(|line| line.strip_prefix("directory.id=")).unwrap().parse().unwrap()
    };
    assert_eq!(move_to(&broker, new.to_str().unwrap(), TOPIC), ErrorCode::None);
    until("the new directory is assigned", || assignments(base.path()).contains(&id_of(new)));
    assert_eq!(assignments(base.path()), [id_of(&old), Uuid::UNASSIGNED_DIR, id_of(new)]);
}

#[test]
fn the_broker_exits_if_the_metadata_names_neither_of_two_logs_of_a_partition() {
    let Fixture { _base: base, dirs, mut broker } = start(&["a", "b", "c"], &[]);
    broker.client().create_topic(topic(TOPIC, 1, 1));
    assert_eq!(produce(&broker, TOPIC, 0), 0);
    broker.stop();
    let (own, others): (Vec<_>, Vec<_>) = dirs.iter().partition(|dir| partitions_in(dir) == [0]);
    let log = own[0].join("spread-0");
    others.iter().for_each(|other| Tool::new("cp").arg("-r").arg(&log).arg(other).succeeds());
    fs::remove_dir_all(&log).unwrap();

    let list: Vec<&str> = dirs.iter().map(|dir| dir.to_str().unwrap()).collect();
    let metadata = format!("metadata.log.dir={}/metadata", base.path().display());
    let printed = refused_start(&list.join(","), &[&metadata]);
    assert!(printed.contains("found two directories for one partition"), "{printed}");
    fs::remove_dir_all(others[0].join("spread-0")).unwrap();
    assert_eq!(next_offset(&broker.restart()), 2);
}

/// Returns what a broker prints when it refuses these directories.
fn refused_start(dirs: &str, overrides: &[&str]) -> String {
    let listeners = ["listeners=PLAINTEXT://127.0.0.1:0", "ottla.registry.listener=none"];
    let overrides = listeners.iter().chain(overrides).flat_map(|setting| ["--override", setting]);
    Tool::ottla("", &["serve", "--data-dir", dirs]).args(overrides).fails().stderr
}

#[test]
fn a_directory_with_an_unreadable_checkpoint_is_offline_until_the_file_is_removed() {
    let Fixture { _base, mut broker, .. } = start(&["a", "b"], &[]);
    broker.client().create_topic(topic(TOPIC, 1, 1));
    assert_eq!(produce(&broker, TOPIC, 0), 0);
    let at = replica_dirs(&broker).0.unwrap();
    broker.stop();
    // Reading a directory is an I/O error, even for root.
    let checkpoint = at.join("log-start-offset-checkpoint");
    fs::remove_file(&checkpoint).unwrap();
    fs::create_dir(&checkpoint).unwrap();
    let mut broker = broker.restart();
    assert_eq!(described(&broker)[&at].0, ErrorCode::KafkaStorageError.code());
    broker.stop();
    fs::remove_dir(&checkpoint).unwrap();
    assert_eq!(next_offset(&broker.restart()), 2);
}

#[test]
fn the_broker_starts_after_a_topic_was_recreated_while_its_directory_was_offline() {
    let Fixture { _base, dirs, mut broker } = start(&["a", "b"], &[]);
    broker.client().create_topic(topic(TOPIC, 1, 1));
    assert_eq!([produce(&broker, TOPIC, 0), produce(&broker, TOPIC, 0)], [0, 0]);
    let at = dirs.iter().find(|dir| partitions_in(dir) == [0]).unwrap();
    break_dir(at);
    until("the directory is offline", || produce(&broker, TOPIC, 0) != 0);
    drop(broker.ottla(&["topic", "delete", TOPIC, "--yes"]).stdout());
    broker.client().create_topic(topic(TOPIC, 1, 1));
    assert_eq!(produce(&broker, TOPIC, 0), 0);
    broker.stop();
    assert!(dirs.iter().all(|dir| partitions_in(dir) == [0]));

    repair_dir(at);
    let broker = broker.restart();
    assert_eq!(broker.connect().produce(&produce_request(TOPIC, 0)), Ok(2));
    assert_eq!(partitions_in(at), Vec::<i32>::new());
}

fn names_of(dir: &Path) -> Vec<String> {
    fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect()
}

#[test]
fn more_new_partitions_than_file_descriptors_fail_nothing() {
    let partitions = 1_000;
    let mut broker = BrokerProcess::start_with_descriptors(300, &[]);
    broker.client().create_topic(topic(TOPIC, partitions, 1));
    let mut connection = broker.connect();
    for index in 0..partitions {
        // No request waits for a flush, so each partition is left with three files to sync.
        let request = ProduceRequest { acks: 1, ..produce_request(TOPIC, index) };
        assert_eq!(connection.produce(&request), Ok(0), "partition {index}");
    }
    assert!(broker.is_running());
    broker.stop();
}

#[test]
fn idle_partitions_release_their_files_when_all_records_expire() {
    let partitions = 120;
    let settings = [
        "log.initial.task.delay.ms=0",
        "log.retention.check.interval.ms=200",
        "log.segment.delete.delay.ms=0",
    ];
    let broker = BrokerProcess::start_with_descriptors(300, &settings);
    broker.client().create_topic(topic(TOPIC, partitions, 1));
    let mut connection = broker.connect();
    for index in 0..partitions {
        let expired = RawBatch::of(&["old"], 1_000).encode();
        assert_eq!(connection.produce(&requests::produce(TOPIC, index, expired)), Ok(0), "partition {index}");
    }
    let is_first_segment = |name: &String| name.contains("00000000000000000000.");
    for index in 0..partitions {
        let dir = broker.data_dir().join(format!("{TOPIC}-{index}"));
        until("the segment is deleted", || !names_of(&dir).iter().any(is_first_segment));
    }
    // An open file keeps its disk space.
    until("the deleted files are closed", || {
        let descriptors = fs::read_dir(format!("/proc/{}/fd", broker.pid())).unwrap();
        let paths = descriptors.filter_map(|entry| fs::read_link(entry.ok()?.path()).ok());
        !paths
            .map(|path| path.display().to_string())
            .any(|path| path.contains(TOPIC) && is_first_segment(&path))
    });
}

#[test]
fn a_disk_of_another_cluster_is_refused_by_name() {
    let Fixture { _base: other_base, dirs: others, broker: mut other } = start(&["x"], &[]);
    other.stop();
    let base = tempfile::Builder::new().prefix("ottla-test-").tempdir().unwrap();
    let own = base.path().join("own");
    drop(BrokerProcess::start_on(&own, &[]));
    let list = format!("{},{}", own.display(), others[0].display());
    let printed = refused_start(&list, &[]);
    assert!(printed.contains("x/meta.properties: cluster.id is"), "{printed}");
    assert!(printed.contains("belongs to another node or cluster"), "{printed}");
    drop(other_base);
}

#[test]
fn cordoned_log_directory_keeps_its_replicas_and_gets_no_new_ones() {
    let Fixture { _base, dirs, broker } = start(&["a", "b"], &[]);
    broker.client().create_topic(topic("before", 2, 1));
    assert_eq!([produce(&broker, "before", 0), produce(&broker, "before", 1)], [0, 0]);
    let second = dirs[1].to_str().unwrap();
    assert_eq!(cordon(&broker, second), ErrorCode::None);
    broker.client().create_topic(topic(TOPIC, PARTITIONS, 1));
    for partition in 0..PARTITIONS {
        assert_eq!(produce(&broker, TOPIC, partition), 0);
    }
    assert_eq!(partitions_in(&dirs[0]).len(), 6, "all of them");
    assert_eq!([produce(&broker, "before", 0), produce(&broker, "before", 1)], [0, 0]);
    let request = DescribeLogDirsRequest { topics: None, ..Default::default() };
    let described = broker.connect().answer(&request, 5).results;
    let cordoned: Vec<&str> =
        described.iter().filter(|dir| dir.is_cordoned).map(|dir| &*dir.log_dir).collect();
    assert_eq!(cordoned, [second]);

    assert_eq!(cordon(&broker, "/no/such/dir"), ErrorCode::InvalidRequest);
    assert_eq!(cordon(&broker, "*"), ErrorCode::None);
    until("the controller places nothing here", || {
        try_create(&broker, "refused") == ErrorCode::InvalidReplicationFactor
    });
    assert_eq!(cordon(&broker, ""), ErrorCode::None);
    until("the cordon is lifted", || try_create(&broker, "after") == ErrorCode::None);
}

/// Only validates the request, so that it can be repeated.
fn try_create(broker: &BrokerProcess, name: &str) -> ErrorCode {
    let request = CreateTopicsRequest { validate_only: true, ..requests::create_topics([topic(name, 1, 1)]) };
    ErrorCode::from_code(broker.connect().answer(&request, 5).topics[0].error_code)
}

fn cordon(broker: &BrokerProcess, dirs: &str) -> ErrorCode {
    set(broker, "cordoned.log.dirs", dirs)
}

fn set(broker: &BrokerProcess, name: &str, value: &str) -> ErrorCode {
    let request = requests::set_configs(ConfigResource::Broker, "1", &[(name, value)]);
    ErrorCode::from_code(broker.connect().answer(&request, 1).responses[0].error_code)
}

#[test]
#[ignore = "tier 2: needs root, python"]
fn a_hung_disk_hands_over_its_partitions_while_the_other_one_serves() {
    tests::tool::Tool::faults("hung_disk").succeeds();
}

#[test]
#[ignore = "tier 2: needs root, python"]
fn a_broker_whose_only_disk_hangs_hands_over_its_partitions() {
    tests::tool::Tool::faults("hung_disk").arg("--only-disk").succeeds();
}
