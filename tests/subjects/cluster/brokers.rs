//! Leadership moves to other brokers when a broker crashes or stops, and the broker can rejoin.

use std::io::Read;
use std::net::TcpStream;

use protocol::messages::describe_cluster::DescribeClusterRequest;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use testkit::requests::assigned_topic;
use tests::cluster::Cluster;
use tests::wait;

const TOPIC: &str = "turns";
/// Every partition is on all brokers and has a different leader.
const REPLICAS: [&[i32]; 3] = [&[1, 2, 3], &[2, 3, 1], &[3, 1, 2]];

/// Leaders and ISRs of the partitions, as node `by` knows them.
fn partitions(cluster: &Cluster, by: i32) -> Vec<(i32, Vec<i32>)> {
    let partitions = cluster.partitions(by, TOPIC).into_iter();
    partitions.map(|partition| (partition.leader_id, partition.isr_nodes)).collect()
}

/// Returns the broker IDs that node `by` knows, negated for fenced brokers.
fn brokers(cluster: &Cluster, by: i32) -> Vec<i32> {
    let request =
        DescribeClusterRequest { include_fenced_brokers: true, ..DescribeClusterRequest::default() };
    let brokers = cluster.connect(by).answer(&request, 2).brokers.into_iter();
    brokers.map(|broker| if broker.is_fenced { -broker.broker_id } else { broker.broker_id }).collect()
}

/// Returns whether every partition has a leader and broker `id` is neither a leader nor in any ISR.
fn is_out_of_every_isr(cluster: &Cluster, by: i32, id: i32) -> bool {
    partitions(cluster, by)
        .iter()
        .all(|(leader, isr)| *leader > 0 && *leader != id && !isr.contains(&id) && !isr.is_empty())
}

#[test]
fn leadership_moves_when_a_broker_dies_or_stops() {
    let mut cluster =
        Cluster::start(3, &["broker.session.timeout.ms=2000", "broker.heartbeat.interval.ms=300"]);
    cluster.create_topic(assigned_topic(TOPIC, &REPLICAS));
    for id in cluster.ids() {
        wait::until("the topic is known", || {
            partitions(&cluster, id).iter().map(|(leader, _)| *leader).eq([1, 2, 3])
        });
    }
    let active = cluster.active_controller();
    let others: Vec<i32> = cluster.ids().filter(|id| *id != active).collect();
    let (dies, stays) = (others[0], others[1]);

    // A crashed broker is fenced after the session timeout.
    cluster.kill(dies);
    wait::until("others lead", || is_out_of_every_isr(&cluster, stays, dies));
    assert!(brokers(&cluster, stays).contains(&-dies));

    // It rejoins right after a restart.
    cluster.restart(dies);
    wait::until("it is back", || brokers(&cluster, stays) == [1, 2, 3]);

    // A graceful stop of the active controller's node hands over its leaderships before it exits.
    let led = partitions(&cluster, stays).iter().filter(|(leader, _)| *leader == active).count();
    assert!(led > 0, "there is something to give away");
    cluster.signal(active, "TERM");
    wait::until("others lead", || is_out_of_every_isr(&cluster, stays, active));
    assert!(!brokers(&cluster, stays).is_empty(), "the cluster goes on");
    cluster.stop(active);
    wait::until("it is fenced", || brokers(&cluster, stays).contains(&-active));
    cluster.restart(active);
    wait::until("all are back", || brokers(&cluster, stays) == [1, 2, 3]);
}

#[test]
fn dead_broker_process_is_detected_before_its_session_expires() {
    let mut cluster = Cluster::start(3, &["broker.session.timeout.ms=600000"]);
    cluster.create_topic(assigned_topic(TOPIC, &REPLICAS));
    let active = cluster.active_controller();
    let other = cluster.ids().find(|id| *id != active).unwrap();
    for killed in [other, active] {
        cluster.kill(killed);
        let by = cluster.ids().find(|id| *id != killed).unwrap();
        wait::until("others lead", || is_out_of_every_isr(&cluster, by, killed));
        cluster.restart(killed);
        wait::until("it is back", || partitions(&cluster, by).iter().all(|(_, isr)| isr.contains(&killed)));
    }
}

#[test]
fn a_dedicated_controller_detects_a_dead_broker_process() {
    let mut cluster = Cluster::start_with_separate_roles(2, 1, &["broker.session.timeout.ms=600000"]);
    let reached = || cluster.log(3).matches("the broker accepts connections from this controller").count();
    wait::until("the controller has reached both brokers", || reached() == 2);
    cluster.kill(1);
    wait::until("it is fenced", || cluster.live_brokers(2) == 1);
}

/// librdkafka's transactional producers hang if their coordinator leaves the metadata at once.
#[test]
fn a_killed_broker_loses_its_leaderships_before_it_leaves_the_metadata() {
    let mut cluster = Cluster::start(3, &[]);
    cluster.create_topic(assigned_topic(TOPIC, &REPLICAS));
    let stays = cluster.active_controller();
    let (dies, mut client) = (stays % 3 + 1, cluster.connect(stays));
    let find = FindCoordinatorRequest {
        key: "transactional".into(),
        key_type: 1,
        ..FindCoordinatorRequest::default()
    };
    wait::until("transactions are in use", || client.answer(&find, 2).error_code == 0);
    let mut leads_and_is_listed = || {
        let metadata = client.answer(&testkit::requests::metadata(TOPIC), 9);
        (
            metadata.topics[0].partitions.iter().any(|it| it.leader_id == dies),
            metadata.brokers.iter().any(|it| it.node_id == dies),
        )
    };
    wait::until("it leads", || leads_and_is_listed() == (true, true));
    cluster.kill(dies);
    wait::until("others lead", || leads_and_is_listed() == (false, true));
    wait::until("it is gone", || leads_and_is_listed() == (false, false));
}

#[test]
fn a_stopping_broker_refuses_connections_before_it_closes_any() {
    let mut cluster = Cluster::start(1, &[]);
    let address = cluster.address(1);
    std::thread::scope(|scope| {
        for _ in 0..50 {
            let mut connection = TcpStream::connect(address).unwrap();
            scope.spawn(move || {
                drop(connection.read(&mut [0]));
                assert!(TcpStream::connect(address).is_err());
            });
        }
        // Connections are accepted in order, so the others are being served.
        assert_eq!(brokers(&cluster, 1), [1]);
        cluster.stop(1);
    });
}
