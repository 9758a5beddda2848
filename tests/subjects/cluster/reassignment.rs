//! Partition reassignment and preferred leader election.

use model::ErrorCode;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use protocol::messages::delete_records::{DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic};
use protocol::messages::describe_log_dirs::DescribeLogDirsRequest;
use protocol::messages::elect_leaders::ElectLeadersRequest;
use protocol::messages::list_partition_reassignments::ListPartitionReassignmentsRequest;
use testkit::RawBatch;
use testkit::requests::{EARLIEST, assigned_topic, with_configs};
use tests::cluster::Cluster;
use tests::reader::Reader;
use tests::wait;

const TOPIC: &str = "moves";
const PREFERRED: i8 = 0;

/// Leader, replicas and sorted ISR.
fn partition(cluster: &Cluster, by: i32) -> (i32, Vec<i32>, Vec<i32>) {
    let Some(partition) = cluster.partitions(by, TOPIC).pop() else { return (-1, Vec::new(), Vec::new()) };
    let mut isr = partition.isr_nodes;
    isr.sort_unstable();
    (partition.leader_id, partition.replica_nodes, isr)
}

fn reassign(cluster: &Cluster, by: i32, replicas: Option<&[i32]>) -> ErrorCode {
    let partition =
        ReassignablePartition { replicas: replicas.map(<[i32]>::to_vec), ..ReassignablePartition::default() };
    let topic =
        ReassignableTopic { name: TOPIC.into(), partitions: vec![partition], ..ReassignableTopic::default() };
    let request = AlterPartitionReassignmentsRequest {
        timeout_ms: 30_000,
        topics: vec![topic],
        ..AlterPartitionReassignmentsRequest::default()
    };
    let answer = cluster.connect(by).answer(&request, 0);
    ErrorCode::from_code(answer.responses[0].partitions[0].error_code)
}

fn is_moving(cluster: &Cluster, by: i32) -> bool {
    let request = ListPartitionReassignmentsRequest { timeout_ms: 30_000, ..Default::default() };
    !cluster.connect(by).answer(&request, 0).topics.is_empty()
}

/// Returns the topic's size in bytes as reported by broker `by`.
fn size(cluster: &Cluster, by: i32) -> i64 {
    let answer =
        cluster.connect(by).answer(&DescribeLogDirsRequest { topics: None, ..Default::default() }, 4);
    let topics = answer.results.iter().flat_map(|dir| &dir.topics).filter(|topic| &*topic.name == TOPIC);
    topics.flat_map(|topic| &topic.partitions).map(|partition| partition.partition_size).sum()
}

/// Deletes records and returns the error code and the low watermark.
fn delete_before(cluster: &Cluster, by: i32, offset: i64) -> (ErrorCode, i64) {
    let partition = DeleteRecordsPartition { offset, ..DeleteRecordsPartition::default() };
    let topic = DeleteRecordsTopic {
        name: TOPIC.into(),
        partitions: vec![partition],
        ..DeleteRecordsTopic::default()
    };
    let request =
        DeleteRecordsRequest { topics: vec![topic], timeout_ms: 30_000, ..DeleteRecordsRequest::default() };
    let answer = cluster.connect(by).answer(&request, 2);
    let partition = &answer.topics[0].partitions[0];
    (ErrorCode::from_code(partition.error_code), partition.low_watermark)
}

#[test]
fn partitions_are_reassigned_and_preferred_leaders_elected() {
    let mut cluster =
        Cluster::start(3, &["broker.session.timeout.ms=2000", "broker.heartbeat.interval.ms=300"]);
    let (mut client, reader) = (cluster.client(), Reader::new(TOPIC));
    client.create_topic(with_configs(assigned_topic(TOPIC, &[&[1, 2]]), &[("retention.ms", "-1")]));
    let records: Vec<String> = (0..500).map(|number| number.to_string()).collect();
    client.produce(TOPIC, 0, RawBatch::of(&records.iter().map(String::as_str).collect::<Vec<_>>(), 0));

    // Move to a broker without a replica, which then becomes the leader.
    assert_eq!(reassign(&cluster, 3, Some(&[3, 2])), ErrorCode::None);
    wait::until("the move is over everywhere", || {
        cluster
            .ids()
            .all(|id| partition(&cluster, id) == (3, vec![3, 2], vec![2, 3]) && !is_moving(&cluster, id))
    });
    assert_eq!(reassign(&cluster, 1, None), ErrorCode::NoReassignmentInProgress);
    assert_eq!(reader.values(&mut client), records, "everything was copied");

    assert_eq!(size(&cluster, 2), size(&cluster, 3), "as large at the follower");
    assert!(size(&cluster, 2) > 0);

    // A move to a broker that is down waits, and is then cancelled.
    cluster.kill(1);
    wait::until("it is fenced", || cluster.live_brokers(2) == 2);
    assert_eq!(reassign(&cluster, 2, Some(&[1, 2])), ErrorCode::None);
    assert!(is_moving(&cluster, 2));
    assert_eq!(reassign(&cluster, 2, None), ErrorCode::None);
    assert!(!is_moving(&cluster, 2));
    // As in Kafka, cancelling loses the replica order. Restoring it copies no data.
    assert_eq!(partition(&cluster, 2), (3, vec![2, 3], vec![2, 3]));
    assert_eq!(reassign(&cluster, 2, Some(&[3, 2])), ErrorCode::None);
    assert!(!is_moving(&cluster, 2));
    cluster.restart(1);

    // Leadership moves on a restart, and moves back on request.
    cluster.stop(3);
    wait::until("2 leads", || partition(&cluster, 2).0 == 2);
    cluster.restart(3);
    wait::until("3 is in sync", || partition(&cluster, 1).2 == [2, 3]);
    let elect = ElectLeadersRequest {
        election_type: PREFERRED,
        topic_partitions: None,
        timeout_ms: 30_000,
        ..ElectLeadersRequest::default()
    };
    assert_eq!(cluster.connect(1).answer(&elect, 2).error_code, 0);
    wait::until("3 leads again", || cluster.ids().all(|id| partition(&cluster, id).0 == 3));
    assert_eq!(reader.values(&mut client), records, "and all is there");

    // Deleted records stay deleted after a leader change.
    assert_eq!(delete_before(&cluster, 3, 100), (ErrorCode::None, 100));
    cluster.kill(3);
    wait::until("2 leads", || partition(&cluster, 2).0 == 2);
    assert_eq!(reader.offset(&mut client, EARLIEST), 100);
}
