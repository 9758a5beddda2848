//! References between schemas.

use super::*;

#[test]
fn references_are_pinned_resolved_and_listed() {
    let mut registry = Registry::default();
    for version in [1, -1] {
        let response = registry.send("POST /subjects/b/versions", &referrer("B", &[("A", "a", version)]));
        assert!(
            message_of(42201, &response).contains("subject 'a', which does not exist") && response.is_miss()
        );
    }
    registry.register("a", &referrer("A", &[]));
    let body = referrer("B", &[("A", "a", -1)]);
    assert_eq!(registry.ok("POST /subjects/b/versions", &body)["references"][0]["version"], 1);
    registry.register("c", &referrer("C", &[("B", "b", 1)]));
    let resolved = registry.get("/schemas/ids/3/schema?format=resolved");
    assert_eq!(resolved["fields"][0]["type"]["fields"][0]["type"]["name"], "A");
    assert_eq!(registry.get("/subjects/a/versions/1/referencedby"), json!([2]));
    assert_eq!(registry.get("/subjects/c/versions/latest/referencedby"), json!([]));
    assert_eq!(registry.ok("POST /subjects/b", &json!({"schema": body["schema"]}))["id"], 2);
    let other_type = with(body.clone(), &json!({"schemaType": "JSON", "schema": "{}"}));
    assert!(registry.fails(42201, "POST /subjects/d/versions", &other_type).contains("AVRO and not JSON"));
    // A subject without a context is in the referrer's.
    registry.fails(42201, "POST /subjects/:.prod:b/versions", &body);
    registry.register(":.prod:b", &referrer("B", &[("A", ":.:a", 1)]));
}

#[test]
fn normalizing_sorts_references() {
    let mut registry = Registry::default();
    registry.register("a", &referrer("A", &[]));
    registry.register("b", &referrer("B", &[]));
    registry.ok("PUT /config/d", &json!({"normalize": true}));
    let body = referrer("C", &[("B", "b", 1), ("A", "a", 1)]);
    assert_eq!(registry.ok("POST /subjects/c/versions", &body)["references"][0]["name"], "B");
    assert_eq!(registry.ok("POST /subjects/d/versions", &body)["references"][0]["name"], "A");
}

#[test]
fn referrers_block_deletion() {
    let mut registry = Registry::default();
    registry.register("a", &referrer("A", &[]));
    registry.register("b", &referrer("B", &[("A", "a", 1)]));
    assert!(registry.refuses(42206, "DELETE /subjects/a").contains("version 1 of subject 'b'"));
    registry.refuses(42206, "DELETE /subjects/a/versions/1");
    registry.delete("/subjects/b");
    registry.delete("/subjects/a");
    assert_eq!(registry.get("/subjects/a/versions/1/referencedby"), json!([]));
    assert_eq!(registry.get("/subjects/a/versions/1/referencedby?deleted=true"), json!([2]));
    registry.refuses(42206, "DELETE /subjects/a?permanent=true");
    registry.refuses(42206, "DELETE /subjects/a/versions/1?permanent=true");
    // Entering IMPORT mode keeps the target too.
    registry.set_mode("/a", "IMPORT");
    assert_eq!(registry.get("/schemas/ids/2/schema?format=resolved")["fields"][0]["type"]["name"], "A");
    registry.delete("/subjects/b?permanent=true");
    registry.delete("/subjects/a?permanent=true");
}

#[test]
fn each_side_of_a_comparison_uses_its_own_references() {
    let mut registry = Registry::default();
    registry.ok("PUT /config/a", &json!({"compatibility": "NONE"}));
    for kind in ["int", "long", "string"] {
        registry.register(
            "a",
            &json!({"schema": record_text("A", &format!(r#"{{"name":"f","type":"{kind}"}}"#))}),
        );
    }
    assert_eq!(registry.register("b", &referrer("B", &[("A", "a", 1)])).1, 1);
    assert_eq!(registry.register("b", &referrer("B", &[("A", "a", 2)])).1, 2);
    registry.fails(40901, "POST /subjects/b/versions", &referrer("B", &[("A", "a", 3)]));
}

/// Stores a body as version 1 of the subject `name`, without any check.
fn adopt(registry: &mut Registry, name: &str, body: Value) {
    let key = json!({"keytype": "SCHEMA", "subject": name, "version": 1}).to_string();
    registry.produce(&key, &with(body, &json!({"id": registry.end_offset + 1})).to_string());
}

#[test]
fn diamonds_are_resolved_once_and_depth_is_limited() {
    let mut registry = Registry::default();
    let layer = |name: &str, depth: usize| {
        let (left, right) = (format!("L{depth}"), format!("R{depth}"));
        referrer(name, &[(&left, &left, 1), (&right, &right, 1)])
    };
    for side in ["L", "R"] {
        adopt(&mut registry, &format!("{side}1"), referrer(&format!("{side}1"), &[]));
        for depth in 2..=51 {
            adopt(&mut registry, &format!("{side}{depth}"), layer(&format!("{side}{depth}"), depth - 1));
        }
    }
    registry.register("a", &layer("A", 50));
    assert!(
        registry.fails(42201, "POST /subjects/b/versions", &layer("A", 51)).contains("more than 50 deep")
    );
    // The limit holds even if the end of the chain is visited first.
    let shortcut = referrer("A", &[("L30", "L30", 1), ("R30", "R30", 1), ("L51", "L51", 1)]);
    assert!(registry.fails(42201, "POST /subjects/b/versions", &shortcut).contains("more than 50 deep"));
}

#[test]
fn count_and_size_of_dependencies_are_limited() {
    let mut registry = Registry::default();
    let names: Vec<_> = (0..1001).map(|number| format!("T{number}")).collect();
    let to =
        |subject, count| names[..count].iter().map(|name| (name.as_str(), subject, 1)).collect::<Vec<_>>();
    adopt(&mut registry, "small", referrer("S", &[]));
    adopt(&mut registry, "large", json!({"schema": " ".repeat(900_000)}));
    adopt(&mut registry, "wide", referrer("W", &to("small", 1000)));
    for (targets, part) in [
        (to("small", 1001), "more than 1000 references"),
        (vec![("W", "wide", 1)], "more than 1000 others"),
        (to("large", 9), "exceed 8000000 bytes"),
    ] {
        let message = registry.fails(42201, "POST /subjects/a/versions", &referrer("A", &targets));
        assert!(message.contains(part), "{message}");
    }
}

#[test]
fn a_cycle_is_refused_but_served_if_adopted() {
    let mut registry = Registry::default();
    registry.set_mode("", "IMPORT");
    let (a, b) = (referrer("A", &[("B", "b", 1)]), referrer("B", &[("A", "a", 1)]));
    registry.register("a", &with(a.clone(), &json!({"id": 1})));
    assert!(
        registry
            .fails(42201, "POST /subjects/b/versions", &with(b.clone(), &json!({"id": 2})))
            .contains("cycle")
    );
    adopt(&mut registry, "b", b);
    registry.set_mode("", "READWRITE");
    assert!(
        registry
            .fails(42201, "POST /subjects/c/versions", &referrer("C", &[("A", "a", 1)]))
            .contains("cycle")
    );
    assert_eq!(registry.get("/schemas/ids/1?format=resolved")["schema"], a["schema"]);
}

#[test]
fn a_referrer_may_arrive_before_its_target() {
    let mut registry = Registry::default();
    adopt(&mut registry, "b", referrer("B", &[("A", "a", 1)]));
    let target = "/schemas/ids/1/schema?format=resolved";
    assert_eq!(registry.get(target)["fields"][0]["type"], "A");
    adopt(&mut registry, "a", referrer("A", &[]));
    assert_eq!(registry.get(target)["fields"][0]["type"]["name"], "A");
    registry.refuses(42206, "DELETE /subjects/a");
}

#[test]
fn a_schema_with_references_is_found_with_their_types_written_in() {
    let mut registry = Registry::default();
    registry.register("a", &referrer("A", &[]));
    let registered = registry.register("b", &referrer("B", &[("A", "a", 1)]));
    let mut resolved = registry.get("/schemas/ids/2/schema?format=resolved");
    let body = json!({"schema": resolved.to_string()});
    assert_eq!(registry.ok("POST /subjects/b", &body)["id"], 2);
    assert_eq!(registry.register("b", &body), registered);

    resolved["fields"][0]["type"]["fields"] = json!([{"name": "other", "type": "int"}]);
    registry.fails(40403, "POST /subjects/b", &json!({"schema": resolved.to_string()}));
}

#[test]
fn references_name_their_context_on_request() {
    let mut registry = Registry::default();
    registry.register(":.prod:a", &referrer("A", &[]));
    registry.register("b", &referrer("B", &[]));
    registry.register(":.prod:c", &referrer("C", &[("A", "a", 1), ("B", ":.:b", 1)]));
    for target in ["/schemas/ids/2?subject=:.prod:c&", "/subjects/:.prod:c/versions/1?"] {
        let mut expected = registry.get(target);
        assert_eq!(expected["references"][0]["subject"], "a");
        expected["references"][0]["subject"] = json!(":.prod:a");
        assert_eq!(registry.get(&format!("{target}referenceFormat=qualified")), expected);
    }
}
