//! Tiered logs that have lost local files. The records in remote storage must survive that.

use std::fs;
use std::ops::Range;
use std::path::Path;

use model::Batches;
use protocol::messages::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use testkit::requests::{LATEST_TIERED, with_configs};
use testkit::{Client, RawBatch};
use tests::broker_process::BrokerProcess;
use tests::cluster::Cluster;
use tests::reader::Reader;
use tests::tiered::{Outage, RemoteStore, files_below, topic};
use tests::wait::until;

use crate::subjects::coordinators::transactions::producer::{ClientKind, Producer};

const TOPIC: &str = "orders";
const LOG: &str = "orders-0";
/// Five batches.
const SEGMENT_BYTES: u32 = 1_000;

fn value(offset: i64) -> String {
    format!("{offset:0>100}")
}

fn values(offsets: Range<i64>) -> Vec<String> {
    offsets.map(value).collect()
}

/// Produces one record per batch.
fn produce(client: &mut Client, offsets: Range<i64>) {
    for offset in offsets {
        assert_eq!(client.produce(TOPIC, 0, RawBatch::of(&[&value(offset)], 1_000_000)), offset);
    }
}

fn await_upload(client: &mut Client, end: i64) {
    until("the segments are uploaded", || Reader::new(TOPIC).offset(client, LATEST_TIERED) >= end - 1);
}

/// Removes the files below `dir` whose names satisfy `is_lost`.
fn remove(dir: &Path, is_lost: impl Fn(&str) -> bool) {
    let mut files = files_below(dir);
    files.retain(|path| is_lost(path.file_name().unwrap().to_str().unwrap()));
    assert!(!files.is_empty(), "{}", dir.display());
    files.iter().for_each(|path| fs::remove_file(path).unwrap());
}

#[test]
fn replicas_without_snapshots_keep_their_logs_until_the_store_is_back() {
    let store = RemoteStore::new();
    // Replicas rely on an upload only after seven session timeouts.
    let settings = ["broker.session.timeout.ms=1000", "broker.heartbeat.interval.ms=200"];
    let mut cluster = Cluster::start(3, &store.settings(&settings));
    let configs = [("min.insync.replicas", "2"), ("local.retention.bytes", "1500")];
    let mut orders = topic(TOPIC, 3, SEGMENT_BYTES);
    orders.configs.retain(|it| it.name != "local.retention.bytes");
    cluster.create_topic(with_configs(orders, &configs));
    produce(&mut cluster.client(), 0..30);
    let logs = [1, 2, 3].map(|id| cluster.data_dir(id).join(LOG));
    until("every replica has offloaded its first segment", || {
        logs.iter().all(|log| log.exists() && !log.join(format!("{:020}.log", 0)).exists())
    });
    // After a kill, every broker opens its logs at once, whether or not there is a leader.
    cluster.ids().for_each(|id| cluster.kill(id));
    logs.iter().for_each(|log| remove(log, |name| name.ends_with(".snapshot")));

    // Only the topic's objects, because no broker starts without the store's directory.
    let objects = store.files_of(TOPIC).remove(0);
    let outage = Outage::begin(objects.ancestors().find(|dir| dir.parent() == Some(store.path())).unwrap());
    cluster.start_all(&[1, 2, 3]);
    let mut report = String::new();
    until("the doctor gives each replica's reason", || {
        report = cluster.ottla(&["doctor", "-o", "json"]).run().stdout;
        let has_reason = |id| report.contains(&format!("The replica of {LOG} on broker {id} is offline"));
        (1..=3).all(has_reason) && report.contains("failed to restore lost producer snapshots")
    });
    assert!(report.contains(".snapshot is missing"), "{report}");
    until("there is no leader", || cluster.ids().all(|id| cluster.partitions(id, TOPIC)[0].leader_id == -1));
    let refusal = cluster.ottla(&["partition", "elect", TOPIC, "--unclean", "--yes"]).fails();
    assert!(refusal.to_string().contains(LOG), "{refusal}");

    outage.end();
    until("all replicas are in sync", || cluster.partitions(1, TOPIC)[0].isr_nodes.len() == 3);
    produce(&mut cluster.client(), 30..31);
    assert_eq!(Reader::new(TOPIC).values(&mut cluster.client()), values(0..31));
    let files = logs.iter().flat_map(|log| files_below(log));
    assert_eq!(files.filter(|path| path.extension().is_some_and(|it| it == "stray")).count(), 0);
}

#[test]
fn an_only_replica_gets_its_transactions_from_the_store_to_start_and_to_move() {
    let store = RemoteStore::new();
    let base = tempfile::Builder::new().prefix("ottla-test-").tempdir().unwrap();
    let mut dirs = ["a", "b"].map(|name| base.path().join(name));
    let list = format!("{},{}", dirs[0].display(), dirs[1].display());
    let mut broker = BrokerProcess::start_on(Path::new(&list), &store.settings(&[]));
    let mut orders = topic(TOPIC, 1, SEGMENT_BYTES);
    orders.configs.retain(|it| it.name != "local.retention.bytes");
    // The records of the transaction have much later timestamps, which must not roll the segment.
    broker.client().create_topic(with_configs(orders, &[("segment.ms", &i64::MAX.to_string())]));
    produce(&mut broker.client(), 0..7);
    let mut producer = Producer::start(&broker.address().to_string(), "writer", ClientKind::Old);
    producer.add(TOPIC, 1);
    (0..4).for_each(|sequence| assert!(producer.write(TOPIC, sequence, &[&value(-1)]).is_ok()));
    assert_eq!(producer.end(false), 0);
    until("the transaction is aborted", || producer.is_complete());
    produce(&mut broker.client(), 12..13);
    await_upload(&mut broker.client(), 10);
    broker.stop();

    // The transaction has offsets 7 to 11. Like a former follower's, the log now begins within the remote segment from 5 to 9.
    dirs.sort_by_key(|dir| !dir.join(LOG).exists());
    let log = dirs[0].join(LOG);
    let segment = fs::read(log.join(format!("{:020}.log", 5))).unwrap();
    let (header, last) = Batches::new(&segment).last().unwrap().unwrap();
    assert_eq!(header.base_offset.0, 9);
    let active = format!("{:020}.log", 10);
    remove(&log, |name| name.starts_with('0') && name != active);
    fs::write(log.join(format!("{:020}.log", 9)), last).unwrap();
    fs::remove_file(dirs[0].join(".log-state")).unwrap();

    let committed = [values(0..7), values(12..13)].concat();
    let mut broker = broker.restart();
    assert_eq!(Reader::new(TOPIC).values(&mut broker.client()), committed);

    remove(&log, |name| name.ends_with(".snapshot"));
    let topics =
        vec![AlterReplicaLogDirTopic { name: TOPIC.into(), partitions: vec![0], ..Default::default() }];
    let to = AlterReplicaLogDir { path: dirs[1].to_str().unwrap().into(), topics, ..Default::default() };
    let request = AlterReplicaLogDirsRequest { dirs: vec![to], ..Default::default() };
    assert_eq!(broker.connect().answer(&request, 2).results[0].partitions[0].error_code, 0);
    until("the log has moved", || broker.has_logged("moved a replica to another log directory"));
    broker = broker.stop_and_restart();
    assert_eq!(Reader::new(TOPIC).values(&mut broker.client()), committed);
}

#[test]
fn a_log_that_ends_before_the_store_leads_only_with_consent_and_leaves_its_objects() {
    let store = RemoteStore::new();
    let mut broker = BrokerProcess::start(&store.settings(&[]));
    let mut orders = topic(TOPIC, 1, SEGMENT_BYTES);
    orders.configs.retain(|it| it.name != "local.retention.bytes");
    broker.client().create_topic(orders);
    produce(&mut broker.client(), 0..11);
    await_upload(&mut broker.client(), 10);
    broker.stop();
    let originals = store.files_of(TOPIC);
    fs::remove_dir_all(broker.data_dir().join(LOG)).unwrap();

    let broker = broker.restart();
    let elect =
        |options: &[&str]| broker.ottla(&[&["partition", "elect", TOPIC, "--unclean"][..], options].concat());
    until("the preview objects", || {
        // The log is opened on first use.
        drop(broker.connect().fetch(&testkit::requests::fetch(TOPIC, 0, 0, 1)));
        elect(&["--dry-run"]).run().stdout.contains("Remote storage has records up to offset 10")
    });
    let refusal = elect(&["--yes"]).fails().stderr;
    assert!(refusal.contains("--abandon-remote-records"), "{refusal}");

    elect(&["--abandon-remote-records", "--yes"]).succeeds();
    // Each pass deletes before it uploads, so the last upload follows a pass in which all original offsets were covered again.
    for offsets in [0..11, 11..16] {
        produce(&mut broker.client(), offsets.clone());
        await_upload(&mut broker.client(), offsets.end - 1);
    }
    assert_eq!(originals.len(), 4);
    assert!(originals.iter().all(|path| path.exists()));
}
