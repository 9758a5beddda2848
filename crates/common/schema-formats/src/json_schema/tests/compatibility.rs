use super::*;

const NONE: [&str; 0] = [];

#[test]
fn property_added_to_an_open_model_names_both_ways_out() {
    let order = |properties| json!({"properties": {"order": {"oneOf": [{"type": "null"}, {"properties": properties}]}}});
    let (reader, writer) = (parse(&order(json!({"note": {"type": "string"}}))), parse(&order(json!({}))));
    let message = reader.can_read(&writer, Policy::Strict).errors.last().unwrap().to_string();
    assert!(message.starts_with("#/properties/order/oneOf/1/properties/note: "), "{message}");
    assert!(message.contains("LENIENT") && message.contains("`additionalProperties: false`"), "{message}");
    assert!(reader.can_read(&writer, Policy::Lenient).is_compatible());
}

#[test]
fn every_difference_is_reported() {
    let schema = |a, b| json!({"properties": {"a": {"maxLength": a}, "b": {"type": b}}});
    assert_eq!(
        differences(&schema(1, "null"), &schema(2, "string")),
        ["MAX_LENGTH_DECREASED", "TYPE_CHANGED"]
    );
}

#[test]
fn numbers_are_compared_exactly() {
    for (keyword, reader, writer, is_compatible) in [
        ("maximum", json!(9_007_199_254_740_992_u64), json!(9_007_199_254_740_993_u64), false),
        ("maximum", json!(100), json!(1e2), true),
        ("minimum", json!(-2), json!(-1.5), true),
        ("minimum", json!(0), json!(-0.001), false),
        ("multipleOf", json!(0.1), json!(0.3), true),
        ("multipleOf", json!(0.25), json!(1e300), true),
        ("multipleOf", json!(0.2), json!(0.3), false),
        ("multipleOf", json!(1), json!(0.5), false),
        ("const", json!({"a": 1}), json!({"a": 1.0}), true),
        ("const", json!(1), json!("1"), false),
        ("pattern", json!("a"), json!("b"), false),
    ] {
        let found = differences(&json!({keyword: reader}), &json!({keyword: writer}));
        assert_eq!(found.is_empty(), is_compatible, "{keyword} {reader} {writer}");
    }
}

#[test]
fn draft_4_exclusive_bounds_are_understood() {
    let schema = |is_exclusive| json!({"$schema": DRAFT_4, "minimum": 1, "exclusiveMinimum": is_exclusive});
    assert_eq!(differences(&schema(false), &schema(true)), NONE);
    assert_eq!(differences(&schema(true), &schema(false)), ["EXCLUSIVE_MINIMUM_ADDED"]);
    assert!(accepts(&parse(&schema(false)), &json!(1)) && !accepts(&parse(&schema(true)), &json!(1)));
}

#[test]
fn branches_are_reassigned_to_find_a_partner_for_each() {
    let writer = json!({"oneOf": [{"type": "integer"}, {"type": "number"}]});
    assert_eq!(differences(&json!({"oneOf": [{"type": "number"}, {"type": "integer"}]}), &writer), NONE);
    let found = differences(&json!({"oneOf": [{"type": "number"}, {"type": "null"}]}), &writer);
    assert_eq!(found, ["SUM_TYPE_NARROWED"]);
}

#[test]
fn recursive_schemas_are_compared() {
    let list = |value| json!({"properties": {"next": {"oneOf": [{"type": "null"}, {"$ref": "#"}]}, "value": {"type": value}}});
    assert_eq!(differences(&list("number"), &list("integer")), NONE);
    assert!(differences(&list("integer"), &list("number")).contains(&"TYPE_CHANGED"));
}

/// While `a` is probed, `b` passes on the assumption that `a` does. That result must not outlive the failure of `a`.
#[test]
fn failed_probe_withdraws_its_assumptions() {
    let to = |name: &str| json!({"$ref": format!("#/definitions/{name}")});
    let schema = |value, first: Value| {
        json!({"items": [first, {"anyOf": [to("b"), {"type": "null"}]}], "definitions": {
            "a": {"properties": {"b": {"anyOf": [to("b"), {"type": "null"}]}, "value": {"type": value}}},
            "b": {"properties": {"a": to("a")}},
        }})
    };
    let reader = parse(&schema("integer", json!({"anyOf": [to("a"), {"type": "object"}]})));
    let errors = reader.can_read(&parse(&schema("string", to("a"))), Policy::Strict).errors;
    assert_eq!((errors[0].kind, errors[0].path.as_str()), ("SUM_TYPE_NARROWED", "#/definitions/b"));
}

#[test]
fn each_side_uses_its_own_dependencies() {
    let with = |name| {
        parse_with(&json!({"items": {"$ref": "a.json"}}), &[("a.json", json!({"type": name}))]).unwrap()
    };
    assert!(with("number").can_read(&with("integer"), Policy::Strict).is_compatible());
    assert_eq!(with("integer").can_read(&with("number"), Policy::Strict).errors[0].path, "a.json#");
}

#[test]
fn ignored_constraints_give_warnings() {
    let reader = json!({"$schema": DRAFT_2020, "type": ["array", "object"], "required": ["a"], "contains": {},
        "propertyNames": {}, "unevaluatedProperties": false, "unevaluatedItems": false});
    let comparison = parse(&reader).can_read(&parse(&json!({"type": ["array", "object"]})), Policy::Strict);
    assert_eq!((comparison.errors.len(), comparison.warnings.len()), (0, 5));
    assert_eq!(parse(&reader).can_read(&parse(&reader), Policy::Strict), Comparison::default());
}
