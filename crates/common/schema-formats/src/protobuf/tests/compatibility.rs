//! The differences that a compatibility check reports.

use super::{LEGACY, ORDER, parse, parse_with, proto3};
use crate::comparison::Difference;

fn summary(differences: &[Difference]) -> Vec<String> {
    differences.iter().map(|difference| format!("{} {}", difference.path, difference.kind)).collect()
}

/// Returns the errors and warnings for two bodies of a message `M`.
fn compare(writer: &str, reader: &str) -> (Vec<String>, Vec<String>) {
    let schema = |body| parse(&proto3(&format!("message M {{ {body} }}")));
    let comparison = schema(reader).can_read(&schema(writer));
    (summary(&comparison.errors), summary(&comparison.warnings))
}

#[test]
fn schema_reads_itself_without_warnings() {
    for text in [ORDER, LEGACY] {
        let schema = parse(text);
        assert_eq!(parse(&schema.serialized()).can_read(&schema), Default::default());
    }
}

#[test]
fn every_difference_is_reported_with_its_path() {
    let (errors, _) = compare(
        "int32 a = 1; N b = 2; map<string, N> c = 3; optional bool d = 4; oneof o { int32 e = 5; int32 f = 6; } int32 g = 7;
         message N {} message Gone {}",
        "string a = 1; int32 b = 2; map<string, M> c = 3; repeated bool d = 4; oneof o { int32 e = 5; int32 g = 7; } message N {}",
    );
    let expected = [
        "M.Gone MESSAGE_REMOVED",
        "M.a FIELD_SCALAR_KIND_CHANGED",
        "M.b FIELD_KIND_CHANGED",
        "M.c FIELD_NAMED_TYPE_CHANGED",
        "M.d FIELD_NUMERIC_LABEL_CHANGED",
        "M.f ONEOF_FIELD_REMOVED",
        "M.o FIELD_MOVED_TO_EXISTING_ONEOF",
    ];
    assert_eq!(errors, expected);
}

#[test]
fn a_change_of_oneofs_is_judged_by_what_happens_to_their_members() {
    let both = "oneof o { bool a = 1; bool b = 2; }";
    let apart = "oneof o { bool a = 1; } oneof p { bool b = 2; }";
    let cases = [
        ("int32 a = 1;", "oneof o { string a = 1; }", Some("M.a FIELD_SCALAR_KIND_CHANGED")),
        (both, "oneof p { bool a = 1; string b = 2; }", Some("M.b FIELD_SCALAR_KIND_CHANGED")),
        (both, "oneof p { bool a = 1; }", Some("M.b ONEOF_FIELD_REMOVED")),
        (both, "bool a = 1;", Some("M.b ONEOF_FIELD_REMOVED")),
        (apart, both, Some("M.o FIELD_MOVED_TO_EXISTING_ONEOF")),
        (both, apart, None),
        (both, "oneof o { bool a = 1; } bool b = 2;", None),
        (both, "oneof p { bool a = 1; bool b = 2; }", None),
        (both, "", None),
    ];
    for (writer, reader, error) in cases {
        assert_eq!(compare(writer, reader).0, error.as_slice(), "{writer} -> {reader}");
    }
}

#[test]
fn harmful_changes_pass_with_a_warning() {
    let cases = [
        ("reserved 1 to 5;", "int32 a = 3;", "M.a RESERVED_NUMBER_REUSED"),
        ("int32 a = 1;", "int32 a = 2;", "M.a FIELD_RENUMBERED"),
        ("int32 age = 1;", "int32 price = 1;", "M.price FIELD_NUMBER_REUSED"),
        ("int64 a = 1;", "int32 a = 1;", "M.a FIELD_TYPE_NARROWED"),
        ("bytes a = 1;", "string a = 1;", "M.a FIELD_TYPE_NARROWED"),
        ("repeated int32 a = 1;", "int32 a = 1;", "M.a FIELD_LABEL_CHANGED"),
        (
            "E e = 1; enum E { Z = 0; A = 1; }",
            "E e = 1; enum E { Z = 0; A = 2; }",
            "M.E.A ENUM_VALUE_RENUMBERED",
        ),
    ];
    for (writer, reader, warning) in cases {
        assert_eq!(compare(writer, reader), (Vec::new(), vec![warning.to_owned()]));
    }
}

#[test]
fn harmless_changes_have_no_warning() {
    let cases = [
        ("int32 a = 1;", "int64 a = 1; string b = 2;"),
        ("int32 a = 1;", "reserved 1;"),
        ("int32 a = 1;", "optional int32 a = 1;"),
        ("string a = 1;", "repeated bytes a = 1;"),
    ];
    for (writer, reader) in cases {
        assert_eq!(compare(writer, reader), (Vec::new(), Vec::new()));
    }
}

#[test]
fn reserving_a_removed_field_is_not_a_reuse_for_the_older_reader() {
    let old = parse(&proto3("message M { int32 a = 1; int32 b = 2; }"));
    let new = parse(&proto3("message M { reserved 1; int64 b = 2; }"));
    assert_eq!(summary(&old.can_read(&new).with_older_reader().warnings), ["M.b FIELD_TYPE_NARROWED"]);
}

#[test]
fn imported_messages_are_compared_by_content_if_they_are_used() {
    let text = proto3("import \"a\"; message M { map<string, Used> used = 1; }");
    let schema = |used: &str, unused: &str| {
        let file =
            format!("message Used {{ {used} x = 1; Used next = 2; }} message Unused {{ {unused} x = 1; }}");
        parse_with(&text, &[("a", &proto3(&file))]).unwrap()
    };
    let writer = schema("int32", "int32");
    assert!(schema("int32", "string").can_read(&writer).is_compatible());
    let errors = schema("string", "int32").can_read(&writer).errors;
    assert_eq!(summary(&errors), ["Used.x FIELD_SCALAR_KIND_CHANGED"]);
    assert_eq!(errors[0].description, "field 1 is string in the reader and int32 in the writer");
}
