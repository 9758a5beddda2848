//! Three nodes agree on the metadata, no matter which one is queried or fails.

use testkit::requests::topic;
use tests::cluster::Cluster;
use tests::wait;

/// Returns the voters that have reached the high watermark, according to node `by`.
fn caught_up_voters(cluster: &Cluster, by: i32) -> Vec<i32> {
    let partition = cluster.quorum(by);
    let is_caught_up = |end: i64| end >= partition.high_watermark;
    let voters = partition.current_voters.iter().filter(|voter| is_caught_up(voter.log_end_offset));
    voters.map(|voter| voter.replica_id).collect()
}

#[test]
fn three_nodes_form_a_cluster_and_survive_losing_the_active_controller() {
    let mut cluster =
        Cluster::start(3, &["broker.session.timeout.ms=3000", "broker.heartbeat.interval.ms=500"]);
    for id in cluster.ids() {
        wait::until("all brokers are known", || cluster.live_brokers(id) == 3);
        cluster.submit_topic(id, topic(&format!("by-{id}"), 3, 1));
        assert!(cluster.has_topic(id, &format!("by-{id}")), "the node that was asked knows it at once");
    }
    for id in cluster.ids() {
        wait::until("all topics are known", || (1..=3).all(|by| cluster.has_topic(id, &format!("by-{by}"))));
    }
    for id in cluster.ids() {
        wait::until("all voters are reported", || caught_up_voters(&cluster, id) == [1, 2, 3]);
    }
    let first = cluster.active_controller();
    cluster.kill(first);
    let others: Vec<i32> = cluster.ids().filter(|id| *id != first).collect();
    // The request waits for the next controller instead of failing.
    cluster.submit_topic(others[0], topic("after", 3, 1));
    let second = cluster.active_controller();
    assert_ne!(second, first);
    wait::until("the dead broker is fenced", || cluster.live_brokers(others[1]) == 2);
    wait::until("the other survivor knows the topic", || cluster.has_topic(others[1], "after"));
    cluster.restart(first);
    wait::until("it is back and knows what happened", || {
        cluster.live_brokers(first) == 3 && cluster.has_topic(first, "after")
    });
    cluster.submit_topic(first, topic("again", 3, 1));
    assert!(cluster.has_topic(first, "again"));
    for id in cluster.ids() {
        cluster.stop(id);
    }
    let all: Vec<i32> = cluster.ids().collect();
    cluster.start_all(&all);
    wait::until("everything is found again", || all.iter().all(|id| cluster.has_topic(*id, "again")));
}

#[test]
fn dead_active_controller_is_replaced_regardless_of_the_fetch_timeout() {
    let settings = ["controller.quorum.fetch.timeout.ms=600000", "controller.quorum.auto.join.enable=true"];
    // A single voter also becomes active without waiting for a timeout.
    let mut cluster = Cluster::start_standalone(3, &settings);
    cluster.start_all(&[2, 3]);
    // DescribeQuorum lists a voter while its addition is still in progress. Until that commits, a majority of the
    // previous two voters is needed too, which includes node 1.
    let has_joined = |id| cluster.log(id).contains("added this controller to the voter set");
    wait::until("both additions have committed", || has_joined(2) && has_joined(3));
    wait::until("all vote", || caught_up_voters(&cluster, 1) == [1, 2, 3]);
    assert!(!cluster.log(1).contains("add-controller"), "controllers that join by themselves need no advice");
    cluster.kill(1);
    cluster.submit_topic(2, topic("after", 3, 1));
    assert_ne!(cluster.active_controller(), 1);
}

#[test]
fn a_request_that_was_forwarded_to_a_hung_controller_goes_to_its_successor() {
    let cluster = Cluster::start(3, &[]);
    let active = cluster.active_controller();
    let other = cluster.ids().find(|id| *id != active).unwrap();
    // This opens the connection for forwarded requests.
    cluster.submit_topic(other, topic("before", 1, 1));
    cluster.signal(active, "STOP");
    cluster.submit_topic(other, topic("after", 1, 1));
}
