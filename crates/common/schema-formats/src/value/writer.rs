//! Writes typed values as one line of JSON, in the form that [`Schema::encode`](crate::Schema::encode) reads.

use std::fmt::{Display, Write as _};
use std::ops::ControlFlow;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use prost_reflect::prost_types::{Duration, Timestamp};

use super::{Event, Scalar, Visitor};
use crate::source::Format;

const SECOND_NS: i128 = 1_000_000_000;

/// The JSON of a payload.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JsonText {
    pub text: String,
    /// Whether `text` is only the beginning. It is then longer than the requested limit.
    pub is_truncated: bool,
    /// Whether the payload has Protobuf fields that are left out because the schema does not define them.
    pub has_unknown_fields: bool,
}

/// A visitor that writes JSON, and stops once the text is longer than a limit.
#[derive(Debug)]
pub struct JsonWriter {
    json: JsonText,
    is_protobuf: bool,
    bytes_max: usize,
    depth: usize,
    needs_comma: bool,
    /// The depths of the values that are enclosed in an object with the name of their type.
    named: Vec<usize>,
}

impl JsonWriter {
    /// Protobuf has its standard JSON mapping. Otherwise, times are numbers and bytes are `{"base64": …}`.
    #[must_use]
    pub fn new(format: Format, bytes_max: usize) -> Self {
        let (json, is_protobuf) = (JsonText::default(), format == Format::Protobuf);
        Self { json, is_protobuf, bytes_max, depth: 0, needs_comma: false, named: Vec::new() }
    }

    #[must_use]
    pub fn finish(self) -> JsonText {
        JsonText { is_truncated: self.json.text.len() > self.bytes_max, ..self.json }
    }

    fn scalar(&mut self, scalar: Scalar<'_>) {
        match scalar {
            Scalar::Null => self.plain("null"),
            Scalar::Bool(value) => self.plain(value),
            // The mapping quotes 64-bit integers, because JavaScript would round them.
            Scalar::Long(number) if self.is_protobuf => self.quoted(number),
            Scalar::Timestamp { count, unit_ns } if self.is_protobuf => {
                let ns = count.saturating_mul(unit_ns.into());
                let (seconds, nanos) = (ns.div_euclid(SECOND_NS) as i64, ns.rem_euclid(SECOND_NS) as i32);
                self.quoted(Timestamp { seconds, nanos });
            }
            Scalar::Int(count) | Scalar::TimeOfDay { count, .. } => self.plain(count),
            Scalar::Long(count) | Scalar::Timestamp { count, .. } => self.plain(count),
            Scalar::Date(days) => self.plain(days),
            Scalar::Duration { ns } => {
                self.quoted(Duration { seconds: (ns / SECOND_NS) as i64, nanos: (ns % SECOND_NS) as i32 });
            }
            Scalar::Float(number) if !number.is_finite() => self.non_finite(number.into()),
            Scalar::Double(number) if !number.is_finite() => self.non_finite(number),
            Scalar::Float(number) if self.is_protobuf => {
                // Parsers read a double first, which in rare cases is out of range or closer to another float.
                let shortest = format!("{number:?}");
                match shortest.parse::<f64>() {
                    Ok(read) if read as f32 == number && read.abs() <= f32::MAX.into() => {
                        self.plain(shortest);
                    }
                    _ => self.plain(format_args!("{:?}", f64::from(number))),
                }
            }
            Scalar::Double(number) if self.is_protobuf => self.plain(format_args!("{number:?}")),
            Scalar::Float(number) => self.plain(number),
            Scalar::Double(number) => self.plain(number),
            Scalar::Decimal(number) => self.quoted(number),
            Scalar::String(text) => self.string(text),
            Scalar::Bytes(bytes) => {
                let (open, close) = if self.is_protobuf { ("\"", "\"") } else { ("{\"base64\":\"", "\"}") };
                self.plain(open);
                STANDARD.encode_string(&bytes[..bytes.len().min(self.room())], &mut self.json.text);
                self.plain(close);
            }
        }
    }

    /// Returns a number of bytes that is enough to exceed the limit.
    fn room(&self) -> usize {
        self.bytes_max.saturating_sub(self.json.text.len()).saturating_add(4)
    }

    fn non_finite(&mut self, number: f64) {
        match self.is_protobuf && number.is_infinite() {
            true => self.quoted(if number < 0.0 { "-Infinity" } else { "Infinity" }),
            false => self.quoted(number),
        }
    }

    fn plain(&mut self, value: impl Display) {
        _ = write!(self.json.text, "{value}");
    }

    fn quoted(&mut self, value: impl Display) {
        _ = write!(self.json.text, "\"{value}\"");
    }

    fn string(&mut self, text: &str) {
        let mut rest = &text[..text.floor_char_boundary(self.room())];
        self.json.text.push('"');
        while self.json.text.len() <= self.bytes_max
            && let Some(at) = rest.bytes().position(|byte| matches!(byte, b'"' | b'\\' | ..b' '))
        {
            self.json.text.push_str(&rest[..at]);
            match rest.as_bytes()[at] {
                8 => self.plain("\\b"),
                12 => self.plain("\\f"),
                b'\n' => self.plain("\\n"),
                b'\r' => self.plain("\\r"),
                b'\t' => self.plain("\\t"),
                byte @ ..b' ' => self.plain(format_args!("\\u{byte:04x}")),
                byte => self.json.text.extend(['\\', char::from(byte)]),
            }
            rest = &rest[at + 1..];
        }
        if self.json.text.len() <= self.bytes_max {
            self.json.text.extend([rest, "\""]);
        }
    }

    fn separate(&mut self) {
        if std::mem::take(&mut self.needs_comma) {
            self.json.text.push(',');
        }
    }

    fn end_value(&mut self) {
        let depth = self.depth;
        if self.named.pop_if(|named| *named == depth).is_some() {
            self.json.text.push('}');
        }
        self.needs_comma = true;
    }
}

impl Visitor for JsonWriter {
    fn visit(&mut self, event: Event<'_>) -> ControlFlow<()> {
        match event {
            Event::Scalar(scalar) => {
                self.separate();
                self.scalar(scalar);
                self.end_value();
            }
            Event::StartObject | Event::StartArray => {
                self.separate();
                self.json.text.push(if matches!(event, Event::StartObject) { '{' } else { '[' });
                self.depth += 1;
            }
            Event::EndObject | Event::EndArray => {
                self.json.text.push(if matches!(event, Event::EndObject) { '}' } else { ']' });
                self.depth -= 1;
                self.end_value();
            }
            Event::Key(name) | Event::Branch { name, is_ambiguous: true } => {
                self.separate();
                if matches!(event, Event::Branch { .. }) {
                    self.json.text.push('{');
                    self.named.push(self.depth);
                }
                self.string(name);
                self.json.text.push(':');
            }
            Event::Branch { is_ambiguous: false, .. } | Event::Meaning(_) => {}
            Event::UnknownFields => self.json.has_unknown_fields = true,
        }
        if self.json.text.len() > self.bytes_max { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    }

    fn entries_max(&self) -> usize {
        // The shortest entry is `"":0,`.
        self.bytes_max / 4 + 1
    }
}
