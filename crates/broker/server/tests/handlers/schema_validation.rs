//! Produce on topics that validate their records against the schema registry.

use model::ErrorCode;
use model::compression::{Compression, compress};
use protocol::Records;
use protocol::messages::create_topics::CreateTopicsRequest;
use protocol::messages::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use protocol::messages::init_producer_id::InitProducerIdRequest;
use protocol::messages::produce::{PartitionProduceResponse, ProduceRequest};
use protocol::schema_registry::{SchemaRegistryRequest, VERSION};
use testkit::requests::{create_topics, topic, with_configs};
use testkit::{RawBatch, RawRecord, encode_request};

use crate::client::{Client, Resource, Topic, batch, errors, eventually, values};
use crate::node::Node;

const VALUES: (&str, &str) = ("confluent.value.schema.validation", "true");
const PAYLOADS: (&str, &str) = ("ottla.schema.validation.payload", "true");
/// The first Produce version with topic IDs.
const PRODUCE: i16 = 13;
/// The Avro string `a` with schema id 1.
const VALID: &str = "\0\0\0\0\x01\x02a";
/// A truncated Avro string with schema id 1.
const TRUNCATED: &str = "\0\0\0\0\x01\x08a";

fn start() -> (Node, Client) {
    let node = Node::start_with(&[("ottla.registry.listener", "127.0.0.1:0")]);
    let client = node.client();
    (node, client)
}

fn creation(name: &str, configs: &[(&str, &str)]) -> CreateTopicsRequest {
    create_topics([with_configs(topic(name, 1, 1), configs)])
}

fn create(client: &mut Client, name: &str, configs: &[(&str, &str)]) -> Topic {
    let id = client.ok(&creation(name, configs)).topics[0].topic_id;
    let topic = Topic { name: name.into(), id };
    eventually(|| client.error(&topic.fetch(0)), &ErrorCode::None);
    topic
}

fn call(client: &mut Client, method: &str, target: &str, body: &str) {
    let request = SchemaRegistryRequest {
        method: method.into(),
        target: target.into(),
        body: body.to_owned().into(),
        ..Default::default()
    };
    let response = client.raw.answer(&request, VERSION);
    assert_eq!(response.status, 200, "{response:?}");
}

/// Registers a primitive Avro type. Ids count from 1.
fn register(client: &mut Client, subject: &str, primitive: &str) {
    let body = format!(r#"{{"schema":"\"{primitive}\""}}"#);
    call(client, "POST", &format!("/subjects/{subject}/versions"), &body);
}

#[track_caller]
fn rejected(client: &mut Client, topic: &Topic, batch: &RawBatch) -> PartitionProduceResponse {
    let response = client.send(&topic.produce(batch)).responses.remove(0).partition_responses.remove(0);
    assert_eq!(ErrorCode::from_code(response.error_code), ErrorCode::InvalidRecord, "{response:?}");
    response
}

fn indexes(response: &PartitionProduceResponse) -> Vec<i32> {
    response.record_errors.iter().map(|error| error.batch_index).collect()
}

#[test]
fn a_rejection_names_each_invalid_record_and_no_other_subject() {
    let (_node, mut client) = start();
    let topic = create(&mut client, "t", &[VALUES]);
    // The registry has no topic yet.
    assert_eq!(indexes(&rejected(&mut client, &topic, &batch(&[VALID]))), [0]);
    register(&mut client, "t-value", "string");
    register(&mut client, "payroll-value", "long");

    let mut mixed = batch(&[VALID, "plain", "\0\0\0\0\x02", TRUNCATED, "\0\0\0\0\x09"]);
    mixed.records.push(RawRecord::default());
    let response = rejected(&mut client, &topic, &mixed);
    assert_eq!(indexes(&response), [1, 2, 4]);
    let message = response.error_message.as_deref().unwrap();
    assert!(
        message.starts_with("Record 1 of the batch was rejected (3 of 6 are invalid). The value"),
        "{message}"
    );
    let message = response.record_errors[1].batch_index_error_message.as_deref().unwrap();
    assert!(message.contains("schema id 2, which is not registered under subject t-value"), "{message}");
    assert!(!format!("{response:?}").contains("payroll"));

    assert_eq!(rejected(&mut client, &topic, &batch(&vec!["plain"; 1500])).record_errors.len(), 1000);
    assert_eq!(client.produce(&topic, &batch(&[VALID, TRUNCATED])), 0);
}

#[test]
fn batches_of_every_codec_are_checked_and_stored_unchanged() {
    let (_node, mut client) = start();
    register(&mut client, "ids-value", "string");
    register(&mut client, "payloads-value", "string");
    let ids = create(&mut client, "ids", &[VALUES]);
    let payloads = create(&mut client, "payloads", &[VALUES, PAYLOADS]);
    for (topic, invalid) in [(ids, "plain"), (payloads, TRUNCATED)] {
        for codec in Compression::ALL {
            let of = |records: &[&str]| {
                batch(records).compressed(codec as i16, |plain| compress(codec, None, plain).unwrap())
            };
            assert_eq!(indexes(&rejected(&mut client, &topic, &of(&[VALID, invalid]))), [1], "{codec:?}");
            let sent = of(&[VALID, VALID]);
            let offset = client.produce(&topic, &sent);
            let Records::Bytes(stored) = client.fetch(&topic.fetch(offset)).records else {
                panic!("no records")
            };
            assert_eq!(stored[16..], sent.encode()[16..], "{codec:?}");
        }
    }
}

#[test]
fn keys_have_their_own_subject_and_the_registry_loads_on_demand() {
    let (node, mut client) = start();
    register(&mut client, "t-key", "string");
    let topic = create(&mut client, "t", &[("confluent.key.schema.validation", "true")]);
    let keyed = |key: &str| {
        let mut batch = batch(&["plain"]);
        batch.records[0].key = Some(key.into());
        batch
    };
    let node = node.restart();
    let mut client = node.client();
    assert_eq!(client.produce(&topic, &keyed(VALID)), 0);
    assert!(rejected(&mut client, &topic, &keyed("plain")).error_message.unwrap().contains("The key"));
}

#[test]
fn a_rejection_keeps_the_sequence_and_a_retry_is_never_rejected() {
    let (_node, mut client) = start();
    register(&mut client, "t-value", "string");
    let topic = create(&mut client, "t", &[VALUES]);
    let id = client.ok(&InitProducerIdRequest { transactional_id: None, ..Default::default() }).producer_id;
    let by = |value: &str, sequence| batch(&[value]).by(id, 0, sequence);
    assert_eq!(client.produce(&topic, &by(TRUNCATED, 0)), 0);
    rejected(&mut client, &topic, &by("plain", 1));

    call(&mut client, "DELETE", "/subjects/t-value", "");
    assert_eq!(client.produce(&topic, &by(VALID, 1)), 1);
    client.set_config((Resource::Topic, "t"), PAYLOADS.0, PAYLOADS.1);
    call(&mut client, "DELETE", "/subjects/t-value?permanent=true", "");
    rejected(&mut client, &topic, &by(VALID, 2));
    assert_eq!(client.produce(&topic, &by(TRUNCATED, 0)), 0);
    assert_eq!(client.produce(&topic, &by(VALID, 1)), 1);
}

#[test]
fn payload_checks_keep_the_order_of_a_connections_requests() {
    let (_node, mut client) = start();
    register(&mut client, "t-value", "string");
    let topic = create(&mut client, "t", &[VALUES, PAYLOADS]);
    let later = ["\0\0\0\0\x01\x02b", "\0\0\0\0\x01\x02c"];
    for batch in [batch(&vec![VALID; 20_000]), batch(&later[..1])] {
        let request = ProduceRequest { acks: 0, ..topic.produce(&batch) };
        client.raw.send(&encode_request(&request, PRODUCE, 0, "handlers").unwrap()).unwrap();
    }
    assert_eq!(client.produce(&topic, &batch(&later[1..])), 20_001);
    assert_eq!(values(&client.fetch(&topic.fetch(20_000)).records), later);
}

#[test]
fn settings_without_effect_are_refused_and_unset_ones_are_not_described() {
    let (_node, mut client) = start();
    for (name, configs, reason) in [
        ("t", &[PAYLOADS][..], "has no effect without schema validation"),
        ("t", &[VALUES, ("confluent.value.subject.name.strategy", "a.B")][..], "TopicRecordNameStrategy"),
        ("t", &[VALUES, ("errors.deadletterqueue.group.enable", "true")][..], "A dead-letter topic cannot"),
        ("_schemas", &[VALUES, ("cleanup.policy", "compact")][..], "cannot validate schemas"),
        ("__consumer_offsets", &[VALUES][..], "cannot validate schemas"),
    ] {
        let response = client.send(&creation(name, configs));
        assert_eq!(errors(&response), [ErrorCode::InvalidConfig], "{configs:?}");
        assert!(response.topics[0].error_message.as_deref().unwrap().contains(reason), "{response:?}");
    }
    create(&mut client, "t", &[VALUES]);
    let resource = DescribeConfigsResource {
        resource_type: Resource::Topic as i8,
        resource_name: "t".into(),
        configuration_keys: None,
        ..Default::default()
    };
    let described = client.ok(&DescribeConfigsRequest { resources: vec![resource], ..Default::default() });
    let names = described.results[0].configs.iter().map(|config| &*config.name);
    let ours: Vec<&str> =
        names.filter(|name| name.contains("schema") || name.contains("confluent")).collect();
    assert_eq!(ours, [VALUES.0]);
}
