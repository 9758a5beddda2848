//! Authorization where the broker and the controllers are different nodes.
//!
//! Clients and nodes are all `User:ANONYMOUS`, which is not a super user. The client ID tells them apart.

use model::ErrorCode;
use protocol::messages::alter_client_quotas::{
    AlterClientQuotasRequest, OpData, RequestEntityData, RequestEntryData,
};
use protocol::messages::create_acls::{AclCreation, CreateAclsRequest};
use protocol::messages::describe_acls::DescribeAclsRequest;
use protocol::messages::metadata::MetadataRequest;
use testkit::requests::{self, CREATE_TOPICS_VERSION, ConfigResource, METADATA_VERSION};
use testkit::{Outcome, RawClient};
use tests::cluster::Cluster;
use tests::wait;

use super::acls::{ALL, ALLOW, ALTER_CONFIGS, AUTHORIZER, CLUSTER, DENY, FOR_EVERYBODY, TOPIC, acl};

const BROKER: i32 = 1;
const CONTROLLERS: [i32; 2] = [2, 3];
const CREATE: i8 = 5;

#[test]
fn a_broker_acts_with_its_clients_identity() {
    let settings = [AUTHORIZER, FOR_EVERYBODY, "auto.create.topics.enable=true", "ottla.audit=log"];
    let mut cluster = Cluster::start_with_separate_roles(1, 2, &settings);
    let mut client = RawClient::open_as(cluster.address(BROKER), "the-app");
    auto_creation_is_throttled_and_audited(&cluster, &mut client);

    let deny = |resource, operation| acl(resource, "User:ANONYMOUS", (DENY, operation));
    let whole_cluster = (CLUSTER, "kafka-cluster");
    let creations: Vec<AclCreation> = vec![
        acl(whole_cluster, "User:ANONYMOUS", (ALLOW, ALL)),
        deny(whole_cluster, CREATE),
        deny(whole_cluster, ALTER_CONFIGS),
        deny((TOPIC, "forbidden"), CREATE),
    ];
    client.answer(&CreateAclsRequest { creations, ..Default::default() }, 3);
    wait::until("the broker has the ACLs", || acl_count(&mut client) == Some(4));

    // ClusterAction lets a broker create its own topics, but does nothing for a forwarded request.
    let create = requests::create_topics([requests::topic("forbidden", 1, 1)]);
    let created = cluster.connect(BROKER).answer(&create, CREATE_TOPICS_VERSION);
    assert_eq!(created.topics[0].error_code, ErrorCode::TopicAuthorizationFailed.code());
    cluster.client().await_group_coordinator("group");
    denied_broker_settings_are_not_validated(&mut client);

    // Both the leader and the follower serve ordinary users once they have loaded their ACLs.
    cluster.kill(CONTROLLERS[0]);
    cluster.restart(CONTROLLERS[0]);
    for id in CONTROLLERS {
        let mut count = None;
        wait::until("the controller responds", || {
            count = acl_count(&mut RawClient::open(cluster.controller_address(id)));
            count.is_some()
        });
        assert_eq!(count, Some(4));
    }

    // The very first response of a starting broker already reflects the ACLs.
    cluster.stop(BROKER);
    let address = cluster.address(BROKER);
    let first_count = std::thread::spawn(move || {
        let mut count = None;
        wait::until("the broker responds", || {
            let client = RawClient::connect(address, "early", testkit::wait::DEADLINE);
            count = client.ok().and_then(|mut client| acl_count(&mut client));
            count.is_some()
        });
        count
    });
    cluster.restart(BROKER);
    assert_eq!(first_count.join().unwrap(), Some(4));
}

fn auto_creation_is_throttled_and_audited(cluster: &Cluster, client: &mut RawClient) {
    let entity = RequestEntityData {
        entity_type: "client-id".into(),
        entity_name: Some("the-app".into()),
        ..Default::default()
    };
    // The first partition overdraws the quota for hours.
    let rate = OpData { key: "controller_mutation_rate".into(), value: 0.0001, ..Default::default() };
    let entries = vec![RequestEntryData { entity: vec![entity], ops: vec![rate], ..Default::default() }];
    let altered = client.answer(&AlterClientQuotasRequest { entries, ..Default::default() }, 1);
    assert_eq!(altered.entries[0].error_code, 0);

    let mut auto_create = |name: &str| {
        let request = MetadataRequest { allow_auto_topic_creation: true, ..requests::metadata(name) };
        ErrorCode::from_code(client.answer(&request, METADATA_VERSION).topics[0].error_code)
    };
    wait::until("the first topic exists", || auto_create("first-topic") == ErrorCode::None);
    assert_eq!(auto_create("second-topic"), ErrorCode::UnknownTopicOrPartition);
    let is_event =
        |line: &str| ["CreateTopics", "the-app", "first-topic"].iter().all(|part| line.contains(part));
    wait::until("a controller audits the creation", || {
        CONTROLLERS.iter().any(|id| cluster.log(*id).lines().any(is_event))
    });
}

/// A broker that finds a setting invalid does not forward the request, so the topic's result would reveal whether
/// validation passed: for a keystore, whether the file exists.
fn denied_broker_settings_are_not_validated(client: &mut RawClient) {
    let mut request = requests::set_configs(ConfigResource::Broker, "1", &[("log.retention.ms", "invalid")]);
    let of_topic = requests::set_configs(ConfigResource::Topic, "first-topic", &[("retention.ms", "1000")]);
    request.resources.extend(of_topic.resources);
    let responses = client.answer(&request, 1).responses;
    let errors: Vec<_> = responses.iter().map(|it| ErrorCode::from_code(it.error_code)).collect();
    assert_eq!(errors, [ErrorCode::ClusterAuthorizationFailed, ErrorCode::None]);
}

/// Returns `None` if the node closes the connection.
fn acl_count(client: &mut RawClient) -> Option<usize> {
    let Outcome::Answer(response) = client.ask(&DescribeAclsRequest::all(), 3) else { return None };
    Some(response.resources.iter().map(|it| it.acls.len()).sum())
}
