//! Validation of payloads.

use serde_json::json;

use super::random::mix;
use super::{on_small_stack, parse, record};

/// 2^62 - 1 in zigzag encoding.
const HUGE: [u8; 9] = [0xfe, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f];
const INTS: &str = r#"{"type":"array","items":"int"}"#;
const NULLS: &str = r#"{"type":"array","items":"null"}"#;
const MAP: &str = r#"{"type":"map","values":"null"}"#;
const ENUM: &str = r#"{"type":"enum","name":"E","symbols":["A","B"]}"#;

#[test]
fn valid_payloads_pass() {
    for (text, payload) in [
        (r#""null""#, &[][..]),
        (r#""int""#, &[0xff, 0xff, 0xff, 0xff, 0x0f]),
        (r#""long""#, &[0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1]),
        (r#""bytes""#, &[2, 0xff]),
        (r#""string""#, &[4, 0xc3, 0xa9]),
        (ENUM, &[2]),
        (NULLS, &[0xc8, 1, 0]),
        // A block of one item, and a block of two with its size.
        (INTS, &[2, 0, 3, 6, 0x80, 1, 0, 0]),
    ] {
        assert_eq!(parse(text).validate(payload), Ok(()), "{text}");
    }
}

#[test]
fn malformed_payloads_are_refused_with_the_reason() {
    for (text, payload, expected) in [
        (r#""null""#, &[0][..], "1 bytes remain"),
        (r#""boolean""#, &[2], "invalid boolean 2"),
        (r#""int""#, &[0x80, 0x80, 0x80, 0x80, 0x10], "does not fit an int"),
        (r#""int""#, &[0x80, 0x80, 0x80, 0x80, 0x80, 0], "too long"),
        (r#""long""#, &[0x80; 11], "too long"),
        (r#""double""#, &[0; 7], "ends in the middle"),
        (r#""string""#, &[2, 0xff], "UTF-8"),
        (r#""string""#, &[1], "invalid length -1"),
        (r#"["bytes"]"#, &[0, 0xfe, 0xff, 0xff, 0xff, 0x7f], "ends in the middle"),
        (ENUM, &[4], "invalid enum index 2"),
        (ENUM, &[1], "invalid enum index -1"),
        (r#"["null","int"]"#, &[4], "invalid union index 2"),
        ("[]", &[0], "invalid union index 0"),
        (MAP, &[2, 2, 0xff, 0], "UTF-8"),
        (MAP, &HUGE, "more values than bytes"),
        (NULLS, &HUGE, "more values than bytes"),
        (NULLS, &[0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1, 0], "more values than bytes"),
        // Two blocks of 1,000 nulls.
        (NULLS, &[0xd0, 0x0f, 0xd0, 0x0f, 0], "more values than bytes"),
        (INTS, &[2, 0], "ends in the middle"),
        (INTS, &[1, 4, 0, 0], "declared size of 2 bytes"),
        (INTS, &[1, 1, 0, 0], "declared size of -1 bytes"),
    ] {
        let error = parse(text).validate(payload).unwrap_err();
        assert!(error.0.contains(expected), "{text} {payload:?}: {error}");
    }
}

#[test]
fn error_names_the_field() {
    let schema = parse(&record("R", &[("id", r#""int""#), ("item", &record("I", &[("state", ENUM)]))]));
    assert_eq!(schema.validate(&[0, 6]).unwrap_err().0, "field item.state: invalid enum index 3");
}

#[test]
fn empty_payload_cannot_stand_for_exponentially_many_values() {
    let tree = (1..60).fold(record("R0", &[("a", r#""null""#)]), |inner, level| {
        record(&format!("R{level}"), &[("a", inner), ("b", format!(r#""R{}""#, level - 1))])
    });
    assert!(parse(&tree).validate(&[]).unwrap_err().0.ends_with("more values than bytes"));
}

#[test]
fn nesting_is_limited_before_the_stack_is() {
    on_small_stack(|| {
        let list = parse(&record("L", &[("next", r#"["null","L"]"#)]));
        let nodes = |count: usize| [vec![2; count - 1], vec![0]].concat();
        assert_eq!(list.validate(&nodes(500)), Ok(()));
        let error = list.validate(&nodes(501)).unwrap_err().0;
        assert_eq!(error, format!("field …{}: values are nested too deeply", ["next"; 8].join(".")));
        let tree = parse(&record("T", &[("children", r#"{"type":"array","items":"T"}"#)]));
        assert!(tree.validate(&[2; 10_000]).unwrap_err().0.ends_with("nested too deeply"));
    });
}

#[test]
fn damaged_payload_that_passes_can_be_decoded() {
    let fields = [
        ("a", INTS),
        ("b", MAP),
        ("c", ENUM),
        ("d", r#""boolean""#),
        ("e", r#""float""#),
        ("f", r#"{"type":"fixed","name":"F","size":2}"#),
        ("g", r#"["null","string","R"]"#),
    ];
    let schema = parse(&record("R", &fields));
    let value =
        |g| json!({ "a": [1, -300], "b": { "k": null }, "c": "B", "d": true, "e": 1.5, "f": "ab", "g": g });
    let good = schema.encode(&value(value(json!("é")))).unwrap();
    assert_eq!(schema.validate(&good), Ok(()));
    assert!((0..good.len()).all(|len| schema.validate(&good[..len]).is_err()));
    let mut passed = 0;
    for seed in 0..5000 {
        let mut damaged = good.clone();
        damaged[mix(seed, 0) as usize % good.len()] = mix(seed, 1) as u8;
        if schema.validate(&damaged).is_ok() {
            assert!(schema.decode(&damaged).is_ok(), "{damaged:?}");
            passed += 1;
        }
    }
    assert!((500..4500).contains(&passed), "{passed}");
}
