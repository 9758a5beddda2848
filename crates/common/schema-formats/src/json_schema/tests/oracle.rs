//! Validates random payloads with small random schemas.

use rand::prelude::*;

use super::*;

const SCHEMAS_PER_DRAFT: usize = 200;
/// The verdicts of version 0.66 of the `jsonschema` crate: one hexadecimal number for each case, with a bit for each payload.
const RECORDED: &str = include_str!("../../../tests/data/json-schema-verdicts.txt");
const NAMES: [&str; 3] = ["a", "b", "ab"];

fn random_value(rng: &mut StdRng, depth: u32) -> Value {
    let count = rng.random_range(0..4);
    match rng.random_range(0..if depth == 0 { 1 } else { 3 }) {
        0 => json!([null, true, 0, 1, 1.0, 2.5, "", "a", "ab"])[rng.random_range(0..9_usize)].clone(),
        1 => (0..count).map(|_| random_value(rng, depth - 1)).collect(),
        _ => (0..count).map(|_| (NAMES[rng.random_range(0..3)], random_value(rng, depth - 1))).collect(),
    }
}

fn random_schema(rng: &mut StdRng, depth: u32, draft: &str) -> Value {
    if rng.random_ratio(1, 8) {
        return json!(rng.random_bool(0.5));
    }
    let count = rng.random_range(1..4);
    (0..count).flat_map(|_| random_keywords(rng, depth, draft).as_object().unwrap().clone()).collect()
}

fn random_keywords(rng: &mut StdRng, depth: u32, draft: &str) -> Value {
    let (name, count) = (NAMES[rng.random_range(0..3)], rng.random_range(0..3));
    let types = ["null", "boolean", "integer", "number", "string", "array", "object"];
    if depth == 0 || rng.random_ratio(1, 4) {
        let choices = [
            json!({"type": types.choose(rng)}),
            json!({"enum": [random_value(rng, 1), name]}),
            json!({"minimum": count, "maxLength": count}),
            json!({"maxItems": count, "minProperties": count}),
            json!({"pattern": name, "multipleOf": 2}),
            json!({"required": [name], "uniqueItems": true}),
            json!({"dependencies": {name: ["b"]}}),
            json!({"properties": {name: true}}),
        ];
        return choices.choose(rng).unwrap().clone();
    }
    let [a, b, c] = [(); 3].map(|()| random_schema(rng, depth - 1, draft));
    match rng.random_range(0..15) {
        0 => json!({"allOf": [a, b]}),
        1 => json!({"anyOf": [a, b]}),
        2 => json!({"oneOf": [a, b]}),
        3 => json!({"not": a}),
        4 => json!({"if": a, "then": b, "else": c}),
        5 => json!({"properties": {name: a}, "items": b}),
        6 => json!({"patternProperties": {"a": a, "b$": b}}),
        7 => json!({"additionalProperties": a}),
        8 => json!({"propertyNames": a}),
        9 => json!({"dependentSchemas": {name: a}, "dependentRequired": {"a": [name]}}),
        10 => json!({"contains": a, "minContains": count, "maxContains": 2}),
        11 if draft == DRAFT_2020 => json!({"prefixItems": [a, b]}),
        11 => json!({"items": [a], "additionalItems": b}),
        12 => json!({"properties": {name: {"$ref": "#", "type": "object"}}}),
        _ => json!({"unevaluatedProperties": a, "unevaluatedItems": b}),
    }
}

/// Returns schemas, each with 20 payloads.
fn cases() -> impl Iterator<Item = (Value, Vec<Value>)> {
    let mut rng = StdRng::seed_from_u64(1);
    let drafts =
        ["http://json-schema.org/draft-07/schema#", DRAFT_2019, DRAFT_2020].repeat(SCHEMAS_PER_DRAFT);
    drafts.into_iter().map(move |draft| {
        let mut schema = random_keywords(&mut rng, 3, draft);
        schema["$schema"] = json!(draft);
        (schema, (0..20).map(|_| random_value(&mut rng, 2)).collect())
    })
}

#[test]
fn validation_agrees_with_the_recorded_verdicts() {
    let mut counts = [0; 2];
    for ((schema, payloads), bits) in cases().zip(RECORDED.split_whitespace()) {
        let (parsed, bits) = (parse(&schema), u32::from_str_radix(bits, 16).unwrap());
        for (index, payload) in payloads.iter().enumerate() {
            let expected = bits >> index & 1 == 1;
            assert_eq!(accepts(&parsed, payload), expected, "{payload} with {schema}");
            counts[usize::from(expected)] += 1;
        }
    }
    assert!(counts.iter().all(|&count| count > SCHEMAS_PER_DRAFT * 5), "{counts:?}");
}

#[test]
fn valid_payload_is_accepted_if_the_patterns_are_unsupported() {
    let mut refused = 0;
    for (schema, payloads) in cases() {
        // An empty lookahead changes nothing, but is not supported.
        let text = schema.to_string().replace(r#""pattern":""#, r#""pattern":"(?=)"#);
        let text = text.replace(r#""patternProperties":{""#, r#""patternProperties":{"(?=)"#);
        let (exact, unchecked) = (parse(&schema), parse(&serde_json::from_str(&text).unwrap()));
        for payload in payloads.iter().filter(|payload| !accepts(&unchecked, payload)) {
            assert!(!accepts(&exact, payload), "{payload} with {text}");
            refused += usize::from(text.contains("(?=)"));
        }
    }
    assert!(refused > SCHEMAS_PER_DRAFT, "the other keywords still apply: {refused}");
}
