use model::record::Headers;
use schema_formats::framing::{FramingError, KEY_HEADER, VALUE_HEADER, tag};

use super::*;

const ORDER: &str =
    r#"{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"n","type":"int"}]}"#;
const EVENTS: &str =
    "syntax = \"proto3\"; package shop; message Paid { int32 n = 1; } message Sent { string to = 1; }";

/// Returns a registry with the versions `(subject, id, type, text)`.
fn state(versions: &[(&str, i32, &str, &str)]) -> Arc<State> {
    let mut state = State::default();
    for (offset, (subject, id, format, text)) in (0..).zip(versions) {
        let key = format!(r#"{{"keytype":"SCHEMA","subject":"{subject}","version":{id},"magic":1}}"#);
        let value = format!(
            r#"{{"subject":"{subject}","version":{id},"id":{id},"schemaType":"{format}","schema":{text:?},"deleted":false}}"#
        );
        state.apply(offset, 0, Some(key.as_bytes()), Some(value.as_bytes()));
    }
    Arc::new(state)
}

fn checker(state: &Arc<State>, strategy: SubjectStrategy, effort: Effort) -> Checker<'static> {
    let settings =
        SchemaValidation { key: None, value: Some(strategy), checks_payloads: false, is_audit: false };
    let [key, value] = Checker::of("t", settings, Some(state), effort);
    assert!(key.is_none());
    value.unwrap()
}

fn record<'a>(value: Option<&'a [u8]>, headers: Headers<'a>) -> Record<'a> {
    Record { offset_delta: 0, timestamp_delta: 0, key: Some(b"plain"), value, headers }
}

fn check(checker: &mut Checker<'_>, id: i32, path: &[u32], payload: Option<&[u8]>) -> Result<(), Fault> {
    let value = [&tag(SchemaId::Number(id), path), payload.unwrap_or_default()].concat();
    let record = record(Some(&value), Headers::default());
    let checked = checker.check(&record, payload.is_some());
    if payload.is_none() {
        assert_eq!(checker.accepts_id(&record), checked.is_ok());
    }
    checked
}

#[test]
fn id_must_belong_to_the_subject_of_the_topic_and_field() {
    let state =
        state(&[("t-value", 1, "AVRO", ORDER), ("t-key", 2, "AVRO", "\"int\""), ("t-value", 3, "AVRO", "{")]);
    let mut checker = checker(&state, SubjectStrategy::TopicName, Effort::Lookups);
    for (id, expected) in [
        (1, Ok(())),
        (2, Err(Fault::WrongSubject(SchemaId::Number(2)))),
        (3, Ok(())),
        (4, Err(Fault::UnknownId(SchemaId::Number(4)))),
        (1, Ok(())),
    ] {
        assert_eq!(check(&mut checker, id, &[], None), expected);
    }
    assert!(checker.accepts_id(&record(None, Headers::default())));
    let empty = checker.check(&record(Some(b""), Headers::default()), false);
    assert_eq!(empty, Err(Fault::Framing(FramingError::MissingId)));
}

#[test]
fn last_header_of_the_field_decides() {
    let state = state(&[("t-value", 1, "AVRO", ORDER)]);
    let mut checker = checker(&state, SubjectStrategy::TopicName, Effort::Lookups);
    let [good, bad] = [1, 2].map(|id| tag(SchemaId::Number(id), &[]));
    let mut accepts = |value: &[u8], headers: &[(&str, Option<&[u8]>)]| {
        let mut buffer = Vec::new();
        checker.accepts_id(&record(Some(value), Headers::encode(headers, &mut buffer)))
    };
    assert!(accepts(b"bare", &[(VALUE_HEADER, Some(&bad)), (VALUE_HEADER, Some(&good)), ("other", None)]));
    assert!(!accepts(&good, &[(VALUE_HEADER, Some(&good)), (VALUE_HEADER, Some(&bad))]));
    assert!(!accepts(b"bare", &[(KEY_HEADER, Some(&good))]));
    assert!(accepts(&good, &[(VALUE_HEADER, None)]));
}

#[test]
fn record_name_comes_from_the_schema_and_the_message_path() {
    let state = state(&[
        ("shop.Order", 1, "AVRO", ORDER),
        ("t-shop.Sent", 2, "PROTOBUF", EVENTS),
        ("t-value", 3, "JSON", "{}"),
    ]);
    let wrong = |id| Err(Fault::WrongSubject(SchemaId::Number(id)));
    let mut lookups = checker(&state, SubjectStrategy::RecordName, Effort::Lookups);
    assert_eq!(check(&mut lookups, 1, &[], None), Err(Fault::Unparsed(SchemaId::Number(1))));

    let mut by_record = checker(&state, SubjectStrategy::RecordName, Effort::Parsing);
    assert_eq!(check(&mut by_record, 1, &[], None), Ok(()));
    assert_eq!(check(&mut lookups, 1, &[], None), Ok(()));
    assert_eq!(check(&mut by_record, 2, &[1], None), wrong(2));
    assert_eq!(check(&mut by_record, 3, &[], None), Err(Fault::Unnamed(SchemaId::Number(3))));

    let mut by_both = checker(&state, SubjectStrategy::TopicRecordName, Effort::Parsing);
    assert_eq!(check(&mut by_both, 1, &[], None), wrong(1));
    assert_eq!(check(&mut by_both, 2, &[1], None), Ok(()));
    assert_eq!(check(&mut by_both, 2, &[0], None), wrong(2));
    assert_eq!(check(&mut by_both, 2, &[2], None), Err(Fault::Unnamed(SchemaId::Number(2))));
    assert!(!by_both.describe(&Fault::WrongSubject(SchemaId::Number(1))).contains("Order"));
}

#[test]
fn payload_must_match_the_schema_of_its_own_id() {
    let state = state(&[
        ("t-value", 1, "AVRO", ORDER),
        ("t-value", 2, "PROTOBUF", EVENTS),
        ("t-value", 3, "JSON", r#"{"type":"object","required":["n"]}"#),
        ("t-value", 4, "AVRO", "{"),
    ]);
    let mut checker = checker(&state, SubjectStrategy::TopicName, Effort::Parsing);
    let mut matches = |id, path: &[u32], good: &[u8], bad: &[u8]| {
        assert_eq!(check(&mut checker, id, path, Some(good)), Ok(()));
        assert!(matches!(check(&mut checker, id, path, Some(bad)), Err(Fault::Payload(..))), "{id}");
    };
    matches(1, &[], &[2], &[0x80]);
    matches(2, &[1], b"\x0a\x01x", b"\x0a\x05x");
    matches(3, &[], br#"{"n":1}"#, b"{}");
    assert_eq!(check(&mut checker, 4, &[], Some(&[2])), Err(Fault::Unparsed(SchemaId::Number(4))));
}
