//! Validating, decoding and encoding payloads.

use serde_json::{Value, json};

use super::{LEGACY, ORDER, Schema, parse, proto3};
use crate::protobuf::wire::Writer;

const WELL_KNOWN: &str = r#"import "google/protobuf/any.proto"; import "google/protobuf/struct.proto";
    import "google/protobuf/wrappers.proto"; import "google/protobuf/duration.proto";
    import "google/protobuf/field_mask.proto"; import "google/protobuf/timestamp.proto";
    message M { repeated google.protobuf.Any any = 1; google.protobuf.Struct struct = 2; google.protobuf.Int64Value count = 3;
    google.protobuf.Duration duration = 4; google.protobuf.FieldMask mask = 5; google.protobuf.Timestamp time = 6; }
    message N { int32 a = 1; }"#;

fn length_delimited(number: u32, content: &[u8]) -> Vec<u8> {
    let mut writer = Writer::default();
    writer.bytes(number, content);
    writer.0
}

#[track_caller]
pub(super) fn assert_round_trip(schema: &Schema, json: &str) {
    let payload = schema.encode(&[0], &serde_json::from_str(json).unwrap()).unwrap();
    assert_eq!(schema.decode(&[0], &payload).unwrap(), json);
}

#[test]
fn decoding_shows_zero_values_under_proto_names() {
    let schema = parse(ORDER);
    assert_eq!(
        schema.decode(&[0], &[]).unwrap(),
        r#"{"order_id":"0","lines_by_sku":{},"counts":[],"state":"NEW"}"#
    );
    assert_eq!(schema.decode(&[0, 0], b"\x0a\x02a\n").unwrap(), r#"{"sku":"a\n"}"#);
}

#[test]
fn all_scalar_types_survive_a_round_trip() {
    let schema = parse(&proto3(
        "message M { int32 a = 1; int64 b = 2; uint32 c = 3; uint64 d = 4; sint32 e = 5; sint64 f = 6; fixed32 g = 7; fixed64 h = 8;
         sfixed32 i = 9; sfixed64 j = 10; repeated float k = 11; repeated double l = 12; bool m = 13; bytes n = 14;
         map<sint32, string> o = 15; }",
    ));
    let json = concat!(
        r#"{"a":-1,"b":"-9223372036854775808","c":4294967295,"d":"18446744073709551615","e":-2147483648,"f":"-3","g":4294967295,"#,
        r#""h":"8","i":-9,"j":"-10","k":[0.1,"NaN"],"l":[1e300,"-Infinity"],"m":true,"n":"/wA=","o":{"-1":"é","0":"","10":"x"}}"#
    );
    assert_round_trip(&schema, json);
}

#[test]
fn encoding_is_that_of_generated_code() {
    let schema = parse(&proto3(
        "message M { int32 a = 1; optional int32 b = 2; repeated sint32 c = 3; repeated bool d = 4 [packed = false];
         double e = 5; bytes f = 6; float g = 7; }",
    ));
    let encode = |json: &str| schema.encode(&[0], &serde_json::from_str(json).unwrap());
    let cases: [(&str, &[u8]); 6] = [
        (r#"{"a":0,"b":0,"c":[],"e":0,"f":""}"#, b"\x10\x00"),
        (r#"{"d":[true,false],"c":[-1,"2",3.0],"a":null}"#, b"\x1a\x03\x01\x04\x06\x20\x01\x20\x00"),
        (r#"{"a":-1}"#, b"\x08\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01"),
        (r#"{"e":-0.0}"#, b"\x29\0\0\0\0\0\0\0\x80"),
        (r#"{"f":"_-8"}"#, b"\x32\x02\xff\xef"),
        (r#"{"g":3.4028235e38}"#, b"\x3d\xff\xff\x7f\x7f"),
    ];
    for (json, payload) in cases {
        assert_eq!(encode(json).unwrap(), payload, "{json}");
    }
    assert_eq!(
        schema
            .encode(&[0], &serde_json::from_str(&schema.decode(&[0], cases[3].1).unwrap()).unwrap())
            .unwrap(),
        cases[3].1
    );
    for json in
        [r#"{"a":2147483648}"#, r#"{"a":1.5}"#, r#"{"c":1}"#, r#"{"d":[1]}"#, r#"{"g":1e39}"#, r#"{"f":"!"}"#]
    {
        assert!(encode(json).is_err(), "{json}");
    }
}

#[test]
fn groups_and_extensions_survive_a_round_trip() {
    let json = r#"{"id":0,"item":[{"ok":true}],"kinds":{"true":"FIRST"},"pick":{"n":"1"},"[extra]":["x"],"[Legacy.inner]":"-1"}"#;
    assert_round_trip(&parse(LEGACY), json);
}

#[test]
fn well_known_types_use_their_json_forms() {
    let schema = parse(&proto3(WELL_KNOWN));
    let json = concat!(
        r#"{"any":[{"@type":"type.googleapis.com/N","a":1},{"@type":"type.googleapis.com/google.protobuf.Duration","value":"1s"}],"#,
        r#""struct":{"a":[1.5,null,"x",{"b":false}]},"count":"0","duration":"-0.500s","mask":"aB,c.d","time":"2026-01-02T03:04:05.006Z"}"#
    );
    assert_round_trip(&schema, json);
    let unknown = length_delimited(1, b"\x0a\x06x/Nope\x12\x01\xff");
    assert_eq!(schema.decode(&[0], &unknown).unwrap(), r#"{"any":[{"@type":"x/Nope","value":"/w=="}]}"#);
    let far_future = length_delimited(6, b"\x08\xff\xff\xff\xff\xff\xff\xff\xff\x7f");
    assert!(
        schema
            .decode(&[0], &far_future)
            .unwrap()
            .ends_with(r#"{"seconds":"9223372036854775807","nanos":0}}"#)
    );
}

#[test]
fn decoding_merges_repeated_occurrences_like_a_protobuf_parser() {
    let schema = parse(&proto3(
        "message M { int32 a = 1; repeated int32 b = 2; N n = 3; oneof o { int32 x = 4; int32 y = 5; } E e = 6; }
         message N { int32 p = 1; int32 q = 2; } enum E { Z = 0; }",
    ));
    let payload = b"\x08\x01\x08\x02\x10\x01\x12\x02\x02\x03\x1a\x02\x08\x01\x1a\x02\x10\x02\x28\x01\x20\x07\x30\x09\x78\x01";
    assert_eq!(schema.decode(&[0], payload).unwrap(), r#"{"a":2,"b":[1,2,3],"n":{"p":1,"q":2},"x":7,"e":9}"#);
}

#[test]
fn encoding_accepts_both_name_styles() {
    let schema = parse(ORDER);
    for value in [json!({"order_id": 1, "card_number": 2}), json!({"orderId": "1", "card": 2})] {
        assert_eq!(schema.encode(&[0], &value).unwrap(), [0x08, 1, 0x38, 2]);
    }
}

#[test]
fn encoding_errors_name_the_field() {
    let error = |schema: &Schema, value: Value| schema.encode(&[0], &value).unwrap_err().0;
    let (order, legacy) = (parse(ORDER), parse(LEGACY));
    let cases = [
        (
            error(&order, json!({"lines_by_sku": {"a": {}, "b": {"price": {"units": true}}}})),
            "shop.Order.lines_by_sku[b].price.units: ",
        ),
        (error(&order, json!({"nope": 1})), "shop.Order.nope: no such field; the fields are: order_id, "),
        (error(&order, json!({"state": "LOST"})), "shop.Order.state: "),
        (error(&order, json!({"created": "noon"})), "shop.Order.created: "),
        (
            error(&order, json!({"iban": "x", "card": 1})),
            "shop.Order: multiple fields provided for oneof 'payment'",
        ),
        (error(&order, json!([])), "shop.Order: "),
        (error(&legacy, json!({"id": 1, "item": [{"ok": true}, {"ok": 1}]})), "Legacy.item[1].ok: "),
        (error(&legacy, json!({})), "Legacy.id: the required field is missing"),
    ];
    for (error, expected) in cases {
        assert!(error.starts_with(expected), "{error}");
    }
}

#[test]
fn null_is_accepted_or_refused_for_every_kind_of_field() {
    let schema = parse(&proto3(
        "import \"google/protobuf/struct.proto\"; message M { repeated google.protobuf.Value a = 1;
         repeated google.protobuf.NullValue b = 2; map<string, google.protobuf.Value> c = 3; map<string, M> d = 4; M e = 5; }",
    ));
    for name in ["a", "b", "c", "d", "e"] {
        for value in [json!(null), json!([null]), json!({"k": null})] {
            if let Ok(payload) = schema.encode(&[0], &json!({name: value})) {
                schema.decode(&[0], &payload).unwrap();
            }
        }
    }
}

#[test]
fn validation_names_the_mismatch() {
    let (order, legacy) = (parse(ORDER), parse(LEGACY));
    let cases: [(&Schema, &[u8], &str); 11] = [
        (
            &order,
            b"\x0a\x00",
            "shop.Order.order_id: expected a varint for int64, found a length-delimited value",
        ),
        (
            &order,
            b"\x12\x05\x12\x03\x0a\x01\xff",
            "shop.Order.lines_by_sku.value.sku: the string is not valid UTF-8",
        ),
        (&order, b"\x22\x01\x80", "shop.Order.counts: the data ends"),
        (&order, b"\x1a\xff\xff\xff\xff\xff\xff\xff\xff\x7f", "shop.Order: the data ends"),
        (&order, b"\x08\x80\x80\x80\x80\x80\x80\x80\x80\x80\x80\x00", "shop.Order: a varint is longer"),
        (&order, b"\x00\x00", "shop.Order: a field number is out of range"),
        (&order, b"not a message", "shop.Order: a field has an invalid wire type"),
        (&legacy, b"", "Legacy.id: the required field is missing"),
        (&legacy, b"\x08\x01\x43\x44", "Legacy.item.ok: the required field is missing"),
        (&legacy, b"\x08\x01\x43\x08\x01\x4c", "Legacy: a field has an invalid wire type"),
        (&legacy, b"\x08\x01\xa0\x06\x01", "Legacy.[extra]: expected a length-delimited value"),
    ];
    for (schema, payload, expected) in cases {
        let error = schema.validate(&[0], payload).unwrap_err();
        assert!(error.0.starts_with(expected), "{error}");
        assert_eq!(schema.decode(&[0], payload).unwrap_err(), error);
    }
    // Unknown fields, an unknown enum value, and a packed form of an unpacked field.
    order.validate(&[0], b"\x78\x01\x7b\x08\x01\x7c\x28\x63\x22\x02\x01\x02").unwrap();
    assert!(order.validate(&[7], b"").unwrap_err().0.contains("no message at index path [7]"));
}

#[test]
fn nesting_is_limited_in_messages_groups_and_any() {
    let schema = parse(&proto3("message M { M m = 1; }"));
    let nested = |depth| (0..depth).fold(Vec::new(), |inner, _| length_delimited(1, &inner));
    schema.decode(&[0], &nested(100)).unwrap();
    let deep_json = (0..126).fold(json!({}), |inner, _| json!({"m": inner}));
    let any = (0..1000).fold(Vec::new(), |inner, _| {
        [length_delimited(1, b"/google.protobuf.Any"), length_delimited(2, &inner)].concat()
    });
    let errors = [
        schema.validate(&[0], &nested(101)).unwrap_err(),
        schema.validate(&[0], &vec![0x7b; 100_000]).unwrap_err(),
        schema.encode(&[0], &deep_json).unwrap_err(),
        parse(&proto3(WELL_KNOWN)).decode(&[0], &length_delimited(1, &any)).unwrap_err(),
    ];
    for error in errors {
        assert!(error.0.contains("more than 100 levels") && error.0.len() < 200, "{error}");
    }
}
