//! Group metrics compatible with `kafka_exporter`, and lag measured in time.

use std::time::UNIX_EPOCH;

use protocol::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use testkit::RawBatch;
use testkit::requests::{assigned_topic, topic};
use tests::broker_process::BrokerProcess;
use tests::cluster::Cluster;
use tests::ports::free_ports;
use tests::subject::KEEPS_OLD_RECORDS;
use tests::tiered::{self, RemoteStore};
use tests::tool::end;
use tests::wait::until;

use super::http::get;
use super::samples::Samples;

/// September 2001, in seconds and in milliseconds.
const LONG_AGO_S: f64 = 1e9;
const LONG_AGO_MS: i64 = 1_000_000_000_000;

fn scrape(broker: &BrokerProcess) -> Samples {
    Samples::parse(&get(broker.metrics_address().unwrap(), "/metrics").body)
}

#[test]
fn group_lag_is_reported_in_records_and_seconds() {
    let started_s = UNIX_EPOCH.elapsed().unwrap().as_secs_f64();
    let broker = BrokerProcess::start(&[KEEPS_OLD_RECORDS]);
    let mut client = broker.client();
    client.create_topic(topic("orders", 1, 1));
    client.produce("orders", 0, RawBatch::of(&["0", "1", "2", "3"], LONG_AGO_MS));
    client.produce("orders", 0, RawBatch::of(&["4", "5", "6"], LONG_AGO_MS));
    client.commit_offset("billing", "orders", 0, 2);

    let partition = [("consumergroup", "billing"), ("topic", "orders"), ("partition", "0")];
    let topic = &partition[..2];
    let samples = scrape(&broker);
    for (name, labels, expected) in [
        ("kafka_consumergroup_current_offset", &partition[..], 2.0),
        ("kafka_consumergroup_current_offset_sum", topic, 2.0),
        ("kafka_consumergroup_lag", &partition[..], 5.0),
        ("kafka_consumergroup_lag_sum", topic, 5.0),
        ("kafka_consumergroup_members", &partition[..1], 0.0),
        ("kafka_coordinator_group_groupmetadatamanager_numgroups", &[], 1.0),
        ("kafka_coordinator_group_groupmetadatamanager_numgroupsempty", &[], 1.0),
        ("kafka_coordinator_group_groupmetadatamanager_numoffsets", &[], 1.0),
    ] {
        assert_eq!(samples.value(name, labels), expected, "{name}");
    }
    let since = started_s - LONG_AGO_S;
    let lag = samples.value("ottla_group_lag_seconds", &partition);
    assert!((since - 10.0..since + 86_400.0).contains(&lag), "{lag} is about {since}");

    client.commit_offset("billing", "orders", 0, 7);
    let samples = scrape(&broker);
    assert_eq!(samples.value("kafka_consumergroup_lag", &partition), 0.0);
    assert_eq!(samples.value("ottla_group_lag_seconds", &partition), 0.0);
}

#[test]
fn a_setting_keeps_only_the_series_per_group_and_topic() {
    let broker = BrokerProcess::start(&[KEEPS_OLD_RECORDS, "ottla.metrics.group.partitions.enable=false"]);
    let mut client = broker.client();
    client.create_topic(topic("orders", 2, 1));
    for partition in 0..2 {
        client.produce("orders", partition, RawBatch::of(&["0", "1", "2"], LONG_AGO_MS));
        client.commit_offset("billing", "orders", partition, 1);
    }
    let labels = [("consumergroup", "billing"), ("topic", "orders")];
    let samples = scrape(&broker);
    assert_eq!(samples.value("kafka_consumergroup_lag_sum", &labels), 4.0);
    assert!(samples.value("ottla_group_lag_seconds_max", &labels) > 86_400.0);
    for path in ["/metrics", "/public_metrics", "/metrics/kminion"] {
        let body = get(broker.metrics_address().unwrap(), path).body;
        let series = body.lines().find(|line| line.contains("\"billing\"") && line.contains("partition"));
        assert_eq!(series.filter(|line| !line.starts_with("ottla_group_partitions")), None, "{path}");
    }
}

#[test]
fn lag_in_seconds_includes_records_that_are_only_in_tiered_storage() {
    let (store, started_s) = (RemoteStore::new(), UNIX_EPOCH.elapsed().unwrap().as_secs_f64());
    let broker = BrokerProcess::start(&store.settings(&[KEEPS_OLD_RECORDS]));
    let mut client = broker.client();
    client.create_topic(tiered::topic("orders", 1, 1024));
    for _ in 0..6 {
        client.produce("orders", 0, RawBatch::of(&[&"x".repeat(600)], LONG_AGO_MS));
    }
    let first_segment = broker.data_dir().join("orders-0/00000000000000000000.log");
    until("the first record is only in remote storage", || !first_segment.exists());
    client.commit_offset("billing", "orders", 0, 0);
    let lag = scrape(&broker).value(
        "ottla_group_lag_seconds",
        &[("consumergroup", "billing"), ("topic", "orders"), ("partition", "0")],
    );
    assert!(lag > started_s - LONG_AGO_S - 10.0, "{lag}");
}

#[test]
fn member_count_follows_group_membership() {
    let broker = BrokerProcess::start(&["group.initial.rebalance.delay.ms=0"]);
    broker.client().create_topic(topic("t", 1, 1));
    let member = broker.ottla(&["consume", "t", "--group", "readers", "--follow"]).spawn();
    let stable = "kafka_coordinator_group_groupmetadatamanager_numgroupsstable";
    until("the group is stable", || scrape(&broker).get(stable, &[]) == Some(1.0));
    let members = [("consumergroup", "readers")];
    assert_eq!(scrape(&broker).value("kafka_consumergroup_members", &members), 1.0);
    end(member);
}

/// Member count and lag are reported as for a classic group.
#[test]
fn consumer_protocol_group_is_reported_by_type_and_state() {
    let broker = BrokerProcess::start(&[KEEPS_OLD_RECORDS]);
    let mut client = broker.client();
    client.create_topic(topic("orders", 1, 1));
    client.produce("orders", 0, RawBatch::of(&["0", "1", "2", "3"], LONG_AGO_MS));
    client.commit_offset("billing", "orders", 0, 1);
    let joins = ConsumerGroupHeartbeatRequest {
        group_id: "billing".into(),
        member_id: "one".into(),
        rebalance_timeout_ms: 60_000,
        subscribed_topic_names: Some(vec!["orders".into()]),
        topic_partitions: Some(Vec::new()),
        ..ConsumerGroupHeartbeatRequest::default()
    };
    assert_eq!(broker.connect().answer(&joins, 1).error_code, 0);

    const COORDINATOR: &str = "kafka_server_group_coordinator_metrics";
    let samples = scrape(&broker);
    for (name, labels, expected) in [
        ("group_count", &[("protocol", "consumer")][..], 1.0),
        ("group_count", &[("protocol", "classic")], 0.0),
        ("consumer_group_count", &[("state", "Stable")], 1.0),
        ("consumer_group_count", &[("state", "Assigning")], 0.0),
        ("consumer_group_rebalance_count", &[], 1.0),
        ("group_completed_rebalance_count", &[], 0.0),
    ] {
        assert_eq!(samples.value(&format!("{COORDINATOR}_{name}"), labels), expected, "{name} {labels:?}");
    }
    let group = [("consumergroup", "billing"), ("topic", "orders"), ("partition", "0")];
    assert_eq!(samples.value("kafka_consumergroup_members", &group[..1]), 1.0);
    assert_eq!(samples.value("kafka_consumergroup_lag", &group), 3.0);
    assert!(samples.value("ottla_group_lag_seconds", &group) > 0.0);
}

#[test]
fn trailing_transaction_marker_adds_no_time_lag() {
    let broker = BrokerProcess::start(&[KEEPS_OLD_RECORDS]);
    let mut client = broker.client();
    client.create_topic(topic("orders", 1, 1));
    broker.ottla(&["produce", "orders", "--txn", "t", "--value", "x"]).succeeds();
    client.commit_offset("billing", "orders", 0, 1);
    let partition = [("consumergroup", "billing"), ("topic", "orders"), ("partition", "0")];
    until("the marker is written", || {
        scrape(&broker).get("kafka_consumergroup_lag", &partition) == Some(1.0)
    });
    assert_eq!(scrape(&broker).value("ottla_group_lag_seconds", &partition), 0.0);
    client.produce("orders", 0, RawBatch::of(&["after the marker"], LONG_AGO_MS));
    assert!(scrape(&broker).value("ottla_group_lag_seconds", &partition) > 0.0);
}

#[test]
fn lag_is_reported_for_partitions_that_the_coordinator_does_not_lead() {
    let port = free_ports(1);
    let mut cluster =
        Cluster::start_with_separate_roles(2, 1, &[KEEPS_OLD_RECORDS, "offsets.topic.replication.factor=1"]);
    cluster.stop(1);
    cluster.set_override(&format!("ottla.metrics.listener=127.0.0.1:{port}"));
    cluster.restart(1);
    cluster.create_topic(assigned_topic("__consumer_offsets", &[&[1]]));
    // The coordinator has no replica of the first partition, and follows the second.
    cluster.create_topic(assigned_topic("orders", &[&[2]]));
    cluster.create_topic(assigned_topic("followed", &[&[2, 1]]));
    let mut client = cluster.client();
    for topic in ["orders", "followed"] {
        client.produce(topic, 0, RawBatch::of(&["a", "b", "c"], LONG_AGO_MS));
        client.commit_offset("billing", topic, 0, 1);
        let partition = [("consumergroup", "billing"), ("topic", topic), ("partition", "0")];
        until("the lag is reported in offsets and in time", || {
            let samples = Samples::parse(&get(([127, 0, 0, 1], port).into(), "/metrics").body);
            samples.get("kafka_consumergroup_lag", &partition) == Some(2.0)
                && samples.get("ottla_group_lag_seconds", &partition).is_some_and(|seconds| seconds > 0.0)
        });
        cluster.ottla(&["topic", "trim", topic, "--before", "2", "--yes"]).succeeds();
        until("the deleted record is not lag", || {
            let samples = Samples::parse(&get(([127, 0, 0, 1], port).into(), "/metrics").body);
            samples.get("kafka_consumergroup_lag", &partition) == Some(1.0)
        });
    }
}

#[test]
fn log_that_is_unused_since_a_crash_has_its_size() {
    let broker = BrokerProcess::start(&[KEEPS_OLD_RECORDS]);
    broker.client().create_topic(topic("orders", 1, 1));
    broker.client().produce("orders", 0, RawBatch::of(&["a"], LONG_AGO_MS));
    let size = |broker: &BrokerProcess| scrape(broker).sum("kafka_log_log_size", &[("topic", "orders")]);
    let before = size(&broker);
    let broker = broker.kill_and_restart();
    until("the log is recovered", || broker.has_logged("logs recovered in the background"));
    assert!(before > 0.0 && size(&broker) == before);
}
