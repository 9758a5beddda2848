//! Schemas that `protoc` refuses and Confluent's registry accepts.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use prost_reflect::prost::Message;
use prost_reflect::prost_types::FileDescriptorProto;
use serde_json::{Value, json};

use super::payloads::assert_round_trip;
use super::{Schema, Strictness, assert_refused, parse, parse_with, proto3};

/// Texts, with what Confluent's `ProtobufSchema` 8.4.2 stores for them, or `null` if it refuses them.
const RECORDED: &str = include_str!("../../../tests/data/protobuf/confluent.jsonl");

/// Parts of the texts that we refuse, because no client can read or write their payloads.
const MEANINGLESS: [&str; 6] = [
    "int32 a = 0;",
    "int32 a = 1; int32 b = 1;",
    "int32 a = 1; int32 a = 2;",
    "message N {} message N {}",
    "map<string, map<",
    "extend E {",
];

/// Parts of the texts that we print differently.
const OWN_SPELLING: [&str; 5] =
    ["enum E {}", "(d): 2", "extensions 5 [", "default = \"5\"", "default = \"abc\""];

#[test]
fn registration_agrees_with_confluent() {
    for line in RECORDED.lines() {
        let case: Value = serde_json::from_str(line).unwrap();
        let sent = case["sent"].as_str().unwrap();
        let files = case["files"].as_object().into_iter().flatten();
        let files: Vec<_> = files.map(|(name, text)| (name.as_str(), text.as_str().unwrap())).collect();
        let has_any = |parts: &[&str]| parts.iter().any(|part| sent.contains(part));
        let parsed = parse_with(sent, &files);
        let Some(stored) = case["stored"].as_str().filter(|_| !has_any(&MEANINGLESS)) else {
            assert!(parsed.is_err(), "accepted: {sent}");
            continue;
        };
        let schema = parsed.unwrap_or_else(|error| panic!("{error}\n{sent}"));
        assert_eq!(
            schema.stored_text() == stored,
            !has_any(&OWN_SPELLING),
            "{}\n{stored}",
            schema.stored_text()
        );
        for text in [stored, &schema.stored_text(), &schema.normalized_text()] {
            let other = parse_with(text, &files).unwrap_or_else(|error| panic!("{error}\n{text}"));
            assert_eq!(other.can_read(&schema).errors, [], "{text}");
            assert_eq!(other.decode(&[0], &[]), schema.decode(&[0], &[]), "{text}");
        }
    }
}

#[test]
fn table_of_change_data_capture_can_evolve() {
    let version = |column: &str| {
        parse(&proto3(&format!(
            "package shop-db.2026_orders; message Value {{ bool deleted = 1; string __deleted = 2; {column} }}"
        )))
    };
    let first = version("");
    assert!(version("string note = 3;").can_read(&first).is_compatible());
    let errors = version("int32 note = 3;").can_read(&version("string note = 3;")).errors;
    assert_eq!(errors[0].path, "shop-db.2026_orders.Value.note");
    assert_eq!(parse(&first.serialized()).identity(), first.identity());
    assert_eq!(
        first.encode(&[0], &json!({"__deleted": "x", "deleted": true})).unwrap(),
        b"\x08\x01\x12\x01x"
    );
    assert!(first.validate(&[0], b"\x10\x01").unwrap_err().0.contains("Value.__deleted: expected"));
}

#[test]
fn similar_names_stay_apart_in_payloads() {
    let schema = parse(&proto3(
        r#"message M { int32 a_b = 1; int32 aB = 2; int32 first-name = 3; A a = 4; B b = 5; map<string, int32> m = 6;
        MEntry entry = 7; int32 x = 8 [json_name = "j"]; int32 y = 9 [json_name = "j"]; message MEntry { bool own = 1; } }
        enum A { NONE = 0; ON = 1; } enum B { NONE = 0; ON = 7; in-stock = 8; }"#,
    ));
    let json =
        r#"{"a_b":1,"aB":2,"first-name":3,"a":"ON","b":"ON","m":{"k":1},"entry":{"own":true},"x":0,"y":0}"#;
    assert_round_trip(&schema, json);
    assert_eq!(schema.encode(&[0], &json!({"aB": 1, "b": "ON"})).unwrap(), [0x10, 1, 0x28, 7]);
    assert!(schema.encode(&[0], &json!({"j": 1})).unwrap_err().0.contains("no such field"));
}

#[test]
fn absent_enum_has_its_first_value() {
    let schema = parse(&proto3("enum E { A = 1; ZERO = 0; } message M { E e = 1; }"));
    // Confluent's serializer writes nothing for `A`.
    assert_eq!(schema.decode(&[0], &[]).unwrap(), r#"{"e":"A"}"#);
    assert_round_trip(&schema, r#"{"e":"A"}"#);
    assert_round_trip(&schema, r#"{"e":"ZERO"}"#);
}

#[test]
fn imported_type_wins_over_a_nearer_one_that_is_not_imported() {
    let files = [
        ("near", "package p; message T { optional bool near = 1; }"),
        ("far", "message T { optional bool far = 1; }"),
    ];
    let decoded = |imports: &str| {
        let text = proto3(&format!("package p; {imports} message M {{ T t = 1; }}"));
        let files = [files[0], files[1], ("private", "import \"near\";")];
        parse_with(&text, &files).unwrap().decode(&[0], b"\x0a\x02\x08\x01").unwrap()
    };
    assert_eq!(decoded("import \"private\"; import \"far\";"), r#"{"t":{"far":true}}"#);
    assert_eq!(decoded(""), r#"{"t":{"near":true}}"#);
}

#[test]
fn serialized_form_omits_what_a_client_could_not_load() {
    let text = proto3(r#"import "unknown"; message M { oneof none {} optional int32 a = 1 [default = x]; }"#);
    let bytes = BASE64_STANDARD.decode(parse(&text).serialized()).unwrap();
    let file = FileDescriptorProto::decode(bytes.as_slice()).unwrap();
    let field = &file.message_type[0].field[0];
    assert!(file.dependency.is_empty() && field.default_value.is_none());
    assert_eq!((file.message_type[0].oneof_decl.len(), field.oneof_index), (1, Some(0)));
}

#[test]
fn only_a_stored_field_may_start_with_a_digit() {
    let text = proto3("message M { int32 1st = 1; }");
    assert_refused(&text, "starts with a digit");
    assert_round_trip(&Schema::parse(&text, &[], Strictness::Stored).unwrap(), r#"{"1st":1}"#);
}
