//! Tiered storage on replicas that have deleted different records locally. The final leader must still serve
//! them all.

use testkit::RawBatch;
use testkit::requests::{ConfigResource, EARLIEST, assigned_topic, fetch};
use tests::cluster::Cluster;
use tests::reader::Reader;
use tests::tiered::{RemoteStore, tiered};
use tests::wait::until;

const TOPIC: &str = "replicated";
const SEGMENT_BYTES: u32 = 1_000;

/// Short sessions, because replicas rely on an upload only after seven session timeouts. Leadership changes
/// only when a broker goes down.
const SETTINGS: &[&str] = &[
    "broker.session.timeout.ms=1000",
    "broker.heartbeat.interval.ms=200",
    "auto.leader.rebalance.enable=false",
];

/// Returns the leader according to broker `by`.
fn leader_of(cluster: &Cluster, by: i32) -> i32 {
    cluster.partitions(by, TOPIC).first().map_or(-1, |partition| partition.leader_id)
}

fn is_in_sync(cluster: &Cluster, by: i32, topic: &str, id: i32) -> bool {
    let partitions = cluster.partitions(by, topic);
    !partitions.is_empty() && partitions.iter().all(|partition| partition.isr_nodes.contains(&id))
}

fn value(offset: i64) -> String {
    format!("{offset:0>100}")
}

/// Produces one record per batch.
fn produce(cluster: &Cluster, from: i64, to: i64) {
    let mut client = cluster.client();
    for offset in from..to {
        assert_eq!(client.produce(TOPIC, 0, RawBatch::of(&[&value(offset)], 1_000_000 + offset)), offset);
    }
}

/// Checks that the leader serves all records from offset 0 to `end`.
fn read_all(cluster: &Cluster, end: i64) {
    let (reader, client) = (Reader::new(TOPIC), &mut cluster.client());
    assert_eq!(reader.offset(client, EARLIEST), 0);
    let values = reader.read(client, 0, end).into_iter().map(|record| (record.offset, record.value.unwrap()));
    assert!(values.eq((0..end).map(|offset| (offset, value(offset).into()))));
}

fn keep_locally(cluster: &Cluster, bytes: &str) {
    cluster.client().set_configs(ConfigResource::Topic, TOPIC, &[("local.retention.bytes", bytes)]);
}

/// Returns whether the broker has the first segment locally.
fn has_first(cluster: &Cluster, id: i32) -> bool {
    cluster.data_dir(id).join(format!("{TOPIC}-0")).join("00000000000000000000.log").exists()
}

#[test]
fn replica_that_missed_offloaded_segments_serves_all_records_alone() {
    let folder = RemoteStore::new();
    // The separate controller stays up.
    let mut cluster = Cluster::start_with_separate_roles(3, 1, &folder.settings(SETTINGS));
    cluster.create_topic(tiered(assigned_topic(TOPIC, &[&[1, 2, 3]]), SEGMENT_BYTES));
    until("all are in sync", || is_in_sync(&cluster, 1, TOPIC, 3));
    // Broker 3 must not offload its own segments before it stops, however long that takes.
    keep_locally(&cluster, "-1");
    produce(&cluster, 0, 20);
    cluster.stop(3);
    keep_locally(&cluster, "1");
    produce(&cluster, 20, 200);
    until("the disks of the others have let go", || !has_first(&cluster, 1) && !has_first(&cluster, 2));
    assert!(has_first(&cluster, 3));

    cluster.restart(3);
    for topic in [TOPIC, "__remote_log_metadata"] {
        until("it has caught up", || is_in_sync(&cluster, 1, topic, 3));
    }
    cluster.stop(2);
    cluster.stop(1);
    until("it leads alone", || leader_of(&cluster, 3) == 3);
    read_all(&cluster, 200);
}

#[test]
fn follower_that_lost_its_leader_epochs_serves_remote_records() {
    let folder = RemoteStore::new();
    let mut cluster = Cluster::start_with_separate_roles(3, 1, &folder.settings(SETTINGS));
    cluster.create_topic(tiered(assigned_topic(TOPIC, &[&[1, 2, 3]]), SEGMENT_BYTES));
    keep_locally(&cluster, "1");
    produce(&cluster, 0, 50);
    until("the follower has offloaded the first segment", || {
        cluster.data_dir(3).join(format!("{TOPIC}-0")).exists() && !has_first(&cluster, 3)
    });
    cluster.stop(3);
    std::fs::write(cluster.data_dir(3).join(format!("{TOPIC}-0/leader-epoch-checkpoint")), "").unwrap();

    cluster.restart(3);
    until("the follower serves offset 0", || {
        let data = cluster.connect(3).fetch(&fetch(TOPIC, 0, 0, 1 << 20));
        matches!(data.records, protocol::Records::Bytes(bytes) if bytes.starts_with(&[0; 8]))
    });
    assert_eq!(leader_of(&cluster, 1), 1);
}
