//! Topic, configuration, ACL and client telemetry APIs, and the effects of their changes.

use model::ErrorCode;
use protocol::Str;
use protocol::messages::create_acls::{AclCreation, CreateAclsRequest};
use protocol::messages::delete_acls::DeleteAclsRequest;
use protocol::messages::describe_acls::DescribeAclsRequest;
use protocol::messages::get_telemetry_subscriptions::GetTelemetrySubscriptionsRequest;
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use protocol::messages::push_telemetry::PushTelemetryRequest;

use crate::client::{Client, Resource, batch, eventually, poll};
use crate::node::Node;

/// Values of `config_source`.
const FROM_TOPIC: i8 = 1;
const FROM_BROKER: i8 = 2;
const FROM_CLUSTER: i8 = 3;

/// Codes of the ACL APIs.
const TOPIC: i8 = 2;
const LITERAL: i8 = 3;
const PREFIXED: i8 = 4;
const WRITE: i8 = 4;
const ALL: i8 = 2;
const DENY: i8 = 2;
const ALLOW: i8 = 3;

const AUTHORIZER: [(&str, &str); 2] = [
    ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
    ("allow.everyone.if.no.acl.found", "true"),
];

fn metadata(topic: &str) -> MetadataRequest {
    let topic = MetadataRequestTopic { name: Some(topic.into()), ..Default::default() };
    MetadataRequest { topics: Some(vec![topic]), ..Default::default() }
}

fn acl(resource_pattern_type: i8, name: &str, operation: i8, permission_type: i8) -> AclCreation {
    AclCreation {
        resource_type: TOPIC,
        resource_name: name.into(),
        resource_pattern_type,
        principal: "User:ANONYMOUS".into(),
        host: "*".into(),
        operation,
        permission_type,
        ..Default::default()
    }
}

/// Returns the resource name, operation and permission of every ACL.
fn acls(client: &mut Client) -> Vec<(String, i8, i8)> {
    let mut acls = Vec::new();
    for resource in client.ok(&DescribeAclsRequest::all()).resources {
        let name = resource.resource_name;
        acls.extend(resource.acls.iter().map(|acl| (name.to_string(), acl.operation, acl.permission_type)));
    }
    acls.sort();
    acls
}

#[test]
fn metadata_creates_a_missing_topic_only_if_the_client_allows_it() {
    let node = Node::start_with(&[("auto.create.topics.enable", "true"), ("num.partitions", "3")]);
    let mut client = node.client();
    let lookup = MetadataRequest { allow_auto_topic_creation: false, ..metadata("looked-up") };
    assert_eq!(client.error(&lookup), ErrorCode::UnknownTopicOrPartition);
    assert_eq!(client.error(&metadata("a b")), ErrorCode::InvalidTopicException);
    eventually(|| client.send(&metadata("created")).topics[0].partitions.len(), &3);
    let all = client.ok(&MetadataRequest { topics: None, ..Default::default() });
    assert_eq!(all.topics.iter().map(|topic| topic.name.as_deref()).collect::<Vec<_>>(), [Some("created")]);
}

#[test]
fn metadata_ignores_a_topic_with_neither_a_name_nor_an_id() {
    let node = Node::start();
    let mut client = node.client();
    client.create_topic("t", 1);
    let nothing = MetadataRequestTopic { name: None, ..Default::default() };
    let alone = client.ok(&MetadataRequest { topics: Some(vec![nothing.clone()]), ..Default::default() });
    assert_eq!((alone.brokers.len(), alone.topics.len()), (1, 0));
    let mut mixed = metadata("t");
    mixed.topics.as_mut().unwrap().push(nothing);
    let topics = client.ok(&mixed).topics;
    assert_eq!(topics.iter().map(|topic| topic.name.as_deref()).collect::<Vec<_>>(), [Some("t")]);
}

#[test]
fn an_added_partition_accepts_records() {
    let node = Node::start();
    let mut client = node.client();
    let topic = client.create_topic("t", 1);
    let mut produce = topic.produce(&batch(&["a"]));
    produce.topic_data[0].partition_data[0].index = 1;
    assert_eq!(client.error(&produce), ErrorCode::UnknownTopicOrPartition);
    client.ok(&topic.grow_to(2));
    eventually(|| client.error(&produce), &ErrorCode::None);
    assert_eq!(client.error(&topic.grow_to(1)), ErrorCode::InvalidPartitions);
}

#[test]
fn topic_deletion_can_be_disabled() {
    let node = Node::start_with(&[("delete.topic.enable", "false")]);
    let mut client = node.client();
    let topic = client.create_topic("t", 1);
    assert_eq!(client.error(&topic.delete()), ErrorCode::TopicDeletionDisabled);
    client.produce(&topic, &batch(&["a"]));
}

#[test]
fn the_most_specific_dynamic_setting_applies_also_after_a_restart() {
    let node = Node::start();
    let mut client = node.client();
    client.create_topic("t", 1);
    client.create_topic("other", 1);
    let limit =
        |client: &mut Client, topic| client.config((Resource::Topic, topic), "max.message.bytes").unwrap();
    client.set_config((Resource::Broker, ""), "message.max.bytes", "3000");
    eventually(|| limit(&mut client, "t"), &("3000".to_owned(), FROM_CLUSTER));
    client.set_config((Resource::Broker, "1"), "message.max.bytes", "2000");
    client.set_config((Resource::Topic, "t"), "max.message.bytes", "1000");

    let node = node.restart();
    let mut client = node.client();
    assert_eq!(limit(&mut client, "t"), ("1000".to_owned(), FROM_TOPIC));
    assert_eq!(limit(&mut client, "other"), ("2000".to_owned(), FROM_BROKER));
}

#[test]
fn acls_apply_from_their_creation_until_their_deletion() {
    let node = Node::start_with(&AUTHORIZER);
    let mut client = node.client();
    let topic = client.create_topic("orders-eu", 1);
    let produce = topic.produce(&batch(&["a"]));
    let creations = vec![acl(PREFIXED, "orders", ALL, ALLOW), acl(LITERAL, "orders-eu", WRITE, DENY)];
    client.ok(&CreateAclsRequest { creations, ..Default::default() });
    eventually(|| client.error(&produce), &ErrorCode::TopicAuthorizationFailed);
    client.ok(&topic.fetch(0));
    assert_eq!(acls(&mut client), [("orders".to_owned(), ALL, ALLOW), ("orders-eu".to_owned(), WRITE, DENY)]);

    let denials = DescribeAclsRequest { permission_type: DENY, ..DescribeAclsRequest::all() };
    let deleted = client.ok(&DeleteAclsRequest { filters: vec![denials.into()], ..Default::default() });
    let names: Vec<_> =
        deleted.filter_results[0].matching_acls.iter().map(|acl| &*acl.resource_name).collect();
    assert_eq!(names, ["orders-eu"]);
    eventually(|| client.error(&produce), &ErrorCode::None);
    assert_eq!(acls(&mut client), [("orders".to_owned(), ALL, ALLOW)]);
}

#[test]
fn an_invalid_acl_does_not_fail_the_others_in_its_request() {
    let node = Node::start_with(&AUTHORIZER);
    let mut client = node.client();
    let creations = vec![acl(LITERAL, "", ALL, ALLOW), acl(LITERAL, "t", ALL, ALLOW)];
    let created = client.send(&CreateAclsRequest { creations, ..Default::default() });
    let errors: Vec<_> =
        created.results.iter().map(|result| ErrorCode::from_code(result.error_code)).collect();
    assert_eq!(errors, [ErrorCode::InvalidRequest, ErrorCode::None]);
    eventually(|| acls(&mut client), &[("t".to_owned(), ALL, ALLOW)]);
}

#[test]
fn a_client_pushes_telemetry_for_its_subscription() {
    let node = Node::start();
    let mut client = node.client();
    client.set_config((Resource::ClientMetrics, "s"), "metrics", "org.apache.kafka.producer");
    let subscribe = GetTelemetrySubscriptionsRequest::default();
    let subscription =
        poll(|| client.ok(&subscribe), |subscription| !subscription.requested_metrics.is_empty());
    assert_eq!(subscription.requested_metrics, [Str::from("org.apache.kafka.producer")]);
    let push = PushTelemetryRequest {
        client_instance_id: subscription.client_instance_id,
        subscription_id: subscription.subscription_id,
        ..Default::default()
    };
    client.ok(&push);
    // The default push interval is five minutes.
    assert_eq!(client.error(&push), ErrorCode::ThrottlingQuotaExceeded);
}
