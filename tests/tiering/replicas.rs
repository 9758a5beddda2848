//! Tiered storage on replicas that have deleted different records locally. The final leader must still serve
//! them all.

use std::iter;

use protocol::Records;
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use testkit::RawBatch;
use tests::cluster::{Cluster, placed_topic};
use tests::reader::{EARLIEST, Reader};
use tests::tiered::{BUSY, Folder, tiered};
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

/// Starts `brokers` brokers and a separate controller that stays up.
fn start(brokers: usize, place: &str) -> Cluster {
    let overrides: Vec<&str> = BUSY.iter().chain(SETTINGS).copied().chain(iter::once(place)).collect();
    Cluster::start_apart(brokers, 1, &overrides)
}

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

/// Produces one record per batch with `acks=all`.
fn produce(cluster: &Cluster, leader: i32, from: i64, to: i64) {
    let mut client = cluster.client(leader);
    for offset in from..to {
        let records = Records::Bytes(RawBatch::of(&[&value(offset)], 1_000_000 + offset).encode());
        let topic = TopicProduceData {
            name: TOPIC.into(),
            partition_data: vec![PartitionProduceData { records, ..PartitionProduceData::default() }],
            ..TopicProduceData::default()
        };
        let request = ProduceRequest {
            acks: -1,
            timeout_ms: 30_000,
            topic_data: vec![topic],
            ..ProduceRequest::default()
        };
        let answer = client.answer(&request, 9);
        let partition = &answer.responses[0].partition_responses[0];
        assert_eq!((partition.error_code, partition.base_offset), (0, offset));
    }
}

/// Checks that this broker serves all records from offset 0 to `end`.
fn read_all(cluster: &Cluster, leader: i32, end: i64) {
    let (reader, client) = (Reader::new(TOPIC), &mut cluster.client(leader));
    assert_eq!(reader.offset(client, EARLIEST), 0);
    let values = reader.read(client, 0, end).into_iter().map(|seen| (seen.offset, seen.value.unwrap()));
    assert!(values.eq((0..end).map(|offset| (offset, value(offset).into()))));
}

/// Returns whether the broker has the first segment locally.
fn has_first(cluster: &Cluster, id: i32) -> bool {
    cluster.data_dir(id).join(format!("{TOPIC}-0")).join("00000000000000000000.log").exists()
}

#[test]
fn a_broker_that_was_away_while_the_others_let_go_of_their_records_has_all_when_it_is_left_alone() {
    let folder = Folder::new();
    let mut cluster = start(3, &folder.setting());
    cluster.create(1, tiered(placed_topic(TOPIC, &[&[1, 2, 3]]), SEGMENT_BYTES));
    until("all are in sync", || is_in_sync(&cluster, 1, TOPIC, 3) && leader_of(&cluster, 1) == 1);
    produce(&cluster, 1, 0, 20);
    cluster.stop(3);
    produce(&cluster, 1, 20, 200);
    until("the disks of the others have let go", || !has_first(&cluster, 1) && !has_first(&cluster, 2));
    assert!(has_first(&cluster, 3));

    cluster.restart(3);
    for topic in [TOPIC, "__remote_log_metadata"] {
        until("it has caught up", || is_in_sync(&cluster, 1, topic, 3));
    }
    cluster.stop(2);
    cluster.stop(1);
    until("it leads alone", || leader_of(&cluster, 3) == 3);
    read_all(&cluster, 3, 200);
}
