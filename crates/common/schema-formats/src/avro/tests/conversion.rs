//! Conversion between payloads and JSON.

use serde_json::{Value, json};

use super::{parse, refusal};

const ORDER: &str = r#"{"type": "record", "name": "Order", "namespace": "shop", "fields": [
    {"name": "id", "type": "long"},
    {"name": "note", "type": ["null", "string"], "default": null},
    {"name": "total", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}},
    {"name": "state", "type": {"type": "enum", "name": "State", "symbols": ["NEW", "PAID"]}},
    {"name": "tags", "type": {"type": "array", "items": "string"}, "default": []},
    {"name": "sizes", "type": {"type": "map", "values": "float"}},
    {"name": "raw", "type": {"type": "fixed", "name": "Two", "size": 2}},
    {"name": "before", "type": ["null", "Order"]}]}"#;

#[test]
fn record_round_trips_through_avro() {
    let schema = parse(ORDER);
    let text = r#"{"id":-65,"note":"a\"b","total":"-12.05","state":"PAID","tags":["x","y"],"sizes":{"a":1.5},"raw":{"base64":"AAE="},"before":{"id":1,"note":null,"total":"0.10","state":"NEW","tags":[],"sizes":{},"raw":{"base64":"AAE="},"before":null}}"#;
    let bytes = schema.encode(&serde_json::from_str(text).unwrap()).unwrap();
    // -65 in zigzag encoding, then the union's second branch and a string of three characters.
    assert_eq!(bytes[..7], [0x81, 0x01, 2, 6, b'a', b'"', b'b']);
    assert_eq!(schema.decode(&bytes).unwrap(), text);
    assert!(schema.decode(&bytes[..bytes.len() - 1]).unwrap_err().0.contains("ends"));
    assert!(schema.decode(&[&*bytes, &[0]].concat()).unwrap_err().0.contains("remain after the value"));
}

#[test]
fn defaults_fill_missing_fields_and_unions_may_name_their_type() {
    let schema = parse(ORDER);
    let order = |note: Value| json!({ "id": 1, "note": note, "total": "1", "state": "NEW", "sizes": {}, "raw": "ab", "before": null });
    let mut short = order(json!(null));
    short.as_object_mut().unwrap().remove("note");
    let decoded = schema.decode(&schema.encode(&short).unwrap()).unwrap();
    assert!(decoded.starts_with(r#"{"id":1,"note":null,"total":"1.00""#) && decoded.contains(r#""tags":[]"#));
    assert_eq!(schema.encode(&order(json!({ "string": "x" }))), schema.encode(&order(json!("x"))));
}

#[test]
fn binary_values_and_defaults_have_one_character_per_byte() {
    let schema = parse(
        r#"{"type": "record", "name": "A", "fields": [
            {"name": "raw", "type": "bytes", "default": "\u00ff"},
            {"name": "total", "type": {"type": "bytes", "logicalType": "decimal", "precision": 4, "scale": 2}, "default": "\u0005"},
            {"name": "given", "type": "bytes"}]}"#,
    );
    assert_eq!(schema.encode(&json!({ "given": "ÿ" })).unwrap(), [2, 0xff, 2, 5, 2, 0xff]);
    assert!(schema.encode(&json!({ "given": "€" })).unwrap_err().to_string().contains("base64"));
}

#[test]
fn encoding_errors_name_the_field() {
    let schema = parse(ORDER);
    let good = json!({ "id": 1, "total": "1", "state": "NEW", "sizes": {}, "raw": "ab", "before": null });
    for (field, value, expected_error) in [
        ("id", json!("one"), "id: \"one\" is not a valid long"),
        ("state", json!("LOST"), "state: \"LOST\" is not one of NEW, PAID"),
        ("raw", json!("abc"), "raw: 3 bytes instead of 2"),
        ("total", json!("0.001"), "total: 0.001"),
        ("before", json!(5), "before: 5 is not one of null, shop.Order"),
        ("colour", json!("red"), "unknown field colour"),
    ] {
        let mut order = good.clone();
        order[field] = value;
        let error = schema.encode(&order).unwrap_err().0;
        assert!(error.contains(expected_error), "{error}");
    }
    let missing = schema.encode(&json!({})).unwrap_err().0;
    assert!(missing.contains("id is missing"), "{missing}");
}

#[test]
fn invalid_schemas_and_untrusted_bytes_are_rejected() {
    for (text, expected_error) in [
        ("{", "not valid JSON"),
        ("\"Order\"", "Order"),
        (r#"{"type": "record", "name": "A"}"#, "fields"),
        (r#"{"type": "fixed", "name": "A", "size": -1}"#, "size"),
        (r#"{"type": "fixed", "name": "A", "size": 1e18}"#, "size"),
        (r#"{"type": "fixed", "name": "A", "size": 99999999999}"#, "up to 16777216"),
        ("[\"int\", [\"int\"]]", "union"),
    ] {
        let error = refusal(text);
        assert!(error.contains(expected_error), "{text}: {error}");
    }
    let nothings = parse(r#"{"type": "array", "items": "null"}"#);
    // A count of 2^62, which takes only a few bytes to encode.
    let many = [0xfe, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f];
    assert!(nothings.decode(&many).is_err());
    let long = parse("\"string\"");
    assert!(long.decode(&many).is_err());
    let endless = parse(r#"{"type": "record", "name": "A", "fields": [{"name": "a", "type": "A"}]}"#);
    assert!(endless.decode(&[0; 9]).unwrap_err().0.contains("deep"));
}

#[test]
fn schema_expansion_is_bounded() {
    // Each level offers two record types and no leaf matches, which gives 2^24 combinations to try.
    let record = |name: String, of: &str| {
        format!(r#"{{"type": "record", "name": "{name}", "fields": [{{"name": "a", "type": {of}}}]}}"#)
    };
    let tree = (1..=24).fold(r#""int""#.to_owned(), |within, level| {
        let again = if level == 1 { within.clone() } else { format!(r#"["L{0}", "R{0}"]"#, level - 1) };
        format!("[{}, {}]", record(format!("L{level}"), &within), record(format!("R{level}"), &again))
    });
    let deep = (0..24).fold(json!("none"), |value, _| json!({ "a": value }));
    let error = parse(&tree).encode(&deep).unwrap_err().0;
    assert!(error.contains("too many nested unions"), "{error}");

    let large = r#"{"type": "array", "items": {"type": "fixed", "name": "A", "size": 16000000, "logicalType": "decimal"}}"#;
    let error = parse(large).encode(&json!(vec![1; 1000])).unwrap_err().0;
    assert!(error.contains("exceeds 134217728 bytes"), "{error}");
}

#[test]
fn fixed_decimal_round_trips_and_is_tagged_as_bytes() {
    let schema =
        parse(r#"["null", {"type": "fixed", "name": "M", "size": 3, "logicalType": "decimal", "scale": 1}]"#);
    assert_eq!(schema.encode(&json!("-0.2")).unwrap(), [2, 0xff, 0xff, 0xfe]);
    assert_eq!(schema.encode(&json!({ "bytes": "-0.2" })), schema.encode(&json!("-0.2")));
    assert_eq!(schema.decode(&[2, 0xff, 0xff, 0xfe]).unwrap(), r#""-0.2""#);
}

#[test]
fn inexact_empty_and_oversized_decimals_are_refused() {
    let schema =
        parse(r#"["null", {"type": "bytes", "logicalType": "decimal", "precision": 17, "scale": 2}]"#);
    let encode = |text: &str| {
        schema.encode_json(&crate::json::Json::parse(text).unwrap(), crate::JsonDialect::Readable, usize::MAX)
    };
    for (text, stored) in [
        ("9999999999999.99", "9999999999999.99"),
        ("999999999999999", "999999999999999.00"),
        (r#""-999999999999999.99""#, "-999999999999999.99"),
        ("0", "0.00"),
        ("999999999999999.99", "999999999999999.99"),
        ("1.250e1", "12.50"),
    ] {
        assert_eq!(schema.decode(&encode(text).unwrap()).unwrap(), format!("\"{stored}\""));
    }
    for (text, expected_error) in [
        ("0.125", "does not fit"),
        (r#""""#, "does not fit"),
        (r#""-""#, "does not fit"),
        (r#"".""#, "does not fit"),
        ("1000000000000000", "precision 17"),
        (r#""-1000000000000000""#, "precision 17"),
    ] {
        let error = encode(text).unwrap_err().0;
        assert!(error.contains(expected_error), "{text}: {error}");
    }
}

#[test]
fn finite_number_does_not_overflow_a_float() {
    let float = parse(r#""float""#);
    assert!(float.encode(&json!(-1e39)).unwrap_err().0.contains("not a valid float"));
    assert_eq!(float.encode(&json!("inf")).unwrap(), f32::INFINITY.to_le_bytes());
    assert_eq!(parse(r#"["float", "double"]"#).encode(&json!(1e39)).unwrap()[1..], 1e39_f64.to_le_bytes());
}
