//! Compatibility levels, groups and messages.

use super::*;

fn typed(kind: &str) -> Value {
    json!({"schema": record_text("R", &format!(r#"{{"name":"f","type":{kind}}}"#))})
}

#[test]
fn each_level_compares_its_direction_and_versions() {
    let (int, long, text) = (r#""int""#, r#""long""#, r#""string""#);
    let same = r#"{"type":"int","x":1}"#;
    // The old versions, the new one, and the levels that accept it.
    let cases: [(&[&str], &str, &str); 7] = [
        (&[int], same, "NONE BACKWARD BACKWARD_TRANSITIVE FORWARD FORWARD_TRANSITIVE FULL FULL_TRANSITIVE"),
        (&[int], long, "NONE BACKWARD BACKWARD_TRANSITIVE"),
        (&[long], int, "NONE FORWARD FORWARD_TRANSITIVE"),
        (&[int], text, "NONE"),
        (&[text, int], same, "NONE BACKWARD FORWARD FULL"),
        (&[long, int], same, "NONE BACKWARD FORWARD FORWARD_TRANSITIVE FULL"),
        (&[int, long], r#"{"type":"long","x":1}"#, "NONE BACKWARD BACKWARD_TRANSITIVE FORWARD FULL"),
    ];
    for (old, new, accepting) in cases {
        for level in cases[0].2.split(' ') {
            let mut registry = Registry::default();
            registry.ok("PUT /config", &json!({"compatibility": "NONE"}));
            for kind in old {
                registry.register("a", &typed(kind));
            }
            registry.ok("PUT /config", &json!({"compatibility": level}));
            let expected = accepting.split(' ').any(|it| it == level);
            let verdict = registry.ok("POST /compatibility/subjects/a/versions", &typed(new));
            assert_eq!(verdict, json!({"is_compatible": expected}), "{old:?} {new} {level}");
            assert_eq!(
                registry.send("POST /subjects/a/versions", &typed(new)).status,
                if expected { 200 } else { 409 }
            );
        }
    }
}

#[test]
fn a_refusal_names_the_difference_the_version_the_sides_and_the_fix() {
    let mut registry = Registry::default();
    registry.ok("PUT /config/a", &json!({"compatibility": "FULL"}));
    registry.register("a", &typed(r#""int""#));
    let new = json!({"schema": record_text("R", r#"{"name":"price","type":"int"}"#)});
    let message = registry.fails(40901, "POST /subjects/a/versions", &new);
    let verdict = registry.ok("POST /compatibility/subjects/a/versions/1?verbose=true", &new);
    let messages: Vec<String> = serde_json::from_value(verdict["messages"].clone()).unwrap();
    assert!(
        messages[0].starts_with("With the new schema as the reader and version 1 as the writer: R.price:")
    );
    assert!(messages[1].starts_with("With version 1 as the reader and the new schema as the writer: R.f:"));
    assert!(messages.iter().all(|it| it.contains("Fix: ") && message.contains(it)), "{message}");
    assert!(message.contains("subject 'a'") && message.contains("FULL"), "{message}");
    registry.fails(40901, "POST /subjects/a/versions", &json!({"schemaType": "JSON", "schema": "{}"}));
}

#[test]
fn a_harmful_change_passes_with_a_warning() {
    let mut registry = Registry::default();
    let timestamp = |unit| typed(&format!(r#"{{"type":"long","logicalType":"timestamp-{unit}"}}"#));
    registry.register("a", &timestamp("millis"));
    let verdict = registry.ok("POST /compatibility/subjects/a/versions/latest", &timestamp("micros"));
    assert_eq!(verdict["is_compatible"], true);
    assert!(verdict["messages"][0].as_str().unwrap().starts_with("Warning: "));
    assert_eq!(
        registry.ok("POST /subjects/a/versions", &timestamp("micros"))["warnings"],
        verdict["messages"]
    );
}

#[test]
fn checks_of_missing_subjects_and_unparsable_schemas() {
    let mut registry = Registry::default();
    let route = "POST /compatibility/subjects/a/versions";
    let compatible = json!({"is_compatible": true, "messages": []});
    assert_eq!(registry.ok(&format!("{route}/latest?verbose=true"), &schema(1)), compatible);
    assert_eq!(registry.ok(&format!("{route}?verbose=true"), &schema(1)), compatible);
    registry.fails(40401, &format!("{route}/1"), &schema(1));
    registry.register("a", &schema(1));
    registry.fails(40402, &format!("{route}/2"), &schema(1));
    let nonsense = json!({"schema": "nonsense"});
    registry.fails(42201, &format!("{route}/latest"), &nonsense);
    assert_eq!(registry.ok(&format!("{route}/latest?verbose=true"), &nonsense)["is_compatible"], false);
}

#[test]
fn only_live_versions_of_the_same_group_are_compared() {
    let mut registry = Registry::default();
    registry.ok("PUT /config", &json!({"compatibility": "FULL_TRANSITIVE", "compatibilityGroup": "major"}));
    let in_group = |kind, major| with(typed(kind), &json!({"metadata": {"properties": {"major": major}}}));
    registry.register("a", &in_group(r#""int""#, "1"));
    registry.register("a", &in_group(r#""string""#, "2"));
    // It inherits the group of the latest version.
    assert!(registry.fails(40901, "POST /subjects/a/versions", &typed(r#""boolean""#)).contains("version 2"));
    let message = registry.fails(40901, "POST /subjects/a/versions", &in_group(r#""boolean""#, "1"));
    assert!(message.contains("version 1") && !message.contains("version 2"));
    registry.delete("/subjects/a/versions/1");
    registry.register("a", &in_group(r#""boolean""#, "1"));
}

#[test]
fn the_policy_reaches_the_comparison() {
    let mut registry = Registry::default();
    let object = |properties| json!({"schemaType": "JSON", "schema": json!({"type": "object", "properties": properties}).to_string()});
    registry.register("a", &object(json!({})));
    let added = object(json!({"a": {"type": "string"}}));
    registry.fails(40901, "POST /subjects/a/versions", &added);
    registry.ok("PUT /config/a", &json!({"compatibilityPolicy": "LENIENT"}));
    registry.register("a", &added);
}

#[test]
fn a_transitive_check_of_too_much_text_is_refused() {
    let mut registry = Registry::default();
    let large = json!({"type": "record", "name": "Large", "doc": "x".repeat(900_000), "fields": []});
    registry.register("large", &json!({"schema": large.to_string()}));
    let body = referrer("R", &[("Large", "large", 1)]);
    // The versions share an id, so that the test parses the text only once.
    for version in 1..=60 {
        let key = json!({"keytype": "SCHEMA", "subject": "a", "version": version});
        registry.produce(&key.to_string(), &with(body.clone(), &json!({"id": 2})).to_string());
    }
    registry.ok("PUT /config", &json!({"compatibility": "BACKWARD_TRANSITIVE"}));
    assert!(registry.fails(40901, "POST /subjects/a/versions", &schema(1)).contains("too large together"));
    registry.delete("/config");
    registry.register("a", &schema(1));
}
