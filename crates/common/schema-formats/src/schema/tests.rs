//! Decoding and encoding through the public interface: round trips and limits.

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::*;

fn parse(format: Format, text: &str) -> Schema {
    Schema::parse(Source { format, text, dependencies: &[] }, Strictness::New)
        .unwrap_or_else(|error| panic!("{error}: {text}"))
}

fn varint(mut number: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    while number >= 0x80 {
        bytes.push(number as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
    bytes
}

fn long(number: i64) -> Vec<u8> {
    varint(((number << 1) ^ (number >> 63)) as u64)
}

fn prefixed(bytes: &[u8]) -> Vec<u8> {
    [&long(bytes.len() as i64), bytes].concat()
}

/// Generates random Avro schemas, each with a payload that does not come from our encoder. Names and values are drawn
/// from small sets, so that the branches of unions resemble each other.
struct Generator {
    random: StdRng,
    names: usize,
}

impl Generator {
    const WORDS: [&str; 9] = ["a", "b", "base64", "string", "long", "null", "map", "NaN", "inf"];

    fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.random.random_range(0..items.len())]
    }

    fn integer(&mut self) -> i64 {
        self.random.random::<i64>() >> self.random.random_range(0..64)
    }

    fn double(&mut self) -> f64 {
        let any = Some(f64::from_bits(self.random.random())).filter(|number| !number.is_nan());
        let whole = self.integer() as f64;
        self.pick(&[any.unwrap_or(0.0), whole, 7.0, 0.5, 0.1, -0.0, f64::NAN, f64::INFINITY])
    }

    fn union(&mut self, depth: usize) -> (String, Vec<u8>) {
        let mut kinds: Vec<usize> = Vec::new();
        for _ in 0..self.random.random_range(1..6) {
            let kind = self.random.random_range(0..if depth == 0 { 11 } else { 16 });
            // Only named types may repeat.
            if !kinds.contains(&kind) || matches!(kind, 8..=10 | 13..) {
                kinds.push(kind);
            }
        }
        let (types, payloads): (Vec<_>, Vec<_>) =
            kinds.into_iter().map(|kind| self.of_kind(kind, depth)).unzip();
        let index = self.random.random_range(0..types.len());
        (format!("[{}]", types.join(",")), [&long(index as i64), &payloads[index][..]].concat())
    }

    fn of_kind(&mut self, kind: usize, depth: usize) -> (String, Vec<u8>) {
        self.names += 1;
        let (name, word) = (format!(r#""name":"N{}""#, self.names), self.pick(&Self::WORDS));
        let bytes: Vec<u8> = (0..self.pick(&[1, 2, 40])).map(|_| self.random.random()).collect();
        let decimal = r#""logicalType":"decimal","precision":100,"scale":2"#;
        let plain = |name: &str, payload| (format!("\"{name}\""), payload);
        match kind {
            0 => plain("null", Vec::new()),
            1 => plain("boolean", vec![self.pick(&[0, 1])]),
            2 => plain("int", long((self.integer() as i32).into())),
            3 => plain("long", long(self.integer())),
            4 => plain("float", (self.double() as f32).to_le_bytes().to_vec()),
            5 => plain("double", self.double().to_le_bytes().to_vec()),
            6 => plain("string", prefixed(self.pick(&[word, "12.50", "", "é\"\\\n\0"]).as_bytes())),
            7 if self.pick(&[true, false]) => plain("bytes", prefixed(&bytes)),
            7 => (
                format!(r#"{{"type":"bytes",{decimal}}}"#),
                prefixed(&[&[self.pick(&[1, 0x80])], &bytes[..]].concat()),
            ),
            8 => (format!(r#"{{"type":"enum",{name},"symbols":["{word}"]}}"#), vec![0]),
            9 => (format!(r#"{{"type":"fixed",{name},"size":{}}}"#, bytes.len()), bytes),
            10 => (format!(r#"{{"type":"fixed",{name},"size":{},{decimal}}}"#, bytes.len()), bytes),
            _ => {
                let (of, inner) = self.union(depth - 1);
                let other = self.pick(&["", r#",{"name":"z","type":"null","default":null}"#]);
                match kind {
                    11 => (
                        format!(r#"{{"type":"array","items":{of}}}"#),
                        [&[4], &inner[..], &inner, &[0]].concat(),
                    ),
                    12 => (
                        format!(r#"{{"type":"map","values":{of}}}"#),
                        [vec![2], prefixed(word.as_bytes()), inner, vec![0]].concat(),
                    ),
                    _ => (
                        format!(
                            r#"{{"type":"record",{name},"fields":[{{"name":"{word}","type":{of}}}{other}]}}"#
                        ),
                        inner,
                    ),
                }
            }
        }
    }
}

#[test]
fn random_avro_payloads_survive_a_round_trip_byte_for_byte() {
    for seed in 0..4000 {
        let (text, payload) =
            Generator { random: StdRng::seed_from_u64(seed), names: 0 }.union(seed as usize % 3);
        let schema = parse(Format::Avro, &text);
        let json = schema.decode(&[], &payload).unwrap();
        assert_eq!(schema.encode(&[], json.as_bytes()), Ok(payload), "seed {seed}: {json} of {text}");
    }
}

#[test]
fn random_protobuf_payloads_survive_a_round_trip_byte_for_byte() {
    let schema = parse(
        Format::Protobuf,
        r#"syntax = "proto3"; import "google/protobuf/timestamp.proto"; enum E { Z = 0; A = 1; }
        message M { optional int64 a = 1; optional uint64 b = 2; optional sint64 c = 3; optional double d = 4;
        optional float e = 5; optional bytes f = 6; google.protobuf.Timestamp g = 7; optional E h = 8; }"#,
    );
    let mut generator = Generator { random: StdRng::seed_from_u64(1), names: 0 };
    for _ in 0..2000 {
        let mut payload = Vec::new();
        for tag in [0x08, 0x10, 0x18] {
            payload.extend([vec![tag], varint(generator.integer() as u64)].concat());
        }
        let any = Some(f32::from_bits(generator.random.random())).filter(|number| !number.is_nan());
        let float = generator.pick(&[any.unwrap_or(0.0), any.unwrap_or(1.0), f32::MAX, f32::MIN, -0.0]);
        let seconds = generator.random.random_range(1..250_000_000_000);
        let nanos = generator.random.random_range(1..1_000_000_000);
        let time = [vec![0x08], varint(seconds), vec![0x10], varint(nanos)].concat();
        payload
            .extend([&[0x21], &generator.double().to_le_bytes()[..], &[0x2d], &float.to_le_bytes()].concat());
        payload.extend(
            [&[0x32, 8], &generator.integer().to_le_bytes()[..], &[0x3a, time.len() as u8], &time].concat(),
        );
        payload.extend([0x40, generator.pick(&[0, 1, 9])]);
        let json = schema.decode(&[0], &payload).unwrap();
        assert_eq!(schema.encode(&[0], json.as_bytes()), Ok(payload), "{json}");
    }
}

#[test]
fn a_branch_is_named_only_if_its_value_is_ambiguous() {
    let record = |name: &str, field: &str| {
        format!(r#"{{"type":"record","name":"{name}","fields":[{{"name":"{field}","type":"int"}}]}}"#)
    };
    let events =
        format!("[{},{},{}]", record("Paid", "order"), record("Refunded", "order"), record("Note", "n"));
    for (text, values) in [
        (&*events, &[r#"{"Paid":{"order":5}}"#, r#"{"Refunded":{"order":5}}"#, r#"{"n":5}"#][..]),
        (r#"["null","int","long"]"#, &["null", "5", r#"{"long":5}"#, "5000000000"]),
        (r#"["float","double","long"]"#, &["0.5", r#"{"double":0.5}"#, "0.123456789012", "9007199254740993"]),
        (r#"["bytes","string"]"#, &[r#""ab""#, r#"{"base64":"YWI="}"#]),
    ] {
        let schema = parse(Format::Avro, text);
        for json in values {
            assert_eq!(schema.decode(&[], &schema.encode(&[], json.as_bytes()).unwrap()).unwrap(), *json);
        }
    }
    let error = parse(Format::Avro, r#"["null","float"]"#).encode(&[], b"16777217").unwrap_err();
    assert_eq!(error.0, "16777217 would lose digits as a float");
}

#[test]
fn top_level_bytes_have_no_length() {
    let schema = parse(Format::Avro, r#""bytes""#);
    assert_eq!(schema.validate(&[], &[1, 2, 3]), Ok(()));
    assert_eq!(schema.decode(&[], &[1, 2, 3]).unwrap(), r#"{"base64":"AQID"}"#);
    assert_eq!(schema.encode(&[], br#"{"base64":"AQID"}"#).unwrap(), [1, 2, 3]);
}

#[test]
fn a_group_can_be_the_type_of_a_record() {
    for other in ["", "message N { required string s = 2; }"] {
        let text = format!("message M {{ optional group G = 1 {{ optional int32 a = 2; }} {other} }}");
        let schema = parse(Format::Protobuf, &text);
        assert_eq!(schema.validate(&[0, 0], b"\x10\x07"), Ok(()));
        assert_eq!(schema.decode(&[0, 0], b"\x10\x07").unwrap(), r#"{"a":7}"#);
        assert!(schema.validate(&[0, 0], b"\x15\0\0\0\0").is_err());
    }
}

#[test]
fn avro_converts_500_levels_on_the_stack_of_a_default_thread() {
    let test = || {
        // The field's name makes each level name its branch, which doubles the depth of the JSON.
        let list = r#"{"type":"record","name":"L","fields":[{"name":"L","type":["null","L"]}]}"#;
        let (schema, payload) = (parse(Format::Avro, list), [vec![2; 499], vec![0]].concat());
        let json = schema.decode(&[], &payload).unwrap();
        assert_eq!(schema.encode(&[], json.as_bytes()), Ok(payload));
        let error = schema.encode(&[], format!(r#"{{"L":{{"L":{json}}}}}"#).as_bytes()).unwrap_err();
        assert!(error.0.contains("nested too deeply"), "{error}");
    };
    std::thread::Builder::new().stack_size(2 << 20).spawn(test).unwrap().join().unwrap();
}

#[test]
fn decoding_stops_at_the_requested_length() {
    let proto =
        r#"syntax = "proto3"; message M { repeated int32 a = 1; map<int32, bool> b = 2; string c = 3; }"#;
    let entries = (0..2000).rev().flat_map(|key| [vec![0x12, 3, 0x08], varint(key + 128)].concat());
    for (format, text, payload) in [
        (Format::Avro, r#"{"type":"array","items":"int"}"#, [long(9000), vec![0; 9001]].concat()),
        (Format::Avro, r#""string""#, prefixed("\0é".repeat(9000).as_bytes())),
        (Format::Avro, r#""bytes""#, vec![7; 9000]),
        (Format::Protobuf, proto, [vec![0x0a], varint(9000), vec![0; 9000]].concat()),
        (Format::Protobuf, proto, entries.collect()),
        (Format::Protobuf, proto, [vec![0x1a], varint(9000), vec![b'x'; 9000]].concat()),
    ] {
        let schema = parse(format, text);
        let (whole, start) =
            (schema.decode(&[], &payload).unwrap(), schema.decode_within(&[], &payload, 100).unwrap());
        assert!(start.is_truncated && start.text.len() < 250, "{start:?}");
        assert_eq!(start.text.as_bytes()[..100], whole.as_bytes()[..100]);
        assert!(!schema.decode_within(&[], &payload, whole.len()).unwrap().is_truncated);
    }
}

#[test]
fn names_and_zero_values_cannot_inflate_the_json_without_limit() {
    let symbol = "x".repeat(100_000);
    let text = format!(r#"{{"type":"array","items":{{"type":"enum","name":"A","symbols":["{symbol}"]}}}}"#);
    let avro = parse(Format::Avro, &text);
    assert_eq!(avro.decode(&[], &[2, 0, 0]).unwrap().len(), symbol.len() + 4);
    let fields: String =
        (2..50).map(|number| format!("bool {}{number} = {number};", "f".repeat(400))).collect();
    let protobuf =
        parse(Format::Protobuf, &format!("syntax = \"proto3\"; message M {{ repeated M m = 1; {fields} }}"));
    for (schema, payload) in
        [(avro, [long(1000), vec![0; 1001]].concat()), (protobuf, b"\x0a\x00".repeat(1000))]
    {
        assert!(schema.decode(&[], &payload).unwrap_err().0.contains("the decoded text exceeds"));
    }
}
