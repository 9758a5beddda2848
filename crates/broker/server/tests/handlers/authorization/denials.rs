//! Whom a denial applies to, and what it reveals.

use model::{ErrorCode, Uuid};
use protocol::messages::alter_share_group_offsets::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use protocol::messages::create_acls::{AclCreation, CreateAclsRequest};
use security::acl::{Operation, Permission, ResourceType};

use super::secured::{Listener, Secured, acl};
use crate::client::{batch, errors};

#[test]
fn a_denied_host_may_be_spelled_in_any_way() {
    let mut node = Secured::start();
    let topic = node.admin.create_topic("t", 1);
    let write = (Operation::Write, ResourceType::Topic);
    node.allow_only(&[write]);
    let mut user = node.user(Listener::Broker);
    let produce = topic.produce(&batch(&["a"]));
    user.ok(&produce);
    let denial = AclCreation { host: "::ffff:127.0.0.1".into(), ..acl(Permission::Deny, write, "t") };
    node.admin.ok(&new!(CreateAclsRequest { creations: vec![denial] }));
    assert_eq!(user.error(&produce), ErrorCode::TopicAuthorizationFailed);
}

#[test]
fn altering_share_offsets_does_not_reveal_the_id_of_a_denied_topic() {
    let mut node = Secured::start();
    node.admin.create_topic("t", 1);
    node.admin.find_group_coordinator();
    node.allow_all_but(&[(Operation::All, ResourceType::Topic)], "t");
    let partitions = vec![AlterShareGroupOffsetsRequestPartition::default()];
    let topics = vec![new!(AlterShareGroupOffsetsRequestTopic { topic_name: "t".into(), partitions })];
    let request = new!(AlterShareGroupOffsetsRequest { group_id: "g".into(), topics });
    let response = node.user(Listener::Broker).send(&request);
    assert_eq!(errors(&response), [ErrorCode::TopicAuthorizationFailed]);
    assert_eq!(response.responses[0].topic_id, Uuid::ZERO);
}
