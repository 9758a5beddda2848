//! Evaluates expressions against a single JSON record.

use bytes::Bytes;
use client::Record;

use super::*;

fn record() -> Record {
    let value =
        br#"{"amount": 120.5, "items": [{"id": 7}, {"id": 9}], "who": "ann", "ok": true, "tags": ["a"]}"#;
    Record {
        topic: "orders".into(),
        partition: 2,
        offset: 41,
        timestamp: 1_700_000_000_000,
        timestamp_type: model::TimestampType::CreateTime,
        leader_epoch: 0,
        key: Some(Bytes::from_static(b"17")),
        value: Some(Bytes::from_static(value)),
        headers: vec![(Bytes::from_static(b"trace-id"), Some(Bytes::from_static(b"x y")))],
    }
}

#[test]
fn expressions_evaluate_against_a_record() {
    let record = record();
    for text in [
        "value.amount > 100",
        "raw.value contains '120.5, \"items' and raw.key matches '^17$'",
        "value.amount > 100 && key == 17",
        "key == \"17\"",
        "value.items[1].id == 9",
        "value['who'] == 'ann' and not value.missing",
        "value.who contains 'nn' and value.tags contains \"a\" and value contains 'ok'",
        "value.who matches '^a\\w+$'",
        "header.trace-id == 'x y'",
        "headers['trace-id'] matches 'x y'",
        "value.ok",
        "value.missing == null",
        "partition == 2 and offset >= 41 and topic != 'other'",
        "timestamp < '5m ago' and timestamp > '2023-01-01'",
        "false or (true and !false)",
        "offset < 41 or offset <= 41",
    ] {
        assert!(Filter::parse(text).unwrap().is_true(&record), "{text}");
        assert_eq!(Filter::parse(text).unwrap().is_true_within_limits(&record), Some(true), "{text}");
        let not = format!("not ({text})");
        assert!(!Filter::parse(&not).unwrap().is_true(&record), "{not}");
    }
}

#[test]
fn syntax_errors_explain_the_cause() {
    for (text, expected_error) in [
        ("", "unexpected end"),
        ("value.amount >", "unexpected end"),
        ("value = 1", "use == to compare"),
        ("amount > 1", "is not a record field"),
        ("value == ann", "put strings in quotes"),
        ("(value", "unclosed ("),
        ("value.items[x]", "expected a number"),
        ("value matches '('", "regex"),
        ("value 'x'", "unexpected \"x\""),
        ("key == 'x", "unterminated string"),
        ("timestamp > 'soon'", "is not a time"),
        ("value.1.2.3 == 1", "is not a number"),
    ] {
        let error = Filter::parse(text).unwrap_err();
        assert!(error.contains(expected_error), "{text}: {error}");
    }
    assert!(Filter::parse(&"(".repeat(100_000)).unwrap_err().contains("levels deep"));
    assert!(Filter::parse(&"!".repeat(100_000)).unwrap_err().contains("levels deep"));
}

#[test]
fn a_record_without_value_has_null() {
    let record = Record { value: None, ..record() };
    assert!(Filter::parse("value == null and not value.a.b").unwrap().is_true(&record));
}

#[test]
fn operands_are_converted_as_in_sql() {
    for (value, text) in [
        ("{}", "value.a == null and not value.a and (value.a != 1) == null and (not (value.a < 1)) == null"),
        (r#"{"a": 0, "b": ""}"#, "value.a and value.b and value.b != null"),
        (r#"{"a": 9}"#, "value.a < '10' and value.a == 9.0 and value.a matches '^9$'"),
        (r#"{"a": 1.50, "a": 2.50}"#, "value.a == '2.5'"),
        ("18446744073709551615", "value == 18446744073709551615 and value > 18446744073709551614"),
        ("18446744073709551615", "value == '18446744073709551615' and value > 1"),
        (
            r#"{"a": {"y": 1, "x": [2]}, "b": {"x":[2],"y":1}}"#,
            r#"value.a == value.b and value.a matches '^."x":.2'"#,
        ),
        (r#"{"a": [1, 0.50], "b": [1.0, 0.5]}"#, "value.a == value.b"),
        (r#"{"a": [18446744073709551616], "b": [18446744073709551617]}"#, "value.a != value.b"),
        (r#"{"a": [[1], "7"], "b": [1]}"#, "value.a contains value.b and value.a contains 7"),
        (r#" "a\u0062" "#, "value == 'ab' and header == null and header[0] == null"),
        (r#"{"a": "99"}"#, "value.a < 100 and value.a == 99.0"),
        (r#"{"a": 0.12345678901234567891}"#, "value.a > 0.1234567890123456789 and value.a < 0.2"),
        (
            r#"{"at": "2023-11-15T00:13:20+02:00"}"#,
            "timestamp == value.at and value.at < '2023-11-14T23:00Z'",
        ),
        (
            r#"{"at": 1700000000000}"#,
            "timestamp == value.at and value.at > '2023-11-14' and value.at < '5m ago'",
        ),
        (r#"{"a": 1} x"#, "value contains '1} x'"),
        (r#"{"a": 1, "b": 1e999}"#, "value.a == 1 and value.b > 1"),
        (r#"{"a": 1, "b": "\ud800", "c": NaN}"#, "value.a == 1 and value.c > 1"),
    ] {
        let record = Record { value: Some(Bytes::from_static(value.as_bytes())), ..record() };
        assert!(Filter::parse(text).unwrap().is_true(&record), "{text}");
    }
}

#[test]
fn conditions_become_bounds() {
    let bounds = |text| Filter::parse(text).unwrap().bounds();
    let narrow = bounds("partition == 2 and offset > 4 and timestamp >= '@77' and value.ok");
    assert!(narrow.has_partition(2) && !narrow.has_partition(1));
    assert_eq!((narrow.offsets.start, narrow.times.start), (5, 77));
    for text in ["offset > 4 or value.ok", "not (offset > 4)", "offset > '4'", "(offset > 4) == false"] {
        assert_eq!(bounds(text), Bounds::default(), "{text}");
    }
}

#[test]
fn whatever_cannot_be_read_or_compared_is_counted() {
    let filter = Filter::parse("value.a > 1 or value.b.typo == 1").unwrap();
    for (offset, value) in
        (0..).zip([r#"{"a": 2, "b": {}}"#, "text", r#"{"a": NaN}"#, r#"{"a": "x"}"#, r#"{"a": []}"#])
    {
        let record = Record { offset, value: Some(Bytes::from_static(value.as_bytes())), ..record() };
        assert_eq!(filter.is_true(&record), offset == 0 || offset == 2);
    }
    assert_eq!(filter.unknown_field().unwrap(), "no record that was read has the field \"value.b.typo\"");
    let omitted = "the filter left out 3 records, first orders-2@1: it has no fields, because it is not JSON and was not decoded";
    assert_eq!(filter.omitted().unwrap(), omitted);
}

#[test]
fn a_tombstone_matches_if_the_deleted_value_may_have() {
    let tombstone = Record { value: None, headers: Vec::new(), ..record() };
    for (text, matches) in [
        ("value.amount > 100", true),
        ("not (value.amount > 100)", true),
        ("value.who != null and header.region == 'eu'", true),
        ("key == 17 and value.ok", true),
        ("key == 18 or value.ok", true),
        ("value == null", true),
        ("key == 18 and value.ok", false),
        ("not (key == 17 or value.ok)", false),
        ("value != null and value.ok", false),
    ] {
        assert_eq!(Filter::parse(text).unwrap().may_match_deleted_value(&tombstone), matches, "{text}");
    }
}
