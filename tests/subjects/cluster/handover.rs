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
        "transaction.partition.verification.enable=false",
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

#[test]
fn a_replaced_leader_acknowledges_no_transactional_duplicate() {
    const TRANSACTIONAL: i16 = 0x10;
    const LAST_VERSION_WITHOUT_EPOCH_BUMP: i16 = 11;
    let cluster = start();
    let mut connection = cluster.connect(1);
    let mut send = |timeout_ms| {
        let batch = RawBatch { attributes: TRANSACTIONAL, ..RawBatch::of(&["a"], 0).by(7, 0, 0) };
        let mut request = produce(TOPIC, 0, batch.encode());
        (request.transactional_id, request.timeout_ms) = (Some("writer".into()), timeout_ms);
        let response = connection.answer(&request, LAST_VERSION_WITHOUT_EPOCH_BUMP);
        let result = &response.responses[0].partition_responses[0];
        (ErrorCode::from_code(result.error_code), result.base_offset)
    };
    assert_eq!([send(30_000), send(30_000)], [(ErrorCode::None, 0); 2]);

    for (from, to) in [(1, 2), (1, 3), (2, 1), (3, 1)] {
        cluster.set_link(from, to, Link { is_cut: true, ..Link::default() });
    }
    wait::until("another broker leads", || cluster.partitions(2, TOPIC)[0].leader_id > 1);
    assert_eq!(send(500), (ErrorCode::RequestTimedOut, -1));
}
