//! Hostile schemas and payloads. Without its limit, each test would overflow the stack or run for hours.

use super::*;

fn nested(depth: usize, wrap: impl Fn(Value) -> Value, innermost: Value) -> Value {
    (0..depth).fold(innermost, |inner, _| wrap(inner))
}

fn self_comparison(schema: &Schema) -> Vec<&'static str> {
    schema.can_read(schema, Policy::Strict).errors.iter().map(|error| error.kind).collect()
}

#[test]
fn long_reference_chains_do_not_overflow_the_stack() {
    let links: [fn(Value) -> Value; 3] = [
        |next| next,
        |next| json!({"anyOf": [next, false], "unevaluatedProperties": false}),
        |next| json!({"dependentSchemas": {"a": next}, "unevaluatedProperties": false}),
    ];
    for (link, expected) in links.into_iter().zip([&[][..], &["SCHEMA_TOO_COMPLEX"], &[]]) {
        let schema = parse(&chain(1000, link, json!({"type": "object"})));
        assert!(refusal(&schema, &json!({"a": 1})).contains("nested too deeply"));
        assert_eq!(self_comparison(&schema), expected);
    }
}

#[test]
fn stored_reference_cycle_is_refused_when_used() {
    let schema = Schema::parse(r##"{"$ref":"#"}"##, &[], Strictness::Stored).unwrap();
    assert!(refusal(&schema, &json!(1)).contains("nested too deeply"));
    assert_eq!(self_comparison(&schema), ["SCHEMA_TOO_COMPLEX"]);
}

#[test]
fn exponential_expansion_is_cached_or_refused() {
    let mut doubling = chain(60, |next| json!({"allOf": [next, next]}), json!({"type": "object"}));
    assert!(accepts(&parse(&doubling), &json!({})));
    assert!(self_comparison(&parse(&doubling)).is_empty());
    // Results are not cached while evaluated properties are collected.
    doubling["unevaluatedProperties"] = json!(false);
    assert!(refusal(&parse(&doubling), &json!({})).contains("too much work"));
}

#[test]
fn recursive_union_validates_a_deep_payload() {
    let branch = |operator| json!({"properties": {"left": {"$ref": "#"}, "operator": {"const": operator}}});
    let schema = parse(&json!({"oneOf": [branch("+"), branch("-"), branch("*")]}));
    let expression =
        |last| nested(90, |left| json!({"left": left, "operator": "*"}), json!({"operator": last}));
    assert!(accepts(&schema, &expression("+")));
    assert!(refusal(&schema, &expression("/")).contains("matches none of the alternatives"));
}

#[test]
fn deeply_nested_input_is_handled() {
    let text = "{\"not\":".repeat(255) + "{}" + &"}".repeat(255);
    let schema = Schema::parse(&text, &[], Strictness::New).unwrap();
    assert_eq!(schema.identity(), text);
    assert!(refusal(&schema, &json!(1)).contains("`not`"));
    assert!(schema.validate("[".repeat(100_000).as_bytes()).is_err());
    // A deep constant is compared at the walk's greatest depth.
    let constant = nested(120, |inner| json!([inner]), json!(1));
    let link = |next| json!({"anyOf": [next, false]});
    assert!(accepts(&parse(&chain(149, link, json!({"const": constant}))), &constant));
}

#[test]
fn patterns_are_bounded() {
    let text = json!("a".repeat(20_000) + "!");
    let error = |pattern: &str| refusal(&parse(&json!({"pattern": pattern})), &text);
    assert!(error("^(a+)+$").contains("does not match"));
    assert!(error("[ab]*a[ab]{5000}c").contains("too much work"));
    let skipped = |schema: Value| parse(&schema).patterns().survey().0.concat();
    assert!(skipped(json!({"pattern": "((a{1000}){1000}){1000}"})).contains("too large"));
    assert!(
        skipped(json!({"pattern": "(".repeat(200) + &")".repeat(200)})).contains("too many nested groups")
    );
    assert!(error(&("(b|a".repeat(32) + &")*".repeat(32) + "c")).contains("does not match"));
    let many: Vec<_> = (0..3000).map(|index| json!({"pattern": format!("^{index}")})).collect();
    assert!(skipped(json!({"anyOf": many})).contains("too large together"));
}

#[test]
fn unique_items_takes_linear_time() {
    // A hash that ignores nesting is equal for all of these arrays.
    let item =
        |bits: u32| (0..14).map(|bit| if bits >> bit & 1 == 1 { json!([[]]) } else { json!([]) }).collect();
    let mut items: Vec<Value> = (0..1 << 14).map(item).collect();
    let schema = parse(&json!({"uniqueItems": true}));
    items.push(item(7));
    assert!(refusal(&schema, &Value::Array(items)).contains("items 7 and 16384 are equal"));
}

#[test]
fn huge_numbers_are_bounded() {
    let schema = parse(&json!({"multipleOf": 1e-300}));
    assert_eq!(schema.validate(b"1e308"), Ok(()));
    assert!(schema.validate(b"1e999999999").unwrap_err().0.contains("out of range"));
    let schema = Schema::parse(r#"{"multipleOf":1e999999999}"#, &[], Strictness::New).unwrap();
    assert!(refusal(&schema, &json!(1)).contains("not a multiple"));
    assert!(schema.can_read(&schema, Policy::Strict).is_compatible());
}

#[test]
fn payload_with_too_many_values_is_refused_before_parsing() {
    let payload = format!("[{}0]", r#"{"":0},"#.repeat(200_000));
    assert!(parse(&json!({})).validate(payload.as_bytes()).unwrap_err().0.contains("too many JSON values"));
    assert!(decode(payload.as_bytes()).is_err());
    assert!(accepts(&parse(&json!({})), &json!("\"{".repeat(300_000))));
}

#[test]
fn large_unions_are_compared_within_the_limit() {
    let union = |values: std::ops::Range<u32>| json!({"oneOf": values.map(|it| json!({"const": it})).collect::<Vec<_>>()});
    assert!(differences(&union(0..3001), &union(1..3001)).is_empty());
    assert_eq!(differences(&union(0..1000), &union(1000..2000)), ["SCHEMA_TOO_COMPLEX"]);
}
