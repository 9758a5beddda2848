//! Groups across broker stops, crashes and topic deletions, and the limits on groups.

mod batches;
mod clock_steps;
mod diagnosis;
mod event_log;
mod every_type;
mod limits;
mod member;
mod settings;

use model::ErrorCode;
use testkit::requests::topic;
use tests::broker_process::BrokerProcess;
use tests::wait::until;

use member::Member;

const TOPIC: &str = "groups";

fn broker() -> BrokerProcess {
    BrokerProcess::start(&["group.initial.rebalance.delay.ms=0"])
}

/// Joins, syncs and commits an offset, then checks the group after a broker restart.
fn survives(group: &str, restart: impl FnOnce(BrokerProcess) -> BrokerProcess) {
    let broker = broker();
    broker.client().create_topic(topic(TOPIC, 1, 1));
    let mut member = Member::join(&broker, group);
    assert_eq!(member.sync(b"partition 0"), (ErrorCode::None, b"partition 0".to_vec()));
    assert_eq!(member.commit(TOPIC, 42), ErrorCode::None);
    let broker = restart(broker);
    member.reconnect(&broker);
    assert_eq!(member.heartbeat(), ErrorCode::None, "the member keeps its generation: nobody rebalances");
    assert_eq!(member.sync(b""), (ErrorCode::None, b"partition 0".to_vec()), "and its assignment");
    assert_eq!(member.committed(TOPIC), 42);
    assert_eq!(member.commit(TOPIC, 43), ErrorCode::None);
    assert_eq!(member.committed(TOPIC), 43);
}

#[test]
fn a_group_survives_a_restart() {
    survives("restarted", BrokerProcess::stop_and_restart);
}

#[test]
fn a_group_survives_kill_9() {
    survives("killed", BrokerProcess::kill_and_restart);
}

#[test]
fn deleting_a_topic_deletes_its_committed_offsets() {
    let broker = broker();
    broker.client().create_topic(topic(TOPIC, 1, 1));
    broker.client().create_topic(topic("stays", 1, 1));
    let mut member = Member::join(&broker, "deleted");
    member.sync(b"");
    assert_eq!(member.commit(TOPIC, 42), ErrorCode::None);
    assert_eq!(member.commit("stays", 7), ErrorCode::None);
    broker.client().delete_topic(TOPIC);
    assert_eq!(member.committed(TOPIC), -1);
    assert_eq!(member.committed("stays"), 7);
    assert_eq!(member.commit(TOPIC, 43), ErrorCode::UnknownTopicOrPartition);
    let broker = broker.kill_and_restart();
    member.reconnect(&broker);
    assert_eq!((member.committed(TOPIC), member.committed("stays")), (-1, 7));
}

#[test]
fn shutdown_does_not_wait_for_pending_group_requests() {
    let mut broker = BrokerProcess::start(&["group.initial.rebalance.delay.ms=60000"]);
    broker.client().create_topic(topic(TOPIC, 1, 1));
    let address = broker.address();
    let waiting = std::thread::spawn(move || Member::join_at(address, "waits"));
    // Wait until the member has joined and is waiting for others.
    let mut observer = Member::non_member(address, "waits");
    until("the group rebalances", || observer.state() == "PreparingRebalance");
    // The pending request must get a response before its connection is closed.
    broker.stop();
    let joined = waiting.join().expect("no panic");
    assert!(matches!(joined, Err(ErrorCode::NotCoordinator)), "{joined:?}");
}

#[test]
fn empty_offsets_topic_has_no_files() {
    let broker = broker();
    broker.client().create_topic(topic(TOPIC, 1, 1));
    let mut member = Member::join(&broker, "one");
    member.sync(b"");
    let files = std::fs::read_dir(broker.data_dir()).unwrap().map(|entry| entry.unwrap().file_name());
    let partitions = files.filter(|name| name.to_string_lossy().starts_with("__consumer_offsets-")).count();
    assert_eq!(partitions, 1, "only the partition of the group");
}

#[test]
fn changes_that_would_lose_committed_offsets_are_refused() {
    let cluster = tests::cluster::Cluster::start(1, &["offsets.topic.num.partitions=2"]);
    cluster.create_topic(testkit::requests::topic("orders", 1, 1));
    cluster.ottla(&["produce", "orders"]).stdin("a\n").succeeds();
    cluster.ottla(&["consume", "orders", "-g", "readers", "-n", "1"]).succeeds();
    let delete = ["topic", "delete", "__consumer_offsets", "--yes"];
    for (change, reason) in [
        (&["topic", "add-partitions", "__consumer_offsets", "--by", "1", "--yes"][..], "wrong partition"),
        (
            &["config", "set", "topic:__consumer_offsets", "cleanup.policy=delete"],
            "Set cleanup.policy=compact",
        ),
        (&delete, "first run `ottla config unset topic:__consumer_offsets cleanup.policy`"),
    ] {
        let refused = cluster.ottla(change).fails();
        assert!(refused.stderr.contains(reason), "{refused}");
    }
    cluster.ottla(&["config", "unset", "topic:__consumer_offsets", "cleanup.policy"]).succeeds();
    cluster.ottla(&delete).succeeds();
}
