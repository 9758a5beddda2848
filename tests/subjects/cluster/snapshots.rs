//! The metadata log's prefix is deleted once a snapshot covers it, and nodes that need the prefix load a
//! snapshot instead.

use std::path::{Path, PathBuf};

use model::ErrorCode;
use protocol::Records;
use protocol::messages::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResult,
};
use protocol::messages::fetch_snapshot::{
    FetchSnapshotRequest, RequestPartitionSnapshot, RequestSnapshotId, RequestTopicSnapshot,
};
use testkit::requests::{self, ConfigResource, topic};
use testkit::{Client, RawClient};
use tests::cluster::Cluster;
use tests::tool::Tool;
use tests::wait;

/// Takes a snapshot every 32 KiB of records and retains no old ones.
const SETTINGS: [&str; 4] = [
    "metadata.log.max.record.bytes.between.snapshots=32768",
    "metadata.max.retention.bytes=1",
    "broker.session.timeout.ms=3000",
    "broker.heartbeat.interval.ms=500",
];
const TOPIC: i8 = 2;
/// Each change adds over 1 KiB to the log, so that all of them span about ten snapshots.
const CHANGES: i64 = 300;
const LOADED: &str = "loaded a metadata snapshot from the active controller";

fn set_retention(client: &mut RawClient, topic: &str, value: i64) {
    let request =
        requests::set_configs(ConfigResource::Topic, topic, &[("retention.ms", &value.to_string())]);
    assert_eq!(client.answer(&request, 1).responses[0].error_code, 0);
}

/// Returns the topic's `retention.ms` according to node `by`, or `None` if it does not know the topic.
fn retention(cluster: &Cluster, by: i32, topic: &str) -> Option<String> {
    let resource = DescribeConfigsResource {
        resource_type: TOPIC,
        resource_name: topic.into(),
        configuration_keys: Some(vec!["retention.ms".into()]),
        ..DescribeConfigsResource::default()
    };
    let request = DescribeConfigsRequest { resources: vec![resource], ..Default::default() };
    let DescribeConfigsResult { configs, .. } = cluster.connect(by).answer(&request, 4).results.remove(0);
    configs.first().and_then(|config| config.value.as_deref().map(ToOwned::to_owned))
}

/// Files of the metadata log with this suffix, the oldest first.
fn files(cluster: &Cluster, node: i32, suffix: &str) -> Vec<PathBuf> {
    let dir = cluster.data_dir(node).join("__cluster_metadata-0");
    let mut files: Vec<PathBuf> =
        std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()).collect();
    files.retain(|path| path.extension().is_some_and(|found| found == suffix));
    files.sort();
    files
}

fn log_bytes(cluster: &Cluster, node: i32) -> u64 {
    files(cluster, node, "log").iter().map(|path| path.metadata().map_or(0, |found| found.len())).sum()
}

#[test]
#[ignore = "tier 2: slow"]
fn node_behind_the_log_start_catches_up_from_a_snapshot() {
    let mut cluster = Cluster::start_with_separate_roles(2, 3, &SETTINGS);
    // Broker 2 is frozen below.
    let mut client = Client::new(&cluster.address(1).to_string());
    cluster.create_topic(topic("changing", 1, 1));
    let active = cluster.active_controller();
    let away = if active == 3 { 4 } else { 3 };
    cluster.kill(away);
    // A frozen observer falls just as far behind, but resumes with its in-memory state.
    cluster.signal(2, "STOP");
    for value in 1..=CHANGES {
        let replicas: Vec<String> = (0..160).map(|partition| format!("{partition}:{value}")).collect();
        let (retention, replicas) = ((value * 1000).to_string(), replicas.join(","));
        let configs = [("retention.ms", &*retention), ("leader.replication.throttled.replicas", &*replicas)];
        client.set_configs(ConfigResource::Topic, "changing", &configs);
    }
    cluster.submit_topic(1, topic("late", 1, 1));
    wait::until("the log is short", || log_bytes(&cluster, active) < 5 * 32768);
    assert!(!cluster.log(away).contains(LOADED) && !cluster.log(2).contains(LOADED));
    cluster.signal(2, "CONT");
    cluster.restart(away);
    let last = Some((CHANGES * 1000).to_string());
    wait::until("the observer is back", || retention(&cluster, 2, "changing") == last);
    wait::until("both began with a snapshot", || {
        cluster.log(away).contains(LOADED) && cluster.log(2).contains(LOADED)
    });
    // The node that was down can become the leader.
    let others = (3..=5).filter(|id| *id != away && *id != active);
    others.for_each(|id| cluster.kill(id));
    cluster.submit_topic(1, topic("by-two", 1, 1));
    let all: Vec<i32> = cluster.ids().collect();
    all.iter().filter(|id| cluster.is_running(**id)).copied().collect::<Vec<_>>().iter().for_each(|id| {
        cluster.kill(*id);
    });
    cluster.start_all(&all);
    for by in [1, 2] {
        wait::until("everything is there", || {
            retention(&cluster, by, "changing") == last
                && ["late", "by-two"].iter().all(|topic| retention(&cluster, by, topic).is_some())
        });
    }
}

/// Fetches a snapshot chunk from the controller. Returns the error code, the bytes and the snapshot's total
/// size.
fn chunk(cluster: &Cluster, id: (i64, i32), leader_epoch: i32, position: i64) -> (ErrorCode, Records, i64) {
    let (end_offset, epoch) = id;
    let partition = RequestPartitionSnapshot {
        current_leader_epoch: leader_epoch,
        snapshot_id: RequestSnapshotId { end_offset, epoch, ..RequestSnapshotId::default() },
        position,
        ..RequestPartitionSnapshot::default()
    };
    let topic = RequestTopicSnapshot {
        name: "__cluster_metadata".into(),
        partitions: vec![partition],
        ..RequestTopicSnapshot::default()
    };
    let request = FetchSnapshotRequest { topics: vec![topic], max_bytes: 1000, ..Default::default() };
    let mut answer = controller(cluster).answer(&request, 1);
    assert_eq!(answer.error_code, 0);
    let chunk = answer.topics.remove(0).partitions.remove(0);
    (ErrorCode::from_code(chunk.error_code), chunk.unaligned_records, chunk.size)
}

fn controller(cluster: &Cluster) -> RawClient {
    RawClient::open(cluster.controller_address(1))
}

fn fetch_in_chunks(cluster: &Cluster, path: &Path) {
    let name = path.file_stem().unwrap().to_str().unwrap();
    let (end_offset, epoch) = name.split_once('-').unwrap();
    let (end_offset, epoch) = (end_offset.parse().unwrap(), epoch.parse().unwrap());
    let written = std::fs::read(path).unwrap();
    let (mut fetched, size) = (Vec::new(), i64::try_from(written.len()).unwrap());
    while fetched.len() < written.len() {
        let position = i64::try_from(fetched.len()).unwrap();
        let (error, records, of) = chunk(cluster, (end_offset, epoch), -1, position);
        let Records::Bytes(bytes) = records else { panic!("{records:?}") };
        assert_eq!((error, of), (ErrorCode::None, size));
        assert!(!bytes.is_empty() && bytes.len() <= 1000);
        fetched.extend_from_slice(&bytes);
    }
    assert_eq!(fetched, written);
    let error = |id, leader_epoch, position| chunk(cluster, id, leader_epoch, position).0;
    assert_eq!(error((end_offset, epoch), -1, size), ErrorCode::PositionOutOfRange);
    assert_eq!(error((end_offset, epoch), -1, -1), ErrorCode::PositionOutOfRange);
    assert_eq!(error((end_offset + 1, epoch), -1, 0), ErrorCode::SnapshotNotFound);
    assert_eq!(error((end_offset, epoch), 0, 0), ErrorCode::FencedLeaderEpoch);
    assert_eq!(error((end_offset, epoch), 1000, 0), ErrorCode::UnknownLeaderEpoch);
    let nothing = controller(cluster).answer(&FetchSnapshotRequest::default(), 1);
    assert_eq!(ErrorCode::from_code(nothing.error_code), ErrorCode::InvalidRequest);
}

#[test]
#[ignore = "tier 2: needs java"]
fn kafkas_tools_read_log_and_snapshot() {
    // Keep old snapshots, so that none is deleted while a tool reads it.
    let mut cluster = Cluster::start(1, &SETTINGS[..1]);
    let mut client = cluster.connect(1);
    cluster.create_topic(topic("seen", 1, 1));
    for value in 1..=400 {
        set_retention(&mut client, "seen", value * 1000);
    }
    wait::until("there is a snapshot", || !files(&cluster, 1, "checkpoint").is_empty());
    fetch_in_chunks(&cluster, &files(&cluster, 1, "checkpoint")[0]);
    cluster.stop(1);
    let dump = |path: &PathBuf| {
        let tool = Tool::kafka("kafka-dump-log").args(["--cluster-metadata-decoder", "--files"]);
        tool.arg(path).stdout()
    };
    let snapshot = dump(files(&cluster, 1, "checkpoint").last().unwrap());
    for wanted in
        ["SnapshotHeader", "KRaftVoters", "FEATURE_LEVEL_RECORD", "\"name\":\"seen\"", "SnapshotFooter"]
    {
        assert!(snapshot.contains(wanted), "{wanted} in {snapshot}");
    }
    let log = dump(files(&cluster, 1, "log").last().unwrap());
    assert!(log.contains("CONFIG_RECORD") && log.contains("retention.ms"), "{log}");
    assert!(!log.contains("skipping"), "{log}");
}
