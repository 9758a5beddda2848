//! Replication throttles: Kafka's on the leader and on the follower, and the rate of a reassignment.

use std::time::{Duration, Instant};

use protocol::balancing::set_throttle;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use testkit::RawBatch;
use testkit::requests::{ConfigResource, assigned_topic, with_configs};
use tests::cluster::Cluster;
use tests::wait;

const RATE: i64 = 500_000;
const BATCH_BYTES: usize = 50_000;
/// One second's worth.
const BATCHES: usize = 10;
const LATER_BATCHES: usize = 70;
/// The last batch and the throttle's burst are not waited for.
const COPY_TIME_MIN: Duration = Duration::from_millis(700);

/// Adds a replica on broker 2 and returns the time until it is in sync.
#[allow(clippy::disallowed_methods)] // Only a lower bound is asserted, which a slow machine cannot break.
fn time_move(cluster: &Cluster, name: &str, throttle: Option<i64>) -> Duration {
    let partition = ReassignablePartition { replicas: Some(vec![1, 2]), ..Default::default() };
    let topic = ReassignableTopic { name: name.into(), partitions: vec![partition], ..Default::default() };
    let mut request = AlterPartitionReassignmentsRequest { topics: vec![topic], ..Default::default() };
    if let Some(rate) = throttle {
        set_throttle(&mut request, rate);
    }
    let started = Instant::now();
    let response = cluster.connect(1).answer(&request, 0);
    assert_eq!(response.responses[0].partitions[0].error_code, 0, "{response:?}");
    wait::until("the replica is in sync", || cluster.partitions(1, name)[0].isr_nodes.len() == 2);
    started.elapsed()
}

#[test]
fn each_kind_of_throttle_slows_a_move_and_lets_it_finish() {
    // A fetch waits for longer than the test does, so a move finishes only if the end of each pause wakes it.
    let settings = [
        "replica.fetch.wait.max.ms=600000",
        "replica.lag.time.max.ms=600000",
        "replica.socket.timeout.ms=600000",
        "replica.fetch.max.bytes=60000",
    ];
    let cluster = Cluster::start_with_separate_roles(2, 1, &settings);
    let (mut client, rate) = (cluster.client(), RATE.to_string());
    let rates =
        [("leader.replication.throttled.rate", &*rate), ("follower.replication.throttled.rate", &*rate)];
    client.set_configs(ConfigResource::Broker, "", &rates);
    for (name, listed, throttle) in [
        ("leader", ("leader.replication.throttled.replicas", "0:1"), None),
        ("follower", ("follower.replication.throttled.replicas", "0:2"), None),
        ("move", ("follower.replication.throttled.replicas", ""), Some(RATE)),
    ] {
        client.create_topic(with_configs(assigned_topic(name, &[&[1]]), &[listed, ("retention.ms", "-1")]));
        for _ in 0..BATCHES {
            client.produce(name, 0, RawBatch::of(&[&"x".repeat(BATCH_BYTES)], 0));
        }
        // The leader sends its latest batches as they are, but verifies older ones on another thread.
        for _ in 0..LATER_BATCHES {
            client.produce(name, 0, RawBatch::of(&["x"], 0));
        }
        let took = time_move(&cluster, name, throttle);
        assert!(took >= COPY_TIME_MIN, "{name}: {took:?}");
    }
}
