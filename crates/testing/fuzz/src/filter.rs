//! The expression language of `--filter`, and the times that it accepts.
//!
//! Input: an expression, then optionally a line with the record value to evaluate it against.

use bytes::Bytes;
use client::Record;
use model::TimestampType;
use query::Filter;
use query::time::{iso, parse_time};

const DEFAULT_VALUE: &[u8] = br#"{"a": 1.5, "b": [{"c": 7}, "d", null], "e": "text", "f": true}"#;
/// The start of the year 10000, from which a year has more than four digits.
const YEAR_10000_MS: i64 = 253_402_300_800_000;
/// A fixed time keeps runs reproducible.
const NOW_MS: i64 = 1_700_000_000_000;

pub fn run(input: &[u8]) {
    let mut lines = input.splitn(2, |byte| *byte == b'\n');
    let Ok(text) = str::from_utf8(lines.next().unwrap_or_default()) else { return };
    if let Ok(ms @ 0..YEAR_10000_MS) = parse_time(text, NOW_MS) {
        assert_eq!(parse_time(&iso(ms), NOW_MS), Ok(ms));
    }
    let Ok(expression) = Filter::parse(text) else { return };
    let record = Record {
        topic: "orders".into(),
        partition: 2,
        offset: 41,
        timestamp: NOW_MS,
        timestamp_type: TimestampType::CreateTime,
        leader_epoch: 0,
        key: Some("17".into()),
        value: Some(Bytes::copy_from_slice(lines.next().unwrap_or(DEFAULT_VALUE))),
        headers: vec![("a".into(), Some("x y".into())), ("b".into(), None)],
    };
    let is_true = expression.is_true(&record);
    // The laws below add two levels of nesting, which must stay within the parser's limit.
    if text.matches(['(', '!']).count() + text.matches("not").count() > 60 {
        return;
    }
    // An unknown condition and its negation both match nothing.
    assert!(!(is_true && Filter::parse(&format!("not ({text})")).unwrap().is_true(&record)), "{text}");
    for (law, expected) in [
        (format!("false or {text}"), is_true),
        (format!("true && ({text})"), is_true),
        (format!("{text} || true"), true),
    ] {
        assert_eq!(Filter::parse(&law).unwrap().is_true(&record), expected, "{law}");
    }
}
