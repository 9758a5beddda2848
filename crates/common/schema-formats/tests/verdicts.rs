//! Compares stored texts, normalized texts and compatibility verdicts with those of Confluent Schema Registry.

#![cfg(test)]

use schema_formats::{Format, Policy, Schema, Source, Strictness};
use serde_json::Value;

#[test]
fn avro_agrees_with_confluent() {
    check(Format::Avro, &[]);
}

#[test]
fn protobuf_agrees_with_confluent() {
    check(Format::Protobuf, &[]);
}

#[test]
fn json_schema_agrees_with_confluent() {
    // The reader lowers `exclusiveMaximum` from 9 to 5.
    check(Format::Json, &[(18, 19, false)]);
}

/// `own_verdicts` has the writer, the reader and the correct verdict of each pair on which Confluent fails.
fn check(format: Format, own_verdicts: &[(usize, usize, bool)]) {
    let data: Value = serde_json::from_str(include_str!("data/verdicts.json")).unwrap();
    let data = &data[format.name()];
    let cases = data["schemas"].as_array().unwrap();
    let mut mismatches = Vec::new();
    let schemas: Vec<_> = cases.iter().map(|case| check_texts(format, case, &mut mismatches)).collect();
    for (name, policy) in [("STRICT", Policy::Strict), ("LENIENT", Policy::Lenient)] {
        // The policy affects only JSON Schema, so the other formats have one table.
        let rows = data.get(name).unwrap_or(&data["STRICT"]).as_array().unwrap();
        assert_eq!(rows.len(), schemas.len());
        for (w, row) in rows.iter().enumerate() {
            for (r, verdict) in row.as_str().unwrap().chars().enumerate() {
                let (Some((_, writer)), Some((reader, _))) = (&schemas[w], &schemas[r]) else { continue };
                let expected = match verdict {
                    '!' => own_verdicts.iter().find(|own| (own.0, own.1) == (w, r)).map(|own| own.2),
                    _ => Some(verdict == 'y'),
                };
                let comparison = reader.can_read(writer, policy);
                if Some(comparison.is_compatible()) != expected {
                    let found = comparison.errors.first().map_or("compatible", |error| error.kind);
                    mismatches
                        .push(format!("{name} writer {w}, reader {r}: expected {verdict}, found {found}"));
                }
            }
        }
    }
    assert!(mismatches.is_empty(), "{} mismatches:\n{}", mismatches.len(), mismatches.join("\n"));
}

/// Returns the schema as parsed from the sent text and from the stored text, which is how a registry compares them.
fn check_texts(format: Format, case: &Value, mismatches: &mut Vec<String>) -> Option<(Schema, Schema)> {
    let text = |name: &str| case[name].as_str().unwrap();
    let parse =
        |name, strictness| Schema::parse(Source { format, text: text(name), dependencies: &[] }, strictness);
    let (sent, stored) = match (parse("sent", Strictness::New), parse("stored", Strictness::Stored)) {
        (Ok(sent), Ok(stored)) => (sent, stored),
        (Err(error), _) | (_, Err(error)) => {
            mismatches.push(format!("failed to parse {}: {error}", text("sent")));
            return None;
        }
    };
    for (what, expected, found) in [
        ("stored text", text("stored"), sent.stored_text()),
        ("normalized text", text("normalized"), sent.normalized_text()),
        ("identity after storing", sent.identity().as_str(), stored.identity()),
    ] {
        if expected != found {
            mismatches.push(format!("{what}:\n  expected {expected:?}\n  found    {found:?}"));
        }
    }
    Some((sent, stored))
}
