//! A resource denied by ACLs gives an error when requested by name, and is omitted when the client lists all.
//!
//! These tests do not authenticate: `User:ANONYMOUS` may use a resource until it gets an ACL.

use model::ErrorCode;
use protocol::messages::alter_configs::{AlterConfigsRequest, AlterConfigsResource, AlterableConfig};
use protocol::messages::create_acls::{AclCreation, CreateAclsRequest};
use protocol::messages::describe_acls::DescribeAclsRequest;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};
use protocol::messages::produce::ProduceRequest;
use protocol::messages::streams_group_heartbeat::{
    StreamsGroupHeartbeatRequest, Subtopology, TopicInfo, Topology,
};
use testkit::requests::{self, LATEST, topic};
use testkit::{RawBatch, RawClient};
use tests::broker_process::BrokerProcess;
use tests::cluster::Cluster;
use tests::wait;

pub(super) const AUTHORIZER: &str =
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
pub(super) const FOR_EVERYBODY: &str = "allow.everyone.if.no.acl.found=true";
pub(super) const TOPIC: i8 = 2;
pub(super) const CLUSTER: i8 = 4;
const TRANSACTIONAL_ID: i8 = 5;
pub(super) const DENY: i8 = 2;
pub(super) const ALLOW: i8 = 3;
pub(super) const ALL: i8 = 2;
const READ: i8 = 3;
const CLUSTER_ACTION: i8 = 9;
pub(super) const ALTER_CONFIGS: i8 = 11;

struct Fixture {
    broker: BrokerProcess,
    client: RawClient,
}

fn start() -> Fixture {
    let broker = BrokerProcess::start(&[AUTHORIZER, FOR_EVERYBODY, "super.users=User:admin"]);
    let client = broker.connect();
    Fixture { broker, client }
}

pub(super) fn acl(
    (resource_type, name): (i8, &str),
    principal: &str,
    (permission_type, operation): (i8, i8),
) -> AclCreation {
    AclCreation {
        resource_type,
        resource_name: name.into(),
        principal: principal.into(),
        host: "*".into(),
        operation,
        permission_type,
        ..AclCreation::default()
    }
}

impl Fixture {
    fn create(&mut self, creations: Vec<AclCreation>) {
        let request = CreateAclsRequest { creations, ..CreateAclsRequest::default() };
        let results = self.client.answer(&request, 3).results;
        assert!(results.iter().all(|result| result.error_code == 0), "{results:?}");
    }

    fn produce(&mut self, topic: &str, transactional_id: Option<&str>, batch: &RawBatch) -> ErrorCode {
        let request = requests::produce(topic, 0, batch.encode());
        let request = ProduceRequest { transactional_id: transactional_id.map(Into::into), ..request };
        self.client.produce(&request).err().unwrap_or(ErrorCode::None)
    }

    /// Returns the name and error code of the given topics, or of all topics.
    fn topics(&mut self, names: Option<&[&str]>) -> Vec<(String, ErrorCode)> {
        let topic = |name: &&str| MetadataRequestTopic { name: Some((*name).into()), ..Default::default() };
        let topics = names.map(|names| names.iter().map(topic).collect());
        let request = MetadataRequest { topics, ..MetadataRequest::default() };
        let answered = self.client.answer(&request, 9).topics.into_iter();
        answered.map(|it| (it.name.unwrap().to_string(), ErrorCode::from_code(it.error_code))).collect()
    }
}

#[test]
fn unauthorized_user_cannot_list_or_write_a_topic() {
    let mut it = start();
    it.client.create_topic("open", 1);
    it.client.create_topic("secret", 1);
    // From now on only principals named in the topic's ACLs may use it.
    it.create(vec![acl((TOPIC, "secret"), "User:alice", (ALLOW, READ))]);
    assert_eq!(it.topics(None), [("open".to_owned(), ErrorCode::None)]);
    let denied = ErrorCode::TopicAuthorizationFailed;
    assert_eq!(it.topics(Some(&["secret"])), [("secret".to_owned(), denied)]);
    let batch = RawBatch::of(&["a"], 1_000);
    assert_eq!(it.produce("secret", None, &batch), denied);
    assert_eq!(it.produce("open", None, &batch), ErrorCode::None);
    let answered = it.client.answer(&requests::list_offsets("secret", &[0], LATEST), 5);
    assert_eq!(answered.topics[0].partitions[0].error_code, denied.code());
}

#[test]
fn cve_2018_17196_transactional_batches_always_need_the_transactional_id_acl() {
    let mut it = start();
    it.client.create_topic("open", 1);
    it.create(vec![acl((TRANSACTIONAL_ID, "t"), "User:alice", (ALLOW, ALL))]);
    let transactional = RawBatch { attributes: 1 << 4, ..RawBatch::of(&["a"], 1_000).by(7, 0, 0) };
    let denied = ErrorCode::TransactionalIdAuthorizationFailed;
    assert_eq!(it.produce("open", Some("t"), &transactional), denied);
    assert_eq!(it.produce("open", None, &transactional), denied);
    let request =
        FindCoordinatorRequest { key: "t".into(), key_type: 1, ..FindCoordinatorRequest::default() };
    assert_eq!(it.client.answer(&request, 3).error_code, denied.code());
}

#[test]
fn cve_2026_112375_configs_are_validated_only_after_authorization() {
    let mut it = start();
    let cluster = (CLUSTER, "kafka-cluster");
    it.create(vec![
        acl(cluster, "User:ANONYMOUS", (ALLOW, ALL)),
        acl(cluster, "User:*", (DENY, ALTER_CONFIGS)),
    ]);
    let config = AlterableConfig {
        name: "log.retention.ms".into(),
        value: Some("${env:PATH}".into()),
        ..AlterableConfig::default()
    };
    let resource =
        AlterConfigsResource { resource_type: 4, configs: vec![config], ..AlterConfigsResource::default() };
    let request = AlterConfigsRequest { resources: vec![resource], ..AlterConfigsRequest::default() };
    let answered = it.client.answer(&request, 2).responses.remove(0);
    assert_eq!(answered.error_code, ErrorCode::ClusterAuthorizationFailed.code());
    assert_eq!(answered.error_message, None, "nothing of the value is told");
}

#[test]
fn acls_survive_a_kill_and_the_cli_shows_the_deciding_acl() {
    let mut it = start();
    it.create(vec![
        acl((TOPIC, "t"), "User:alice", (ALLOW, READ)),
        acl((TOPIC, "t"), "User:bob", (DENY, ALL)),
    ]);
    let broker = it.broker.kill_and_restart();
    let mut client = broker.connect();
    assert_eq!(client.answer(&DescribeAclsRequest::all(), 3).resources[0].acls.len(), 2);
    let check = |principal: &str, operation: &str| {
        let address = broker.address().to_string();
        let subject = ["--principal", principal, "--operation", operation, "--bootstrap", &address];
        let finished = broker.ottla(&["acl", "check", "--resource", "topic:t"]).args(subject).run();
        (finished.code, finished.stdout)
    };
    let (code, printed) = check("User:alice", "describe");
    assert!(code == Some(0) && printed.starts_with("allowed: by (pattern=ResourcePattern("), "{printed}");
    let (code, printed) = check("User:bob", "Read");
    let remedy = "--remove --deny-principal User:bob --deny-host '*' --operation All --topic t";
    assert!(code == Some(1) && printed.starts_with("denied: by ") && printed.contains(remedy), "{printed}");
    assert_eq!(
        check("User:admin", "Alter"),
        (Some(0), "allowed: the principal is in super.users\n".to_owned())
    );
}

#[test]
fn brokers_need_cluster_action_and_forward_as_the_client_principal() {
    let mut cluster = Cluster::start(3, &[AUTHORIZER, FOR_EVERYBODY]);
    wait::until("all brokers are known", || cluster.live_brokers(1) == 3);
    let request = |operation| CreateAclsRequest {
        creations: vec![acl((CLUSTER, "kafka-cluster"), "User:ANONYMOUS", (ALLOW, operation))],
        ..CreateAclsRequest::default()
    };
    assert_eq!(cluster.connect(1).answer(&request(CLUSTER_ACTION), 3).results[0].error_code, 0);
    // Altering the cluster is now denied on every broker, including the two that forward the request.
    let denied = ErrorCode::ClusterAuthorizationFailed.code();
    for id in cluster.ids() {
        wait::until("the ACL holds", || {
            cluster.connect(id).answer(&request(ALL), 3).results[0].error_code == denied
        });
    }
    cluster.kill(2);
    cluster.restart(2);
    wait::until("the broker is back", || cluster.live_brokers(1) == 3);
    cluster.create_topic(topic("orders", 1, 3));
    cluster.client().produce("orders", 0, RawBatch::of(&["a"], 1_000));
}

#[test]
fn a_streams_member_creates_only_the_internal_topics_it_may_create() {
    const CREATE: i8 = 5;
    const DESCRIBE: i8 = 8;
    let mut it = start();
    it.client.create_topic("input", 1);
    let anonymous = "User:ANONYMOUS";
    it.create(vec![
        acl((TOPIC, "denied-changelog"), anonymous, (ALLOW, DESCRIBE)),
        acl((CLUSTER, "kafka-cluster"), anonymous, (DENY, CREATE)),
    ]);
    it.broker.client().await_group_coordinator("app");

    let changelog = |name: &str| TopicInfo { name: name.into(), ..Default::default() };
    let subtopology = Subtopology {
        subtopology_id: "0".into(),
        source_topics: vec!["input".into()],
        state_changelog_topics: vec![changelog("allowed-changelog"), changelog("denied-changelog")],
        ..Default::default()
    };
    let join = StreamsGroupHeartbeatRequest {
        group_id: "app".into(),
        member_id: "member".into(),
        rebalance_timeout_ms: 60_000,
        topology: Some(Box::new(Topology { subtopologies: vec![subtopology], ..Default::default() })),
        active_tasks: Some(Vec::new()),
        standby_tasks: Some(Vec::new()),
        warmup_tasks: Some(Vec::new()),
        ..Default::default()
    };
    let response = it.client.answer(&join, 0);
    assert_eq!(response.error_code, 0, "{response:?}");
    let status = response.status.unwrap_or_default();
    assert!(
        status.iter().any(|it| it.status_detail.contains("denied-changelog (not authorized")),
        "{status:?}"
    );
    // Both topics would be created by one command.
    let mut exists = |name: &str| it.topics(None).iter().any(|(topic, _)| topic == name);
    wait::until("the allowed topic is created", || exists("allowed-changelog"));
    assert!(!exists("denied-changelog"));
}
