//! Pattern subscriptions in the consumer protocol: the broker matches only topics that the member may
//! describe.

use protocol::messages::create_acls::{AclCreation, CreateAclsRequest};
use testkit::RawClient;
use tests::subject::{Subject, unique};
use tests::tool::Tool;

use super::members::Members;

const TOPIC: i8 = 2;
const ALLOW: i8 = 3;
const READ: i8 = 3;

#[test]
#[ignore = "tier 2: needs python"]
fn a_pattern_finds_the_topics_that_the_consumer_may_describe() {
    let subject = Subject::start_with(&[
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found=true",
        "super.users=User:admin",
        "group.consumer.min.heartbeat.interval.ms=500",
        "group.consumer.heartbeat.interval.ms=500",
        // Apache Kafka reevaluates the pattern at this interval, and Ottla when ACLs change.
        "group.consumer.regex.refresh.interval.ms=10000",
    ]);
    let front = unique("seen");
    subject.create_topic_named(&format!("{front}-open"), 1, &[]);
    subject.create_topic_named(&format!("{front}-secret"), 3, &[]);
    // From now on only principals named in the topic's ACLs may use it. The client is anonymous.
    let allow = |user: &str| {
        let creation = AclCreation {
            resource_type: TOPIC,
            resource_name: format!("{front}-secret").into(),
            principal: format!("User:{user}").into(),
            host: "*".into(),
            operation: READ,
            permission_type: ALLOW,
            ..AclCreation::default()
        };
        let address = subject.bootstrap().parse().expect("one address");
        let mut client = RawClient::open(address);
        let request = CreateAclsRequest { creations: vec![creation], ..CreateAclsRequest::default() };
        assert_eq!(client.answer(&request, 3).results[0].error_code, 0);
    };
    allow("alice");
    let mut members = Members::new();
    let member = members.start(Tool::python_member("confluent_member.py").arg("consumer").args([
        &subject.bootstrap(),
        &unique("patterns"),
        &format!("^{front}-.*"),
    ]));
    // Members report only partition numbers. One topic has one partition and the other has three.
    members.wait_until("it has a topic", |members| members.has_some(member));
    assert!(members.share(&[member], 1), "the topic that it may not describe is not there for it");
    allow("ANONYMOUS");
    members.wait_until("it has both topics", |members| members.share(&[member], 3));
    members.leave(member);
}
