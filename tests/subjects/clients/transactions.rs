//! Transactional producers and `read_committed` consumers.

use std::io::{BufRead, BufReader};

use tests::cluster::Cluster;
use tests::subject::{Subject, unique};
use tests::tool::Tool;

/// Makes the broker detect timed-out transactions quickly.
const FAST_TRANSACTION_EXPIRY: &str = "transaction.abort.timed.out.transaction.cleanup.interval.ms=100";

#[test]
#[ignore = "tier 2: needs java"]
fn java_transactions_work_at_every_feature_level() {
    let subject = Subject::start_with(&[FAST_TRANSACTION_EXPIRY, "group.initial.rebalance.delay.ms=0"]);
    java_transacts(Tool::java("Transacting.java"), &subject.bootstrap());
}

/// Unlike newer clients, this one identifies topics by name in transactional offset commits.
#[test]
#[ignore = "tier 2: needs java"]
fn older_java_client_runs_transactions() {
    let subject = Subject::start_with(&[FAST_TRANSACTION_EXPIRY, "group.initial.rebalance.delay.ms=0"]);
    java_transacts(Tool::older_java("Transacting.java"), &subject.bootstrap());
}

/// Coordinators and the leaders of partitions are on different brokers here.
#[test]
#[ignore = "tier 2: needs java"]
fn java_transactions_span_three_brokers() {
    let cluster = Cluster::start(
        3,
        &[FAST_TRANSACTION_EXPIRY, "group.initial.rebalance.delay.ms=0", "default.replication.factor=3"],
    );
    java_transacts(Tool::java("Transacting.java"), &cluster.bootstrap());
}

fn java_transacts(java: Tool, bootstrap: &str) {
    let done = java.args([bootstrap, &unique("transacting")]).stdout();
    let parts =
        ["commit and abort", "open transaction", "fence", "offsets", "timeout", "fenced by an administrator"];
    let expected: Vec<String> = ["level 2", "level 1", "level 0"]
        .into_iter()
        .flat_map(|level| parts.into_iter().chain([level]).map(str::to_owned).collect::<Vec<_>>())
        .collect();
    // Some clients also write their log to stdout.
    let done: Vec<&str> = done.lines().filter(|line| !line.starts_with('[')).collect();
    assert_eq!(done, expected);
}

#[test]
#[ignore = "tier 2: needs go, kcat"]
fn franz_go_moves_records_from_topic_to_topic() {
    let subject = Subject::start_with(&["group.initial.rebalance.delay.ms=0"]);
    let (input, output) = (subject.create_topic("input", 1, &[]), subject.create_topic("output", 1, &[]));
    let bootstrap = subject.bootstrap();
    let expected: String = (0..100).map(|n| format!("record {n}\n")).collect();
    let produce = ["-b", &bootstrap, "-P", "-q", "-t", &input, "-X", "acks=all"];
    Tool::new("kcat").args(produce).stdin(expected.as_str()).succeeds();
    let moved =
        Tool::go_member("franz_transact").args([&bootstrap, &unique("moving"), &input, &output]).stdout();
    assert_eq!(moved, "moved 100\n");
    let read = ["-b", &bootstrap, "-C", "-q", "-e", "-t", &output, "-o", "beginning"];
    let committed = Tool::new("kcat").args(read).args(["-X", "isolation.level=read_committed"]).stdout();
    assert_eq!(committed, expected);
    let all = Tool::new("kcat").args(read).args(["-X", "isolation.level=read_uncommitted"]).stdout();
    assert!(all.lines().count() > 100, "what was aborted is there");
}

/// Runs the program that Apache Kafka's system tests use to copy a topic record by record, in order.
#[test]
#[ignore = "tier 2: needs java, kcat"]
fn transactional_message_copier_is_exactly_once_when_it_and_the_broker_are_killed() {
    const RECORDS: usize = 6_000;
    let mut subject = Subject::start();
    let (input, output) = (subject.create_topic("input", 1, &[]), subject.create_topic("output", 1, &[]));
    let bootstrap = subject.bootstrap();
    let expected: String = (0..RECORDS).map(|n| format!("record {n}\n")).collect();
    let produce = ["-b", &bootstrap, "-P", "-q", "-t", &input, "-X", "acks=all"];
    Tool::new("kcat").args(produce).stdin(expected.as_str()).succeeds();
    let id = unique("copier");
    let arguments = ["--broker-list", &bootstrap, "--input-topic", &input, "--input-partition", "0"];
    let start = || {
        let copier =
            Tool::kafka_member("kafka-run-class").arg("org.apache.kafka.tools.TransactionalMessageCopier");
        let copier = copier.args(arguments).args(["--output-topic", &output, "--consumer-group", &id]);
        copier.args(["--transactional-id", &id, "--transaction-size", "50", "--enable-random-aborts"]).spawn()
    };
    for kill in 1.. {
        let mut copier = start();
        let lines = BufReader::new(copier.stdout.take().unwrap()).lines().map_while(Result::ok);
        // The copier prints a line per transaction, so the kill lands somewhere in the next one.
        let has_exited = lines.take(25).count() < 25;
        if has_exited && copier.wait().unwrap().success() {
            assert!(kill > 3, "it was killed some times");
            break;
        }
        drop(copier.kill());
        copier.wait().unwrap();
        if kill % 2 == 0 {
            subject.kill();
            subject = subject.restart();
        }
    }
    let read = ["-b", &bootstrap, "-C", "-q", "-e", "-t", &output, "-o", "beginning"];
    let committed = Tool::new("kcat").args(read).args(["-X", "isolation.level=read_committed"]).stdout();
    assert!(committed == expected, "{} lines", committed.lines().count());
}
