//! Encodes JSON with a schema. An id is written as a prefix, and a GUID in a header.

use client::{NewRecord, SchemaId};
use schema_formats::layout::Layout;
use schema_formats::{Format, PayloadError, Schema, SchemaError, framing};
use serde_json::Value;

use crate::part::Part;

/// Encodes the keys or the values of new records with one schema.
#[derive(Debug)]
pub struct Encoder {
    part: Part,
    schema: Schema,
    message_path: Vec<u32>,
    tag: Vec<u8>,
    is_in_header: bool,
}

impl Encoder {
    /// `message` selects a Protobuf message by name. The default is the first one in the file.
    ///
    /// # Errors
    /// The schema has no such message.
    pub fn new(part: Part, id: SchemaId, schema: Schema, message: Option<&str>) -> Result<Self, SchemaError> {
        if message.is_some() && schema.format() != Format::Protobuf {
            return Err(SchemaError(format!(
                "its type is {}, and only PROTOBUF has messages",
                schema.format()
            )));
        }
        let message_path = schema.message_path(message)?;
        let (id, is_in_header) = match id {
            SchemaId::Number(number) => (framing::SchemaId::Number(number), false),
            SchemaId::Guid(guid) => (framing::SchemaId::Guid(guid), true),
        };
        Ok(Self { part, tag: framing::tag(id, &message_path), schema, message_path, is_in_header })
    }

    #[must_use]
    pub fn part(&self) -> Part {
        self.part
    }

    /// Returns the schema's top-level fields and their types.
    #[must_use]
    pub fn layout(&self) -> Layout {
        self.schema.layout(&self.message_path)
    }

    /// Replaces the JSON in the record's key or value with its encoding. Null stays null.
    ///
    /// # Errors
    /// The JSON does not match the schema.
    pub fn encode(&self, record: &mut NewRecord) -> Result<(), PayloadError> {
        let data = match self.part {
            Part::Key => &mut record.key,
            Part::Value => &mut record.value,
        };
        let Some(data) = data else { return Ok(()) };
        let payload =
            self.payload(data).map_err(|reason| PayloadError(format!("{}: {reason}", self.part.name())))?;
        // A copied record may still carry its old header, which would take precedence.
        record.headers.retain(|(name, _)| name != self.part.header());
        if self.is_in_header {
            record.headers.push((self.part.header().to_owned(), Some(self.tag.clone().into())));
            *data = payload.into();
        } else {
            *data = [&self.tag[..], &payload].concat().into();
        }
        Ok(())
    }

    fn payload(&self, json: &[u8]) -> Result<Vec<u8>, PayloadError> {
        self.schema.encode(&self.message_path, json).or_else(|error| {
            // An Avro string needs no JSON quotes.
            let is_bare = matches!(serde_json::from_slice(json), Err(_) | Ok(Value::Number(_)));
            // In a union with a string, a truncated object or array must not pass for that string.
            let is_union = || self.schema.stored_text().starts_with('[');
            let is_bare = is_bare && !(matches!(json.trim_ascii_start(), [b'{' | b'[', ..]) && is_union());
            let text =
                std::str::from_utf8(json).ok().filter(|_| is_bare && self.schema.format() == Format::Avro);
            let quoted = text.map(|text| Value::from(text).to_string());
            quoted.and_then(|quoted| self.schema.encode(&[], quoted.as_bytes()).ok()).ok_or(error)
        })
    }
}

#[cfg(test)]
mod tests {
    use schema_formats::{Source, Strictness};

    use super::*;

    fn encoder(format: Format, text: &str, message: Option<&str>) -> Result<Encoder, SchemaError> {
        let schema = Schema::parse(Source { format, text, dependencies: &[] }, Strictness::Stored).unwrap();
        Encoder::new(Part::Key, SchemaId::Number(7), schema, message)
    }

    #[test]
    fn avro_string_needs_no_quotes_and_replaces_an_old_header() {
        let encoder = encoder(Format::Avro, "\"string\"", None).unwrap();
        for (json, payload) in [("ab", b"\x04ab"), ("\"ab\"", b"\x04ab"), ("12", b"\x0412")] {
            let headers = vec![(Part::Key.header().to_owned(), None)];
            let mut record = NewRecord { key: Some(json.into()), headers, ..NewRecord::default() };
            encoder.encode(&mut record).unwrap();
            assert_eq!(record.key.unwrap(), [&[0, 0, 0, 0, 7], &payload[..]].concat());
            assert!(record.headers.is_empty() && record.value.is_none());
        }
        let mut record = NewRecord { key: Some("{}".into()), ..NewRecord::default() };
        assert!(encoder.encode(&mut record).unwrap_err().0.starts_with("key: "));
    }

    #[test]
    fn truncated_json_is_not_taken_for_the_string_of_a_union() {
        let encoder = encoder(Format::Avro, r#"["string", {"type": "map", "values": "int"}]"#, None).unwrap();
        assert_eq!(encoder.payload(b"a").unwrap(), [0, 2, b'a']);
        assert!(encoder.payload(br#"{"a":1"#).unwrap_err().0.contains("not valid JSON"));
    }

    #[test]
    fn only_protobuf_has_a_choice_of_message() {
        let text = "syntax = \"proto3\"; message A {} message B {}";
        assert_eq!(encoder(Format::Protobuf, text, Some("B")).unwrap().tag, [0, 0, 0, 0, 7, 2, 2]);
        assert!(encoder(Format::Protobuf, text, Some("C")).is_err());
        assert!(encoder(Format::Avro, "\"int\"", Some("A")).is_err());
    }
}
