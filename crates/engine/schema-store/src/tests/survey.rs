//! The search for stored versions that cannot be parsed.

use super::*;

/// Appends version 1 of a subject, as another registry would.
fn adopt(registry: &mut Registry, subject: &str, id: usize, body: &Value) {
    let key = json!({"keytype": "SCHEMA", "subject": subject, "version": 1, "magic": 1});
    let value = with(body.clone(), &json!({"subject": subject, "version": 1, "id": id, "deleted": false}));
    registry.produce(&key.to_string(), &value.to_string());
}

fn subjects(registry: &Registry) -> Vec<String> {
    registry.state.survey().unwrap().listed.into_iter().map(|it| it.subject).collect()
}

#[test]
fn a_version_is_listed_until_it_is_deleted_or_its_reference_arrives() {
    let mut registry = Registry::default();
    adopt(&mut registry, "broken", 1, &json!({"schemaType": "PROTOBUF", "schema": "message {"}));
    adopt(&mut registry, "early", 2, &referrer("Order", &[("Line", "line", 1)]));
    adopt(&mut registry, "valid", 3, &schema(1));
    for _ in 0..2 {
        assert_eq!(subjects(&registry), ["broken", "early"]);
        assert!(registry.state.survey().unwrap().listed[0].cause.0.starts_with("line 1, column 9"));
    }
    assert!(registry.state.latest("valid").unwrap().cached().is_none());
    adopt(&mut registry, "line", 4, &referrer("Line", &[]));
    assert_eq!(subjects(&registry), ["broken"]);
    registry.delete("/subjects/broken");
    assert!(subjects(&registry).is_empty());
}

#[test]
fn a_large_registry_takes_several_calls_and_all_failures_are_counted() {
    let mut registry = Registry::default();
    for id in 1..=25 {
        adopt(&mut registry, &format!("s{id}"), id, &json!({"schema": "!".repeat(200_000)}));
    }
    assert_eq!(registry.state.survey(), None);
    let survey = registry.state.survey().unwrap();
    assert_eq!((survey.count, survey.listed.len()), (25, 20));
}
