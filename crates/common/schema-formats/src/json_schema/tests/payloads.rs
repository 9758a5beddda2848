use super::*;

#[test]
fn errors_name_the_path_but_not_the_value() {
    let item = json!({"required": ["id"], "additionalProperties": false, "properties": {
        "id": {"oneOf": [{"type": "null"}, {"type": "string", "maxLength": 3}]},
        "day": {"format": "date"},
    }});
    let schema = parse(&json!({"type": "array", "items": item}));
    for (payload, message) in [
        (json!("secret"), "/: expected array, found a string (schema: #)"),
        (json!([{"id": null}, {}]), r#"/1: the required property "id" is missing"#),
        (json!([{"id": "secret"}]), "/0/id: the value is longer than 3 characters"),
        (json!([{"id": 1}]), "/0/id: the value matches none of the alternatives"),
        (json!([{"id": null, "day": "secret"}]), r#"/0/day: the value is not a "date""#),
        (
            json!([{"id": null, "x": 1}]),
            "/0/x: the schema allows no value here (schema: #/items/additionalProp",
        ),
    ] {
        let error = refusal(&schema, &payload);
        assert!(error.starts_with(message) && !error.contains("secret"), "{error}");
    }
    assert!(refusal(&schema, &json!([{"id": null, "x".repeat(10_000): 1}])).len() < 300);
    assert!(schema.validate(b"plain text").unwrap_err().0.starts_with("not valid JSON"));
}

#[test]
fn decoding_keeps_order_and_digits() {
    assert_eq!(
        decode(b"{\n \"b\": 1.50,\n \"a\": [1e2, \"x\\ny\"]\n}").unwrap(),
        r#"{"b":1.50,"a":[1e2,"x\ny"]}"#
    );
    assert!(decode(b"\"\xff\"").is_err() && decode(b"{").is_err());
}

#[test]
fn format_is_an_annotation_since_draft_2019() {
    assert!(accepts(&parse(&json!({"$schema": DRAFT_2019, "format": "date"})), &json!("x")));
    assert!(accepts(&parse(&json!({"format": "unknown"})), &json!("x")));
}

#[test]
fn common_patterns_are_matched() {
    for (pattern, good, bad) in [
        (r"^(?=.*\d)(?!.*(x|y)).{3,}$", "ab1", "ax1"),
        (r"^(?!\s*$).+", " a", "  "),
        (r"^(?<year>\d{4})-[\w\-\]]+?$", "2026-a]", "٢٠٢٦-a"),
        (r"(?i)^\p{L}{1,20}$", "Émile", "R2"),
        (r"^[A-Z].{0,2000}$", &"A".repeat(2000), "a"),
    ] {
        let schema = parse(&json!({"pattern": pattern}));
        assert_eq!(schema.validate(json!(good).to_string().as_bytes()), Ok(()));
        assert!(refusal(&schema, &json!(bad)).contains("does not match the pattern"), "{pattern}");
    }
}

#[test]
fn unsupported_pattern_refuses_the_strings_that_reach_it() {
    for pattern in [r"(a)\1", "a(?=b)", "(?<!a)b", "^(?=a)b|c", "^(?=a)*b", "(?x)a", "a++"] {
        let schema = parse(&json!({"not": {"type": "string", "pattern": pattern}}));
        assert!(refusal(&schema, &json!("z")).contains("is not supported: it has"), "{pattern}");
        assert!(accepts(&schema, &json!(1)));
    }
}

#[test]
fn dynamic_references_use_the_outermost_anchor() {
    for (draft, anchor, value, keyword, target) in [
        (DRAFT_2020, "$dynamicAnchor", json!("node"), "$dynamicRef", "#node"),
        (DRAFT_2019, "$recursiveAnchor", json!(true), "$recursiveRef", "#"),
    ] {
        let tree = json!({anchor: value, "properties": {"child": {keyword: target}}});
        let closed = json!({"$schema": draft, anchor: value, "$ref": "tree", "unevaluatedProperties": false});
        let schema = parse_with(&closed, &[("tree", tree)]).unwrap();
        assert!(accepts(&schema, &json!({"child": {"child": {}}})));
        assert!(refusal(&schema, &json!({"child": {"other": 1}})).starts_with("/child/other: "));
    }
}
