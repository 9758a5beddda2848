//! A quorum grows from one node, loses that node and replaces its machine, all driven by Apache Kafka's tool.

use protocol::messages::describe_quorum::ReplicaState;
use testkit::requests::topic;
use tests::cluster::Cluster;
use tests::tool::Tool;
use tests::wait;

const SETTINGS: [&str; 2] = ["broker.session.timeout.ms=3000", "broker.heartbeat.interval.ms=500"];

fn ids(replicas: &[ReplicaState]) -> Vec<i32> {
    replicas.iter().map(|replica| replica.replica_id).collect()
}

/// Returns the `kafka-metadata-quorum.sh add-controller` command for a node, using the node's own files.
fn add(cluster: &Cluster, by: i32, id: i32) -> Tool {
    let file = cluster.properties_file(id).display().to_string();
    let address = cluster.address(by).to_string();
    Tool::kafka("kafka-metadata-quorum").args([
        "--bootstrap-server",
        &address,
        "--command-config",
        &file,
        "add-controller",
    ])
}

fn remove(cluster: &Cluster, by: i32, voter: &ReplicaState) -> Tool {
    let (id, directory) = (voter.replica_id.to_string(), voter.replica_directory_id.to_string());
    let address = cluster.address(by).to_string();
    Tool::kafka("kafka-metadata-quorum").args(["--bootstrap-server", &address, "remove-controller"]).args([
        "--controller-id",
        &id,
        "--controller-directory-id",
        &directory,
    ])
}

#[test]
#[ignore = "tier 2: needs java"]
fn quorum_grows_from_one_node_and_survives_losing_it() {
    let mut cluster = Cluster::start_standalone(3, &SETTINGS);
    cluster.submit_topic(1, topic("alone", 1, 1));
    cluster.start_all(&[2, 3]);
    for id in [2, 3] {
        assert!(
            cluster.has_topic(id, "alone"),
            "a controller that does not vote yet is a broker all the same"
        );
        wait::until("it is reported as an observer", || ids(&cluster.quorum(id).observers).contains(&id));
        let printed = add(&cluster, 1, id).stdout();
        assert!(printed.contains(&format!("Added controller {id} with directory id ")), "{printed}");
    }
    let before = cluster.quorum(1);
    assert_eq!((ids(&before.current_voters), ids(&before.observers)), (vec![1, 2, 3], vec![]));
    cluster.submit_topic(2, topic("together", 1, 1));

    cluster.kill(1);
    let first = before.current_voters.iter().find(|voter| voter.replica_id == 1).unwrap();
    assert_ne!(cluster.active_controller(), 1);
    let printed = remove(&cluster, 2, first).stdout();
    assert!(printed.starts_with("Removed KRaft controller 1 with directory id "), "{printed}");
    assert_eq!(ids(&cluster.quorum(3).current_voters), [2, 3]);
    cluster.submit_topic(3, topic("without", 1, 1));

    // The machine is replaced: the same configuration, an empty disk.
    cluster.wipe(1);
    cluster.restart(1);
    assert!(["alone", "together", "without"].iter().all(|name| cluster.has_topic(1, name)));
    add(&cluster, 2, 1).succeeds();
    for id in cluster.ids() {
        wait::until("all vote", || ids(&cluster.quorum(id).current_voters) == [1, 2, 3]);
    }

    for id in cluster.ids() {
        cluster.stop(id);
    }
    let all: Vec<i32> = cluster.ids().collect();
    cluster.start_all(&all);
    cluster.submit_topic(1, topic("again", 1, 1));
    wait::until("everything is found again", || all.iter().all(|id| cluster.has_topic(*id, "again")));
}
