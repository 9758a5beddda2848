//! Ids, versions, look-ups, metadata and rule sets.

use md5::{Digest as _, Md5};
use schema_formats::framing::SchemaId;

use super::*;

const VERDICTS: &str = include_str!("../../../../common/schema-formats/tests/data/verdicts.json");

#[test]
fn stored_texts_and_guids_equal_confluents() {
    let verdicts: Value = serde_json::from_str(VERDICTS).unwrap();
    let mut count = 0;
    for format in ["AVRO", "PROTOBUF", "JSON"] {
        for case in verdicts[format]["schemas"].as_array().unwrap() {
            let mut registry = Registry::default();
            let body = json!({"schemaType": format, "schema": case["sent"]});
            let response = registry.ok("POST /subjects/a/versions", &body);
            assert_eq!((&response["schema"], &response["guid"]), (&case["stored"], &case["guid"]));
            let by_guid = registry.get(&format!("/schemas/guids/{}", case["guid"].as_str().unwrap()));
            assert_eq!((&by_guid["schema"], &by_guid["schemaType"]), (&case["stored"], &json!(format)));
            assert_eq!(
                registry.ok("POST /subjects/b/versions?normalize=true", &body)["schema"],
                case["normalized"]
            );
            count += 1;
        }
    }
    assert_eq!(count, 191);
}

#[test]
fn guid_covers_references_metadata_and_rules() {
    let mut registry = Registry::default();
    registry.register("s", &referrer("A", &[]));
    let rule = json!({
        "name": "n", "doc": "d", "kind": "CONDITION", "mode": "WRITE", "type": "CEL", "tags": ["u", "t"],
        "params": {"p": "q"}, "expr": "e", "onSuccess": "NONE", "onFailure": "ERROR", "disabled": true,
    });
    let extras = json!({
        "metadata": {"tags": {"path": ["y", "x"]}, "properties": {"k2": "v2", "k1": "v1"}, "sensitive": ["k1"]},
        "ruleSet": {"domainRules": [rule], "migrationRules": [{"name": "m", "mode": "UPGRADE", "type": "J"}], "enableAt": "ALL"},
    });
    let body = with(referrer("B", &[("A", "s", 1)]), &extras);
    let text = body["schema"].as_str().unwrap();
    let input = format!(
        "{text}As\0\0\0\x01\x01pathxyk1v1k2v2k1\x01mTRANSFORMUPGRADEJndCONDITIONWRITECELtupqeNONEERROR\x01ALL"
    );
    let guid = SchemaId::Guid(u128::from_be_bytes(Md5::digest(input).into())).to_string();
    assert_eq!(registry.ok("POST /subjects/b/versions", &body)["guid"], guid);
    let stored = registry.compacted().get(&format!("/schemas/guids/{guid}"));
    assert_eq!(stored["ruleSet"]["domainRules"][0], with(rule, &json!({"tags": ["t", "u"]})));
    assert_eq!(stored["references"], body["references"]);
}

#[test]
fn a_schema_has_one_id_in_all_subjects_and_is_written_once() {
    let mut registry = Registry::default();
    assert_eq!(registry.register("a", &schema(1)), (1, 1));
    assert_eq!(registry.register("a", &schema(2)), (2, 2));
    assert_eq!(registry.register("b", &schema(2)), (2, 1));
    let end_offset = registry.end_offset;
    assert_eq!(registry.register("a", &schema(1)), (1, 1));
    assert_eq!(registry.end_offset, end_offset);
    registry.fails(40403, "POST /subjects/b", &schema(1));
    registry.fails(40401, "POST /subjects/c", &schema(1));
    registry.fails(42201, "POST /subjects/b", &json!({"schema": "nonsense"}));
    // The type is part of the schema, although not of the GUID.
    let text = r#"{"type":"array","items":{"type":"string","x":1}}"#;
    assert_eq!(registry.register("avro", &json!({"schema": text})).0, 3);
    assert_eq!(registry.register("json", &json!({"schema": text, "schemaType": "JSON"})).0, 4);
}

#[test]
fn differently_printed_schemas_are_found() {
    let mut registry = Registry::default();
    let field = |kind| json!({"schema": record_text("R", &format!(r#"{{"name":"f","type":{kind}}}"#))});
    registry.register("avro", &field(r#""string""#));
    assert_eq!(registry.register("avro", &field(r#"{"type":"string","avro.java.string":"String"}"#)), (1, 1));

    let json = |text| json!({"schemaType": "JSON", "schema": text});
    registry.register("json", &json(r#"{"type":"string","maxLength":5}"#));
    let found =
        registry.ok("POST /subjects/json?normalize=true", &json(r#"{"maxLength":5, "type":"string"}"#));
    assert_eq!(found["schema"], r#"{"type":"string","maxLength":5}"#);
    registry.fails(40403, "POST /subjects/json", &json(r#"{"maxLength":6,"type":"string"}"#));

    let proto = |text: &Value| json!({"schemaType": "PROTOBUF", "schema": text});
    let text = json!("syntax = \"proto3\"; package p; message M { map<string, M> m = 1; }");
    let (id, _) = registry.register("proto", &proto(&text));
    let descriptor = registry.get("/subjects/proto/versions/latest?format=serialized")["schema"].clone();
    assert!(!descriptor.as_str().unwrap().contains(' '));
    assert_eq!(registry.get(&format!("/schemas/ids/{id}?format=serialized"))["schema"], descriptor);
    assert_eq!(registry.ok("POST /subjects/proto", &proto(&descriptor))["id"], id);
    registry.set_mode("/imported", "IMPORT");
    let imported =
        registry.ok("POST /subjects/imported/versions", &with(proto(&descriptor), &json!({"id": 9})));
    assert!(imported["schema"].as_str().unwrap().contains("message M"));
}

#[test]
fn a_protobuf_file_matches_only_a_version_with_the_same_message_paths() {
    let file = |map: &str| {
        let text = format!(
            r#"syntax = "proto3"; message Order {{ {map} message Paid {{}} message Refunded {{}} }}"#
        );
        json!({"schemaType": "PROTOBUF", "schema": text})
    };
    let implied = file("map<bool, bool> a = 1;");
    let declared = file(
        "repeated AEntry a = 1; message AEntry { option map_entry = true; bool key = 1; bool value = 2; }",
    );
    let mut registry = Registry::default();
    assert_eq!(registry.register("a", &implied), (1, 1));
    registry.fails(40403, "POST /subjects/a", &declared);
    assert_eq!(registry.register("a", &declared), (2, 2));
    assert_eq!(registry.register("a", &implied), (1, 1));
    // A client that normalizes does not count the entry.
    let stored = json!({"schemaType": "PROTOBUF", "schema": registry.get("/schemas/ids/2")["schema"]});
    for body in [declared, stored] {
        assert_eq!(registry.ok("POST /subjects/a?normalize=true", &body)["id"], 1);
    }
}

#[test]
fn a_pattern_that_cannot_be_checked_gets_a_warning() {
    let mut registry = Registry::default();
    registry.ok("PUT /config", &json!({"compatibility": "NONE"}));
    let body = json!({"schemaType": "JSON", "schema": r#"{"pattern":"(?<!a)b"}"#});
    let checked = registry.ok("POST /compatibility/subjects/a/versions", &body);
    let warnings = registry.ok("POST /subjects/a/versions", &body)["warnings"].clone();
    assert!(warnings[0].as_str().unwrap().starts_with(r#"Warning: the pattern "(?<!a)b" is not supported"#));
    assert_eq!(checked, json!({"is_compatible": true, "messages": warnings}));
}

#[test]
fn new_schemas_are_validated_strictly_unless_the_config_says_otherwise() {
    let mut registry = Registry::default();
    let body = json!({"schema": record_text("R", r#"{"name":"f","type":"int","default":"text"}"#)});
    registry.fails(42201, "POST /subjects/a/versions", &body);
    registry.ok("PUT /config/a", &json!({"validateNewSchemas": false}));
    registry.register("a", &body);
    registry.delete("/config/a");
    assert_eq!(registry.register("a", &body), (1, 1));
}

#[test]
fn a_version_in_the_body_must_be_the_next_and_becomes_a_property() {
    let mut registry = Registry::default();
    let numbered = |number, version| with(schema(number), &json!({"version": version}));
    let property = |registry: &mut Registry| {
        registry.get("/subjects/a/versions/latest")["metadata"]["properties"]["confluent:version"].clone()
    };
    registry.fails(42201, "POST /subjects/a/versions", &numbered(1, 2));
    for _ in 0..2 {
        assert_eq!(registry.register("a", &numbered(1, 1)), (1, 1));
    }
    assert_eq!(registry.register("a", &numbered(1, 2)), (2, 2));
    for _ in 0..2 {
        assert_eq!(registry.register("a", &numbered(2, -1)), (3, 3));
    }
    assert_eq!(property(&mut registry), "3");
    assert_eq!(registry.register("a", &schema(3)), (4, 4));
    assert_eq!(property(&mut registry), "4");
    registry.fails(42205, "POST /subjects/a/versions", &with(schema(4), &json!({"id": 5})));
}

#[test]
fn metadata_is_inherited_and_merged_with_the_config() {
    let mut registry = Registry::default();
    let properties = |properties: Value| json!({"properties": properties});
    let config = json!({
        "defaultMetadata": properties(json!({"a": "default", "b": "default"})),
        "overrideMetadata": properties(json!({"c": "override"})),
    });
    registry.ok("PUT /config", &config);
    let first = with(schema(1), &json!({"metadata": properties(json!({"b": "own", "c": "own"}))}));
    let expected = properties(json!({"a": "default", "b": "own", "c": "override"}));
    assert_eq!(registry.ok("POST /subjects/a/versions", &first)["metadata"], expected);
    assert_eq!(registry.register("a", &first), (1, 1));
    assert_eq!(registry.ok("POST /subjects/a/versions", &schema(2))["metadata"], expected);
    assert_eq!(registry.ok("POST /subjects/a", &schema(2))["version"], 2);

    let third =
        registry.ok("POST /subjects/a/versions", &json!({"metadata": properties(json!({"b": "new value"}))}));
    assert_eq!((&third["version"], &third["schema"]), (&json!(3), &schema(2)["schema"]));
    assert_eq!(registry.get("/subjects/a/metadata?key=a&value=default&key=b&value=own")["version"], 2);
    assert_eq!(registry.get("/subjects/a/metadata?key=b&value=new+value")["version"], 3);
    registry.refuses(40403, "GET /subjects/a/metadata?key=b&value=other");
}

#[test]
fn rule_sets_are_validated_kept_and_inherited() {
    let mut registry = Registry::default();
    let rule = |name, expr| json!({"name": name, "kind": "CONDITION", "mode": "WRITE", "type": "CEL", "expr": expr, "disabled": false});
    let body = |rules| with(schema(1), &json!({"ruleSet": {"domainRules": rules}}));
    for rules in [
        json!([rule("a", "1"), rule("a", "2")]),
        json!([rule("", "1")]),
        json!([{"name": "a"}]),
        json!([with(rule("a", "1"), &json!({"mode": "UPGRADE"}))]),
        json!([with(rule("a", "1"), &json!({"kind": "OTHER"}))]),
    ] {
        registry.fails(42210, "PUT /config", &json!({"defaultRuleSet": {"domainRules": rules}}));
        registry.fails(42210, "POST /subjects/a/versions", &body(rules));
    }
    registry.ok("PUT /config/a", &json!({"overrideRuleSet": {"domainRules": [rule("b", "override")]}}));
    let first = body(json!([rule("b", "own"), rule("a", "own")]));
    assert_eq!([registry.register("a", &first), registry.register("a", &first)], [(1, 1); 2]);
    let expected = json!({"domainRules": [rule("a", "own"), rule("b", "override")]});
    assert_eq!(registry.ok("POST /subjects/a/versions", &schema(2))["ruleSet"], expected);
    registry.register("b", &schema(1));
    assert_eq!(registry.get("/schemas?ruleType=CEL").as_array().unwrap().len(), 2);
}

#[test]
fn the_produce_path_sees_the_default_context_with_soft_deleted_versions() {
    let mut registry = Registry::default();
    let guid = |response: Value| {
        SchemaId::Guid(
            u128::from_str_radix(&response["guid"].as_str().unwrap().replace('-', ""), 16).unwrap(),
        )
    };
    let first = guid(registry.ok("POST /subjects/a/versions", &schema(1)));
    registry.register(":.prod:b", &schema(1));
    let foreign = guid(registry.ok("POST /subjects/:.prod:a/versions", &schema(2)));
    registry.ok("PUT /config/alias", &json!({"alias": "a"}));
    registry.delete("/subjects/a");
    let state = &registry.compacted().state;
    for id in [SchemaId::Number(1), first] {
        assert_eq!(state.schema(id).unwrap().id(), 1);
        assert!(
            state.is_version_of(id, "a") && state.is_version_of(id, "alias") && !state.is_version_of(id, "b")
        );
    }
    for id in [SchemaId::Number(2), foreign] {
        assert!(
            state.schema(id).is_none()
                && !state.is_version_of(id, "a")
                && !state.is_version_of(id, ":.prod:a")
        );
    }
    let version = state.schema(first).unwrap();
    assert!(version.cached().is_none());
    let parsed = state.parse_for_payloads(version).unwrap();
    assert!(std::sync::Arc::ptr_eq(&parsed, &version.cached().unwrap().unwrap()));
}

#[test]
fn the_version_property_selects_a_version_and_is_stored_as_the_real_number() {
    let mut registry = Registry::default();
    let metadata = |value: &str| json!({"properties": {"confluent:version": value}});
    let body = |number, value| with(schema(number), &json!({"metadata": metadata(value)}));
    registry.register("a", &schema(1));
    for (value, stored) in [("2", "2"), ("-1", "3"), ("0", "4")] {
        assert_eq!(registry.ok("POST /subjects/a/versions", &body(1, value))["metadata"], metadata(stored));
    }
    // Version 1 does not have the property.
    for (value, version) in [("1", 1), ("2", 2), ("3", 3)] {
        assert_eq!(registry.ok("POST /subjects/a", &body(1, value))["version"], version);
    }
    // A client edits the text of version 4 and keeps its metadata. Repeating that adds no version.
    for _ in 0..2 {
        assert_eq!(registry.ok("POST /subjects/a/versions", &body(2, "4"))["metadata"], metadata("5"));
    }
    // It returns to the earlier text.
    assert_eq!(registry.register("a", &body(1, "5")).1, 6);

    registry.ok(
        "PUT /config/b",
        &json!({"defaultMetadata": {"properties": {"confluent:version": "0", "k": "v"}}}),
    );
    let own = with(schema(1), &json!({"metadata": {"properties": {"own": "v"}}}));
    assert_eq!(registry.register("b", &own), registry.register("b", &own));
}

#[test]
fn a_request_to_edit_tags_is_refused_and_not_ignored() {
    let mut registry = Registry::default();
    let edit = json!({"schemaEntity": {"entityPath": "R.f1", "entityType": "sr_field"}, "tags": ["SECRET"]});
    for name in ["schemaTagsToAdd", "schemaTagsToRemove"] {
        assert_eq!(registry.register("a", &with(schema(1), &json!({name: []}))), (1, 1));
        let body = with(schema(1), &json!({name: [edit]}));
        assert!(registry.fails(42201, "POST /subjects/a/versions", &body).contains(name));
    }
}
