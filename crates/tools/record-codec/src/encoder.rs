//! Encodes JSON with a schema. An id is written as a prefix, and a GUID in a header.

use std::collections::HashMap;

use client::{NewRecord, SchemaId};
use schema_formats::layout::Layout;
use schema_formats::{ENCODED_BYTES_MAX, Format, JsonDialect, PayloadError, Schema, SchemaError, framing};
use serde_json::Value;
use serde_json::value::RawValue;

use crate::part::Part;

/// The schema id with the message path, and the payload.
type Tagged = (Vec<u8>, Vec<u8>);

/// Encodes the keys or the values of new records with one schema.
#[derive(Debug)]
pub struct Encoder {
    part: Part,
    schema: Schema,
    message_path: Vec<u32>,
    is_message_selected: bool,
    id: framing::SchemaId,
    bytes_max: usize,
    dialect: JsonDialect,
}

impl Encoder {
    /// `message` selects a Protobuf message by name. The default is the first one that has all of a record's fields.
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
        let id = match id {
            SchemaId::Number(number) => framing::SchemaId::Number(number),
            SchemaId::Guid(guid) => framing::SchemaId::Guid(guid),
        };
        Ok(Self {
            part,
            schema,
            message_path,
            is_message_selected: message.is_some(),
            id,
            bytes_max: ENCODED_BYTES_MAX,
            dialect: JsonDialect::Readable,
        })
    }

    /// Limits the size to which defaults and fixed types may expand a value.
    #[must_use]
    pub fn with_bytes_max(self, bytes_max: usize) -> Self {
        Self { bytes_max, ..self }
    }

    /// Selects the dialect. The standard one also takes the JSON literally: strings need their quotes, and a Protobuf value is
    /// always of the selected message.
    #[must_use]
    pub fn with_dialect(self, dialect: JsonDialect) -> Self {
        Self { dialect, ..self }
    }

    #[must_use]
    pub fn format(&self) -> Format {
        self.schema.format()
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
        let encoded = match self.payload(data) {
            Ok(payload) => Ok((framing::tag(self.id, &self.message_path), payload)),
            Err(error) => self.encode_other_message(data).unwrap_or(Err(error)),
        };
        let (tag, payload) =
            encoded.map_err(|reason| PayloadError(format!("{}: {reason}", self.part.name())))?;
        // A copied record may still carry its old header, which would take precedence.
        record.headers.retain(|(name, _)| name != self.part.header());
        if matches!(self.id, framing::SchemaId::Guid(_)) {
            record.headers.push((self.part.header().to_owned(), Some(tag.into())));
            *data = payload.into();
        } else {
            *data = [tag, payload].concat().into();
        }
        Ok(())
    }

    /// Encodes `{"shop.Refund": {…}}` as that Protobuf message, and other JSON as the first message that has all its fields.
    /// Returns the tag and the payload, or `None` if there is no such message.
    fn encode_other_message(&self, json: &[u8]) -> Option<Result<Tagged, PayloadError>> {
        (self.schema.format() == Format::Protobuf && self.dialect == JsonDialect::Readable).then_some(())?;
        let members: HashMap<String, &RawValue> = serde_json::from_slice(json).ok()?;
        let path_of = |name: &str| self.schema.message_path(Some(name)).ok();
        let only = members.iter().next().filter(|_| members.len() == 1);
        let named = only.and_then(|(name, inner)| Some((path_of(name)?, inner.get().as_bytes())));
        let (path, json) = named.or_else(|| {
            let names: Vec<&str> = members.keys().map(String::as_str).collect();
            let message = self.schema.message_with_fields(&names).filter(|_| !self.is_message_selected)?;
            Some((path_of(message)?, json))
        })?;
        Some(self.schema.encode(&path, json).map(|payload| (framing::tag(self.id, &path), payload)))
    }

    fn payload(&self, json: &[u8]) -> Result<Vec<u8>, PayloadError> {
        self.schema.encode_as(self.dialect, &self.message_path, json, self.bytes_max).or_else(|error| {
            if self.dialect == JsonDialect::Standard {
                return Err(error);
            }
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
        let encode = |message, json: &'static str| {
            let mut record = NewRecord { key: Some(json.into()), ..NewRecord::default() };
            encoder(Format::Protobuf, text, message)
                .unwrap()
                .encode(&mut record)
                .map(|()| record.key.unwrap())
        };
        assert_eq!(encode(Some("B"), "{}").unwrap(), [0, 0, 0, 0, 7, 2, 2][..]);
        // B looks like the first message, so its JSON names it.
        let named = r#"{"B":{}}"#;
        assert_eq!(encoder(Format::Protobuf, text, None).unwrap().schema.decode(&[1], &[]).unwrap(), named);
        assert_eq!(encode(None, named), encode(Some("B"), "{}"));
        assert!(encoder(Format::Protobuf, text, Some("C")).is_err());
        assert!(encoder(Format::Avro, "\"int\"", Some("A")).is_err());
    }

    #[test]
    fn every_message_of_a_file_is_encoded_again_as_itself() {
        let text = "syntax = \"proto3\"; message Order { int32 id = 1; } message Paid { string by = 1; }
            message Refunded { string by = 1; } message Note { string Paid = 1; } message User { string id = 1; }";
        let encode = |message, json: &str| {
            let mut record = NewRecord { key: Some(json.to_owned().into()), ..NewRecord::default() };
            let encoder = encoder(Format::Protobuf, text, message).unwrap();
            encoder.encode(&mut record).map(|()| record.key.unwrap())
        };
        let schema = encoder(Format::Protobuf, text, None).unwrap().schema;
        for (index, json) in [
            (1, r#"{"by":"x"}"#),
            (2, r#"{"Refunded":{"by":"x"}}"#),
            (3, r#"{"Note":{"Paid":"x"}}"#),
            (4, r#"{"User":{"id":"x"}}"#),
        ] {
            assert_eq!(schema.decode(&[index.into()], b"\x0a\x01x").unwrap(), json);
            assert_eq!(
                encode(None, json).unwrap(),
                [0, 0, 0, 0, 7, 2, 2 * index, 0x0a, 1, b'x'][..],
                "{json}"
            );
        }
        assert!(encode(None, r#"{"id":"x"}"#).is_err(), "a wrong value does not select another message");
        assert!(encode(Some("Order"), r#"{"by":"x"}"#).is_err());
    }
}
