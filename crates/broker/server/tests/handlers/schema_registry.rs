//! The schema registry's service, through its private API: the topic `_schemas`, and others who write to it.

use model::ErrorCode;
use protocol::header::encode_request;
use protocol::messages::api_versions::ApiVersionsRequest;
use protocol::messages::delete_records::{DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic};
use protocol::messages::end_txn::EndTxnRequest;
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use protocol::messages::leave_group::{LeaveGroupRequest, MemberIdentity};
use protocol::messages::metadata::MetadataRequest;
use protocol::messages::produce::ProduceRequest;
use protocol::schema_registry::{
    ForwardedUser, SCHEMA_REGISTRY_API_KEY, SchemaRegistryRequest, Support, VERSION,
};
use serde_json::{Value, json};
use testkit::requests::{self, ConfigResource};
use testkit::{RawBatch, RawRecord};

use crate::client::{Client, Resource, Topic, batch, eventually};
use crate::node::Node;

pub(crate) const ENABLED: (&str, &str) = ("ottla.registry.listener", "127.0.0.1:0");
const SCHEMAS: &str = "_schemas";
/// The batch attribute of transactional records.
const TRANSACTIONAL: i16 = 0x10;

pub(crate) fn request(method: &str, target: &str, body: &str) -> SchemaRegistryRequest {
    let body = body.to_owned().into();
    SchemaRegistryRequest { method: method.into(), target: target.into(), body, ..Default::default() }
}

/// Returns a request that registers a `fixed` type of this size.
pub(crate) fn registration(subject: &str, size: i32) -> SchemaRegistryRequest {
    request("POST", &format!("/subjects/{subject}/versions"), &json!({ "schema": fixed(size) }).to_string())
}

pub(crate) fn forwarded_for(user: &str, request: SchemaRegistryRequest) -> SchemaRegistryRequest {
    let user = ForwardedUser {
        principal_type: "User".into(),
        principal_name: user.into(),
        address: "127.0.0.9".into(),
        ..Default::default()
    };
    SchemaRegistryRequest { forwarded_for: Some(Box::new(user)), ..request }
}

/// Returns the status and the body.
pub(crate) fn call(client: &mut Client, request: &SchemaRegistryRequest) -> (i16, Value) {
    let response = client.send(request);
    (response.status, serde_json::from_slice(&response.body).unwrap())
}

fn fixed(size: i32) -> String {
    format!(r#"{{"type":"fixed","name":"F","size":{size}}}"#)
}

fn get(client: &mut Client, target: &str) -> (i16, Value) {
    call(client, &request("GET", target, ""))
}

#[track_caller]
fn register(client: &mut Client, subject: &str, size: i32) -> i64 {
    let (_, body) = call(client, &registration(subject, size));
    body["id"].as_i64().unwrap_or_else(|| panic!("{body}"))
}

/// Returns the topic and its number of partitions.
fn schemas_topic(client: &mut Client) -> Option<(Topic, usize)> {
    let topic = client.send(&requests::metadata(SCHEMAS)).topics.remove(0);
    (topic.error_code == 0)
        .then(|| (Topic { name: SCHEMAS.into(), id: topic.topic_id }, topic.partitions.len()))
}

fn setting(client: &mut Client, key: &str) -> String {
    client.config((Resource::Topic, SCHEMAS), key).unwrap().0
}

/// Returns the batch with which another registry would store version 1 of a subject.
fn foreign_version(subject: &str, id: i32) -> RawBatch {
    let key = format!(r#"{{"keytype":"SCHEMA","subject":"{subject}","version":1,"magic":1}}"#);
    let value = json!({ "subject": subject, "version": 1, "id": id, "schema": fixed(id), "deleted": false });
    let record =
        RawRecord { key: Some(key.into()), value: Some(value.to_string().into()), ..Default::default() };
    RawBatch { records: vec![record], ..batch(&[]) }
}

fn support(client: &mut Client) -> Support {
    let mut request = ApiVersionsRequest {
        client_software_name: "test".into(),
        client_software_version: "1".into(),
        ..Default::default()
    };
    protocol::FeatureLevel::ask(&mut request);
    Support::of(&client.ok(&request))
}

#[test]
fn only_a_valid_change_creates_the_topic() {
    let node = Node::start_with(&[ENABLED, ("num.partitions", "3")]);
    let mut client = node.client();
    assert_eq!(support(&mut client), Support::Clients);
    assert!(!client.versions.contains_key(&SCHEMA_REGISTRY_API_KEY));
    assert_eq!(get(&mut client, "/subjects"), (200, json!([])));
    assert_eq!(get(&mut client, "/schemas/ids/1").1["error_code"], 40403);
    assert_eq!(call(&mut client, &request("DELETE", "/subjects/a", "")).1["error_code"], 40401);
    assert_eq!(call(&mut client, &request("POST", "/subjects/a/versions", r#"{"schema":"{"}"#)).0, 422);
    assert!(schemas_topic(&mut client).is_none());

    assert_eq!(register(&mut client, "a", 1), 1);
    assert_eq!(schemas_topic(&mut client).unwrap().1, 1);
    assert_eq!(setting(&mut client, "cleanup.policy"), "compact");
    let large = json!({ "type": "fixed", "name": "F", "size": 1, "doc": "d".repeat(990_000) }).to_string();
    let large = request("POST", "/subjects/b/versions", &json!({ "schema": large }).to_string());
    assert_eq!(call(&mut client, &large).0, 200);

    let node = node.restart();
    let mut client = node.client();
    assert_eq!(get(&mut client, "/subjects"), (200, json!(["a", "b"])));
    assert_eq!((register(&mut client, "a", 1), register(&mut client, "c", 3)), (1, 3));

    let mut frame = encode_request(&request("GET", "/", ""), VERSION, 0, "").unwrap().to_vec();
    frame[6..8].copy_from_slice(&(VERSION + 1).to_be_bytes());
    client.raw.send(&frame).unwrap();
    assert!(!matches!(client.raw.receive(), Ok(Some(_))), "an unknown version closes the connection");
}

#[test]
fn broker_without_the_listener_serves_only_other_brokers() {
    let node = Node::start();
    let mut client = node.client();
    assert_eq!(support(&mut client), Support::BrokersOnly);
    let (status, body) = get(&mut client, "/subjects");
    assert!(status == 403 && body.to_string().contains("ottla.registry.listener"), "{body}");

    let forwarded = forwarded_for("alice", registration("a", 1));
    let response = client.raw.answer(&forwarded, VERSION);
    assert_eq!(response.error_code, ErrorCode::NotLeaderOrFollower.code());
    let topic = client.create_topic(SCHEMAS, 1);
    assert_eq!(call(&mut client, &forwarded_for("alice", request("GET", "/subjects", ""))).0, 400);
    let response = client.ok(&forwarded);
    assert_eq!((response.status, response.topic_id), (200, topic.id));
    assert_eq!(response.end_offset, client.fetch(&topic.fetch(0)).high_watermark);
}

#[test]
fn client_listener_takes_no_forwarded_change() {
    let node = Node::start_with(&[
        ("listeners", "CLIENTS://127.0.0.1:0,NODES://127.0.0.1:0"),
        ("listener.security.protocol.map", "CLIENTS:PLAINTEXT,NODES:PLAINTEXT,CONTROLLER:PLAINTEXT"),
        ("inter.broker.listener.name", "NODES"),
    ]);
    let forged = forwarded_for("alice", registration("a", 1));
    assert_eq!(node.client().error(&forged), ErrorCode::ClusterAuthorizationFailed);
}

#[test]
fn topic_is_protected_until_an_operator_lifts_that() {
    let node = Node::start_with(&[ENABLED]);
    let mut client = node.client();
    assert_eq!((register(&mut client, "a", 1), register(&mut client, "b", 2)), (1, 2));
    let (topic, _) = schemas_topic(&mut client).unwrap();
    let refusal = client.send(&topic.delete()).responses.remove(0);
    assert_eq!(refusal.error_code, ErrorCode::PolicyViolation.code());
    assert!(refusal.error_message.unwrap().contains("ottla.registry.protect=false"));
    assert_eq!(client.error(&topic.grow_to(2)), ErrorCode::PolicyViolation);
    let set = |key, value| requests::set_configs(ConfigResource::Topic, SCHEMAS, &[(key, value)]);
    let unset = requests::delete_config(ConfigResource::Topic, SCHEMAS, "cleanup.policy");
    for change in [set("cleanup.policy", "delete"), set("cleanup.policy", "compact,delete"), unset] {
        assert_eq!(client.error(&change), ErrorCode::InvalidConfig);
    }
    client.ok(&set("min.compaction.lag.ms", "1000"));

    client.set_config((Resource::Topic, SCHEMAS), "ottla.registry.protect", "false");
    client.ok(&topic.delete());
    assert_eq!(get(&mut client, "/subjects"), (200, json!([])));
    assert_eq!(register(&mut client, "c", 3), 1, "a new topic starts a new registry");
    assert_eq!(get(&mut client, "/subjects"), (200, json!(["c"])));
}

#[test]
fn auto_created_topic_gets_safe_settings() {
    let node = Node::start_with(&[("auto.create.topics.enable", "true"), ("num.partitions", "3")]);
    let mut client = node.client();
    client.send(&MetadataRequest { allow_auto_topic_creation: true, ..requests::metadata(SCHEMAS) });
    eventually(|| schemas_topic(&mut client).map(|(_, partitions)| partitions), &Some(1));
    assert_eq!(setting(&mut client, "cleanup.policy"), "compact");
}

#[test]
fn first_change_makes_a_client_created_topic_compacted() {
    let node = Node::start_with(&[ENABLED, ("log.flush.interval.messages", "1000")]);
    let mut client = node.client();
    let topic = client.create_topic(SCHEMAS, 2);
    client.produce(&topic, &foreign_version("mirrored", 40));
    // No wait: a miss catches up.
    assert_eq!(get(&mut client, "/schemas/ids/40").0, 200);
    let partitions = vec![DeleteRecordsPartition { offset: 1, ..Default::default() }];
    let topics = vec![DeleteRecordsTopic { name: SCHEMAS.into(), partitions, ..Default::default() }];
    assert_eq!(
        client.error(&DeleteRecordsRequest { topics, ..Default::default() }),
        ErrorCode::PolicyViolation
    );
    client.set_config((Resource::Topic, SCHEMAS), "segment.ms", "3600000");
    assert_eq!(setting(&mut client, "cleanup.policy"), "delete");

    assert_eq!(register(&mut client, "a", 1), 41);
    assert_eq!(setting(&mut client, "flush.messages"), "1");
    assert_eq!(setting(&mut client, "cleanup.policy"), "compact");
}

#[test]
fn change_waits_for_an_open_transaction_and_ignores_an_aborted_one() {
    let node = Node::start_with(&[ENABLED]);
    let mut client = node.client();
    assert_eq!(register(&mut client, "a", 1), 1);
    let (topic, _) = schemas_topic(&mut client).unwrap();
    client.find_transaction_coordinator();
    let mut next_id = |foreign: RawBatch, committed: bool, subject: &'static str, size: i32| {
        let id = || Some("mirror".into());
        let init = InitProducerIdRequest {
            transactional_id: id(),
            transaction_timeout_ms: 600_000,
            ..Default::default()
        };
        let producer = client.ok(&init);
        let (producer_id, producer_epoch) = (producer.producer_id, producer.producer_epoch);
        let batch = RawBatch { attributes: TRANSACTIONAL, ..foreign.by(producer_id, producer_epoch, 0) };
        client.ok(&ProduceRequest { transactional_id: id(), ..topic.produce(&batch) });
        let mut other = node.client();
        let change = std::thread::spawn(move || register(&mut other, subject, size));
        assert_eq!(get(&mut client, "/schemas/ids/90").0, 404, "the record is not committed");
        let transactional_id = "mirror".into();
        client.ok(&EndTxnRequest {
            transactional_id,
            producer_id,
            producer_epoch,
            committed,
            ..Default::default()
        });
        change.join().unwrap()
    };
    assert_eq!(next_id(foreign_version("aborted", 90), false, "b", 2), 2);
    assert_eq!(next_id(foreign_version("committed", 50), true, "c", 3), 51);
    assert_eq!(get(&mut client, "/subjects").1, json!(["a", "b", "c", "committed"]));
}

#[test]
fn registry_only_reads_while_another_server_is_in_its_group() {
    let node = Node::start_with(&[ENABLED, ("ottla.registry.other.group.id", "karapace")]);
    let mut client = node.client();
    assert_eq!(register(&mut client, "a", 1), 1);
    client.find_group_coordinator();
    let join = |client: &mut Client, protocol_type: &str| {
        let mut join = JoinGroupRequest {
            group_id: "karapace".into(),
            session_timeout_ms: 600_000,
            rebalance_timeout_ms: 600_000,
            protocol_type: protocol_type.into(),
            protocols: vec![JoinGroupRequestProtocol { name: "v0".into(), ..Default::default() }],
            ..Default::default()
        };
        join.member_id = client.send(&join).member_id;
        client.ok(&join);
        let members = vec![MemberIdentity { member_id: join.member_id, ..Default::default() }];
        LeaveGroupRequest { group_id: join.group_id, members, ..Default::default() }
    };
    let consumer = join(&mut client, "consumer");
    assert_eq!(register(&mut client, "c", 1), 1, "a consumer is no registry");
    client.ok(&consumer);

    let server = join(&mut client, "sr");
    assert_eq!(call(&mut client, &registration("b", 2)).1["error_code"], 42205);
    assert_eq!(call(&mut client, &request("DELETE", "/subjects/a", "")).1["error_code"], 42205);
    assert_eq!(register(&mut client, "a", 1), 1, "an existing version needs no write");

    client.ok(&server);
    assert_eq!(register(&mut client, "b", 2), 2);
}

#[test]
fn limits_follow_from_the_memory_budget() {
    let node = Node::start_with(&[ENABLED, ("ottla.memory.budget.bytes", "33554432")]);
    let mut client = node.client();
    let mut outcome = |schema: Value| {
        let body = json!({"schemaType": "JSON", "schema": schema.to_string()}).to_string();
        call(&mut client, &request("POST", "/subjects/a/versions", &body)).1["error_code"].as_u64()
    };
    assert_eq!(outcome(json!({"default": vec![0; 100_000]})), Some(42209), "too large to parse");
    let long = |letter: &str| json!({"title": letter.repeat(900_000)});
    let outcomes = ["a", "b", "c"].map(|letter| outcome(long(letter)));
    assert_eq!(outcomes, [None, None, Some(42209)]);
}
