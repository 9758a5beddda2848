//! Followers that cannot reach their leader, while all brokers still reach the controller.

use testkit::RawBatch;
use testkit::requests::{assigned_topic, with_configs};
use tests::cluster::Cluster;
use tests::proxy::Link;
use tests::reader::Reader;
use tests::wait;

const TOPIC: &str = "orders";

#[test]
fn writes_resume_while_followers_cannot_reach_their_leader() {
    // No follower leaves the ISR for its lag while the test runs.
    let settings = [
        "replica.lag.time.max.ms=600000",
        "broker.session.timeout.ms=4000",
        "broker.heartbeat.interval.ms=300",
    ];
    let cluster = Cluster::start_subject(3, &settings, &[], |_, _| {});
    let mut client = cluster.client();
    let configs = [("min.insync.replicas", "2"), ("retention.ms", "-1")];
    client.create_topic(with_configs(assigned_topic(TOPIC, &[&[1, 2, 3]]), &configs));
    client.produce(TOPIC, 0, RawBatch::of(&["before"], 0));

    let cut = Link { is_cut: true, ..Link::default() };
    cluster.set_replication_link(3, 1, cut);
    client.produce(TOPIC, 0, RawBatch::of(&["without one follower"], 0));
    cluster.set_replication_link(2, 1, cut);
    client.produce(TOPIC, 0, RawBatch::of(&["without both"], 0));

    wait::until("another broker leads, and all are in sync", || {
        let partition = cluster.partitions(2, TOPIC).remove(0);
        partition.leader_id != 1 && partition.isr_nodes.len() == 3
    });
    assert_eq!(Reader::new(TOPIC).values(&mut client), ["before", "without one follower", "without both"]);
}
