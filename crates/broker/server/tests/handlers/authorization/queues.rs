//! The permissions of the private Queues API.

use model::ErrorCode::{
    ClusterAuthorizationFailed, GroupAuthorizationFailed, TopicAuthorizationFailed, UnknownTopicOrPartition,
};
use protocol::JsonRequest as _;
use protocol::queues::{QueuesRequest, operation};
use security::acl::Operation::{AlterConfigs, ClusterAction, Describe, Read, Write};
use security::acl::ResourceType::{Cluster, Group, Topic};
use serde_json::json;

use super::secured::{Listener, Secured};

#[test]
fn each_operation_needs_its_permissions_on_the_group_and_the_topic() {
    let mut node = Secured::start_with(&[]);
    let mut user = node.user(Listener::Broker);
    let query = json!({ "group": "packers", "topic": "missing", "partition": 0, "from_offset": 0 });
    let selection = json!({ "group": "packers", "topic": "missing", "partition": 0, "offsets": [[0, 9]] });
    for (operation, body, on_group, on_topic) in [
        (operation::LIST, &query, Describe, Describe),
        (operation::REDRIVE, &selection, Read, Read),
        (operation::FORGET, &selection, Read, Read),
        (operation::REDRIVE, &selection, AlterConfigs, Write),
    ] {
        let request = QueuesRequest::new(operation, body.to_string().into());
        let mut error_with = |allowed: &[_]| {
            node.allow_only(allowed);
            user.error(&request)
        };
        let denials = [GroupAuthorizationFailed, TopicAuthorizationFailed];
        assert!(denials.contains(&error_with(&[(on_group, Group)])), "{operation} with {on_group:?}");
        assert!(denials.contains(&error_with(&[(on_topic, Topic)])), "{operation} with {on_topic:?}");
        // Only an authorized caller learns that the topic is missing.
        assert_eq!(error_with(&[(on_group, Group), (on_topic, Topic)]), UnknownTopicOrPartition);
    }
    node.allow_all_but(&[(ClusterAction, Cluster)], "");
    assert_eq!(user.error(&QueuesRequest::new(operation::NODE, "{}".into())), ClusterAuthorizationFailed);
}
