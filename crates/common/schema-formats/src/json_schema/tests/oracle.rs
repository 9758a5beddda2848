//! Compares payload validation with `jsonschema`'s own walk, on small random schemas.

use rand::prelude::*;

use super::*;

const SCHEMAS_PER_DRAFT: usize = 200;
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

#[test]
fn validation_agrees_with_the_library() {
    let mut rng = StdRng::seed_from_u64(1);
    let mut counts = [0; 2];
    for draft in ["http://json-schema.org/draft-07/schema#", DRAFT_2019, DRAFT_2020].repeat(SCHEMAS_PER_DRAFT)
    {
        let mut schema = random_keywords(&mut rng, 3, draft);
        schema["$schema"] = json!(draft);
        let (ours, theirs) = (parse(&schema), jsonschema::options().offline().build(&schema).unwrap());
        for payload in (0..20).map(|_| random_value(&mut rng, 2)) {
            let expected = theirs.is_valid(&payload);
            assert_eq!(accepts(&ours, &payload), expected, "{payload} with {schema}");
            counts[usize::from(expected)] += 1;
        }
    }
    assert!(counts.iter().all(|&count| count > SCHEMAS_PER_DRAFT * 5), "{counts:?}");
}
