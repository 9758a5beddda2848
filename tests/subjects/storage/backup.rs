//! The procedures of `docs/backup.md`: nodes are copied with `tar`, running or stopped, and restored.

use std::fs;
use std::path::{Path, PathBuf};

use protocol::messages::init_producer_id::InitProducerIdRequest;
use serde_json::Value;
use tempfile::TempDir;
use testkit::requests::{EARLIEST, EARLIEST_LOCAL, LATEST, assigned_topic, with_configs};
use testkit::{Client, RawBatch};
use tests::broker_process::{BrokerProcess, binary};
use tests::cluster::Cluster;
use tests::reader::Reader;
use tests::tiered::{FAST_TIERING, RemoteStore};
use tests::tool::{Tool, end};
use tests::wait::until;

use crate::subjects::operations::metrics::http::get;
use crate::subjects::operations::metrics::samples::Samples;

const TOPIC: &str = "orders";

/// An archive of a log directory.
struct Backup(TempDir);

impl Backup {
    fn of(dir: &Path) -> Self {
        let backup = Self(tempfile::tempdir().unwrap());
        let finished = Tool::new("tar").arg("-cf").arg(backup.archive()).arg("-C").arg(dir).arg(".").run();
        // 1: files changed while they were read.
        assert!(matches!(finished.code, Some(0 | 1)), "{finished}");
        backup
    }

    fn archive(&self) -> PathBuf {
        self.0.path().join("backup.tar")
    }

    fn restore(&self, dir: &Path) {
        fs::remove_dir_all(dir).and_then(|()| fs::create_dir(dir)).unwrap();
        Tool::new("tar").arg("-xf").arg(self.archive()).arg("-C").arg(dir).succeeds();
    }
}

fn metric(broker: &BrokerProcess, name: &str) -> i64 {
    Samples::parse(&get(broker.metrics_address().unwrap(), "/metrics").body).value(name, &[]) as i64
}

/// Writes one batch per record.
fn produce(client: &mut Client, topic: &str, count: i64) {
    for _ in 0..count {
        client.produce(topic, 0, RawBatch::of(&[&"x".repeat(100)], 1_000_000));
    }
}

/// Reads the whole topic, and returns how many records it has.
fn count(client: &mut Client, at_least: i64) -> i64 {
    let reader = Reader::new(TOPIC);
    until("the records are committed", || reader.offset(client, LATEST) >= at_least);
    let end = reader.offset(client, LATEST);
    reader.read(client, 0, end).len() as i64
}

/// Waits until node `by` knows a leader and an ISR of this size. Returns the leader.
fn await_isr(cluster: &Cluster, by: i32, size: usize) -> i32 {
    let mut leader = -1;
    until("the ISR has its size", || {
        cluster.partitions(by, TOPIC).first().is_some_and(|partition| {
            leader = partition.leader_id;
            leader > 0 && partition.isr_nodes.len() == size
        })
    });
    leader
}

fn cluster_with(replicas: &[i32]) -> Cluster {
    with_topic(Cluster::start(3, &[]), replicas)
}

/// Creates the topic on `replicas`, and writes ten records.
fn with_topic(cluster: Cluster, replicas: &[i32]) -> Cluster {
    // With three replicas, one stays an eligible leader in whichever order the nodes register.
    let min_isr = if replicas.len() > 2 { "2" } else { "1" };
    let configs = [("retention.ms", "-1"), ("min.insync.replicas", min_isr)];
    cluster.create_topic(with_configs(assigned_topic(TOPIC, &[replicas]), &configs));
    produce(&mut cluster.client(), TOPIC, 10);
    cluster
}

#[test]
fn restored_sole_replica_serves_its_backup_and_reports_the_loss() {
    let live = BrokerProcess::start(&[]);
    live.ottla(&["topic", "create", TOPIC, "--set", "retention.ms=-1"]).succeeds();
    produce(&mut live.client(), TOPIC, 10);
    let older_partition = Backup::of(&live.data_dir().join("orders-0"));
    produce(&mut live.client(), TOPIC, 10);
    // Writes the checkpoints, and removes the journal, which could supply the missing records.
    let live = live.stop_and_restart();
    let dir = tempfile::tempdir().unwrap();
    Backup::of(live.data_dir()).restore(dir.path());
    older_partition.restore(&dir.path().join("orders-0"));

    let restored = BrokerProcess::start_on(dir.path(), &[]);
    assert_eq!(count(&mut restored.client(), 10), 10);
    assert_eq!(metric(&restored, "ottla_logs_missing_records"), 1);
    assert!(doctor(&restored).contains("such as orders-0 from offset 10"));
    produce(&mut restored.client(), TOPIC, 1);
    let restored = restored.stop_and_restart();
    assert_eq!(count(&mut restored.client(), 11), 11);
    assert_eq!(metric(&restored, "ottla_logs_missing_records"), 0);
    assert!(!doctor(&restored).contains("KafkaRecordsMissing"));
}

#[test]
fn a_backup_that_is_restored_twice_never_issues_a_producer_id_again() {
    let new_producer = |broker: &BrokerProcess| {
        let request = InitProducerIdRequest { transactional_id: None, ..InitProducerIdRequest::default() };
        let mut id = -1;
        until("the broker has producer ids", || {
            id = broker.connect().answer(&request, 4).producer_id;
            id >= 0
        });
        id
    };
    let mut live = BrokerProcess::start(&[]);
    let mut ids = vec![new_producer(&live)];
    live.stop();
    let backup = Backup::of(live.data_dir());
    ids.push(new_producer(&live.restart()));
    for _ in 0..2 {
        let dir = tempfile::tempdir().unwrap();
        backup.restore(dir.path());
        let id = new_producer(&BrokerProcess::start_on(dir.path(), &[]));
        assert!(!ids.contains(&id), "{id} is among {ids:?}");
        ids.push(id);
    }
}

fn doctor(broker: &BrokerProcess) -> String {
    broker.ottla(&["doctor", "-o", "json"]).run().stdout
}

#[test]
fn a_restored_node_does_not_lead_when_the_whole_cluster_starts_again() {
    let mut cluster = cluster_with(&[1, 2, 3]);
    let backup = Backup::of(&cluster.data_dir(1));
    produce(&mut cluster.client(), TOPIC, 10);
    cluster.ids().for_each(|id| cluster.kill(id));
    backup.restore(&cluster.data_dir(1));
    cluster.start_all(&[1, 2, 3]);
    await_isr(&cluster, 1, 3);
    assert_eq!(count(&mut cluster.client(), 20), 20);
}

#[test]
fn a_restored_last_in_sync_replica_waits_for_an_election() {
    for is_stopped in [false, true] {
        // A separate controller keeps the quorum while both brokers are down.
        let mut cluster = with_topic(Cluster::start_with_separate_roles(2, 1, &[]), &[1, 2]);
        if is_stopped {
            cluster.stop(1);
        }
        let backup = Backup::of(&cluster.data_dir(1));
        if is_stopped {
            cluster.restart(1);
        }
        await_isr(&cluster, 1, 2);
        produce(&mut cluster.client(), TOPIC, 10);
        cluster.stop(2);
        until("node 1 leads alone", || await_isr(&cluster, 1, 1) == 1);
        cluster.kill(1);
        backup.restore(&cluster.data_dir(1));
        cluster.start_all(&[1, 2]);
        let partition = cluster.partitions(1, TOPIC).remove(0);
        assert_eq!((partition.leader_id, partition.isr_nodes), (-1, vec![]));

        // The controller has no route to the brokers, and the first replica has the shorter log.
        let elect = |option| cluster.ottla_via(2, &["partition", "elect", TOPIC, "--unclean", option]);
        let preview = elect("--dry-run").stdout();
        assert!(
            preview.starts_with("orders-0: broker 2 would lead; its log ends at offset 20\n"),
            "{preview}"
        );
        elect("--yes").succeeds();
        assert_eq!(await_isr(&cluster, 2, 2), 2);
        assert_eq!(count(&mut cluster.client(), 20), 20);
    }
}

#[test]
fn a_moved_last_in_sync_replica_leads_again() {
    for is_stopped in [true, false] {
        let mut cluster = cluster_with(&[1, 2]);
        cluster.stop(2);
        until("node 1 leads alone", || await_isr(&cluster, 1, 1) == 1);
        produce(&mut cluster.client(), TOPIC, 10);
        let dir = cluster.data_dir(1);
        if is_stopped {
            cluster.stop(1);
            cluster.kill(3);
            Backup::of(&dir).restore(&dir);
            // Without a quorum, this start ends before it has registered.
            let interrupted =
                Tool::new(binary()).args(["serve", "--config"]).arg(cluster.properties_file(1)).spawn();
            until("the marker is consumed", || !dir.join(".kafka_cleanshutdown").exists());
            end(interrupted);
        } else {
            cluster.kill(1);
            Backup::of(&dir).restore(&dir);
            fs::remove_file(dir.join(".identity")).unwrap();
        }
        cluster.start_all(if is_stopped { &[1, 2, 3] } else { &[1, 2] });
        await_isr(&cluster, 1, 2);
        assert_eq!(count(&mut cluster.client(), 20), 20);
    }
}

#[test]
fn a_node_that_is_restored_into_a_running_cluster_catches_up() {
    let mut cluster = with_topic(Cluster::start(3, &["auto.leader.rebalance.enable=false"]), &[1, 2, 3]);
    cluster.stop(1);
    let backup = Backup::of(&cluster.data_dir(1));
    cluster.restart(1);
    let leader = await_isr(&cluster, 1, 3);
    produce(&mut cluster.client(), TOPIC, 10);
    cluster.kill(1);
    backup.restore(&cluster.data_dir(1));
    cluster.restart(1);
    await_isr(&cluster, 1, 3);
    until("the others have shown that the cluster is the original", || !is_waiting(&cluster));
    cluster.stop(leader);
    until("the restored node leads", || await_isr(&cluster, 1, 2) == 1);
    assert_eq!(count(&mut cluster.client(), 20), 20);
}

#[test]
fn an_in_sync_replica_that_is_shorter_than_its_checkpoint_stops_leading_and_refetches() {
    let mut cluster = with_topic(Cluster::start_with_separate_roles(2, 1, &[]), &[1, 2]);
    cluster.stop(2);
    cluster.stop(1);
    let segments = [1, 2].map(|id| cluster.data_dir(id).join("orders-0/00000000000000000000.log"));
    fs::File::options().write(true).open(&segments[0]).unwrap().set_len(400).unwrap();
    cluster.start_all(&[1, 2]);
    until("the replica is offline", || {
        let partition = cluster.partitions(2, TOPIC).remove(0);
        cluster.log(1).contains("but was flushed up to 10") && partition.leader_id == -1
    });
    let elect = ["partition", "elect", TOPIC, "--unclean", "--yes"];
    until("the other replica is elected", || cluster.ottla_via(2, &elect).run().code == Some(0));
    until("the replica has refetched", || await_isr(&cluster, 2, 2) == 2);
    assert_eq!(count(&mut cluster.client(), 10), 10);
    cluster.stop(1);
    cluster.stop(2);
    assert_eq!(fs::read(&segments[0]).unwrap(), fs::read(&segments[1]).unwrap());
}

#[test]
fn a_cluster_is_restored_from_backups_of_its_running_nodes() {
    let mut cluster = cluster_with(&[1, 2, 3]);
    let backups: Vec<Backup> = cluster.ids().map(|id| Backup::of(&cluster.data_dir(id))).collect();
    produce(&mut cluster.client(), TOPIC, 10);
    for (id, backup) in cluster.ids().zip(&backups) {
        cluster.kill(id);
        backup.restore(&cluster.data_dir(id));
    }
    cluster.start_all(&[1, 2, 3]);
    // The first leaders may be registrations from the backup, which the new processes replace.
    await_isr(&cluster, 1, 3);
    assert_eq!(count(&mut cluster.client(), 10), 10);
    produce(&mut cluster.client(), TOPIC, 1);
    assert!(is_waiting(&cluster));
}

/// Starts a broker with a tiered topic.
fn tiered_broker(store: &RemoteStore) -> BrokerProcess {
    let broker = BrokerProcess::start(&store.settings(&[]));
    create_tiered(&broker, TOPIC);
    broker
}

fn create_tiered(broker: &BrokerProcess, topic: &str) {
    let settings = [
        "remote.storage.enable=true",
        "internal.segment.bytes=1000",
        "local.retention.ms=1",
        "retention.ms=-1",
    ];
    let settings = settings.into_iter().flat_map(|setting| ["--set", setting]);
    broker.ottla(&["topic", "create", topic].into_iter().chain(settings).collect::<Vec<_>>()).succeeds();
}

/// Writes 30 records, and waits until all are in remote storage only.
fn produce_tiered(broker: &BrokerProcess, topic: &str) {
    let (client, reader) = (&mut broker.client(), Reader::new(topic));
    produce(client, topic, 30);
    until("all segments are uploaded", || {
        reader.offset(client, EARLIEST_LOCAL) == reader.offset(client, LATEST)
    });
}

fn sorted_files(store: &RemoteStore, topic: &str) -> Vec<PathBuf> {
    let mut files = store.files_of(topic);
    files.sort();
    files
}

fn unknown(broker: &BrokerProcess) -> Vec<Value> {
    let listed: Value =
        serde_json::from_str(&broker.ottla(&["remote", "list-unknown", "-o", "json"]).stdout()).unwrap();
    listed["items"].as_array().unwrap().clone()
}

#[test]
fn a_restore_drill_changes_nothing_in_the_live_store() {
    let store = RemoteStore::new();
    let live = tiered_broker(&store);
    produce_tiered(&live, TOPIC);
    let dir = tempfile::tempdir().unwrap();
    Backup::of(live.data_dir()).restore(dir.path());
    let at_backup = store.files_of(TOPIC).len();
    produce_tiered(&live, TOPIC);
    let before = sorted_files(&store, "");
    let newer = (store.files_of(TOPIC).len() - at_backup) as i64;

    let read_only = format!("{}?read_only=true", store.setting());
    let mut drill = BrokerProcess::start_on(dir.path(), &[FAST_TIERING, &[&read_only]].concat());
    assert_eq!(count(&mut drill.client(), 30), 30);
    produce(&mut drill.client(), TOPIC, 30);
    drill.ottla(&["config", "set", "topic:orders", "retention.ms=1", "--yes"]).succeeds();
    until("the scan finds the live cluster's uploads", || {
        metric(&drill, "ottla_remote_unknown_objects") == newer
    });
    assert!(doctor(&drill).contains("KafkaUnknownRemoteObjects"));
    assert_eq!(unknown(&drill)[0]["objects"], newer);
    let refused = drill.ottla(&["remote", "delete-unknown", "--yes"]).run();
    assert!(refused.code == Some(1) && refused.stderr.contains("read_only=true"), "{refused}");
    drill.ottla(&["topic", "delete", TOPIC, "--yes"]).succeeds();
    assert_eq!(unknown(&drill)[0]["reason"], "unknown-topic");
    drill.stop();

    assert_eq!(sorted_files(&store, ""), before);
    assert_eq!(Reader::new(TOPIC).offset(&mut live.client(), EARLIEST), 0);
    assert_eq!(count(&mut live.client(), 60), 60);
    assert_eq!(unknown(&live), Vec::<Value>::new());
}

#[test]
fn a_topic_that_is_newer_than_the_restored_metadata_is_deleted_only_by_command() {
    let store = RemoteStore::new();
    let mut broker = tiered_broker(&store);
    produce_tiered(&broker, TOPIC);
    let metadata_dir = broker.data_dir().join("__cluster_metadata-0");
    let older_metadata = Backup::of(&metadata_dir);
    create_tiered(&broker, "later");
    produce_tiered(&broker, "later");
    let (known, later) = (sorted_files(&store, TOPIC), sorted_files(&store, "later"));
    broker.stop();
    older_metadata.restore(&metadata_dir);

    let broker = broker.restart();
    until("the scan finds the topic", || {
        metric(&broker, "ottla_remote_unknown_objects") == later.len() as i64
    });
    let mut names =
        fs::read_dir(broker.data_dir()).unwrap().map(|it| it.unwrap().file_name().into_string().unwrap());
    assert!(names.any(|name| name.starts_with("later-0.") && name.ends_with("-stray")));
    let listed = unknown(&broker);
    assert!(
        listed.len() == 1 && listed[0]["topic"] == "later" && listed[0]["reason"] == "unknown-topic",
        "{listed:?}"
    );
    assert_eq!(broker.ottla(&["remote", "delete-unknown"]).run().code, Some(2));
    broker.ottla(&["remote", "delete-unknown", "--dry-run"]).succeeds();
    assert_eq!(sorted_files(&store, "later"), later);

    broker.ottla(&["remote", "delete-unknown", "--yes"]).succeeds();
    assert_eq!((sorted_files(&store, TOPIC), store.files_of("later")), (known, vec![]));
    assert_eq!(count(&mut broker.client(), 30), 30);
}

#[test]
fn a_restored_cluster_uploads_and_deletes_nothing_until_it_is_confirmed() {
    let store = RemoteStore::new();
    let mut live = tiered_broker(&store);
    produce_tiered(&live, TOPIC);
    live.stop();
    let (dir, before) = (tempfile::tempdir().unwrap(), sorted_files(&store, ""));
    Backup::of(live.data_dir()).restore(dir.path());
    // A segment that the backup does not know. The scan that counts it shows that the tiering tasks have run.
    let mut live = live.restart();
    produce_tiered(&live, TOPIC);
    live.stop();
    let with_later = sorted_files(&store, "");

    let restored = BrokerProcess::start_on(dir.path(), &store.settings(&[]));
    produce(&mut restored.client(), TOPIC, 30);
    restored.ottla(&["config", "set", "topic:orders", "retention.ms=1", "--yes"]).succeeds();
    let restored = restored.stop_and_restart();
    until("the scan has run", || metric(&restored, "ottla_remote_unknown_objects") > 0);
    assert!(doctor(&restored).contains("KafkaRestoreUnconfirmed"));
    assert!(
        restored.ottla(&["remote", "delete-unknown", "--yes"]).fails().stderr.contains("confirm-original")
    );
    assert_eq!(restored.ottla(&["cluster", "confirm-original"]).run().code, Some(2));
    assert_eq!(sorted_files(&store, ""), with_later);

    restored.ottla(&["cluster", "confirm-original", "--yes"]).succeeds();
    until("retention deletes the segments", || {
        !sorted_files(&store, "")
            .iter()
            .any(|it| before.contains(it) && it.extension().is_some_and(|extension| extension == "log"))
    });
    assert!(!doctor(&restored).contains("KafkaRestoreUnconfirmed"));
}

fn is_waiting(cluster: &Cluster) -> bool {
    cluster.ottla(&["cluster", "confirm-original", "--dry-run"]).stdout().contains("would confirm")
}

fn committed(cluster: &Cluster, group: &str) -> i64 {
    let listed = cluster.ottla(&["group", "describe", group, "-o", "json"]).stdout();
    serde_json::from_str::<Value>(&listed).unwrap()["items"][0]["offsets"][0]["committed"]
        .as_i64()
        .unwrap_or_else(|| panic!("{listed}"))
}

#[test]
fn groups_that_are_ahead_of_a_restored_log_miss_no_new_record() {
    let settings = ["offsets.topic.num.partitions=3", "share.coordinator.state.topic.num.partitions=1"];
    let mut cluster = with_topic(Cluster::start(3, &settings), &[3]);
    let take = |cluster: &Cluster, count: &str| {
        cluster
            .ottla(&["consume", TOPIC, "--share-group", "queue", "-n", count, "--timeout", "2m"])
            .stdout()
            .lines()
            .count()
    };
    cluster.ottla(&["config", "set", "group:queue", "share.auto.offset.reset=earliest"]).succeeds();
    let backup = Backup::of(&cluster.data_dir(3));
    produce(&mut cluster.client(), TOPIC, 5);
    // Their coordinators are on different brokers.
    for (group, offset) in [("a", 15), ("b", 15), ("c", 15), ("behind", 4)] {
        cluster.client().commit_offset(group, TOPIC, 0, offset);
    }
    assert_eq!(take(&cluster, "15"), 15);
    cluster.stop(3);
    backup.restore(&cluster.data_dir(3));
    cluster.restart(3);

    produce(&mut cluster.client(), TOPIC, 8);
    assert_eq!(["a", "b", "c", "behind"].map(|group| committed(&cluster, group)), [10, 10, 10, 4]);
    assert_eq!(take(&cluster, "8"), 8);
}

#[test]
#[ignore = "tier 2: slow"]
fn an_unavailable_queue_does_not_make_a_restore_lower_other_groups_again() {
    let settings = [
        "offsets.topic.num.partitions=1",
        "share.coordinator.state.topic.num.partitions=1",
        // Otherwise the controller adds replicas, and the coordinator fails over.
        "share.coordinator.state.topic.replication.factor=1",
        "share.coordinator.state.topic.min.isr=1",
    ];
    let mut cluster = with_topic(Cluster::start_with_separate_roles(3, 1, &settings), &[3]);
    cluster.create_topic(assigned_topic("__consumer_offsets", &[&[1]]));
    cluster.create_topic(assigned_topic("__share_group_state", &[&[2]]));
    cluster.ottla(&["config", "set", "group:queue", "share.auto.offset.reset=earliest"]).succeeds();
    let take = ["consume", TOPIC, "--share-group", "queue", "-n", "1", "--timeout", "2m"];
    cluster.ottla(&take).succeeds();
    let backup = Backup::of(&cluster.data_dir(3));
    cluster.stop(3);
    backup.restore(&cluster.data_dir(3));
    cluster.stop(2);
    cluster.restart(3);

    let is_reported = |cluster: &Cluster| {
        cluster.ottla_via(3, &["doctor"]).run().stdout.contains("lower the groups' offsets")
    };
    until("the partition is open, and the attempts continue", || is_reported(&cluster));
    produce(&mut cluster.client(), TOPIC, 5);
    cluster.client().commit_offset("healthy", TOPIC, 0, 15);
    cluster.restart(2);
    until("the queue has been checked", || !is_reported(&cluster));
    assert_eq!(committed(&cluster, "healthy"), 15);
}

const QUICK_RETENTION: [&str; 2] = ["log.initial.task.delay.ms=0", "log.retention.check.interval.ms=100"];

/// Returns once retention has run, which a topic with a size limit shows.
fn await_retention(broker: &BrokerProcess, probe: &str) {
    broker.ottla(&["topic", "create", probe, "--set", "retention.bytes=0"]).succeeds();
    for round in 1..=2 {
        produce(&mut broker.client(), probe, 1);
        until("retention has run", || Reader::new(probe).offset(&mut broker.client(), EARLIEST) == round);
    }
}

#[test]
fn retention_spares_an_old_backup_until_the_cluster_is_confirmed() {
    let mut live = BrokerProcess::start(&[]);
    live.ottla(&["topic", "create", TOPIC]).succeeds();
    produce(&mut live.client(), TOPIC, 10);
    live.stop();
    let dir = tempfile::tempdir().unwrap();
    Backup::of(live.data_dir()).restore(dir.path());
    let start = |broker: &BrokerProcess| Reader::new(TOPIC).offset(&mut broker.client(), EARLIEST);

    let restored = BrokerProcess::start_on(dir.path(), &QUICK_RETENTION);
    await_retention(&restored, "first");
    let restored = restored.kill_and_restart();
    await_retention(&restored, "second");
    assert_eq!(start(&restored), 0);
    until("the doctor says so", || doctor(&restored).contains("KafkaRestorePausesRetention"));
    restored.ottla(&["cluster", "confirm-original", "--yes"]).succeeds();
    until("the old records are deleted", || start(&restored) == 10);
    assert!(!doctor(&restored).contains("KafkaRestorePausesRetention"));
}

#[test]
fn retention_waits_if_the_clock_is_far_beyond_the_last_run() {
    let dir = tempfile::tempdir().unwrap();
    let mut broker = BrokerProcess::start_on(dir.path(), &[]);
    broker.ottla(&["topic", "create", TOPIC]).succeeds();
    produce(&mut broker.client(), TOPIC, 10);
    broker.stop();
    let last_run = dir.path().join(".last-run");
    let recorded = fs::read_to_string(&last_run).unwrap();
    // As if the node had last run when the records were written.
    fs::write(&last_run, "1000000 0 -1\n").unwrap();
    let mut broker = BrokerProcess::start_on(dir.path(), &QUICK_RETENTION);
    await_retention(&broker, "probe");
    assert_eq!(Reader::new(TOPIC).offset(&mut broker.client(), EARLIEST), 0);
    assert!(broker.has_logged("the system clock is far beyond this node's last run"));

    broker.stop();
    fs::write(&last_run, recorded).unwrap();
    let broker = BrokerProcess::start_on(dir.path(), &QUICK_RETENTION);
    until("the old records are deleted", || Reader::new(TOPIC).offset(&mut broker.client(), EARLIEST) == 10);
}
