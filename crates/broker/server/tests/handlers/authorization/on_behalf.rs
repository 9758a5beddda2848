//! Topics that the broker creates because of a client's request.

use model::ErrorCode;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::metadata::MetadataRequest;
use testkit::requests;

use super::fixture::{set_quota, streams_heartbeat};
use super::secured::{Listener, Secured};
use crate::client::{eventually, poll};

#[test]
fn automatically_created_topics_count_against_the_users_mutation_quota() {
    let mut node = Secured::start();
    node.allow_all_but(&[], "*");
    node.admin.create_topic("data", 1);
    // The first partition overdraws the quota for hours.
    node.admin.ok(&set_quota("user", "controller_mutation_rate", 0.0001));
    let mut user = node.user(Listener::Broker);
    let auto_create = |name| MetadataRequest { allow_auto_topic_creation: true, ..requests::metadata(name) };
    eventually(|| user.error(&auto_create("first")), &ErrorCode::None);
    assert_eq!(user.error(&auto_create("second")), ErrorCode::UnknownTopicOrPartition);

    // The coordinator's topic is the broker's own.
    user.find_group_coordinator();
    poll(
        || user.ok(&streams_heartbeat("app", Some("changelog"))).status,
        |status| status.iter().flatten().any(|it| it.status_detail.contains("changelog (THROTTLING")),
    );
    assert_eq!(node.topic_names(), ["__consumer_offsets", "data", "first"]);
}

#[test]
fn an_unauthorized_lookup_does_not_create_a_coordinators_topic() {
    let mut node = Secured::start();
    let mut user = node.user(Listener::Broker);
    for (key_type, error) in [
        (0, ErrorCode::GroupAuthorizationFailed),
        (1, ErrorCode::TransactionalIdAuthorizationFailed),
        (2, ErrorCode::ClusterAuthorizationFailed),
    ] {
        let coordinator_keys = vec!["g:AAAAAAAAAAAAAAAAAAAAAg:0".into()];
        assert_eq!(user.error(&new!(FindCoordinatorRequest { key_type, coordinator_keys })), error);
    }
    assert_eq!(node.topic_names(), [""; 0]);
}
