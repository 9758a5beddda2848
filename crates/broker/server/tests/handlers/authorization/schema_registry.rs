//! The permissions of the schema registry's private API.

use ::node::api::ApiId;
use ::node::authorization::permissions;
use model::ErrorCode;
use protocol::schema_registry::VERSION;
use security::acl::Operation::{AlterConfigs, ClusterAction, Delete, Describe, DescribeConfigs, Read, Write};
use security::acl::ResourceType::{Cluster, Topic};
use serde_json::json;
use testkit::Outcome;

use super::secured::{Listener, Secured};
use crate::schema_registry::{ENABLED, call, forwarded_for, registration, request};

#[test]
fn each_permission_of_the_table_is_needed_and_suffices() {
    let mut node = Secured::start_with(&[ENABLED]);
    let mut user = node.user(Listener::Broker);
    assert_eq!(call(&mut user, &registration("t-value", 1)).0, 403);
    assert!(node.topic_names().is_empty(), "a denied change creates no topic");

    let level = r#"{"compatibility":"NONE"}"#;
    let cases = [
        ((Write, Topic), registration("t-value", 1)),
        ((Read, Topic), request("GET", "/schemas/ids/1", "")),
        ((AlterConfigs, Topic), request("PUT", "/config/t-value", level)),
        ((DescribeConfigs, Topic), request("GET", "/config/t-value", "")),
        ((AlterConfigs, Cluster), request("PUT", "/config", level)),
        ((DescribeConfigs, Cluster), request("GET", "/config", "")),
        ((ClusterAction, Cluster), forwarded_for("admin", registration("t-key", 2))),
        ((Delete, Topic), request("DELETE", "/subjects/t-key", "")),
    ];
    for (access, request) in &cases {
        node.allow_only(&[]);
        assert_eq!(call(&mut user, request).0, 403, "{access:?}");
        node.allow_only(&[*access]);
        assert_eq!(call(&mut user, request).0, 200, "{access:?}");
    }
    let list = request("GET", "/subjects", "");
    node.allow_only(&[]);
    assert_eq!(call(&mut user, &list), (200, json!([])));
    node.allow_only(&[(Describe, Topic)]);
    assert_eq!(call(&mut user, &list), (200, json!(["t-value"])));
    for permission in permissions(ApiId::SchemaRegistry) {
        let access = (permission.operation, permission.resource_type);
        assert!(access == (Describe, Topic) || cases.iter().any(|case| case.0 == access), "{access:?}");
    }

    // The leader decides by the user's permissions, not by those of the broker that forwards.
    assert_eq!(call(&mut node.admin, &forwarded_for("user", registration("u-value", 3))).0, 403);
    node.allow_all_but(&[(ClusterAction, Cluster)], "");
    assert_eq!(
        user.error(&forwarded_for("user", registration("u-value", 3))),
        ErrorCode::ClusterAuthorizationFailed
    );
    assert_eq!(call(&mut node.admin, &forwarded_for("user", registration("u-value", 3))).0, 200);

    let outcome = node.user(Listener::Controller).raw.ask(&list, VERSION);
    assert!(matches!(outcome, Outcome::Closed), "controller listeners do not serve it");
}
