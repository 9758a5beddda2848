//! Changes that a broker forwards to the leader of `_schemas-0`, in a cluster with ACLs.

use protocol::messages::create_acls::{AclCreation, CreateAclsRequest};
use protocol::messages::sasl_authenticate::SaslAuthenticateRequest;
use protocol::messages::sasl_handshake::SaslHandshakeRequest;
use protocol::schema_registry::{SchemaRegistryRequest, VERSION};
use serde_json::json;
use testkit::RawClient;
use testkit::requests::{self, CREATE_TOPICS_VERSION};
use tests::cluster::Cluster;
use tests::wait;

use super::topic::{SCHEMAS, fixed};

const LEADER: i32 = 1;
const OTHER: i32 = 2;
const SETTINGS: [&str; 9] = [
    "ottla.registry.listener=127.0.0.{id}:0",
    "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
    "inter.broker.listener.name=PLAINTEXT",
    "sasl.enabled.mechanisms=PLAIN",
    "sasl.mechanism.inter.broker.protocol=PLAIN",
    "listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
     username=\"node\" password=\"node\" user_node=\"node\" user_alice=\"alice\";",
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:node;User:ANONYMOUS",
    "ottla.audit=log",
];
const TOPIC: i8 = 2;
const LITERAL: i8 = 3;
const WRITE: i8 = 4;
const ALLOW: i8 = 3;

/// Connects as a user whose password is its name.
fn connect(cluster: &Cluster, id: i32, user: &str) -> RawClient {
    let mut client = RawClient::open_as(cluster.address(id), "the-app");
    client.answer(&SaslHandshakeRequest { mechanism: "PLAIN".into(), ..Default::default() }, 1);
    let auth_bytes = format!("\0{user}\0{user}").into();
    assert_eq!(client.answer(&SaslAuthenticateRequest { auth_bytes, ..Default::default() }, 1).error_code, 0);
    client
}

fn status(client: &mut RawClient, method: &str, target: &str, body: String) -> i16 {
    let request = SchemaRegistryRequest {
        method: method.into(),
        target: target.into(),
        body: body.into(),
        ..Default::default()
    };
    client.answer(&request, VERSION).status
}

fn register(client: &mut RawClient, subject: &str) -> i16 {
    status(
        client,
        "POST",
        &format!("/subjects/{subject}/versions"),
        json!({ "schema": fixed(1) }).to_string(),
    )
}

#[test]
fn forwarded_change_is_authorized_and_audited_as_its_user() {
    let cluster = Cluster::start(2, &SETTINGS);
    let mut admin = connect(&cluster, LEADER, "node");
    let create = requests::create_topics([requests::assigned_topic(SCHEMAS, &[&[LEADER]])]);
    wait::until("the topic is created", || {
        admin.answer(&create, CREATE_TOPICS_VERSION).topics[0].error_code == 0
    });
    let mut alice = connect(&cluster, OTHER, "alice");
    assert_eq!(register(&mut alice, "orders-value"), 403);

    let acl = AclCreation {
        resource_type: TOPIC,
        resource_name: "orders".into(),
        resource_pattern_type: LITERAL,
        principal: "User:alice".into(),
        host: "*".into(),
        operation: WRITE,
        permission_type: ALLOW,
        ..Default::default()
    };
    admin.answer(&CreateAclsRequest { creations: vec![acl], ..Default::default() }, 3);
    wait::until("both brokers have the ACL", || register(&mut alice, "orders-value") == 200);
    assert_eq!(register(&mut alice, "payments-value"), 403);
    assert_eq!(status(&mut alice, "DELETE", "/subjects/orders-value", String::new()), 403);
    assert_eq!(status(&mut alice, "GET", "/schemas/ids/1", String::new()), 200);

    let has_event = |id, parts: &[&str]| {
        let is_event = |line: &str| {
            ["SchemaRegistry", "User:alice", "the-app"].iter().chain(parts).all(|it| line.contains(it))
        };
        cluster.log(id).lines().any(is_event)
    };
    wait::until("the leader audits the change", || {
        has_event(LEADER, &["orders-value", "forwarded by User:node"])
    });
    wait::until("the other broker audits the denial", || has_event(OTHER, &["Delete", "orders", "allowed"]));
    assert!(!has_event(OTHER, &["orders-value"]), "a change is audited once");
}
