//! The procedures of `docs/quorum.md`: replaced disks, a lost majority, and changes of the voters with Ottla's own commands.

use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use model::ErrorCode;
use protocol::messages::describe_cluster::DescribeClusterRequest;
use protocol::messages::unregister_controller::UnregisterControllerRequest;
use testkit::RawClient;
use testkit::requests::topic;
use tests::broker_process::binary;
use tests::cluster::Cluster;
use tests::tool::{Tool, end};
use tests::wait;

const SETTINGS: [&str; 3] = [
    "broker.session.timeout.ms=2000",
    "broker.heartbeat.interval.ms=300",
    "controller.quorum.fetch.timeout.ms=1000",
];
const TOPIC: &str = "orders";

fn recover_quorum(cluster: &Cluster, id: i32, flags: &[&str]) -> Tool {
    Tool::new(binary())
        .args(["storage", "recover-quorum", "--config"])
        .arg(cluster.properties_file(id))
        .args(flags)
}

/// Waits until exactly `ids` are voters and all of them have the whole log.
fn until_voters(cluster: &Cluster, by: i32, ids: &[i32]) {
    wait::until(&format!("the voters are {ids:?}"), || {
        let quorum = cluster.quorum(by);
        let voters = || quorum.current_voters.iter();
        voters().map(|voter| voter.replica_id).eq(ids.iter().copied())
            && voters().all(|voter| voter.log_end_offset >= quorum.high_watermark)
    });
}

fn until_in_sync(cluster: &Cluster, by: i32, replicas: usize) {
    wait::until("all replicas are in sync", || {
        let partitions = cluster.partitions(by, TOPIC);
        !partitions.is_empty()
            && partitions.iter().all(|it| it.leader_id > 0 && it.isr_nodes.len() == replicas)
    });
}

fn until_observer(cluster: &Cluster, by: i32, id: i32) {
    wait::until("the controller follows the log", || {
        cluster.quorum(by).observers.iter().any(|it| it.replica_id == id && it.last_fetch_timestamp > 0)
    });
}

fn replace_disk(cluster: &mut Cluster, id: i32) {
    cluster.stop(id);
    cluster.wipe(id);
    cluster.restart(id);
}

/// Returns the active controller as node `id` names it on its controller listener.
fn named_leader(cluster: &Cluster, id: i32) -> i32 {
    let mut client = RawClient::open(cluster.controller_address(id));
    client.answer(&DescribeClusterRequest { endpoint_type: 2, ..Default::default() }, 1).controller_id
}

#[test]
fn the_active_controller_resigns_without_a_majority_and_the_quorum_resumes_with_one() {
    let mut cluster = Cluster::start(3, &SETTINGS);
    let active = cluster.active_controller();
    let others: Vec<i32> = cluster.ids().filter(|id| *id != active).collect();
    others.iter().for_each(|id| cluster.kill(*id));
    wait::until("it names no leader", || named_leader(&cluster, active) == -1);
    cluster.restart(others[0]);
    cluster.submit_topic(active, topic(TOPIC, 1, 1));
}

#[test]
fn the_disks_of_static_voters_are_replaced_in_turn() {
    let mut cluster = Cluster::start(3, &SETTINGS);
    cluster.create_topic(topic(TOPIC, 1, 3));
    cluster.ottla_via(3, &["produce", TOPIC]).stdin("first\n").succeeds();
    for id in [1, 2] {
        replace_disk(&mut cluster, id);
        wait::until("the new disk votes", || cluster.quorum(3).observers.is_empty());
        until_voters(&cluster, 3, &[1, 2, 3]);
        until_in_sync(&cluster, 3, 3);
    }
    let refused = cluster.ottla_via(3, &["cluster", "remove-controller", "1", "--yes"]).fails();
    assert!(refused.stderr.contains("controller.quorum.voters"), "{refused:?}");
    cluster.stop(3);
    cluster.submit_topic(1, topic("later", 1, 2));
    assert_eq!(cluster.ottla_via(1, &["consume", TOPIC, "--count", "1"]).stdout(), "first\n");
}

#[test]
fn a_lost_majority_is_recovered_from_the_survivor() {
    let mut cluster = Cluster::start(3, &SETTINGS);
    cluster.create_topic(topic(TOPIC, 1, 3));
    until_in_sync(&cluster, 1, 3);
    cluster.ottla_via(1, &["produce", TOPIC]).stdin("before\n").succeeds();
    assert!(recover_quorum(&cluster, 1, &["--yes"]).fails().stderr.contains("stop the node first"));
    (1..=3).for_each(|id| cluster.kill(id));
    cluster.wipe(2);

    let unconfirmed = recover_quorum(&cluster, 1, &[]).stdin("").fails();
    assert!(unconfirmed.stdout.contains("What may be lost") && unconfirmed.stderr.contains("--yes"));
    assert!(recover_quorum(&cluster, 1, &["--yes"]).stdout().contains("Voters removed: 2, 3."));
    cluster.restart(1);

    // Node 3 still has the log of the old quorum.
    for _ in 0..2 {
        let refused = cluster.command(3, &["serve"]).output().unwrap();
        let log = String::from_utf8_lossy(&refused.stderr);
        assert!(!refused.status.success() && log.contains("recovered without this controller"), "{log}");
    }
    std::fs::remove_dir_all(cluster.data_dir(3).join("__cluster_metadata-0")).unwrap();
    wait::until("the lost brokers are fenced", || cluster.live_brokers(1) == 1);
    cluster.start_all(&[2, 3]);
    until_voters(&cluster, 1, &[1, 2, 3]);
    until_in_sync(&cluster, 1, 3);
    cluster.ottla_via(1, &["produce", TOPIC]).stdin("after\n").succeeds();

    cluster.stop(1);
    assert_eq!(cluster.ottla_via(2, &["consume", TOPIC, "--count", "2"]).stdout(), "before\nafter\n");
    wait::until("the others have a leader", || {
        recover_quorum(&cluster, 1, &["--dry-run"]).run().stderr.contains("needs no recovery")
    });
}

#[test]
fn a_broker_that_runs_through_a_recovery_stops_and_rejoins_after_a_restart() {
    let mut cluster = Cluster::start_with_separate_roles(1, 2, &SETTINGS);
    cluster.create_topic(topic(TOPIC, 1, 1));
    cluster.ottla_via(1, &["produce", TOPIC]).stdin("kept\n").succeeds();
    (2..=3).for_each(|id| cluster.kill(id));
    recover_quorum(&cluster, 2, &["--yes"]).succeeds();
    cluster.restart(2);
    wait::until("the broker stops", || cluster.has_exited(1));
    assert!(cluster.log(1).contains("recovered while this broker was running"));
    cluster.restart(1);
    assert_eq!(cluster.ottla_via(1, &["consume", TOPIC, "--count", "1"]).stdout(), "kept\n");
}

#[test]
fn controllers_are_added_replaced_and_removed_with_the_cluster_command() {
    let mut cluster = Cluster::start_standalone(3, &SETTINGS);
    cluster.start_all(&[2, 3]);
    for id in [2, 3] {
        until_observer(&cluster, 1, id);
        let observer = cluster.health(id, &["--caught-up", "--wait", "2m"]).stdout();
        assert!(observer.contains("does not vote"), "{observer}");
        let address = cluster.controller_address(id).to_string();
        cluster
            .ottla_via(1, &["cluster", "add-controller", &id.to_string(), "--address", &address])
            .succeeds();
    }
    until_voters(&cluster, 1, &[1, 2, 3]);
    assert!(
        cluster.ottla_via(1, &["cluster", "add-controller", "3"]).fails().stderr.contains("already a voter")
    );

    replace_disk(&mut cluster, 3);
    until_observer(&cluster, 1, 3);
    let without_vote = cluster.health(3, &["--caught-up"]).fails();
    assert!(without_vote.stdout.starts_with("not caught up: "), "{without_vote}");
    cluster.ottla_via(1, &["cluster", "add-controller", "3", "--yes"]).succeeds();
    cluster.await_caught_up(3);
    until_voters(&cluster, 1, &[1, 2, 3]);

    let unregister = |cluster: &Cluster, controller_id| {
        let request = UnregisterControllerRequest { controller_id, ..Default::default() };
        ErrorCode::from_code(cluster.connect(2).answer(&request, 0).error_code)
    };
    assert_eq!(unregister(&cluster, 3), ErrorCode::InvalidRequest);
    assert_eq!(unregister(&cluster, 7), ErrorCode::ControllerIdNotRegistered);
    cluster.ottla_via(1, &["cluster", "remove-controller", "3", "--yes"]).succeeds();
    cluster.stop(3);
    assert_eq!(unregister(&cluster, 3), ErrorCode::None);
    until_voters(&cluster, 1, &[1, 2]);
    assert!(cluster.quorum(1).observers.is_empty());
}

#[test]
fn controller_formatted_to_join_never_bootstraps_a_cluster() {
    let cluster = Cluster::start_standalone(2, &SETTINGS);
    let only_itself = format!("controller.quorum.bootstrap.servers={}", cluster.controller_address(2));
    assert!(
        cluster
            .command(2, &["storage", "format", "--no-initial-controllers"])
            .output()
            .unwrap()
            .status
            .success()
    );
    let mut serve = cluster.command(2, &["serve"]);
    serve.env("OTTLA_LOG_FORMAT", "text");
    serve.args(["--override", &only_itself]).stdout(Stdio::null()).stderr(Stdio::piped());
    let mut child = serve.spawn().unwrap();
    let mut log = BufReader::new(child.stderr.take().unwrap()).lines().map_while(Result::ok);
    let outcome = log.find(|line| {
        line.contains("found no metadata quorum to join") || line.contains("Kafka Server started")
    });
    end(child);
    assert!(outcome.as_ref().is_some_and(|line| line.contains("--standalone")), "{outcome:?}");
}
