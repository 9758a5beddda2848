use super::*;

#[test]
fn stored_text_prints_numbers_like_big_decimal() {
    let text = r#"{ "title": "T", "enum": [1.50, 1e2, 1.5E10, 0.000001, 0.0000001, -0, -0.0, 12e-1, 100] }"#;
    let schema = Schema::parse(text, &[], Strictness::New).unwrap();
    let numbers = "[1.50,1E+2,1.5E+10,0.000001,1E-7,0,0.0,1.2,100]";
    assert_eq!(schema.stored_text(), format!(r#"{{"title":"T","enum":{numbers}}}"#));
    assert_eq!(schema.normalized_text(), format!(r#"{{"enum":{numbers},"title":"T"}}"#));
    assert_eq!(schema.record_name().as_deref(), Some("T"));
}

#[test]
fn identity_ignores_member_order_and_the_spelling_of_numbers() {
    let identity = |text| Schema::parse(text, &[], Strictness::New).unwrap().identity();
    let original = identity(r#"{"minimum":1.50,"maximum":100}"#);
    assert_eq!(identity(r#"{"maximum":1e2,"minimum":15e-1}"#), original);
    assert_ne!(identity(r#"{"maximum":10,"minimum":1.5}"#), original);
}

#[test]
fn invalid_keywords_are_refused_only_in_new_schemas() {
    for (schema, message) in [
        (
            json!({"properties": {"a/b": {"type": "int"}}}),
            r#"#/properties/a~1b: type is "int", but must be null,"#,
        ),
        (json!({"properties": {"a": "string"}}), r#"#/properties/a: the schema is "string""#),
        (json!({"required": true}), "required is true, but must be an array of property names"),
        (json!({"maxLength": -1}), "an integer of at least 0"),
        (json!({"minItems": 1.5}), "an integer of at least 0"),
        (json!({"multipleOf": 0}), "a number above 0"),
        (json!({"exclusiveMinimum": true}), "must be a number"),
        (json!({"$schema": DRAFT_4, "exclusiveMinimum": 1}), "true or false in draft 4"),
        (json!({"$schema": DRAFT_2020, "items": [{}]}), "use prefixItems"),
        (json!({"oneOf": []}), "at least one schema"),
        (json!({"pattern": "(a"}), "a group is not closed"),
        (json!({"patternProperties": {"*": {}}}), "nothing to repeat"),
        (json!({"definitions": {"unused": {"enum": 1}}}), "#/definitions/unused: enum is 1"),
        (json!({"anyOf": [{"not": {"$ref": "#"}}]}), "validation would never end"),
    ] {
        let error = parse_with(&schema, &[]).unwrap_err().0;
        assert!(error.contains(message), "{error}");
        Schema::parse(&schema.to_string(), &[], Strictness::Stored).unwrap();
    }
    for text in ["\"string\"", "{", ""] {
        assert!(Schema::parse(text, &[], Strictness::Stored).is_err());
    }
}

#[test]
fn unresolved_references_are_errors() {
    for (reference, message) in [
        ("https://example.invalid/a.json", "never fetched"),
        ("file:///missing/a.json", "never fetched"),
        ("a.json", "list it under `references`"),
        ("#/definitions/a", "nothing at this path"),
        ("#a", "no subschema has this anchor"),
    ] {
        let text = json!({"items": {"$ref": reference}}).to_string();
        let error = Schema::parse(&text, &[], Strictness::Stored).unwrap_err().0;
        assert!(error.starts_with(&format!("#/items: failed to resolve $ref \"{reference}\"")), "{error}");
        assert!(error.contains(message), "{error}");
    }
}

#[test]
fn references_resolve_to_pointers_anchors_and_bundled_ids() {
    for schema in [
        json!({"$ref": "#/components/a~1b%20c~0/0", "components": {"a/b c~": [{"type": "string"}]}}),
        json!({"$ref": "#a", "definitions": {"x": {"$id": "#a", "type": "string"}}}),
        json!({"$schema": DRAFT_4, "$ref": "#a", "definitions": {"x": {"id": "#a", "type": "string"}}}),
        json!({"$schema": DRAFT_2019, "$ref": "#a", "$defs": {"x": {"$anchor": "a", "type": "string"}}}),
        json!({"allOf": [{"$id": "ignored", "$ref": "#/definitions/x"}], "definitions": {"x": {"type": "string"}}}),
        json!({"$id": "urn:a:b", "$ref": "urn:a:b#/$defs/x", "$defs": {"x": {"type": "string"}}}),
        json!({"$schema": DRAFT_2020, "$id": "https://example.invalid/a/main", "$ref": "../b/x", "$defs": {
            "y": {"type": "integer"},
            "x": {"$id": "/b/x", "$ref": "#/$defs/y", "$defs": {"y": {"type": "string"}}},
        }}),
    ] {
        let parsed = parse(&schema);
        assert!(accepts(&parsed, &json!("a")) && !accepts(&parsed, &json!(1)), "{schema}");
    }
}

#[test]
fn references_resolve_to_dependencies() {
    let id = "https://example.invalid/a/main.json";
    for (reference, name) in [
        ("types.json#/definitions/x", "types.json"),
        ("./types.json#/definitions/x", "types.json"),
        ("types.json#/definitions/x", "types.json#/definitions/x"),
        ("types.json#/definitions/x", "https://example.invalid/a/types.json"),
        ("https://example.invalid/a/types.json#/definitions/x", "types.json"),
        ("my types#/definitions/x", "my types"),
        ("https://other.invalid/types#/definitions/x", "any-name"),
    ] {
        let types =
            json!({"$id": "https://other.invalid/types", "definitions": {"x": {"$ref": "text.json"}}});
        let dependencies = [("text.json", json!({"type": "string"})), (name, types)];
        let schema = parse_with(&json!({"$id": id, "items": {"$ref": reference}}), &dependencies).unwrap();
        assert!(accepts(&schema, &json!(["a"])));
        assert_eq!(refusal(&schema, &json!([1])), "/0: expected string, found a number (schema: text.json#)");
    }
}
