//! What the tools say about a classic group whose members misbehave.

use model::ErrorCode;
use serde_json::{Value, json};
use testkit::RawBatch;
use testkit::requests::{self, topic};
use tests::cluster::Cluster;
use tests::tool::Tool;
use tests::wait::until;

use super::member::Member;
use super::{TOPIC, broker};
use crate::subjects::operations::metrics::http::get;

fn items(tool: Tool) -> Vec<Value> {
    let finished = tool.run();
    let answer: Value = serde_json::from_str(&finished.stdout).unwrap_or_else(|_| panic!("{finished}"));
    answer["items"].as_array().cloned().unwrap_or_default()
}

fn finding(doctor: Tool, check: &str) -> Value {
    let findings = items(doctor);
    let found = findings.iter().find(|it| it["check"] == check);
    found.unwrap_or_else(|| panic!("no {check} in {findings:?}")).clone()
}

/// Returns a consumer's assignment of partition 0 of [`TOPIC`].
fn first_partition() -> Vec<u8> {
    let name_len = u16::try_from(TOPIC.len()).unwrap().to_be_bytes();
    [&[0, 0, 0, 0, 0, 1][..], &name_len, TOPIC.as_bytes(), &[0, 0, 0, 1, 0, 0, 0, 0], &(-1i32).to_be_bytes()]
        .concat()
}

#[test]
fn partitions_that_no_member_owns_count_as_lag_and_the_timeline_says_when_they_came() {
    let broker = broker();
    let mut client = broker.client();
    client.create_topic(topic(TOPIC, 1, 1));
    client.await_group_coordinator("g");
    let mut member = Member::join_subscribed(broker.address(), "g", TOPIC).unwrap();
    assert_eq!(member.sync(&first_partition()).0, ErrorCode::None);
    assert_eq!(member.commit(TOPIC, 0), ErrorCode::None);
    broker.ottla(&["topic", "add-partitions", TOPIC, "--to", "3", "--yes"]).succeeds();
    broker.ottla(&["config", "set", &format!("topic:{TOPIC}"), "max.message.bytes=99999"]).succeeds();
    broker.ottla(&["produce", TOPIC, "--partition", "2"]).stdin("a\nb\nc\n").succeeds();

    let lag = || items(broker.ottla(&["group", "lag", "g", "-o", "json"])).remove(0);
    until("the lag is counted", || lag()["lag"] == 3);
    assert_eq!(lag()["progress"], "unassigned");
    let text = broker.ottla(&["group", "describe", "g"]).stdout();
    for words in [
        "lag 3, 2 partitions without an owner",
        "Topic groups grew to 3 partitions",
        "changed: max.message.bytes",
    ] {
        assert!(text.contains(words), "{text}");
    }
    let metrics = get(broker.metrics_address().unwrap(), "/metrics").body;
    for series in [
        "kafka_consumergroup_lag_sum{consumergroup=\"g\",topic=\"groups\"} 3\n",
        "ottla_group_partitions{consumergroup=\"g\",topic=\"groups\",state=\"unassigned\"} 2\n",
    ] {
        assert!(metrics.contains(series), "{series}");
    }
}

#[test]
fn a_fatal_error_of_another_broker_is_reported_at_once_and_is_part_of_the_departure() {
    let cluster =
        Cluster::start(2, &["group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1"]);
    cluster.create_topic(topic(TOPIC, 1, 2));
    cluster.client().await_group_coordinator("g");
    let join = |id| Some((id, Member::join_subscribed(cluster.address(id), "g", TOPIC).ok()?));
    let (coordinator, mut member) = cluster.ids().find_map(join).unwrap();
    let other = cluster.ids().find(|id| *id != coordinator).unwrap();
    let mut request = requests::produce(TOPIC, 0, RawBatch::of(&["a"], 0).encode());
    request.acks = 5;
    assert_eq!(cluster.connect(other).produce(&request), Err(ErrorCode::InvalidRequiredAcks));
    assert_eq!(member.leave(), ErrorCode::None);

    let found = finding(cluster.ottla(&["doctor", "-o", "json"]), "KafkaRequestsFail");
    assert!(found["severity"] == "warning" && found["finding"].to_string().contains("once"), "{found}");
    until("the departure has the error", || {
        let text = cluster.ottla(&["group", "describe", "g"]).stdout();
        text.contains("before, was INVALID_REQUIRED_ACKS from Produce for topic groups")
    });
}

#[test]
fn the_doctor_has_the_reason_for_an_unknown_server_error() {
    let broker = broker();
    let doctor = || broker.ottla(&["doctor", "-o", "json"]);
    broker.client().create_topic(topic(TOPIC, 1, 1));
    let assignment = vec![7; 1_200_000];
    let mut member = Member::join(&broker, "large");
    assert_eq!(member.sync(&assignment).0, ErrorCode::UnknownServerError);
    let found = finding(doctor(), "KafkaRequestsFail");
    assert_eq!(found["subject"], "group large");
    assert!(found["finding"].to_string().contains("max.message.bytes of __consumer_offsets"), "{found}");
    let command = found["remedy"].as_str().unwrap().split('`').nth(1).unwrap();
    broker.ottla(&command.split(' ').skip(1).collect::<Vec<_>>()).succeeds();
    assert_eq!(member.leave(), ErrorCode::None);
    assert_eq!(Member::join(&broker, "large").sync(&assignment).0, ErrorCode::None);

    let mut request = requests::fetch(TOPIC, 0, 0, 100);
    request.isolation_level = 9;
    assert_eq!(broker.connect().answer(&request, 11).error_code, ErrorCode::UnknownServerError.code());
    let clients = items(broker.ottla(&["client", "list", "-o", "json"]));
    let mut troubles = clients.iter().flat_map(|it| it["troubles"].as_array().unwrap());
    let detail = troubles.find(|it| it["request"] == "Fetch").map(|it| &it["detail"]);
    assert_eq!(detail, Some(&json!("isolation level 9 does not exist")));
}
