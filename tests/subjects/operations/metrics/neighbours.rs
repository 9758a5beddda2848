//! Replays the requests of common companion tools, using the libraries that they are built on.

use std::collections::BTreeSet;

use tests::broker_process::BrokerProcess;
use tests::tool::Tool;
use tests::wait::until;

use super::http::get;
use super::samples::Samples;
use super::traffic::kcat;

/// Returns a broker with two records in topic `t`, of which group `g` has committed one.
fn broker_with_a_group_that_lags() -> BrokerProcess {
    let broker = BrokerProcess::start(&[]);
    kcat(&broker, &["-P", "-t", "t", "-p", "0"]).stdin("a\nb\n").succeeds();
    let reset = ["--reset-offsets", "--group", "g", "--topic", "t:0", "--to-offset", "1", "--execute"];
    let bootstrap = broker.address().to_string();
    Tool::kafka("kafka-consumer-groups").args(["--bootstrap-server", &bootstrap]).args(reset).succeeds();
    broker
}

/// `/metrics` has the same series as `kafka_exporter`, so its dashboards work without the exporter.
#[test]
#[ignore = "tier 2: needs go, java, kcat"]
fn metrics_match_kafka_exporter() {
    let broker = broker_with_a_group_that_lags();
    let found = Tool::go_member("sarama_exporter").arg(broker.address().to_string()).stdout();
    let lines: BTreeSet<&str> = found.lines().collect();
    assert!(
        lines.contains("kafka_consumergroup_lag{consumergroup=\"g\",topic=\"t\",partition=\"0\"} 1"),
        "{found}"
    );
    let reported = get(broker.metrics_address().unwrap(), "/metrics").body;
    let reported: BTreeSet<&str> = reported.lines().collect();
    let other: Vec<_> = lines.difference(&reported).collect();
    assert!(other.is_empty(), "{other:?}");
}

#[test]
#[ignore = "tier 2: needs java, kcat"]
fn kminion_reports_the_same_lag() {
    let broker = broker_with_a_group_that_lags();
    let samples = Samples::parse(&get(broker.metrics_address().unwrap(), "/metrics/kminion").body);
    let labels = [("group_id", "g"), ("topic_name", "t")];
    assert_eq!(samples.value("kminion_kafka_consumer_group_topic_lag", &labels), 1.0);
}

#[test]
#[ignore = "tier 2: needs go, java, kcat"]
fn redpanda_console_requests_all_succeed() {
    let broker = broker_with_a_group_that_lags();
    let answered = Tool::go_member("franz_admin").args([&broker.address().to_string(), "t", "g"]).stdout();
    // Without an authorizer, DescribeACLs returns SECURITY_DISABLED, which the tool handles.
    let with_errors: Vec<&str> = answered.lines().filter(|line| line.contains(' ')).collect();
    assert_eq!(with_errors, ["DescribeACLs 54"], "{answered}");
    assert!(answered.lines().count() >= 13, "{answered}");
}

#[test]
#[ignore = "tier 2: needs java, kcat"]
fn kafka_ui_shows_brokers_topics_and_groups() {
    let broker = broker_with_a_group_that_lags();
    let shown = Tool::java("Console.java").args([&broker.address().to_string(), "t", "g"]).stdout();
    let expected = "brokers 1, controller 1\ntopic 1 partitions, ends at 2\ngroup Empty, lag 1\n";
    assert_eq!(shown, expected);
}

#[test]
#[ignore = "tier 2: needs kcat, python"]
fn cruise_control_finds_the_records_of_its_reporter() {
    let broker = BrokerProcess::start(&["ottla.cruise.control.interval.ms=200"]);
    kcat(&broker, &["-P", "-t", "t.u", "-p", "0"]).stdin("a\nb\n").succeeds();
    let read = Tool::python("cruise_control.py").arg(broker.address().to_string()).stdout();
    let begins = |head: &str| read.lines().any(|line| line.starts_with(head));
    // The broker has served no follower, and Cruise Control needs those times too.
    let missing: Vec<_> = (16..=62).filter(|kind| !begins(&format!("0 {kind} 1 - - "))).collect();
    assert!(begins("0 5 1 - - 0") && missing.is_empty(), "broker 1 lacks {missing:?}: {read}");
    assert!(begins("1 2 1 t_u - "), "bytes into the topic: {read}");
    assert!(begins("2 4 1 t_u 0 "), "size of the partition: {read}");
}

#[test]
fn settings_of_cruise_controls_reporter_apply_and_self_balancing_is_reported() {
    let broker = BrokerProcess::start(&[
        "metric.reporters=com.linkedin.kafka.cruisecontrol.metricsreporter.CruiseControlMetricsReporter",
        "cruise.control.metrics.reporter.metrics.reporting.interval.ms=200",
        "cruise.control.metrics.topic=strimzi.cruisecontrol.metrics",
        "cruise.control.metrics.topic.auto.create=true",
        "cruise.control.metrics.topic.num.partitions=3",
        "cruise.control.metrics.topic.replication.factor=1",
        "cruise.control.metrics.topic.retention.ms=7200000",
    ]);
    let topic = "strimzi.cruisecontrol.metrics";
    // Broker 1 writes to partition 1.
    let read = || broker.ottla(&["consume", &format!("{topic}:1"), "-f", "%k\\n"]).run().stdout;
    until("the broker has written its metrics", || read().lines().any(|key| key == "1"));
    let settings = broker.ottla(&["config", "get", &format!("topic:{topic}"), "-o", "json"]).stdout();
    assert!(settings.contains("7200000"), "{settings}");

    let is_reported = || broker.ottla(&["doctor", "-o", "json"]).run().stdout.contains("KafkaTwoBalancers");
    assert!(!is_reported());
    broker.ottla(&["config", "set", "brokers", "ottla.balance.enable=true"]).succeeds();
    until("the doctor reports both balancers", is_reported);
}

#[test]
fn cruise_control_without_a_reporter_is_recognized_by_its_client() {
    let broker = BrokerProcess::start(&["ottla.balance.enable=true"]);
    let is_reported = |client_id: &str| {
        let setting = format!("client.id={client_id}");
        broker.ottla(&["doctor", "-o", "json", "-X", &setting]).run().stdout.contains("KafkaTwoBalancers")
    };
    assert!(!is_reported("other"));
    assert!(is_reported("kafka-cruise-control"));
    until("the finding clears", || !is_reported("other"));
}
