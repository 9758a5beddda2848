//! The procedures of `docs/replacement.md` and `docs/administration.md`: addresses change hands, disks are replaced or fill up, brokers are added and removed.

use model::ErrorCode;
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::describe_cluster::DescribeClusterRequest;
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::produce::ProduceRequest;
use testkit::requests::{self, assigned_topic, topic};
use testkit::{RawBatch, RawClient};
use tests::cluster::Cluster;
use tests::disk::SmallDisk;
use tests::wait::until;

/// Sends one record for partition 0 to node `to`, once, and returns whether it was acknowledged.
fn accepts(cluster: &Cluster, to: i32, topic: &str, value: &str) -> bool {
    let request = requests::produce(topic, 0, RawBatch::of(&[value], 1_000).encode());
    cluster.connect(to).produce(&ProduceRequest { timeout_ms: 10_000, ..request }).is_ok()
}

/// Returns the leader and the sorted ISR of partition 0, as node `by` knows them.
fn state(cluster: &Cluster, by: i32, topic: &str) -> (i32, Vec<i32>) {
    let Some(mut partition) = cluster.partitions(by, topic).into_iter().next() else {
        return (-1, Vec::new());
    };
    partition.isr_nodes.sort_unstable();
    (partition.leader_id, partition.isr_nodes)
}

fn hosts(cluster: &Cluster, by: i32, topic: &str, id: i32) -> bool {
    cluster.partitions(by, topic).iter().any(|partition| partition.replica_nodes.contains(&id))
}

/// Records of these tests have old timestamps.
const KEEP_RECORDS: &str = "log.retention.ms=-1";

#[test]
fn connections_that_reach_the_wrong_node_are_dropped() {
    let mut cluster =
        Cluster::start_subject(3, &[KEEP_RECORDS, "replica.lag.time.max.ms=600000"], &[], |_, _| {});
    let active = cluster.active_controller();
    let others: Vec<i32> = cluster.ids().filter(|id| *id != active).collect();
    let (moved, other) = (others[0], others[1]);

    cluster.redirect(moved, other);
    cluster.submit_topic(active, assigned_topic("t", &[&[moved, active]]));
    until("the follower notices", || cluster.log(active).contains("leads to another node"));
    cluster.redirect(moved, moved);
    until("the follower replicates", || accepts(&cluster, moved, "t", "a"));

    cluster.redirect(moved, other);
    cluster.kill(moved);
    until("the quorum notices", || {
        cluster.ids().any(|id| cluster.log(id).contains("the request is for controller"))
    });
    cluster.redirect(moved, moved);
    cluster.restart(moved);

    // Heartbeats and forwarded requests rely on the same check of the controller's listener.
    let cluster_id = cluster.connect(other).answer(&DescribeClusterRequest::default(), 0).cluster_id;
    let check = |node_id| {
        let request = ApiVersionsRequest {
            client_software_name: "ottla-node".into(),
            client_software_version: "1".into(),
            cluster_id: Some(cluster_id.clone()),
            node_id,
            ..ApiVersionsRequest::default()
        };
        let mut client = RawClient::open(cluster.controller_address(other));
        ErrorCode::from_code(client.answer(&request, 5).error_code)
    };
    assert_eq!([check(other), check(moved)], [ErrorCode::None, ErrorCode::RebootstrapRequired]);
}

#[test]
fn a_replacement_waits_for_the_session_of_its_predecessor() {
    // The proxies keep accepting connections, so the controller learns of the kill only when the session expires.
    let settings = [KEEP_RECORDS, "broker.session.timeout.ms=4000", "broker.heartbeat.interval.ms=300"];
    let mut cluster = Cluster::start_subject(3, &settings, &[], |_, _| {});
    let active = cluster.active_controller();
    let replaced = cluster.ids().find(|id| *id != active).unwrap();
    cluster.create_topic(assigned_topic("t", &[&[active, replaced]]));
    cluster.kill(replaced);
    cluster.wipe(replaced);
    cluster.restart(replaced);
    until("the new disk is in sync", || state(&cluster, active, "t").1.len() == 2);
}

#[test]
fn an_empty_replica_leads_only_after_an_unclean_election() {
    let mut cluster = Cluster::start_with_separate_roles(2, 1, &[KEEP_RECORDS]);
    cluster.create_topic(assigned_topic("single", &[&[1]]));
    cluster.create_topic(assigned_topic("kept", &[&[1, 2]]));
    cluster.create_topic(assigned_topic("abandoned", &[&[1, 2]]));
    cluster.client().produce("kept", 0, RawBatch::of(&["precious"], 1_000));
    cluster.stop(2);
    cluster.stop(1);
    cluster.wipe(1);
    cluster.restart(1);

    // This opens every log that may be opened.
    cluster.ottla_via(1, &["broker", "disks"]).succeeds();
    for topic in ["single", "kept"] {
        assert!(!cluster.data_dir(1).join(format!("{topic}-0")).exists());
        assert_eq!(state(&cluster, 1, topic).0, -1);
    }

    for topic in ["single", "abandoned"] {
        cluster.ottla_via(1, &["partition", "elect", topic, "--unclean", "--yes"]).succeeds();
        until("the forced leader takes records", || accepts(&cluster, 1, topic, "a"));
    }

    cluster.restart(2);
    cluster.ottla_via(1, &["partition", "elect", "kept", "--unclean", "--yes"]).succeeds();
    until("the new disk is in sync", || state(&cluster, 1, "kept") == (2, vec![1, 2]));
    assert_eq!(cluster.ottla_via(1, &["consume", "kept"]).stdout(), "precious\n");
}

#[test]
#[ignore = "tier 2: needs root"]
fn a_leader_with_a_full_disk_hands_over_until_it_has_space() {
    let mut disk = None;
    let settings = [KEEP_RECORDS, "min.insync.replicas=2", "replica.lag.time.max.ms=600000"];
    let cluster = Cluster::start_subject(3, &settings, &[], |id, dir| {
        if id == 1 {
            disk = SmallDisk::mount(dir);
        }
    });
    // Moved, so that it is unmounted before the cluster removes its directory.
    let disk = disk.expect("mounting a small disk needs root");
    cluster.create_topic(assigned_topic("busy", &[&[1, 2, 3]]));
    cluster.create_topic(assigned_topic("idle", &[&[1, 2, 3]]));
    cluster.client().produce("idle", 0, RawBatch::of(&["a"], 1_000));
    disk.fill();
    let value = "x".repeat(500_000);
    until("the disk is full", || !accepts(&cluster, 1, "busy", &value));
    until("another broker takes the records", || accepts(&cluster, 2, "busy", &value));

    // The full broker has all records of the idle topic, and still does not get it back.
    assert_eq!(cluster.ottla_via(2, &["partition", "elect", "idle"]).run().code, Some(1));
    assert_eq!(state(&cluster, 2, "idle"), (2, vec![2, 3]));

    disk.free();
    until("it is in sync", || ["busy", "idle"].iter().all(|topic| state(&cluster, 2, topic).1 == [1, 2, 3]));
    cluster.ottla_via(2, &["partition", "elect"]).succeeds();
    until("it leads again", || accepts(&cluster, 1, "busy", "a"));
}

#[test]
fn drained_broker_gets_no_replicas_and_only_an_empty_one_is_unregistered() {
    let mut cluster = Cluster::start_with_separate_roles(3, 1, &[]);
    let run = |cluster: &Cluster, args: &[&str]| cluster.ottla_via(1, args).arg("--yes");
    cluster.create_topic(topic("before", 3, 2));
    let refused = run(&cluster, &["broker", "forget", "3"]).fails();
    assert!(refused.stderr.contains("broker 3 still has 2 replicas"), "{}", refused.stderr);

    run(&cluster, &["broker", "drain", "3", "--wait"]).succeeds();
    cluster.stop(3);
    cluster.restart(3);
    cluster.create_topic(topic("after", 3, 2));
    run(&cluster, &["partition", "balance", "--wait"]).succeeds();
    let refused = run(&cluster, &["partition", "move", "after:0", "--to", "1,3"]).fails();
    assert!(refused.stderr.contains("cordoned"), "{}", refused.stderr);
    assert!(!hosts(&cluster, 1, "before", 3) && !hosts(&cluster, 1, "after", 3));

    run(&cluster, &["broker", "undrain", "3"]).succeeds();
    cluster.create_topic(topic("undrained", 3, 2));
    assert!(hosts(&cluster, 1, "undrained", 3));

    run(&cluster, &["broker", "drain", "3", "--wait"]).succeeds();
    cluster.stop(3);
    until("it is fenced", || cluster.live_brokers(1) == 2);
    run(&cluster, &["broker", "forget", "3"]).succeeds();
}

#[test]
fn the_min_isr_of_the_transaction_log_rises_when_a_broker_is_added() {
    let mut cluster = Cluster::start_standalone(2, &["transaction.state.log.num.partitions=2"]);
    let find = FindCoordinatorRequest { key: "id".into(), key_type: 1, ..FindCoordinatorRequest::default() };
    until("the topic exists", || cluster.connect(1).answer(&find, 2).error_code == 0);
    let min_isr = |cluster: &Cluster| {
        let resource = DescribeConfigsResource {
            resource_type: 2,
            resource_name: "__transaction_state".into(),
            configuration_keys: Some(vec!["min.insync.replicas".into()]),
            ..DescribeConfigsResource::default()
        };
        let request =
            DescribeConfigsRequest { resources: vec![resource], ..DescribeConfigsRequest::default() };
        cluster.connect(1).answer(&request, 4).results[0].configs[0].value.as_deref().unwrap().to_owned()
    };
    assert_eq!(min_isr(&cluster), "1");
    cluster.restart(2);
    until("the minimum is raised", || min_isr(&cluster) == "2");
}
