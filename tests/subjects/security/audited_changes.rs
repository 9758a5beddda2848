//! Changes in the audit log: each is described, and none is lost.

use protocol::Request;
use protocol::messages::{
    alter_client_quotas::*, alter_user_scram_credentials::*, create_acls::*, create_partitions::*,
    delete_acls::*, delete_groups::*, delete_records::*, metadata::*, offset_delete::*,
};
use serde_json::Value;
use testkit::raw_client::encode_request;
use testkit::requests::{self, ConfigResource};
use tests::broker_process::BrokerProcess;
use tests::wait;

/// Codes of the ACL APIs.
const TOPIC: i8 = 2;
const PREFIXED: i8 = 4;
const ALL: i8 = 2;
const DENY: i8 = 2;

fn start(destination: &str) -> BrokerProcess {
    BrokerProcess::start(&[
        &format!("ottla.audit={destination}"),
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found=true",
        "offsets.topic.num.partitions=1",
    ])
}

fn send<Q: Request>(broker: &BrokerProcess, request: &Q) {
    broker.connect().answer(request, Q::VERSION_MAX);
}

/// Returns the resource name and the description of each change in the node's log.
fn logged_changes(broker: &BrokerProcess) -> Vec<String> {
    let log = broker.log();
    let lines = log.iter().filter(|line| line.contains(r#""change":"#));
    let lines = lines.map(|line| serde_json::from_str::<Value>(line).unwrap());
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    lines.map(|line| format!("{}: {}", text(&line["resource_name"]), text(&line["change"]))).collect()
}

fn await_change(broker: &BrokerProcess, change: &str) {
    wait::until(change, || logged_changes(broker).iter().any(|logged| logged == change));
}

fn deny_topics(prefix: &str) -> CreateAclsRequest {
    let acl = AclCreation {
        resource_type: TOPIC,
        resource_name: prefix.into(),
        resource_pattern_type: PREFIXED,
        principal: "User:ANONYMOUS".into(),
        host: "*".into(),
        operation: ALL,
        permission_type: DENY,
        ..Default::default()
    };
    CreateAclsRequest { creations: vec![acl], ..Default::default() }
}

fn change_access(broker: &BrokerProcess) {
    send(broker, &deny_topics("x"));
    // Neither a denied request nor an invalid one is a change.
    send(broker, &requests::set_configs(ConfigResource::Topic, "x1", &[("segment.ms", "424242")]));
    send(broker, &requests::create_topics([requests::topic("a b", 1, 1)]));
    let any = DeleteAclsFilter {
        resource_type_filter: 1,
        resource_name_filter: None,
        pattern_type_filter: 1,
        principal_filter: None,
        host_filter: None,
        operation: 1,
        permission_type: 1,
        ..Default::default()
    };
    send(broker, &DeleteAclsRequest { filters: vec![any], ..Default::default() });
    let credential = ScramCredentialUpsertion {
        name: "alice".into(),
        mechanism: 2,
        iterations: 4096,
        salt: "hunter2".into(),
        salted_password: "hunter2".into(),
        ..Default::default()
    };
    send(broker, &AlterUserScramCredentialsRequest { upsertions: vec![credential], ..Default::default() });
    let user = RequestEntityData {
        entity_type: "user".into(),
        entity_name: Some("alice".into()),
        ..Default::default()
    };
    let rate = OpData { key: "producer_byte_rate".into(), value: 1024.0, ..Default::default() };
    let entry = RequestEntryData { entity: vec![user], ops: vec![rate], ..Default::default() };
    let mut quotas = AlterClientQuotasRequest { entries: vec![entry], ..Default::default() };
    send(broker, &quotas);
    quotas.validate_only = true;
    send(broker, &quotas);
}

fn change_topic_and_group(broker: &BrokerProcess) {
    let mut client = broker.client();
    let topic_id =
        client.create_topic(requests::with_configs(requests::topic("t", 1, 1), &[("retention.ms", "-1")]));
    send(broker, &requests::set_configs(ConfigResource::Topic, "t", &[("segment.ms", "424242")]));
    let topic = CreatePartitionsTopic { name: "t".into(), count: 2, assignments: None, ..Default::default() };
    send(broker, &CreatePartitionsRequest { topics: vec![topic], timeout_ms: 60_000, ..Default::default() });
    let topic =
        DeleteRecordsTopic { name: "t".into(), partitions: vec![Default::default()], ..Default::default() };
    send(broker, &DeleteRecordsRequest { topics: vec![topic], timeout_ms: 60_000, ..Default::default() });
    client.commit_offset("g", "t", 0, 0);
    let topic = OffsetDeleteRequestTopic {
        name: "t".into(),
        partitions: vec![Default::default()],
        ..Default::default()
    };
    send(broker, &OffsetDeleteRequest { group_id: "g".into(), topics: vec![topic], ..Default::default() });
    client.commit_offset("g", "t", 0, 0);
    send(broker, &DeleteGroupsRequest { groups_names: vec!["g".into()], ..Default::default() });
    let mut by_id = requests::delete_topic("t");
    by_id.topic_names.clear();
    by_id.topics.push(protocol::messages::delete_topics::DeleteTopicState {
        name: None,
        topic_id,
        ..Default::default()
    });
    send(broker, &by_id);
}

#[test]
fn each_change_says_what_changed_and_contains_no_secret() {
    let broker = start("log");
    change_access(&broker);
    change_topic_and_group(&broker);
    await_change(&broker, "t: delete topic");
    let acl = "permission=Deny principal=User:ANONYMOUS host=* operation=All resource_type=Topic \
               pattern_type=Prefixed name=x";
    let expected = [
        &format!("kafka-cluster: create ACL: {acl}"),
        &format!("kafka-cluster: delete ACL: {acl}"),
        "kafka-cluster: set SCRAM-SHA-512 credential of user alice",
        "kafka-cluster: alter quotas of user=alice: set producer_byte_rate=1024",
        "t: create topic with partitions=1 replication.factor=1: set retention.ms",
        "t: alter configuration of topic t: set segment.ms",
        "t: increase partitions to 2",
        "t: delete records: partition 0 before offset 0",
        "g: delete offsets of topic t: partition 0",
        "g: delete group",
        "t: delete topic",
    ];
    assert_eq!(logged_changes(&broker), expected);
    assert!(!broker.log().iter().any(|line| line.contains("hunter2")));
}

#[test]
fn changes_are_recorded_during_a_flood_of_denials() {
    let broker = start("log");
    send(&broker, &deny_topics("x"));
    let topic =
        |number| MetadataRequestTopic { name: Some(format!("x{number}").into()), ..Default::default() };
    let flood = MetadataRequest { topics: Some((0..9000).map(topic).collect()), ..Default::default() };
    let names = ["ledger-1", "ledger-2", "ledger-3"];
    send(&broker, &requests::create_topics(names.map(|name| requests::topic(name, 1, 1))));
    for name in names {
        broker.connect().answer(&flood, requests::METADATA_VERSION);
        broker.client().delete_topic(name);
    }
    names.iter().for_each(|name| await_change(&broker, &format!("{name}: delete topic")));
}

#[test]
fn change_is_recorded_if_its_client_does_not_wait_for_the_response() {
    let broker = start("log");
    let mut number = 0;
    let created = || {
        let all = MetadataRequest { topics: None, ..Default::default() };
        broker.connect().answer(&all, requests::METADATA_VERSION).topics
    };
    // A request that has not started when its connection closes is discarded.
    wait::until("requests took effect", || {
        number += 1;
        let request = requests::create_topics([requests::topic(&format!("t{number}"), 1, 1)]);
        broker.connect().send(&encode_request(&request, 7, 1, "impatient").unwrap()).unwrap();
        created().len() >= 3
    });
    for name in created().into_iter().filter_map(|topic| topic.name) {
        await_change(&broker, &format!("{name}: create topic with partitions=1 replication.factor=1"));
    }
}

#[test]
fn changes_that_the_topic_rejects_are_logged_and_written_later() {
    let mut broker = start("topic");
    let limit = |broker: &BrokerProcess, bytes| {
        broker.client().set_configs(ConfigResource::Topic, "ottla-audit", &[("max.message.bytes", bytes)]);
    };
    let in_topic = |broker: &BrokerProcess, text: &str| {
        let records = broker.client().fetch(&requests::fetch("ottla-audit", 0, 0, 1 << 20)).records;
        let protocol::Records::Bytes(bytes) = records else { return false };
        String::from_utf8_lossy(&bytes).contains(text)
    };
    let create = |broker: &BrokerProcess, name: &str| {
        // Once the first topic is served, the broker has applied the audit topic's new limit too.
        broker.client().create_topic(requests::topic(&format!("first-{name}"), 1, 1));
        broker.client().create_topic(requests::topic(name, 1, 1));
        format!("{name}: create topic with partitions=1 replication.factor=1")
    };
    send(&broker, &deny_topics("x"));
    wait::until("the topic has the first change", || in_topic(&broker, "create ACL"));
    limit(&broker, "1");
    await_change(&broker, &create(&broker, "during-outage"));
    limit(&broker, "1000000");
    let record = r#""resource_name":"during-outage","allowed":true,"rule":"the resource has no ACL","count":1,"dropped":0,"change""#;
    wait::until("the topic has the change", || in_topic(&broker, record));

    limit(&broker, "1");
    let last = create(&broker, "before-shutdown");
    broker.stop();
    await_change(&broker, &last);
}
