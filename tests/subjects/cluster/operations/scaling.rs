//! The operations that move leadership or replicas. Each ends with the three original nodes.

use tests::cluster::Cluster;
use tests::wait;

use super::deployment::Deployment;
use super::ledger::TOPICS;

/// Returns whether broker `id` has a replica, according to node 1.
fn has_replicas(cluster: &Cluster, id: i32) -> bool {
    TOPICS.iter().flat_map(|topic| cluster.partitions(1, topic)).any(|it| it.replica_nodes.contains(&id))
}

/// Restarts a broker that leads nothing.
pub(super) fn maintain(deployment: &mut Deployment, node: i32) {
    let (cluster, id) = (&mut deployment.cluster, node.to_string());
    let leads = |cluster: &Cluster| {
        TOPICS.iter().flat_map(|topic| cluster.partitions(node, topic)).any(|it| it.leader_id == node)
    };
    cluster.ottla(&["broker", "maintenance", &id, "--wait", "2m"]).succeeds();
    cluster.await_safe_to_stop(node);
    assert!(!leads(cluster));
    cluster.stop(node);
    deployment.restart(node);
    let cluster = &deployment.cluster;
    drop(cluster.ottla(&["partition", "elect"]).run());
    assert!(!leads(cluster), "maintenance outlasts a restart and an election");
    cluster.ottla(&["broker", "maintenance", &id, "--end"]).succeeds();
}

/// Moves a replica to a new broker by hand, and drains that broker again.
pub(super) fn add_and_drain_broker(deployment: &mut Deployment, [node, second, third]: [i32; 3]) {
    let added = deployment.cluster.add_broker();
    let (id, replicas) = (added.to_string(), format!("{added},{second},{third}"));
    let topic = TOPICS[usize::try_from(node - 1).unwrap()];
    deployment.cluster.ottla(&["partition", "move", topic, "--to", &replicas, "--wait", "--yes"]).succeeds();
    deployment.await_recovery();
    let refused = deployment.cluster.ottla(&["broker", "forget", &id, "--yes"]).fails();
    assert!(refused.stderr.contains("drain"), "{refused}");
    deployment.cluster.ottla(&["broker", "drain", &id, "--wait", "--yes"]).succeeds();
    deployment.cluster.stop(added);
    deployment.await_finding("KafkaBrokerFenced", &format!("Broker {id} "));
    deployment.cluster.remove_last_broker();
    deployment.cluster.ottla(&["broker", "forget", &id, "--yes"]).succeeds();
}

/// Starts a broker, and lets self-balancing give it replicas.
fn grow(deployment: &mut Deployment) -> i32 {
    let cluster = &mut deployment.cluster;
    let added = cluster.add_broker();
    cluster.set_for_brokers("ottla.balance.enable=true");
    wait::until("the new broker has its share", || has_replicas(cluster, added) && cluster.is_balanced());
    added
}

fn decommission(deployment: &mut Deployment, id: i32) {
    deployment.cluster.set_for_brokers("ottla.balance.enable=false");
    deployment
        .cluster
        .ottla(&["broker", "decommission", &id.to_string(), "--wait", "2m", "--yes"])
        .succeeds();
}

pub(super) fn grow_and_decommission(deployment: &mut Deployment) {
    let added = grow(deployment);
    decommission(deployment, added);
    deployment.cluster.await_safe_to_stop(added);
    deployment.cluster.stop(added);
    deployment.cluster.remove_last_broker();
}

/// Loses a broker for good. Self-balancing restores redundancy without an operator.
pub(super) fn grow_and_rebuild(deployment: &mut Deployment) {
    let added = grow(deployment);
    deployment.cluster.kill(added);
    deployment.await_finding("KafkaBrokerFenced", &format!("Broker {added} "));
    deployment.cluster.set_for_brokers("ottla.balance.rebuild.after.ms=0");
    wait::until("its replicas are rebuilt", || !has_replicas(&deployment.cluster, added));
    deployment.cluster.set_for_brokers("ottla.balance.rebuild.after.ms=-1");
    decommission(deployment, added);
    deployment.cluster.remove_last_broker();
}
