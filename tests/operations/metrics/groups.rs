//! Group metrics compatible with `kafka_exporter`, and lag measured in time.

use std::time::Duration;

use protocol::Records;
use protocol::messages::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use testkit::{RawBatch, RawClient};
use tests::broker_process::BrokerProcess;
use tests::cluster::{Cluster, placed_topic};
use tests::ports::free_ports;
use tests::tool::{Tool, end};
use tests::wait::until;

use super::http::get;
use super::samples::Samples;

/// September 2001, in seconds and in milliseconds.
const LONG_AGO_S: f64 = 1e9;
const LONG_AGO_MS: i64 = 1_000_000_000_000;

fn scrape(broker: &BrokerProcess) -> Samples {
    Samples::parse(&get(broker.metrics_address().unwrap(), "/metrics").body)
}

fn produce(client: &mut RawClient, topic: &str, values: &[&str]) {
    let data = PartitionProduceData {
        index: 0,
        records: Records::Bytes(RawBatch::of(values, LONG_AGO_MS).encode()),
        ..PartitionProduceData::default()
    };
    let topic_data = vec![TopicProduceData {
        name: topic.into(),
        partition_data: vec![data],
        ..TopicProduceData::default()
    }];
    let request = ProduceRequest { acks: -1, timeout_ms: 30_000, topic_data, ..ProduceRequest::default() };
    assert_eq!(client.answer(&request, 9).responses[0].partition_responses[0].error_code, 0);
}

fn commit(client: &mut RawClient, group: &str, topic: &str, offset: i64) {
    let find = FindCoordinatorRequest { key: group.into(), ..FindCoordinatorRequest::default() };
    let partition = OffsetCommitRequestPartition {
        partition_index: 0,
        committed_offset: offset,
        ..OffsetCommitRequestPartition::default()
    };
    let topics = vec![OffsetCommitRequestTopic {
        name: topic.into(),
        partitions: vec![partition],
        ..OffsetCommitRequestTopic::default()
    }];
    let request = OffsetCommitRequest {
        group_id: group.into(),
        generation_id_or_member_epoch: -1,
        topics,
        ..OffsetCommitRequest::default()
    };
    // The first FindCoordinator request creates the offsets topic.
    until("the offset is committed", || {
        client.answer(&find, 2).error_code == 0
            && client.answer(&request, 8).topics[0].partitions[0].error_code == 0
    });
}

#[test]
fn a_group_that_lags_is_told_in_records_and_in_seconds() {
    let broker = BrokerProcess::start(&[]);
    let mut client = RawClient::connect(broker.address(), "metrics-test", Duration::from_secs(60)).unwrap();
    client.create_topic("orders", 1);
    produce(&mut client, "orders", &["0", "1", "2", "3"]);
    produce(&mut client, "orders", &["4", "5", "6"]);
    commit(&mut client, "billing", "orders", 2);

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
    let since = samples.value("process_start_time_seconds", &[]) - LONG_AGO_S;
    let lag = samples.value("ottla_group_lag_seconds", &partition);
    assert!((since - 10.0..since + 86_400.0).contains(&lag), "{lag} is about {since}");

    commit(&mut client, "billing", "orders", 7);
    let samples = scrape(&broker);
    assert_eq!(samples.value("kafka_consumergroup_lag", &partition), 0.0);
    assert_eq!(samples.value("ottla_group_lag_seconds", &partition), 0.0);
}

#[test]
#[ignore = "tier 2: needs kcat"]
fn members_of_a_group_are_counted_while_they_are_there() {
    let broker = BrokerProcess::start(&[]);
    let address = broker.address().to_string();
    Tool::new("kcat").args(["-b", &address, "-P", "-t", "t", "-p", "0"]).stdin("x\n").succeeds();
    let member = Tool::new("kcat").args(["-b", &address, "-q", "-G", "readers", "t"]).spawn();
    let stable = "kafka_coordinator_group_groupmetadatamanager_numgroupsstable";
    until("the group is stable", || scrape(&broker).get(stable, &[]) == Some(1.0));
    let members = [("consumergroup", "readers")];
    assert_eq!(scrape(&broker).value("kafka_consumergroup_members", &members), 1.0);
    end(member);
}

/// Member count and lag are reported as for a classic group.
#[test]
fn a_group_of_the_newer_protocol_is_told_by_type_and_state() {
    let broker = BrokerProcess::start(&[]);
    let mut client = RawClient::connect(broker.address(), "metrics-test", Duration::from_secs(60)).unwrap();
    client.create_topic("orders", 1);
    produce(&mut client, "orders", &["0", "1", "2", "3"]);
    commit(&mut client, "billing", "orders", 1);
    let joins = ConsumerGroupHeartbeatRequest {
        group_id: "billing".into(),
        member_id: "one".into(),
        rebalance_timeout_ms: 60_000,
        subscribed_topic_names: Some(vec!["orders".into()]),
        topic_partitions: Some(Vec::new()),
        ..ConsumerGroupHeartbeatRequest::default()
    };
    assert_eq!(client.answer(&joins, 1).error_code, 0);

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
#[ignore = "tier 2: needs kcat"]
fn a_trailing_transaction_marker_is_no_lag_in_time() {
    let broker = BrokerProcess::start(&[]);
    let address = broker.address().to_string();
    let mut client = RawClient::connect(broker.address(), "metrics-test", Duration::from_secs(60)).unwrap();
    client.create_topic("orders", 1);
    let producer = ["-b", &address, "-P", "-t", "orders", "-X", "transactional.id=t"];
    Tool::new("kcat").args(producer).stdin("x\n").succeeds();
    commit(&mut client, "billing", "orders", 1);
    let partition = [("consumergroup", "billing"), ("topic", "orders"), ("partition", "0")];
    until("the marker is written", || {
        scrape(&broker).get("kafka_consumergroup_lag", &partition) == Some(1.0)
    });
    assert_eq!(scrape(&broker).value("ottla_group_lag_seconds", &partition), 0.0);
    produce(&mut client, "orders", &["after the marker"]);
    assert!(scrape(&broker).value("ottla_group_lag_seconds", &partition) > 0.0);
}

#[test]
#[ignore = "tier 2: needs kcat"]
fn lag_is_reported_for_partitions_that_the_coordinator_has_no_replica_of() {
    let port = free_ports(1);
    let mut cluster = Cluster::start_apart(2, 1, &["offsets.topic.replication.factor=1"]);
    cluster.stop(1);
    cluster.set_override(&format!("ottla.metrics.listener=127.0.0.1:{port}"));
    cluster.restart(1);
    cluster.create(1, placed_topic("__consumer_offsets", &[&[1]]));
    cluster.create(2, placed_topic("orders", &[&[2]]));
    let leader = cluster.address(2).to_string();
    Tool::new("kcat").args(["-b", &leader, "-P", "-t", "orders"]).stdin("a\nb\nc\n").succeeds();
    commit(&mut cluster.client(1), "billing", "orders", 1);
    let partition = [("consumergroup", "billing"), ("topic", "orders"), ("partition", "0")];
    until("the lag is reported in offsets and in time", || {
        let samples = Samples::parse(&get(([127, 0, 0, 1], port).into(), "/metrics").body);
        samples.get("kafka_consumergroup_lag", &partition) == Some(2.0)
            && samples.value("ottla_group_lag_seconds", &partition) > 0.0
    });
}
