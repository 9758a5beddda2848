//! The limits on what is stored, and on the work of a call.

use std::cell::Cell;

use super::*;
use crate::Memory;

/// It allows 2 MiB for each topic, 8 MiB for all, and 16 MiB for a call.
const BUDGET_BYTES: usize = 32 << 20;

fn small_registry() -> Registry {
    Registry { state: State::new(BUDGET_BYTES), ..Registry::default() }
}

/// Returns a schema of 600 kB that is cheap to parse.
fn long(number: usize) -> Value {
    let doc = format!("{number}{}", "x".repeat(600_000));
    json!({"schema": json!({"type": "record", "name": "R", "doc": doc, "fields": []}).to_string()})
}

/// Returns a schema whose parsed form is much larger than its text.
fn zeros(name: &str, count: usize) -> Value {
    let field = json!({"name": "f", "type": {"type": "array", "items": "int"}, "default": vec![0; count]});
    json!({"schema": record_text(name, &field.to_string())})
}

#[test]
fn one_topic_cannot_fill_the_registry() {
    let mut registry = small_registry();
    for (number, subject) in ["a-value", "a-key", ":.other:a"].into_iter().enumerate() {
        registry.register(subject, &long(number));
    }
    let message = registry.fails(42209, "POST /subjects/:.third:a-value/versions", &long(3));
    assert!(message.contains("topic 'a'") && message.contains("limit is 2.0 MiB"), "{message}");
    let metadata = json!({"defaultMetadata": {"properties": {"p": "x".repeat(600_000)}}});
    registry.fails(42209, "PUT /config/a-value", &metadata);
    assert_eq!(registry.register("a-value", &long(0)), (1, 1));
    registry.register("b-value", &long(3));
    registry.purge("/subjects/a-key");
    registry.register("a-value", &long(4));
}

#[test]
fn a_topic_above_the_limit_loads_whole_and_can_shrink() {
    let mut large = Registry::default();
    for number in 0..15 {
        let key = json!({"keytype": "SCHEMA", "subject": format!("s{number}"), "version": 1});
        large.produce(&key.to_string(), &with(long(number), &json!({"id": number + 1})).to_string());
    }
    let mut registry = small_registry();
    large.log.into_iter().for_each(|(_, record)| registry.append(record));
    assert_eq!(registry.state.counts().versions, 15);
    assert_eq!(registry.register("s14", &long(14)), (15, 1));
    assert!(registry.fails(42209, "POST /subjects/new/versions", &schema(1)).starts_with("all subjects"));
    registry.fails(42209, "PUT /mode/new", &json!({"mode": "READONLY"}));
    registry.set_mode("?force=true", "IMPORT");
    registry.fails(42209, "POST /subjects/new/versions", &with(schema(1), &json!({"id": 99})));
    registry.delete("/mode");
    registry.purge("/subjects/s0");
    registry.purge("/subjects/s1");
    registry.register("other", &schema(1));
}

#[test]
fn shared_schemas_count_once_and_deleting_frees_everything() {
    let mut registry = small_registry();
    registry.register("a", &long(0));
    let (one, _) = registry.state.index.usage.summary();
    registry.register("b", &long(0));
    assert!(registry.state.index.usage.summary().0 < one + 1000);
    for level in ["FULL", "NONE"] {
        registry.ok("PUT /config/b", &json!({"compatibility": level}));
        registry.set_mode("/b", "READWRITE");
    }
    registry.purge("/subjects/a");
    registry.purge("/subjects/b");
    assert_eq!(registry.state.index.usage.summary(), (0, 0));
}

#[test]
fn the_names_of_deleted_contexts_have_a_limit_of_their_own() {
    let mut registry = Registry { state: State::new(1 << 20), ..Registry::default() };
    let subject = |number: usize| format!(":.{number}{}:a", "c".repeat(4000));
    for number in 0..15 {
        registry.register(&subject(number), &schema(1));
        registry.purge(&format!("/subjects/{}", subject(number)));
    }
    let message = registry.fails(42209, &format!("POST /subjects/{}/versions", subject(15)), &schema(1));
    assert!(message.contains("too many contexts"), "{message}");
    registry.register(&subject(0), &schema(1));
}

#[test]
fn references_and_compared_versions_count_towards_a_call() {
    let mut registry = small_registry();
    for name in ["A", "B"] {
        registry.register(name, &zeros(name, 36_000));
    }
    let both = referrer("R", &[("A", "A", 1), ("B", "B", 1)]);
    assert!(registry.fails(42209, "POST /subjects/r/versions", &both).contains("limit is 16.0 MiB"));
    registry.fails(42209, "POST /subjects/A/versions", &zeros("A", 36_001));
    registry.ok("PUT /config/A", &json!({"compatibility": "NONE"}));
    registry.register("A", &zeros("A", 36_001));

    let properties: serde_json::Map<_, _> = (0..20_000).map(|it| (it.to_string(), json!(""))).collect();
    let body = with(schema(1), &json!({"metadata": {"properties": properties}}));
    assert!(registry.fails(42209, "POST /subjects/m", &body).contains("limit is 16.0 MiB"));
}

#[test]
fn a_large_schema_is_found_although_two_do_not_fit_one_call() {
    let mut registry = small_registry();
    registry.ok("PUT /config", &json!({"compatibility": "NONE"}));
    let json = |text: String| json!({"schemaType": "JSON", "schema": text});
    let values = json!(vec![0; 36_000]);
    assert_eq!(registry.register("a", &json(format!(r#"{{"const":{values},"title":"t"}}"#))), (1, 1));
    let reordered = json(format!(r#"{{"title":"t","const":{values}}}"#));
    assert_eq!(registry.ok("POST /subjects/a", &reordered)["id"], 1);
    assert_eq!(registry.register("a", &reordered), (1, 1));
}

#[test]
fn a_stored_schema_that_is_too_large_to_parse_is_served_as_text() {
    let mut registry = small_registry();
    let body = zeros("A", 150_000);
    registry.produce(
        r#"{"keytype":"SCHEMA","subject":"a","version":1}"#,
        &with(body.clone(), &json!({"id": 1})).to_string(),
    );
    assert_eq!(registry.get("/schemas/ids/1")["schema"], body["schema"]);
    assert_eq!(registry.register("a", &body), (1, 1));
    registry.refuses(42209, "GET /schemas/ids/1?format=resolved");
    registry.fails(42209, "POST /subjects/a", &zeros("A", 1));
    let version = registry.state.schema(schema_formats::framing::SchemaId::Number(1)).unwrap();
    assert!(registry.state.parse_for_payloads(version).unwrap_err().0.contains("ottla.memory.budget.bytes"));
}

#[test]
fn a_call_without_its_memory_is_refused_and_never_registers_a_duplicate() {
    /// Grants a number of reservations.
    struct Scarce(Cell<usize>);
    impl Memory for Scarce {
        fn reserve(&self, _: usize) -> bool {
            self.0.replace(self.0.get().saturating_sub(1)) > 0
        }
    }
    let mut registry = Registry::default();
    registry.ok("PUT /config", &json!({"compatibility": "NONE"}));
    let json = |text: String| json!({"schemaType": "JSON", "schema": text});
    let values = json!(vec![0; 10_000]);
    registry.register("a", &json(format!(r#"{{"const":{values},"title":"t"}}"#)));
    let outcome = |body: Value, grants: usize| {
        let call = Call::parse("POST", "/subjects/a/versions", body.to_string().into()).unwrap();
        let context = Context { memory: &Scarce(Cell::new(grants)), ..context(&AllowAll) };
        let decision = decide(&registry.state, &call, &context);
        (decision.response.status, decision.records.is_empty())
    };
    let reordered = |grants| outcome(json(format!(r#"{{"title":"t","const":{values}}}"#)), grants);
    assert_eq!([0, 1, 2].map(reordered), [(429, true), (429, true), (200, true)]);
    assert_eq!(outcome(schema(1), 0), (200, false), "a small call needs no reservation");
}
