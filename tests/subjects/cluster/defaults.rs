//! The replication of a cluster in which nobody has configured any.

use model::ErrorCode;
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use serde_json::Value;
use testkit::{RawBatch, requests};
use tests::cluster::Cluster;
use tests::wait::until;

fn min_isr(cluster: &Cluster, topic: &str) -> String {
    let got = cluster
        .ottla_via(1, &["config", "get", &format!("topic:{topic}"), "min.insync.replicas", "-o", "json"])
        .stdout();
    serde_json::from_str::<Value>(&got).unwrap()["items"][0]["value"].as_str().unwrap().to_owned()
}

fn await_isr(cluster: &Cluster, topic: &str, size: usize) {
    until(&format!("{topic} has {size} in-sync replicas"), || {
        cluster.partitions(1, topic).first().is_some_and(|partition| partition.isr_nodes.len() == size)
    });
}

/// Writes to broker 1 with `acks=all`.
fn write(cluster: &Cluster, topic: &str) -> Result<i64, ErrorCode> {
    cluster.connect(1).produce(&requests::produce(topic, 0, RawBatch::of(&["x"], 1).encode()))
}

#[test]
fn three_replicas_need_two_until_somebody_sets_a_minimum() {
    let mut cluster = Cluster::start_with_separate_roles(3, 1, &["offsets.topic.num.partitions=1"]);
    cluster.stop(3);
    cluster.ottla_via(1, &["topic", "create", "default"]).succeeds();
    assert_eq!(cluster.partitions(1, "default")[0].replica_nodes.len(), 3);
    cluster.create_topic(requests::assigned_topic("two", &[&[1, 2]]));
    cluster.restart(3);
    cluster.client().commit_offset("g", "default", 0, 0);
    await_isr(&cluster, "__consumer_offsets", 3);
    await_isr(&cluster, "default", 3);
    assert_eq!(
        ["default", "two", "__consumer_offsets"].map(|topic| min_isr(&cluster, topic)),
        ["2", "1", "2"]
    );
    let resource = |topic: &str| DescribeConfigsResource {
        resource_type: 2,
        resource_name: topic.into(),
        configuration_keys: Some(vec!["min.insync.replicas".into()]),
        ..DescribeConfigsResource::default()
    };
    let both =
        DescribeConfigsRequest { resources: ["default", "two"].map(resource).into(), ..Default::default() };
    let described = cluster.connect(1).answer(&both, 4).results;
    assert_eq!([0, 1].map(|index| described[index].configs[0].value.as_deref()), [Some("2"), Some("1")]);

    cluster.stop(2);
    cluster.stop(3);
    await_isr(&cluster, "default", 1);
    until("the write is refused", || write(&cluster, "default") == Err(ErrorCode::NotEnoughReplicas));
    until("two replicas take writes with one", || write(&cluster, "two").is_ok());
    cluster.ottla_via(1, &["config", "set", "brokers", "min.insync.replicas=1"]).succeeds();
    until("the write is taken", || write(&cluster, "default").is_ok());
    assert_eq!(min_isr(&cluster, "default"), "1");
}

#[test]
fn a_topic_that_is_created_before_the_last_broker_has_registered_gets_its_third_replica() {
    let mut cluster = Cluster::start_with_separate_roles(2, 3, &[]);
    until("both brokers have registered", || cluster.live_brokers(1) == 2);
    cluster.ottla_via(1, &["topic", "create", "early"]).succeeds();
    cluster.ottla_via(1, &["topic", "create", "two", "--replicas", "2"]).succeeds();
    cluster.add_broker();
    await_isr(&cluster, "early", 3);
    until("it needs two", || min_isr(&cluster, "early") == "2");
    assert_eq!(cluster.partitions(1, "two")[0].replica_nodes.len(), 2);
}

#[test]
fn the_doctor_reports_a_single_replica_that_nobody_asked_for() {
    let mut cluster = Cluster::start(1, &[]);
    for line in ["topic create unasked", "topic create asked --replicas 1", "topic create accepted"] {
        cluster.ottla(&line.split(' ').collect::<Vec<_>>()).succeeds();
    }
    cluster.ottla(&["config", "set", "topic:accepted", "min.insync.replicas=1"]).succeeds();
    let doctor = |cluster: &Cluster| cluster.ottla(&["doctor", "-o", "json"]).run().stdout;
    assert!(!doctor(&cluster).contains("KafkaSingleReplica"));
    cluster.add_broker();
    until("the doctor reports the topic", || doctor(&cluster).contains("with one disk: unasked\""));
    cluster.ottla(&["partition", "move", "unasked", "--replicas", "2", "--yes", "--wait"]).succeeds();
    until("the finding is gone", || !doctor(&cluster).contains("KafkaSingleReplica"));
}
