//! Fields have the types that their schemas give them.

use schema_formats::value::{Typed, Visitor};
use schema_formats::{Format, PayloadError, Schema, Source, Strictness};

use super::*;
use crate::{Decoded, Filter};

struct Payload<'a>(&'a Schema, Vec<u8>);

impl Typed for Payload<'_> {
    fn visit(&self, visitor: &mut dyn Visitor) -> Result<(), PayloadError> {
        self.0.visit(&[], &self.1, visitor)
    }
}

/// Runs each statement, or counts the matches of each filter, over records whose key and value have the schema.
fn check(format: Format, text: &str, values: &[&str], cases: &[(&str, &str)]) {
    let schema = Schema::parse(Source { format, text, dependencies: &[] }, Strictness::New).unwrap();
    let payloads: Vec<_> =
        values.iter().map(|json| Payload(&schema, schema.encode(&[], json.as_bytes()).unwrap())).collect();
    let all = records(payloads.iter().map(|payload| schema.decode(&[], &payload.1).unwrap()));
    let decoded =
        all.iter().zip(&payloads).map(|(record, it)| Decoded { record, key: Some(it), value: Some(it) });
    for (text, expected) in cases {
        let result = if let Ok(filter) = Filter::parse(text) {
            decoded.clone().filter(|record| filter.is_true(*record)).count().to_string()
        } else {
            let query = parse(text);
            let mut execution = query.execute(usize::MAX);
            let mut rows: Vec<Row> =
                decoded.clone().flat_map(|record| execution.push(record).unwrap()).collect();
            rows.extend(execution.finish().unwrap());
            lines(&query.table(rows).rows)
        };
        assert_eq!(result, *expected, "{text}");
    }
}

#[test]
fn avro_decimals_doubles_and_times_keep_their_types() {
    let schema = r#"{"type": "record", "name": "R", "fields": [
        {"name": "n", "type": {"type": "bytes", "logicalType": "decimal", "precision": 60, "scale": 2}},
        {"name": "x", "type": "double"}, {"name": "day", "type": {"type": "int", "logicalType": "date"}},
        {"name": "at", "type": {"type": "long", "logicalType": "timestamp-micros"}},
        {"name": "days", "type": {"type": "array", "items": ["null", {"type": "int", "logicalType": "date"}]}}]}"#;
    let values = [
        r#"{"n": 9.10, "x": 7, "day": 20635, "at": 1782907230250001, "days": [null, 1]}"#,
        r#"{"n": 1200.25, "x": "NaN", "day": 0, "at": 1782907230250002, "days": []}"#,
    ];
    let cases = [
        ("select min(n), max(n), sum(n), max(_key.n) from t", "9.10 1200.25 1209.35 1200.25"),
        (
            "select n + 0.2, n * 3, round(n, 1), floor(-n), ceil(n) from t",
            "9.30 27.30 9.1 -10 10, 1200.45 3600.75 1200.3 -1201 1201",
        ),
        ("select x / 2, day, extract(year from day) from t", "3.5 2026-07-01 2026, NaN 1970-01-01 1970"),
        ("select max(at), max(at) - min(at) from t", "2026-07-01T12:00:30.250002Z 00:00:00.000001"),
        ("select days, days[1] from t where day = date(at)", r#"[null,"1970-01-02"] 1970-01-02"#),
        ("value.n > 100", "1"),
        ("value.n == 9.1 and value.day == 20635 and value.day == '2026-07-01'", "1"),
        ("value.at > '2026-07-01T12:00:30.250001Z' and value.at == 1782907230250002", "1"),
        ("value.at > 1782907230250 and value.at < 1782907230251", "2"),
    ];
    check(Format::Avro, schema, &values, &cases);
}

#[test]
fn decimals_of_any_width_are_compared_and_grouped_exactly() {
    let schema = r#"{"type": "bytes", "logicalType": "decimal", "precision": 60, "scale": 1}"#;
    let [low, high] = [1, 2].map(|digit| format!("{}.{digit}", "9".repeat(50)));
    let filter = format!("value > {low}");
    let cases =
        [("select count(distinct _value), max(_value) from t", &*format!("2 {high}")), (&filter, "2")];
    check(Format::Avro, schema, &[&high, &low, &high], &cases);
}

#[test]
fn a_path_may_name_an_ambiguous_branch() {
    let record = |name| {
        format!(r#"{{"type": "record", "name": "{name}", "fields": [{{"name": "n", "type": "int"}}]}}"#)
    };
    let schema = format!("[{}, {}]", record("shop.Paid"), record("shop.Refunded"));
    let values = [r#"{"shop.Paid": {"n": 5}}"#, r#"{"shop.Refunded": {"n": 2}}"#];
    let cases = [("select sum(n), sum(\"shop.Refunded\".n) from t", "7 2"), ("value['shop.Paid']", "1")];
    check(Format::Avro, &schema, &values, &cases);
}

#[test]
fn protobuf_integers_and_durations_are_numbers() {
    let schema = r#"syntax = "proto3"; import "google/protobuf/duration.proto";
        message M { map<string, int64> m = 1; uint64 u = 2; google.protobuf.Duration d = 3; float f = 4; }"#;
    let values = [
        r#"{"m": {"a": 9}, "u": 18446744073709551615, "d": "9s", "f": 0.1}"#,
        r#"{"m": {"a": 10}, "u": 2, "d": "10s"}"#,
    ];
    let cases = [
        ("select max(m.a), min(u), sum(u), max(d) = interval '10s' from t", "10 2 18446744073709551617 true"),
        ("value.m.a < value.u and value.f == 0.1", "1"),
    ];
    check(Format::Protobuf, schema, &values, &cases);
}

#[test]
fn a_number_is_compared_with_a_time_in_the_unit_of_its_schema() {
    // 1990-01-01, which is 631,152,000,000 in milliseconds.
    for (unit, zeros) in [("micros", "000"), ("nanos", "000000")] {
        let schema = format!(r#"{{"type": "long", "logicalType": "timestamp-{unit}"}}"#);
        let stored = format!("631152000000{zeros}");
        let filter = format!("value == {stored} and value > 600000000000{zeros} and value < 1782907230250");
        check(Format::Avro, &schema, &[&stored], &[(&filter, "1")]);
    }
}

#[test]
fn a_number_that_fits_two_units_of_time_is_refused() {
    let text = r#"{"type": "long", "logicalType": "timestamp-micros"}"#;
    let schema =
        Schema::parse(Source { format: Format::Avro, text, dependencies: &[] }, Strictness::New).unwrap();
    for (stored, number, is_refused) in [
        ("631152000000000", "631152000000000", false),
        ("631152000000000", "631152000000", true),
        ("631152000000000", "1782907230", false),
        ("5000", "5000", false),
    ] {
        let payload = Payload(&schema, schema.encode(&[], stored.as_bytes()).unwrap());
        let filter = Filter::parse(&format!("value <= {number}")).unwrap();
        filter.is_true(Decoded { record: &records([stored])[0], key: None, value: Some(&payload) });
        assert_eq!(
            filter.omitted().is_some_and(|text| text.contains("unit")),
            is_refused,
            "{stored} {number}"
        );
    }
}
