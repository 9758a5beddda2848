//! The JSON encoding of Avro's specification, which HTTP proxies use.
//!
//! It differs from the form that the commands print: every union branch but `null` is named, and bytes and decimals are strings
//! with one character for each byte.

use std::ops::ControlFlow;

use crate::value::{Event, Scalar, Visitor};

/// Passes the events of an Avro payload to a JSON writer so that it writes the standard encoding.
pub(crate) struct Standard<'a>(pub(crate) &'a mut dyn Visitor);

impl Visitor for Standard<'_> {
    fn visit(&mut self, event: Event<'_>) -> ControlFlow<()> {
        let text: String = match event {
            Event::Branch { name, .. } => {
                return self.0.visit(Event::Branch { name, is_ambiguous: name != "null" });
            }
            Event::Scalar(Scalar::Bytes(bytes)) => latin1(bytes),
            Event::Scalar(Scalar::Decimal(number)) => latin1(number.unscaled()),
            Event::Scalar(Scalar::Float(number)) if number.is_infinite() => infinity(number.into()),
            Event::Scalar(Scalar::Double(number)) if number.is_infinite() => infinity(number),
            other => return self.0.visit(other),
        };
        self.0.visit(Event::Scalar(Scalar::String(&text)))
    }
}

fn latin1(bytes: &[u8]) -> String {
    bytes.iter().copied().map(char::from).collect()
}

fn infinity(number: f64) -> String {
    if number < 0.0 { "-Infinity" } else { "Infinity" }.to_owned()
}

#[cfg(test)]
mod tests {
    use crate::{Format, JsonDialect, Schema, Source, Strictness};

    #[test]
    fn values_survive_the_standard_encoding() {
        let decimal =
            r#"{"type":"fixed","name":"D","size":2,"logicalType":"decimal","precision":4,"scale":1}"#;
        for (text, json, payload) in [
            (r#"["null","boolean"]"#, r#"{"boolean":true}"#, &[2, 1][..]),
            (r#"["null","boolean"]"#, "null", &[0]),
            (r#"{"type":"array","items":"bytes"}"#, r#"["\u0000ÿ"]"#, &[2, 4, 0, 0xff, 0]),
            (decimal, r#""12""#, b"12"),
            (decimal, r#""\u0000\u0001""#, &[0, 1]),
            (r#""float""#, r#""-Infinity""#, &f32::NEG_INFINITY.to_le_bytes()),
        ] {
            let source = Source { format: Format::Avro, text, dependencies: &[] };
            let schema = Schema::parse(source, Strictness::Stored).unwrap();
            assert_eq!(schema.encode_as(JsonDialect::Standard, &[], json.as_bytes(), 100).unwrap(), payload);
            assert_eq!(schema.decode_as(JsonDialect::Standard, &[], payload, 100).unwrap().text, json);
        }
    }
}
