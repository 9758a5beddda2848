//! Permissions.

use std::cell::Cell;

use security::acl::Operation::{self, AlterConfigs, Delete, Describe, DescribeConfigs, Read, Write};

use super::*;
use crate::Resource::{self, Cluster, Topic};

struct Grants<'a> {
    grants: &'a [(Operation, Resource<'a>)],
    reported_denials: Cell<usize>,
}

impl Permissions for Grants<'_> {
    fn allows(&self, operation: Operation, resource: Resource<'_>) -> bool {
        let is_allowed = self.allows_quietly(operation, resource);
        self.reported_denials.set(self.reported_denials.get() + usize::from(!is_allowed));
        is_allowed
    }

    fn allows_quietly(&self, operation: Operation, resource: Resource<'_>) -> bool {
        self.grants.iter().any(|grant| grant.0.implies(operation) && grant.1 == resource)
    }
}

/// Sends a request, and checks that a denial is reported if and only if the request is refused for it.
#[track_caller]
fn send(
    registry: &mut Registry,
    grants: &[(Operation, Resource<'_>)],
    request: &str,
    body: &Value,
) -> Response {
    let permissions = Grants { grants, reported_denials: Cell::new(0) };
    let response = registry.send_as(&permissions, request, body.to_string().as_bytes());
    assert_eq!(permissions.reported_denials.get(), usize::from(response.status == 403), "{request}");
    response
}

#[test]
fn each_route_needs_its_operation_on_the_topic_or_the_cluster() {
    let (topic, none) = (Topic("t"), Value::Null);
    let (level, mode) = (json!({"compatibility": "FULL"}), json!({"mode": "READONLY"}));
    let operations = [Read, Write, Delete, Describe, DescribeConfigs, AlterConfigs];
    let cases: [(&str, &Value, &[Operation], Resource<'_>); 25] = [
        ("GET /schemas/ids/1", &none, &[Read, Write], topic),
        ("GET /schemas/ids/1/schema?subject=other-value", &none, &[Read, Write], topic),
        ("GET /schemas/ids/1/versions", &none, &[Describe], topic),
        ("GET /schemas/ids/1/subjects", &none, &[Describe], topic),
        ("GET /subjects/t-value/versions", &none, &[Describe], topic),
        ("GET /subjects/t-value/versions/1", &none, &[Read, Write], topic),
        ("GET /subjects/t-value/versions/1/referencedby", &none, &[Describe], topic),
        ("GET /subjects/t-value/metadata", &none, &[Read, Write], topic),
        ("GET /subjects/other/versions/1", &none, &[Read, Write], topic),
        ("POST /subjects/t-value", &schema(1), &[Read, Write], topic),
        ("POST /compatibility/subjects/t-value/versions", &schema(2), &[Read, Write], topic),
        ("POST /subjects/t-value/versions", &schema(1), &[Read, Write], topic),
        ("POST /subjects/t-value/versions", &schema(2), &[Write], topic),
        ("POST /subjects/:.prod:t-key/versions", &schema(2), &[Write], topic),
        ("POST /subjects/other/versions", &schema(2), &[Write], topic),
        ("DELETE /subjects/t-value", &none, &[Delete], topic),
        ("DELETE /subjects/t-value/versions/1", &none, &[Delete], topic),
        ("GET /config/t?defaultToGlobal=true", &none, &[DescribeConfigs], topic),
        ("GET /mode", &none, &[DescribeConfigs], Cluster),
        ("PUT /config/t-value", &level, &[AlterConfigs], topic),
        ("PUT /config/:.prod:", &level, &[AlterConfigs], Cluster),
        ("DELETE /config", &none, &[AlterConfigs], Cluster),
        ("PUT /mode/t-value", &mode, &[AlterConfigs], topic),
        ("PUT /mode/t-key", &json!({"mode": "IMPORT"}), &[AlterConfigs], Cluster),
        ("DELETE /contexts/.prod", &none, &[AlterConfigs], Cluster),
    ];
    let mut prepared = Registry::default();
    prepared.register("t-value", &schema(1));
    prepared.ok("PUT /config/other", &json!({"alias": "t-value"}));
    for (request, body, needed, needed_resource) in cases {
        for (operation, resource) in
            operations.iter().flat_map(|it| [topic, Topic("other"), Cluster].map(|on| (*it, on)))
        {
            let mut registry = Registry { state: prepared.state.clone(), ..Registry::default() };
            let response = send(&mut registry, &[(operation, resource)], request, body);
            if resource == needed_resource && needed.iter().any(|it| operation.implies(*it)) {
                assert!(response.is_success(), "{request} {operation}: {response:?}");
            } else {
                assert_eq!(response.status, 403, "{request} {operation} {resource:?}");
            }
        }
    }
}

#[test]
fn lists_and_responses_show_only_permitted_subjects() {
    let mut registry = Registry::default();
    for subject in ["hidden", "listed", "readable", ":.prod:hidden", ":.test:listed"] {
        registry.register(subject, &schema(1));
    }
    let guid = registry.get("/schemas/ids/1")["guid"].as_str().unwrap().to_owned();
    let denied = send(&mut registry, &[], &format!("GET /schemas/guids/{guid}"), &Value::Null);
    assert!(!message_of(40301, &denied).contains("hidden"));
    let grants = [(Describe, Topic("listed")), (Read, Topic("readable"))];
    let mut get = |target| body_of(&send(&mut registry, &grants, &format!("GET {target}"), &Value::Null));
    assert_eq!(get("/subjects"), json!(["listed", "readable", ":.test:listed"]));
    assert_eq!(get("/contexts"), json!([".", ".test"]));
    assert_eq!(get("/schemas/ids/1/subjects"), json!(["listed", "readable"]));
    assert_eq!(get("/schemas/ids/1?subject=hidden")["subject"], "readable");
    assert_eq!(get("/schemas"), json!([get("/subjects/readable/versions/1")]));
    assert_eq!(get("/subjects/missing/versions/1")["error_code"], 40301);
}

#[test]
fn a_reader_of_a_schema_may_read_what_it_refers_to_and_nothing_else() {
    let mut registry = Registry::default();
    let (a, other) =
        (referrer("A", &[]), with(referrer("A", &[]), &json!({"metadata": {"sensitive": ["x"]}})));
    registry.register("a", &a);
    registry.register("b", &referrer("B", &[("A", "a", 1)]));
    registry.register("t-value", &referrer("T", &[("B", "b", 1)]));
    assert_eq!(registry.register("a", &other), (4, 2));
    let grants = [(Write, Topic("t"))];
    for (request, body, status) in [
        ("GET /schemas/ids/1", &Value::Null, 200),
        ("GET /subjects/a/versions/1?deleted=true", &Value::Null, 200),
        ("POST /subjects/a", &a, 200),
        ("POST /subjects/a/versions", &a, 200),
        ("POST /subjects/t-key/versions", &referrer("K", &[("A", "a", 1)]), 200),
        ("GET /schemas/ids/4", &Value::Null, 403),
        ("GET /subjects/a/versions/latest", &Value::Null, 403),
        ("GET /subjects/a/versions/3", &Value::Null, 403),
        ("POST /subjects/a", &other, 403),
        ("POST /subjects/a/versions", &other, 403),
        ("POST /subjects/a/versions", &json!({"metadata": {}}), 422),
    ] {
        assert_eq!(send(&mut registry, &grants, request, body).status, status, "{request} {body}");
    }
}

#[test]
fn references_and_aliases_give_no_access_to_a_forbidden_schema() {
    let mut registry = Registry::default();
    registry.register("secret", &referrer("S", &[]));
    registry.set_mode("/t-key", "IMPORT");
    let grants = [(Operation::All, Topic("t"))];
    for version in [1, -1, 2] {
        let body = referrer("T", &[("S", "secret", version)]);
        for route in
            ["subjects/t-value/versions", "subjects/t-value", "compatibility/subjects/t-value/versions"]
        {
            assert_eq!(
                send(&mut registry, &grants, &format!("POST /{route}?verbose=true"), &body).status,
                403
            );
        }
        let import = with(body, &json!({"id": 9}));
        assert_eq!(send(&mut registry, &grants, "POST /subjects/t-key/versions", &import).status, 403);
    }
    assert_eq!(send(&mut registry, &grants, "PUT /config/t-value", &json!({"alias": "secret"})).status, 403);

    registry.register("t-value", &referrer("T", &[]));
    registry.register("hidden", &referrer("H", &[("T", "t-value", 1)]));
    let refusal = send(&mut registry, &grants, "DELETE /subjects/t-value", &Value::Null);
    assert!(!message_of(42206, &refusal).contains("hidden"));
    let referrers =
        send(&mut registry, &grants, "GET /subjects/t-value/versions/1/referencedby", &Value::Null);
    assert_eq!(body_of(&referrers), json!([]));
}

#[test]
fn deleting_a_mode_enters_import_mode_only_with_the_clusters_permission() {
    let mut registry = Registry::default();
    registry.set_mode("/t", "READWRITE");
    registry.set_mode("", "IMPORT");
    assert_eq!(
        send(&mut registry, &[(AlterConfigs, Topic("t"))], "DELETE /mode/t", &Value::Null).status,
        403
    );
    assert_eq!(send(&mut registry, &[(AlterConfigs, Cluster)], "DELETE /mode/t", &Value::Null).status, 200);
}

#[test]
fn a_denial_does_not_name_the_target_of_an_alias() {
    let mut registry = Registry::default();
    registry.ok("PUT /config/t", &json!({"alias": "secret"}));
    let denied = send(&mut registry, &[(Read, Topic("t"))], "GET /subjects/t/versions/1", &Value::Null);
    assert!(!message_of(40301, &denied).contains("secret"));
}

#[test]
fn a_null_mode_needs_the_permission_to_delete_the_mode() {
    let mut registry = Registry::default();
    registry.set_mode("", "IMPORT");
    registry.set_mode("/t", "READWRITE");
    let null = json!({"mode": null});
    assert_eq!(send(&mut registry, &[(AlterConfigs, Topic("t"))], "PUT /mode/t", &null).status, 403);
    assert_eq!(send(&mut registry, &[(AlterConfigs, Cluster)], "PUT /mode/t", &null).status, 200);
}

#[test]
fn a_version_in_another_context_needs_a_permission_and_a_denial_does_not_name_the_context() {
    let mut registry = Registry::default();
    registry.register(":.prod:a", &referrer("A", &[]));
    registry.register(":.prod:t-value", &referrer("B", &[("A", "a", 1)]));
    let request = "GET /subjects/a/versions/1";
    assert_eq!(send(&mut registry, &[(Read, Topic("t"))], request, &Value::Null).status, 200);
    assert!(!message_of(40301, &send(&mut registry, &[], request, &Value::Null)).contains("prod"));
    let look_up = "POST /subjects/a?deleted=true";
    assert_eq!(send(&mut registry, &[(Read, Topic("a"))], look_up, &referrer("A", &[])).status, 200);
    assert!(!message_of(40301, &send(&mut registry, &[], look_up, &referrer("A", &[]))).contains("prod"));
}
