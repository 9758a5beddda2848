//! The controller carries out maintenance, decommissions and self-balancing across restarts and failovers.

use model::ErrorCode;
use protocol::balancing::operation::{
    CANCEL_DECOMMISSION, DESCRIBE, DRY_RUN, END_MAINTENANCE, START_DECOMMISSION, START_MAINTENANCE,
};
use protocol::balancing::{BalancingRequest, BalancingResponse, NodeProgress, VERSION, state};
use testkit::RawBatch;
use testkit::requests::{ConfigResource, assigned_topic, with_configs};
use tests::cluster::Cluster;
use tests::reader::Reader;
use tests::wait;

use crate::subjects::operations::metrics::http::get;
use crate::subjects::operations::metrics::samples::Samples;

const TOPIC: &str = "moved";
const PARTITIONS: [&[i32]; 6] = [&[1, 2], &[2, 3], &[3, 1], &[1, 3], &[2, 1], &[3, 2]];
const HEARTBEATS: &str = "broker.heartbeat.interval.ms=200";

fn call(cluster: &Cluster, by: i32, operation: i8, node_ids: &[i32]) -> BalancingResponse {
    let request = BalancingRequest { operation, node_ids: node_ids.to_vec(), ..BalancingRequest::default() };
    let mut response = BalancingResponse::default();
    wait::until("a controller is active", || {
        response = cluster.connect(by).answer(&request, VERSION);
        response.error_code != ErrorCode::NotController.code()
    });
    response
}

fn change(cluster: &Cluster, by: i32, operation: i8, id: i32) {
    let response = call(cluster, by, operation, &[id]);
    assert_eq!(response.error_code, 0, "{response:?}");
}

fn await_node(cluster: &Cluster, by: i32, id: i32, what: &str, is_reached: impl Fn(&NodeProgress) -> bool) {
    wait::until(what, || {
        call(cluster, by, DESCRIBE, &[]).nodes.iter().any(|node| node.node_id == id && is_reached(node))
    });
}

fn voters(cluster: &Cluster, by: i32) -> Vec<i32> {
    cluster.quorum(by).current_voters.iter().map(|voter| voter.replica_id).collect()
}

/// Returns the number of replicas on broker `id`, or `None` unless every partition has exactly two, both in sync.
fn settled_replicas(cluster: &Cluster, by: i32, id: i32) -> Option<usize> {
    let partitions = cluster.partitions(by, TOPIC);
    let is_settled = partitions.len() == PARTITIONS.len()
        && partitions
            .iter()
            .all(|partition| partition.replica_nodes.len() == 2 && partition.isr_nodes.len() == 2);
    is_settled.then(|| partitions.iter().filter(|partition| partition.replica_nodes.contains(&id)).count())
}

/// Waits until each metric has its value, summed over the running nodes.
fn await_metrics(cluster: &Cluster, expected: &[(&str, i64)]) {
    wait::until("the metrics show the progress", || {
        let scrape = |id| Samples::parse(&get(cluster.metrics_address(id), "/metrics").body);
        let nodes: Vec<Samples> = cluster.ids().filter(|id| cluster.is_running(*id)).map(scrape).collect();
        let total = |name| nodes.iter().map(|samples| samples.sum(name, &[]) as i64).sum::<i64>();
        expected.iter().all(|(name, value)| total(name) == *value)
    });
}

fn write_records(cluster: &Cluster) {
    let mut client = cluster.client();
    client.create_topic(with_configs(assigned_topic(TOPIC, &PARTITIONS), &[("retention.ms", "-1")]));
    for partition in 0..6 {
        client.produce(TOPIC, partition, RawBatch::of(&[&partition.to_string()], 0));
    }
}

fn check_records(cluster: &Cluster) {
    let mut client = cluster.client();
    for partition in 0..6 {
        assert_eq!(Reader::new(TOPIC).partition(partition).values(&mut client), [partition.to_string()]);
    }
}

#[test]
fn the_active_controller_is_decommissioned_across_a_restart_and_joins_again() {
    let mut cluster = Cluster::start_standalone(3, &[HEARTBEATS, "controller.quorum.auto.join.enable=true"]);
    cluster.start_all(&[2, 3]);
    wait::until("all nodes vote", || voters(&cluster, 1) == [1, 2, 3]);
    write_records(&cluster);
    let refused = call(&cluster, 3, START_DECOMMISSION, &[1, 2]);
    assert_eq!(refused.error_code, ErrorCode::InvalidReplicaAssignment.code(), "{refused:?}");

    // Half of the replicas can only go to the broker in maintenance, which holds the decommission in the middle.
    change(&cluster, 3, START_MAINTENANCE, 2);
    change(&cluster, 3, START_DECOMMISSION, 1);
    let is_held =
        |node: &NodeProgress| (node.replicas, node.replicas_at_start) == (2, 4) && node.stuck.is_some();
    await_node(&cluster, 3, 1, "the decommission is stuck", is_held);
    cluster.ids().for_each(|id| cluster.kill(id));
    cluster.start_all(&[1, 2, 3]);
    await_node(&cluster, 3, 1, "the decommission has survived", is_held);
    await_node(&cluster, 3, 2, "the maintenance has survived", |node| node.leaders == 0);
    change(&cluster, 3, END_MAINTENANCE, 2);
    await_node(&cluster, 3, 1, "node 1 is removed", |node| node.state == state::DECOMMISSIONED);
    assert_eq!(voters(&cluster, 3), [2, 3]);
    check_records(&cluster);

    // With its old disk, it starts and serves clients, but stays out until the decommission is cancelled.
    cluster.kill(1);
    cluster.restart(1);
    assert_eq!((cluster.live_brokers(1), voters(&cluster, 1)), (2, vec![2, 3]));
    change(&cluster, 1, CANCEL_DECOMMISSION, 1);
    wait::until("it is a broker and a voter again", || {
        cluster.live_brokers(3) == 3 && voters(&cluster, 3) == [1, 2, 3]
    });

    // The active controller leaves, and node 1 replicates again in its place.
    let leaving = cluster.active_controller();
    let staying = if leaving == 3 { 2 } else { 3 };
    change(&cluster, staying, START_DECOMMISSION, leaving);
    await_node(&cluster, staying, leaving, "the controller is removed", |node| {
        node.state == state::DECOMMISSIONED
    });
    assert!(!voters(&cluster, staying).contains(&leaving));
    check_records(&cluster);

    // With a new disk, its id joins by itself.
    cluster.stop(leaving);
    cluster.wipe(leaving);
    cluster.restart(leaving);
    wait::until("all nodes vote again", || voters(&cluster, staying) == [1, 2, 3]);
    assert_eq!(call(&cluster, staying, DESCRIBE, &[]).nodes, []);
}

#[test]
fn a_gone_broker_is_rebuilt_elsewhere_and_gets_replicas_when_it_returns() {
    const CONTROLLER: i32 = 4;
    let mut cluster = Cluster::start_with_separate_roles(3, 1, &[HEARTBEATS, "ottla.audit=log"]);
    write_records(&cluster);
    let set = |cluster: &Cluster, key, value| {
        cluster.client().set_configs(ConfigResource::Broker, "", &[(key, value)]);
    };
    set(&cluster, "ottla.balance.rebuild.after.ms", "0");
    set(&cluster, "ottla.balance.enable", "true");
    change(&cluster, 1, START_MAINTENANCE, 3);
    wait::until("the controller audits it", || {
        cluster
            .log(CONTROLLER)
            .lines()
            .any(|line| line.contains("Balancing") && line.contains("start maintenance of broker 3"))
    });
    cluster.stop(3);
    let waiting = call(&cluster, 1, DRY_RUN, &[]);
    assert_eq!(
        (waiting.waiting_for.as_deref(), waiting.planned_count),
        (Some("broker 3 is in maintenance"), 0)
    );
    change(&cluster, 1, END_MAINTENANCE, 3);
    wait::until("its replicas are rebuilt", || settled_replicas(&cluster, 1, 3) == Some(0));

    // A dry run works while self-balancing is off, with sizes that the brokers send to the dedicated controller.
    set(&cluster, "ottla.balance.enable", "false");
    cluster.restart(3);
    wait::until("a dry run plans moves with their sizes", || {
        call(&cluster, 2, DRY_RUN, &[]).planned_bytes > 0
    });
    assert_eq!(settled_replicas(&cluster, 1, 3), Some(0));
    set(&cluster, "ottla.balance.enable", "true");
    wait::until("it has its share", || {
        settled_replicas(&cluster, 1, 3).is_some_and(|replicas| replicas >= 3)
    });
    check_records(&cluster);
}

#[test]
fn the_next_controller_finishes_the_decommission_of_a_dead_voter() {
    let mut cluster = Cluster::start_standalone(3, &[HEARTBEATS, "controller.quorum.auto.join.enable=true"]);
    cluster.start_all(&[2, 3]);
    wait::until("all nodes vote", || voters(&cluster, 1) == [1, 2, 3]);
    write_records(&cluster);
    let leaving = cluster.active_controller();
    let (held, staying) = (leaving % 3 + 1, (leaving + 1) % 3 + 1);
    let progress = |maintenance, running, replicas| {
        [
            ("ottla_brokers_in_maintenance", maintenance),
            ("ottla_decommissions_running", running),
            ("ottla_decommissions_stuck", running),
            ("ottla_decommission_replicas_remaining", replicas),
            ("ottla_balance_moves_pending", 0),
        ]
    };

    // Half of the replicas can only go to the broker in maintenance.
    change(&cluster, staying, START_MAINTENANCE, held);
    change(&cluster, staying, START_DECOMMISSION, leaving);
    await_metrics(&cluster, &progress(1, 1, 2));
    wait::until("all replicas are in sync", || settled_replicas(&cluster, staying, leaving) == Some(2));
    cluster.kill(leaving);
    await_metrics(&cluster, &progress(1, 1, 2));

    change(&cluster, staying, END_MAINTENANCE, held);
    await_node(&cluster, staying, leaving, "the node is removed", |node| node.state == state::DECOMMISSIONED);
    assert!(!voters(&cluster, staying).contains(&leaving));
    await_metrics(&cluster, &progress(0, 0, 0));
    wait::until("all replicas are restored", || settled_replicas(&cluster, staying, leaving) == Some(0));
    check_records(&cluster);
}
