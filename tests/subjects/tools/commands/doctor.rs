//! `ottla doctor` and `ottla cluster health`: real findings, working remedies, and no false alarms.

use serde_json::Value;
use testkit::requests::{assigned_topic, with_configs};
use tests::cluster::Cluster;
use tests::proxy::Link;
use tests::tool::{Tool, end};
use tests::wait::until;

use super::Fixture;

fn doctor(brokers: &str) -> (Vec<Value>, Option<i32>) {
    let finished = Tool::ottla(brokers, &["doctor", "-o", "json"]).run();
    let answer: Value = serde_json::from_str(&finished.stdout).unwrap_or_else(|_| panic!("{finished}"));
    let mut findings = answer["items"].as_array().unwrap().clone();
    // The test machine's disk may really be almost full.
    findings.retain(|finding| finding["check"] != "KafkaDiskFillsUp");
    (findings, finished.code)
}

/// Waits until the doctor reports `check`, and returns the finding and the exit code.
fn await_finding(brokers: &str, check: &str) -> (Value, Option<i32>) {
    let mut found = None;
    until(check, || {
        let (findings, code) = doctor(brokers);
        found = findings.into_iter().find(|finding| finding["check"] == check).map(|finding| (finding, code));
        found.is_some()
    });
    found.unwrap()
}

/// Runs the last command that a finding's remedy names.
fn apply_remedy(brokers: &str, finding: &Value) {
    let line = finding["remedy"].as_str().unwrap().rsplit('`').nth(1).unwrap();
    let arguments: Vec<&str> = line.split(' ').skip(1).chain(["--yes"]).collect();
    Tool::ottla(brokers, &arguments).succeeds();
}

#[test]
fn a_dead_broker_is_named_and_the_remedy_restores_writes() {
    let mut cluster =
        Cluster::start(3, &["broker.session.timeout.ms=3000", "broker.heartbeat.interval.ms=300"]);
    let brokers = cluster.address(1).to_string();
    let ottla = |arguments: &[&str]| Tool::ottla(&brokers, arguments);
    ottla(&["topic", "create", "orders", "-r", "3", "--set", "min.insync.replicas=3"]).succeeds();
    ottla(&["cluster", "health", "--wait", "60s"]).succeeds();
    await_finding(&brokers, "KafkaMinIsrTooHigh");

    cluster.kill(3);
    assert_eq!(ottla(&["cluster", "health"]).run().code, Some(1));
    let (down, code) = await_finding(&brokers, "KafkaBrokerFenced");
    assert_eq!((&down["finding"], code), (&"Broker 3 is down".into(), Some(1)));
    let listed: Value = serde_json::from_str(&ottla(&["broker", "list", "-o", "json"]).stdout()).unwrap();
    assert_eq!((&listed["items"][2]["broker"], &listed["items"][2]["state"]), (&3.into(), &"down".into()));
    apply_remedy(&brokers, &await_finding(&brokers, "KafkaWritesRefused").0);
    until("writes succeed", || ottla(&["produce", "orders", "--value", "1"]).run().code == Some(0));

    cluster.restart(3);
    until("no finding is left", || doctor(&brokers) == (Vec::new(), Some(0)));
}

#[test]
fn blocked_replication_is_found_and_no_replica_is_safe_to_stop() {
    let cluster = Cluster::start_subject(3, &[], &[], |_, _| {});
    // The link between these two carries no controller traffic.
    let active = cluster.active_controller();
    let others: Vec<i32> = cluster.ids().filter(|id| *id != active).collect();
    cluster.create_topic(with_configs(assigned_topic("t", &[&others]), &[("min.insync.replicas", "1")]));
    cluster.await_safe_to_stop(others[0]);
    let refused = Link { is_refused: true, ..Link::default() };
    cluster.set_link(others[0], others[1], refused);
    cluster.set_link(others[1], others[0], refused);
    let (_, code) = await_finding(&cluster.bootstrap(), "KafkaBrokerCutOff");
    assert_eq!(code, Some(1));
    until("the leader is needed", || {
        let leader = cluster.partitions(others[0], "t")[0].leader_id;
        leader > 0
            && cluster.health(leader, &["--safe-to-stop"]).run().stdout.contains("cannot fetch from a leader")
    });
}

#[test]
fn min_isr_above_the_replication_factor_raises_no_alarm() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "orders", "--set", "min.insync.replicas=2"]);
    fixture.stdout_of(&["produce", "orders", "--value", "1"]);
    assert_eq!(doctor(&fixture.address()), (Vec::new(), Some(0)));
}

#[test]
fn a_group_that_moved_to_another_topic_raises_no_alarm() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "orders", "other"]);
    fixture.stdout_of(&["produce", "orders", "--value", "1", "--timestamp", "3h ago"]);
    fixture.stdout_of(&["group", "seek", "billing", "--to", "start", "--topic", "orders", "--yes"]);
    let member = fixture.tool(&["consume", "other", "--group", "billing", "--follow"]).spawn();
    until("the member has joined", || {
        fixture.stdout_of(&["group", "describe", "billing"]).contains("unsubscribed")
    });
    assert_eq!(doctor(&fixture.address()), (Vec::new(), Some(0)));
    end(member);
}

#[test]
fn lost_records_are_reported_first_and_after_the_group_has_moved_on() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "a", "orders"]);
    fixture.tool(&["produce", "orders"]).stdin("x\n".repeat(10)).succeeds();
    fixture.stdout_of(&[
        "group", "seek", "billing", "--to", "start", "--topic", "a", "--topic", "orders", "--yes",
    ]);
    fixture.stdout_of(&["topic", "trim", "orders", "--before", "7", "--yes"]);
    let worst = || {
        let lag: Value =
            serde_json::from_str(&fixture.stdout_of(&["group", "lag", "--partitions", "-o", "json"]))
                .unwrap();
        ["topic", "progress", "lost"].map(|key| lag["items"][0][key].to_string().replace('"', ""))
    };
    until("the loss is seen", || worst() == ["orders", "lost", "7"]);
    fixture.stdout_of(&["group", "seek", "billing", "--to", "end", "--yes"]);
    until("the group has moved on", || worst() == ["orders", "reading", "7"]);
    let (found, code) = await_finding(&fixture.address(), "KafkaGroupLostRecords");
    assert_eq!(
        (found["finding"].as_str(), code),
        (Some("Group billing lost 7 records of orders-0 to retention"), Some(0))
    );
}

#[test]
fn a_refused_client_is_listed_first_and_its_id_stays_text() {
    let fixture = Fixture::new(&[]);
    fixture.stdout_of(&["topic", "create", "photos", "--set", "cleanup.policy=compact"]);
    assert_eq!(
        fixture.tool(&["produce", "photos", "--value", "x", "-X", "client.id=up\x1b[2Jloader"]).run().code,
        Some(1)
    );
    let list = fixture.stdout_of(&["client", "list"]);
    let first = list.lines().nth(1).unwrap();
    assert!(
        first.contains("loader") && first.ends_with("invalid_record photos") && !list.contains('\x1b'),
        "{list}"
    );
}

#[test]
fn bootstrap_servers_of_two_clusters_are_reported() {
    let (one, other) = (Fixture::new(&[]), Fixture::new(&[]));
    let (findings, code) = doctor(&format!("{},{}", one.address(), other.address()));
    assert_eq!((&findings[0]["check"], code), (&"KafkaSplitCluster".into(), Some(1)));
}
