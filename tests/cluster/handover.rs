//! Followers that cannot reach their leader, while all brokers still reach the controller.

use model::ErrorCode;
use testkit::RawBatch;
use testkit::requests::{assigned_topic, produce, with_configs};
use tests::cluster::Cluster;
use tests::proxy::Link;
use tests::reader::Reader;
use tests::wait;

const TOPIC: &str = "orders";

fn start() -> Cluster {
    // No follower leaves the ISR for its lag while the test runs.
    let settings = [
        "replica.lag.time.max.ms=600000",
        "broker.session.timeout.ms=4000",
        "broker.heartbeat.interval.ms=300",
    ];
    let cluster = Cluster::start_subject(3, &settings, &[], |_, _| {});
    let configs = [("min.insync.replicas", "2"), ("retention.ms", "-1")];
    cluster.client().create_topic(with_configs(assigned_topic(TOPIC, &[&[1, 2, 3]]), &configs));
    cluster
}

#[test]
fn writes_resume_while_followers_cannot_reach_their_leader() {
    let cluster = start();
    let mut client = cluster.client();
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

#[test]
fn batch_that_follows_a_truncated_one_is_not_reported_as_out_of_order() {
    let cluster = start();
    let mut connection = cluster.connect(1);
    let mut send = |sequence| {
        connection.produce(&produce(TOPIC, 0, RawBatch::of(&["a"], 0).by(7, 0, sequence).encode()))
    };
    assert_eq!(send(0), Ok(0));
    for follower in [2, 3] {
        cluster.set_replication_link(follower, 1, Link { is_cut: true, ..Link::default() });
    }
    assert_eq!(send(1), Err(ErrorCode::NotLeaderOrFollower));
    cluster.restore_links();
    wait::until("broker 1 leads again", || {
        drop(cluster.ottla(&["partition", "elect"]).run());
        let partition = cluster.partitions(1, TOPIC).remove(0);
        partition.leader_id == 1 && partition.isr_nodes.len() == 3
    });

    assert_eq!(send(2), Err(ErrorCode::NotEnoughReplicas));
    assert_eq!([send(1), send(2)], [Ok(1), Ok(2)]);
}
