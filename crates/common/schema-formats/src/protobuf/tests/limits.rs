//! Schemas that could cause a panic, overflow the stack or take long.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use prost_reflect::prost::Message;
use prost_reflect::prost_types::FileDescriptorProto;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::{LEGACY, assert_refused, parse, parse_with, proto3};
use crate::protobuf::wire::Writer;

fn numbered(count: usize, item: impl Fn(usize) -> String) -> String {
    (1..=count).map(item).collect()
}

#[test]
fn deepest_accepted_schema_fits_the_stack() {
    let value = format!("{}{}", "{ r ".repeat(31), "{}".to_owned() + &"}".repeat(31));
    let text = proto3(&format!(
        "import \"google/protobuf/descriptor.proto\"; message R {{ R r = 1; }} extend google.protobuf.MessageOptions {{ R r = 5000; }}
         {} option (r) = {value}; enum E {{ A = 0; }} {}",
        "message M {".repeat(31),
        "}".repeat(31)
    ));
    let schema = parse(&text);
    assert_eq!(parse(&schema.serialized()).identity(), schema.identity());
    assert!(schema.can_read(&schema).is_compatible());
}

#[test]
fn deep_nesting_is_refused() {
    assert_refused(&"message M {".repeat(5000), "nested");
    assert_refused(&format!("message M {{ {}", "optional group G = 1 {".repeat(5000)), "nested");
    assert_refused(
        &format!("option (a) = {}{};", "{ a ".repeat(5000), "}".repeat(5000)),
        "nested more than 32",
    );
    assert_refused(&format!("option (a) = {{ {} }};", "a < ".repeat(5000)), "nested more than 32");
    assert_refused(&format!("option (a) = {{ a: {} }};", "[".repeat(5000)), "malformed");
    let nest = |number, inner: Vec<u8>| {
        let mut outer = Writer::default();
        outer.bytes(number, &inner);
        outer.0
    };
    let descriptor = nest(4, (0..1000).fold(Vec::new(), |inner, _| nest(3, inner)));
    assert_refused(&BASE64_STANDARD.encode(descriptor), "nested more than 31");
}

#[test]
fn inputs_that_multiply_are_refused() {
    let long = "a".repeat(300);
    assert_refused(&";".repeat(250_001), "more than 250000 tokens");
    assert_refused(&format!("extend {} a {{}}", "a . ".repeat(1000)), "longer than 512 bytes");
    assert_refused(&format!("message {long} {{ message {long} {{}} }}"), "longer than 512 bytes");
    assert_refused(&format!("package {}a;", "a.".repeat(64)), "64 components");
    let ranges = |count| numbered(count, |number| format!("{number},"));
    assert_refused(
        &format!("message M {{ extensions {} 90 to 99 [(a) = 1]; }}", ranges(8)),
        "more than 8 ranges",
    );
    assert_refused(&BASE64_STANDARD.encode(b"\x22\x00".repeat(100_000)), "more than 100000 declarations");
    assert_refused(&"import \"a\";".repeat(10_001), "more than 10000 imports");
}

#[test]
fn import_chains_are_bounded() {
    let chain = |length: usize| {
        let link = |index| format!("import public \"{}\";", index + 1);
        let mut files: Vec<_> = (1..length).map(|index| (index.to_string(), link(index))).collect();
        files.push((length.to_string(), "message Last {}".to_owned()));
        let files: Vec<_> = files.iter().map(|(name, text)| (name.as_str(), text.as_str())).collect();
        parse_with("import \"1\"; message M { optional Last last = 1; }", &files)
    };
    chain(100).unwrap();
    assert!(chain(501).unwrap_err().0.contains("more than 500 files"));
    let cycle = parse_with("import \"a\";", &[("a", "import public \"b\";"), ("b", "import public \"a\";")]);
    cycle.unwrap();
    let large = parse_with("import \"a\";", &[("a", &" ".repeat(8_000_001))]);
    assert!(large.unwrap_err().0.contains("more than 8000000 bytes"));
}

/// Returns the base64 descriptor of `text` after a change.
fn edited(text: &str, change: impl FnOnce(&mut FileDescriptorProto)) -> String {
    let bytes = BASE64_STANDARD.decode(parse(text).serialized()).unwrap();
    let mut file = FileDescriptorProto::decode(bytes.as_slice()).unwrap();
    change(&mut file);
    BASE64_STANDARD.encode(file.encode_to_vec())
}

#[test]
fn invalid_descriptors_are_refused() {
    let refused =
        |expected, change: fn(&mut FileDescriptorProto)| assert_refused(&edited(LEGACY, change), expected);
    refused("syntax editions is not supported", |file| file.syntax = Some("editions".to_owned()));
    refused("import index", |file| file.public_dependency = vec![-1]);
    refused("oneof index", |file| file.message_type[0].field[0].oneof_index = Some(9));
    refused("a type that is invalid", |file| file.message_type[0].field[0].r#type = Some(99));
    refused("is invalid", |file| file.message_type[0].field[0].name = Some("a = 1; //".to_owned()));
    refused("a default that is invalid", |file| {
        file.message_type[0].field[2].default_value = Some("\\xé\\777".to_owned());
    });
    refused("does not match", |file| file.message_type[0].field[0].default_value = Some("1] //".to_owned()));
    refused("group type", |file| file.message_type[0].field[7].type_name = Some(".Legacy".to_owned()));
    assert_refused(
        &proto3("message E { option map_entry = true; double key = 1; E value = 2; }"),
        "key of a map",
    );
}

#[test]
fn messages_that_only_resemble_standard_ones_are_usable() {
    let no_entry = parse(&edited(LEGACY, |file| file.message_type[0].nested_type[1].field.clear()));
    assert!(no_entry.decode(&[0], b"\x08\x01\x4a\x00").unwrap().contains(r#""kinds":[{}]"#));
    let redefined = "package google.protobuf; message FieldOptions { repeated int32 a = 2 [packed = true]; }";
    let schema = parse(&proto3(redefined));
    assert_eq!(parse(&schema.stored_text()).identity(), schema.identity());
}

#[test]
fn corrupted_descriptors_and_payloads_never_panic() {
    let schema = parse(LEGACY);
    let descriptor = BASE64_STANDARD.decode(schema.serialized()).unwrap();
    let value = serde_json::json!({"id": 1, "item": [{"ok": true}], "kinds": {"true": 1}, "pick": {}, "[extra]": ["x"]});
    let payload = schema.encode(&[0], &value).unwrap();
    let mut random = StdRng::seed_from_u64(1);
    let mut corrupt = |bytes: &[u8]| {
        let mut bytes = bytes.to_vec();
        let position = random.random_range(0..bytes.len());
        bytes[position] ^= 1 << random.random_range(0..8);
        bytes
    };
    for _ in 0..200 {
        let payload = corrupt(&payload);
        assert_eq!(schema.validate(&[0], &payload).is_ok(), schema.decode(&[0], &payload).is_ok());
        if let Ok(changed) = parse_with(&BASE64_STANDARD.encode(corrupt(&descriptor)), &[]) {
            assert_eq!(parse(&changed.normalized_text()).identity(), changed.identity());
            changed.can_read(&schema);
            drop((changed.decode(&[0], &payload), changed.encode(&[0], &value)));
        }
    }
}

#[test]
fn extensions_with_the_same_number_are_refused_in_one_file_and_not_encoded_across_files() {
    let base = "message M { optional M m = 1; extensions 5; } extend M { optional int32 a = 5; }";
    let other = "extend M { optional string b = 5; }";
    assert_refused(&format!("{base} {other}"), "have the same number");
    let text = format!("import \"base\"; message N {{ repeated M m = 1; }} {other}");
    let schema = parse_with(&text, &[("base", base)]).unwrap();
    schema.encode(&[0], &serde_json::json!({"m": [{"[a]": 1}]})).unwrap();
    let error = schema.encode(&[0], &serde_json::json!({"m": [{"[b]": "x"}]})).unwrap_err();
    assert!(error.0.starts_with("N.m[0].[b]: no such field"), "{error}");
}
