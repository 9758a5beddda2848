//! Configs, modes and aliases.

use super::*;

#[test]
fn the_innermost_config_applies_as_a_whole() {
    let mut registry = Registry::default();
    let levels = |registry: &mut Registry| {
        let level =
            |it| registry.get(&format!("/config/{it}?defaultToGlobal=true"))["compatibilityLevel"].clone();
        json!(["a", "b", ":.prod:a"].map(level))
    };
    assert_eq!(registry.get("/config"), json!({"compatibilityLevel": "BACKWARD"}));
    assert_eq!(
        registry.ok("PUT /config", &json!({"compatibility": "full"})),
        json!({"compatibility": "FULL"})
    );
    assert_eq!(levels(&mut registry), json!(["FULL", "FULL", "BACKWARD"]));
    registry.ok("PUT /config/:.__GLOBAL:", &json!({"compatibility": "NONE"}));
    registry.ok("PUT /config/a", &json!({"normalize": true}));
    assert_eq!(levels(&mut registry), json!(["BACKWARD", "FULL", "NONE"]));
    registry.ok("PUT /contexts/.prod/config", &json!({"compatibility": "FORWARD"}));
    registry.ok("PUT /config/a", &json!({"compatibility": "FULL"}));
    assert_eq!(registry.delete("/config/a"), json!({"compatibilityLevel": "FULL", "normalize": true}));
    assert_eq!(registry.delete("/config"), json!({"compatibilityLevel": "FULL"}));
    assert_eq!(levels(&mut registry), json!(["NONE", "NONE", "FORWARD"]));
    registry.refuses(40408, "GET /config/a");
    registry.refuses(40401, "DELETE /config/a");
    assert!(
        registry
            .fails(42203, "PUT /config", &json!({"compatibility": "SIDEWAYS"}))
            .contains("FULL_TRANSITIVE")
    );
    registry.fails(42203, "PUT /config", &json!({"compatibilityPolicy": "LAX"}));
    registry.fails(42208, "PUT /config/__GLOBAL", &json!({"compatibility": "FULL"}));
}

#[test]
fn every_member_of_a_config_survives_updates_and_a_restart() {
    let metadata = |value| json!({"properties": {"k": value}});
    let rules = |name| json!({"encodingRules": [{"name": name, "kind": "TRANSFORM", "mode": "READ", "type": "T", "disabled": false}]});
    let config = json!({
        "alias": "b", "normalize": true, "validateFields": true, "validateNewSchemas": false, "validateRules": false,
        "compatibilityLevel": "FULL", "compatibilityPolicy": "LENIENT", "compatibilityGroup": "g",
        "defaultMetadata": metadata("1"), "overrideMetadata": metadata("2"),
        "defaultRuleSet": rules("a"), "overrideRuleSet": rules("b"),
    });
    let mut registry = Registry::default();
    registry.ok("PUT /config/a", &config);
    registry.ok("PUT /config/a", &json!({}));
    assert_eq!(registry.compacted().get("/config/a"), config);

    let names = config.as_object().unwrap().keys().map(String::as_str).chain(["compatibility"]);
    let nulls = names.map(|name| (name.to_owned(), Value::Null)).collect();
    assert_eq!(registry.ok("PUT /config/a", &Value::Object(nulls)), json!({}));
}

#[test]
fn an_alias_stands_for_its_target() {
    let mut registry = Registry::default();
    registry.ok("PUT /config/old", &json!({"alias": "new"}));
    registry.register("old", &schema(1));
    assert_eq!(registry.get("/subjects"), json!(["new"]));
    assert_eq!(registry.get("/subjects/old/versions/1")["subject"], "new");
    assert_eq!(registry.get("/schemas?subjectPrefix=old"), json!([]));
    assert_eq!(registry.get("/schemas?subjectPrefix=old&aliases=true")[0]["aliases"], json!(["old"]));
    // Only one step is followed, so a loop is harmless.
    registry.ok("PUT /config/new", &json!({"alias": "old"}));
    assert_eq!(registry.get("/subjects/old/versions"), json!([1]));
    registry.ok("PUT /config/old", &json!({"alias": ""}));
    registry.refuses(40401, "GET /subjects/old/versions");
}

#[test]
fn read_only_mode_allows_only_what_exists() {
    let mut registry = Registry::default();
    registry.register("a", &schema(1));
    registry.ok("PUT /config/a", &json!({"compatibility": "FULL"}));
    assert_eq!(registry.get("/mode"), json!({"mode": "READWRITE"}));
    registry.fails(42204, "PUT /mode", &json!({"mode": "FORWARD"}));
    registry.fails(42204, "PUT /mode", &json!({}));
    registry.set_mode("", "readonly");
    assert_eq!(registry.register("a", &schema(1)), (1, 1));
    for request in [
        "POST /subjects/a/versions",
        "DELETE /subjects/a",
        "DELETE /subjects/a/versions/1",
        "PUT /config",
        "DELETE /config/a",
    ] {
        registry.fails(42205, request, &schema(2));
    }
    registry.refuses(40409, "GET /mode/a");
    registry.refuses(40401, "DELETE /mode/a");
    assert_eq!(registry.get("/mode/a?defaultToGlobal=true"), json!({"mode": "READONLY"}));
    registry.register(":.prod:a", &schema(1));
    registry.set_mode("/a", "READWRITE");
    registry.register("a", &schema(2));
    registry.set_mode("", "READONLY_OVERRIDE");
    registry.fails(42205, "POST /subjects/a/versions", &schema(3));
    assert_eq!(registry.delete("/mode?recursive=true"), json!({"mode": "READONLY_OVERRIDE"}));
    registry.refuses(40409, "GET /mode/a");
}

#[test]
fn import_mode_needs_an_empty_scope_or_force() {
    let mut registry = Registry::default();
    registry.register("a", &schema(1));
    registry.register(":.prod:a", &schema(1));
    for scope in ["", "/a", "/:.prod:", "/:.__GLOBAL:"] {
        registry.fails(42205, &format!("PUT /mode{scope}"), &json!({"mode": "IMPORT"}));
    }
    registry.set_mode("/:.prod:?force=true", "IMPORT");
    registry.delete("/subjects/a");
    registry.set_mode("", "IMPORT");
    assert_eq!(registry.compacted().get("/subjects?deleted=true"), json!([":.prod:a"]));
}

#[test]
fn an_import_keeps_ids_versions_and_texts() {
    let mut registry = Registry::default();
    registry.ok("PUT /config", &json!({"normalize": true, "defaultMetadata": {"properties": {"a": "b"}}}));
    registry.set_mode("", "IMPORT");
    let body = |text: &str, id, version| json!({"schema": text, "id": id, "version": version});
    let (route, spaced) = ("POST /subjects/a/versions", r#"{ "type": "int" }"#);
    assert_eq!(registry.register("a", &body(spaced, 70, 7)), (70, 7));
    assert_eq!(registry.register("a", &body("\"string\"", 30, 3)), (30, 3));
    assert_eq!(registry.register("a", &body("\"string\"", 31, 0)), (31, 8));
    assert_eq!(registry.register("b", &body("\"int\"", 70, 1)), (70, 1));
    let stored = registry.get("/subjects/b/versions/1");
    assert_eq!((&stored["schema"], &stored["metadata"]), (&json!(spaced), &Value::Null));
    assert!(
        registry.ok(route, &body("nonsense", 5, 5))["warnings"][0]
            .as_str()
            .unwrap()
            .contains("cannot be parsed")
    );

    let end_offset = registry.end_offset;
    assert_eq!(registry.register("a", &body("nonsense", 5, 5)), (5, 5));
    assert_eq!(registry.register("a", &json!({"schema": "\"int\""})), (70, 7));
    assert!(registry.fails(42205, route, &schema(1)).contains("send the schema's id"));
    assert!(registry.fails(42205, route, &body("\"long\"", 70, 9)).contains("belongs to another schema"));
    assert!(registry.fails(42205, route, &body("\"long\"", 71, 7)).contains("has another schema"));
    registry.fails(42207, route, &body(spaced, 71, 7));
    assert_eq!(registry.end_offset, end_offset);

    registry.delete("/subjects/a/versions/7");
    assert_eq!(registry.register("a", &body(spaced, 70, 7)), (70, 7));
    registry.delete("/mode");
    assert_eq!(registry.register("c", &schema(1)), (71, 1));
}

#[test]
fn ids_and_versions_do_not_overflow() {
    let mut registry = Registry::default();
    registry.set_mode("/a", "IMPORT");
    registry.register("a", &with(schema(1), &json!({"id": i32::MAX, "version": i32::MAX})));
    registry.delete("/mode/a");
    registry.fails(42202, "POST /subjects/a/versions", &schema(2));
    registry.fails(42205, "POST /subjects/b/versions", &schema(2));
}

#[test]
fn null_removes_a_member_of_a_config_and_the_response_has_the_others() {
    let mut registry = Registry::default();
    registry.ok("PUT /config/a", &json!({"compatibility": "FULL", "normalize": true, "alias": "b"}));
    let response = registry.ok("PUT /config/a", &json!({"alias": null}));
    assert_eq!(response, json!({"compatibility": "FULL", "normalize": true}));
    assert_eq!(
        registry.compacted().get("/config/a"),
        json!({"compatibilityLevel": "FULL", "normalize": true})
    );
}

#[test]
fn a_null_mode_deletes_the_mode() {
    let mut registry = Registry::default();
    let null = json!({"mode": null});
    registry.set_mode("/a", "READONLY");
    for _ in 0..2 {
        assert_eq!(registry.ok("PUT /mode/a", &null), null);
    }
    registry.compacted().refuses(40409, "GET /mode/a");
}
