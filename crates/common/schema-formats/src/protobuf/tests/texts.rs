//! Parsing, imports and printing.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use prost_reflect::prost::Message;
use prost_reflect::prost_types::FileDescriptorProto;

use super::{LEGACY, OPTIONS, ORDER, assert_refused, parse, parse_with, proto3};

const ORDER_DESCRIPTOR: &str = include_str!("../../../tests/data/protobuf/order.b64");
const OPTIONS_DESCRIPTOR: &str = include_str!("../../../tests/data/protobuf/options.b64");
const LEGACY_DESCRIPTOR: &str = include_str!("../../../tests/data/protobuf/legacy.b64");

const FILES: [(&str, &str); 3] =
    [(ORDER, ORDER_DESCRIPTOR), (OPTIONS, OPTIONS_DESCRIPTOR), (LEGACY, LEGACY_DESCRIPTOR)];

#[test]
fn text_and_the_descriptor_from_protoc_have_the_same_identity() {
    for (text, descriptor) in FILES {
        assert_eq!(parse(text).identity(), parse(descriptor).identity());
    }
    let with_descriptor_import =
        parse_with(ORDER_DESCRIPTOR, &[("options.proto", OPTIONS_DESCRIPTOR)]).unwrap();
    assert_eq!(with_descriptor_import.identity(), parse(ORDER).identity());
}

#[test]
fn identity_differs_if_a_message_has_another_path() {
    const ENTRY: &str = "message AEntry { option map_entry = true; string key = 1; string value = 2; }";
    let file = |body: &str| parse(&proto3(&format!("message Outer {{ message M {{ {body} }} }}")));
    let declared = |nested: [&str; 3]| file(&format!("repeated AEntry a = 1; {}", nested.join(" ")));
    let implied = file("map<string, string> a = 1; message X {} message Y {}");
    let first = declared([ENTRY, "message X {}", "message Y {}"]);
    let second = declared(["message X {}", ENTRY, "message Y {}"]);
    let last = declared(["message X {}", "message Y {}", ENTRY]);
    assert_eq!(last.identity(), implied.identity());
    assert_ne!(first.identity(), implied.identity());
    assert_ne!(second.identity(), implied.identity());
    assert_ne!(first.identity(), second.identity());
    assert_eq!(parse(&first.serialized()).identity(), first.identity());
    assert_eq!(
        [implied, first, second, last].map(|it| it.normalizing_changes_paths()),
        [false, true, true, false]
    );
}

#[test]
fn identity_depends_on_options_defaults_and_json_names() {
    let changes = [
        (ORDER, "-0x10", "-0x11"),
        (ORDER, "\"PII\"", "\"PCI\""),
        (ORDER, "\"card\"", "\"pan\""),
        (ORDER, "optimize_for", "undefined_option"),
        (LEGACY, "1e300", "1e301"),
        (LEGACY, "ZERO = 0; SECOND = 2;", "SECOND = 2; ZERO = 0;"),
    ];
    for (text, from, to) in changes {
        assert_ne!(parse(text).identity(), parse(&text.replace(from, to)).identity(), "{to}");
    }
    let identity = |field: &str| parse(&proto3(&format!("message M {{ {field}; }}"))).identity();
    assert_eq!(identity("int32 a_b = 1 [json_name = \"aB\"]"), identity("int32 a_b = 1"));
}

#[test]
fn every_printed_form_parses_to_the_same_schema() {
    for text in FILES.into_iter().flat_map(<[&str; 2]>::from) {
        let schema = parse(text);
        let (stored, normalized) = (parse(&schema.stored_text()), parse(&schema.normalized_text()));
        assert_eq!(stored.stored_text(), schema.stored_text());
        assert_eq!(normalized.normalized_text(), schema.normalized_text());
        for other in [stored, normalized, parse(&schema.serialized())] {
            assert_eq!(other.identity(), schema.identity());
        }
    }
}

#[test]
fn stored_text_keeps_the_spelling_of_options() {
    let text = proto3(
        r#"import "confluent/meta.proto"; message M { option (mine).size = 0x10;
        string a = 1 [(confluent.field_meta) = { tags: ["PII"] doc: 'it\'s' }]; enum E { option allow_alias = true; A = 0; B = 0; } }"#,
    );
    let expected = r#"syntax = "proto3";

import "confluent/meta.proto";

message M {
  option (mine).size = 0x10;

  string a = 1 [(confluent.field_meta) = {
    tags: [
      "PII"
    ],
    doc: "it's"
  }];

  enum E {
    option allow_alias = true;
    A = 0;
    B = 0;
  }
}
"#;
    assert_eq!(parse(&text).stored_text(), expected);
}

#[test]
fn descriptor_is_stored_with_its_map_entries_and_without_synthetic_oneofs() {
    let stored = parse(ORDER_DESCRIPTOR).stored_text();
    for part in
        ["repeated .shop.Order.LinesBySkuEntry lines_by_sku = 2;", "optional string note = 3 [", "min: -16"]
    {
        assert!(stored.contains(part), "{part} in {stored}");
    }
    assert!(!stored.contains("_note"), "{stored}");
}

#[test]
fn serialized_form_has_map_entries_last_and_synthetic_oneofs_with_free_names() {
    let text = proto3(
        "message M { map<int32, N> m = 1; optional int32 a = 2; oneof _a { bool b = 3; } message N {} }",
    );
    let bytes = BASE64_STANDARD.decode(parse(&text).serialized()).unwrap();
    let message = &FileDescriptorProto::decode(bytes.as_slice()).unwrap().message_type[0];
    assert_eq!(message.nested_type.iter().map(|nested| nested.name()).collect::<Vec<_>>(), ["N", "MEntry"]);
    assert_eq!(message.oneof_decl.iter().map(|oneof| oneof.name()).collect::<Vec<_>>(), ["_a", "X_a"]);
    assert_eq!(
        message.field.iter().map(|field| field.oneof_index).collect::<Vec<_>>(),
        [None, Some(1), Some(0)]
    );
    assert_eq!(message.nested_type[1].field[1].type_name(), ".M.N");
}

#[test]
fn descriptor_can_have_negative_infinity_as_an_option() {
    let schema = parse(&ORDER.replace("= 1.50", "= -1e999"));
    assert_eq!(parse(&schema.serialized()).identity(), schema.identity());
}

#[test]
fn text_without_extensions_keeps_standard_and_confluent_options() {
    let order = parse(ORDER).text_without_extensions();
    assert!(order.contains("(confluent.field_meta)") && order.contains("packed = false"), "{order}");
    assert!(!order.contains("limits") && !order.contains("weight"), "{order}");
    let legacy = parse(LEGACY).text_without_extensions();
    assert!(!legacy.contains("exten"), "{legacy}");
    parse(&order);
    parse(&legacy);
}

#[test]
fn all_builtin_files_can_be_imported() {
    let google = "calendar_period color date datetime dayofweek decimal expr fraction interval latlng localized_text money \
                  month phone_number postal_address quaternion timeofday";
    let others = "confluent/meta confluent/type/variant confluent/types/decimal google/protobuf/api google/protobuf/struct";
    let paths = google
        .split(' ')
        .map(|name| format!("google/type/{name}"))
        .chain(others.split(' ').map(str::to_owned));
    let imports: String = paths.map(|path| format!("import \"{path}.proto\";")).collect();
    parse(&proto3(&format!(
        "{imports} message M {{ confluent.type.Decimal a = 1; google.type.DateTime b = 2; }}"
    )));
}

#[test]
fn reference_replaces_a_builtin_file() {
    for (path, package) in
        [("google/type/date.proto", "google.type"), ("google/protobuf/empty.proto", "google.protobuf")]
    {
        let file = proto3(&format!("package {package}; message Extra {{}}"));
        let text = proto3(&format!("import \"{path}\"; message M {{ {package}.Extra a = 1; }}"));
        parse_with(&text, &[(path, &file)]).unwrap();
        assert_refused(&text, "is not defined");
    }
}

#[test]
fn descriptor_proto_itself_can_be_registered_and_referenced() {
    let path = "google/protobuf/descriptor.proto";
    let file = prost_reflect::DescriptorPool::global().get_file_by_name(path).unwrap();
    let stored = parse(&BASE64_STANDARD.encode(file.encode_to_vec())).stored_text();
    assert_eq!(parse_with(OPTIONS, &[(path, &stored)]).unwrap().identity(), parse(OPTIONS).identity());
}

#[test]
fn imports_are_never_read_from_disk() {
    let text = proto3("import \"tests/data/protobuf/legacy.proto\"; message M { Legacy a = 1; }");
    assert_refused(&text, "add a reference named tests/data/protobuf/legacy.proto");
}

#[test]
fn invalid_schemas_are_refused_with_the_place() {
    assert_refused("syntax = \"proto3\";\nmessage M { int32 a 1; }", "line 2, column 21: expected '='");
    assert_refused("edition = \"2023\";", "editions are not supported");
    assert_refused("hello", "send .proto text or a FileDescriptorProto");
    assert_refused(&proto3("message M { Nope a = 1; }"), "'Nope' is not defined: declare it");
    assert_refused(&proto3("message M { int32 a = 1; int32 b = 1; }"), "a and b of M have the same number");
    assert_refused("option (a) = { b c d };", "line 1, column 23: an option is malformed");
    assert_refused("message M { optional string a = 1 [default = \"open]; }", "an option is malformed");
    let error = parse_with("import \"a\";", &[("a", "message {")]).unwrap_err().0;
    assert!(error.starts_with("in the import a: line 1"), "{error}");
}

#[test]
fn message_paths_follow_the_clients() {
    let schema = parse(&proto3(
        "package p; message A { map<int32, int32> m = 1; message N {} } message B { message N {} message O {} }",
    ));
    let name = |path: &[u32]| schema.record_name(path);
    assert_eq!(name(&[]).unwrap(), "p.A");
    assert_eq!(name(&[1, 1]).unwrap(), "p.B.O");
    // Java does not count the map entry. Python does.
    assert_eq!([name(&[0, 0]).unwrap(), name(&[0, 1]).unwrap()], ["p.A.N"; 2]);
    assert_eq!([name(&[0, 2]), name(&[2]), name(&[u32::MAX])], [None, None, None]);
    assert_eq!(schema.message_path(None).unwrap(), [0]);
    assert_eq!(schema.message_path(Some("O")).unwrap(), [1, 1]);
    assert_eq!(schema.message_path(Some(".p.A.N")).unwrap(), [0, 0]);
    assert!(schema.message_path(Some("N")).unwrap_err().0.ends_with("use one of p.A.N, p.B.N"));
    assert!(schema.message_path(Some("MEntry")).unwrap_err().0.contains("no message named MEntry"));
    assert!(parse("enum E { A = 0; }").message_path(None).is_err());

    let entry = "message MEntry { option map_entry = true; int32 key = 1; int32 value = 2; }";
    let explicit = parse(&proto3(&format!("message A {{ repeated MEntry m = 1; {entry} message N {{}} }}")));
    assert_eq!(explicit.message_path(Some("N")).unwrap(), [0, 1]);
    assert_eq!([explicit.record_name(&[0, 0]).unwrap(), explicit.record_name(&[0, 1]).unwrap()], ["A.N"; 2]);
}
