//! A parsed schema of any format.

use crate::comparison::{Comparison, Difference, Policy};
use crate::error::{PayloadError, SchemaError};
use crate::json::Json;
use crate::layout::Layout;
use crate::shape::Shape;
use crate::source::{Format, JsonDialect, Rendering, Source, Strictness};
use crate::value::{JsonText, JsonWriter, Visitor};
use crate::{avro, json_schema, protobuf};

/// No cluster accepts a record this large.
pub const ENCODED_BYTES_MAX: usize = 128 << 20;

/// A parsed schema with its references resolved.
///
/// A Protobuf file can define several messages, so some methods take a `message_path`: the indexes that lead to the message, as
/// stored after the schema id in a record. The other formats ignore it.
#[derive(Debug)]
pub struct Schema(Parsed);

#[derive(Debug)]
enum Parsed {
    Avro(avro::Schema),
    Json(json_schema::Schema),
    Protobuf(protobuf::Schema),
}

/// Calls the method of the same name on the format's own type.
macro_rules! dispatch {
    ($self:ident.$method:ident($($argument:expr),*)) => {
        match &$self.0 {
            Parsed::Avro(schema) => schema.$method($($argument),*),
            Parsed::Json(schema) => schema.$method($($argument),*),
            Parsed::Protobuf(schema) => schema.$method($($argument),*),
        }
    };
}

impl Schema {
    /// # Errors
    /// The text is invalid, refers to something that is not among the dependencies, or exceeds a limit.
    pub fn parse(source: Source<'_>, strictness: Strictness) -> Result<Self, SchemaError> {
        let Source { format, text, dependencies } = source;
        Ok(Self(match format {
            Format::Avro => Parsed::Avro(avro::Schema::parse(text, dependencies, strictness)?),
            Format::Json => Parsed::Json(json_schema::Schema::parse(text, dependencies, strictness)?),
            Format::Protobuf => Parsed::Protobuf(protobuf::Schema::parse(text, dependencies, strictness)?),
        }))
    }

    #[must_use]
    pub fn format(&self) -> Format {
        match self.0 {
            Parsed::Avro(_) => Format::Avro,
            Parsed::Json(_) => Format::Json,
            Parsed::Protobuf(_) => Format::Protobuf,
        }
    }

    /// Compiles JSON Schema's patterns ahead of their first use.
    pub fn compile_patterns(&self) {
        self.patterns().inspect(|patterns| patterns.compile());
    }

    /// Returns the estimated size of the compiled patterns, which the size of the text does not bound. It is 0 until a validation or
    /// comparison needs them.
    #[must_use]
    pub fn compiled_pattern_bytes(&self) -> usize {
        self.patterns().map_or(0, json_schema::Patterns::compiled_bytes)
    }

    /// Returns why validation will skip some patterns, and the size that all will have once they are compiled.
    #[must_use]
    pub fn survey_patterns(&self) -> (Vec<String>, usize) {
        self.patterns().map_or_default(json_schema::Patterns::survey)
    }

    fn patterns(&self) -> Option<&json_schema::Patterns> {
        if let Parsed::Json(schema) = &self.0 { Some(schema.patterns()) } else { None }
    }

    /// Returns the text that a registry stores. The GUID is computed from it, so it equals Confluent's byte for byte.
    #[must_use]
    pub fn stored_text(&self) -> String {
        dispatch!(self.stored_text())
    }

    /// Returns the text that a registry stores with `normalize=true`.
    #[must_use]
    pub fn normalized_text(&self) -> String {
        dispatch!(self.normalized_text())
    }

    /// Returns whether a Protobuf message has another path in the normalized text.
    #[must_use]
    pub fn normalizing_changes_paths(&self) -> bool {
        matches!(&self.0, Parsed::Protobuf(schema) if schema.normalizing_changes_paths())
    }

    /// Returns a text that is equal for schemas that differ only in how a tool printed them, and so read every record alike. It
    /// is never stored.
    #[must_use]
    pub fn identity(&self) -> String {
        dispatch!(self.identity())
    }

    /// Returns an alternative form, or `None` if it does not apply to this format.
    #[must_use]
    pub fn render(&self, rendering: Rendering) -> Option<String> {
        match (&self.0, rendering) {
            (Parsed::Avro(schema), Rendering::Resolved) => Some(schema.resolved_text()),
            (Parsed::Protobuf(schema), Rendering::Serialized) => Some(schema.serialized()),
            (Parsed::Protobuf(schema), Rendering::IgnoreExtensions) => Some(schema.text_without_extensions()),
            _ => None,
        }
    }

    /// Checks whether this schema can read what was written with `writer`.
    #[must_use]
    pub fn can_read(&self, writer: &Self, policy: Policy) -> Comparison {
        match (&self.0, &writer.0) {
            (Parsed::Avro(reader), Parsed::Avro(writer)) => reader.can_read(writer),
            (Parsed::Json(reader), Parsed::Json(writer)) => reader.can_read(writer, policy),
            (Parsed::Protobuf(reader), Parsed::Protobuf(writer)) => reader.can_read(writer),
            _ => {
                let difference = Difference {
                    kind: "SCHEMA_TYPE_CHANGED",
                    path: "schemaType".to_owned(),
                    description: format!(
                        "the reader is {} and the writer is {}",
                        self.format(),
                        writer.format()
                    ),
                    remedy: "keep the schema type, or use a new subject".to_owned(),
                };
                Comparison { errors: vec![difference], warnings: Vec::new() }
            }
        }
    }

    /// Returns the name that `RecordNameStrategy` uses: the full name of the Avro type or Protobuf message, or JSON Schema's `title`.
    #[must_use]
    pub fn record_name(&self, message_path: &[u32]) -> Option<String> {
        match &self.0 {
            Parsed::Avro(schema) => schema.record_name(),
            Parsed::Json(schema) => schema.record_name(),
            Parsed::Protobuf(schema) => schema.record_name(message_path),
        }
    }

    /// Returns the path of a Protobuf message by its full or unqualified name, or of the first message.
    ///
    /// # Errors
    /// There is no such message. The error lists the existing ones.
    pub fn message_path(&self, name: Option<&str>) -> Result<Vec<u32>, SchemaError> {
        match &self.0 {
            Parsed::Protobuf(schema) => schema.message_path(name),
            Parsed::Avro(_) | Parsed::Json(_) => Ok(Vec::new()),
        }
    }

    /// Returns the full name of the first Protobuf message that has all these fields. Decoded JSON names its message
    /// unless it is this one.
    #[must_use]
    pub fn message_with_fields(&self, names: &[&str]) -> Option<&str> {
        match &self.0 {
            Parsed::Protobuf(schema) => schema.message_with_fields(names),
            Parsed::Avro(_) | Parsed::Json(_) => None,
        }
    }

    /// Returns the top-level fields and their types.
    #[must_use]
    pub fn layout(&self, message_path: &[u32]) -> Layout {
        match &self.0 {
            Parsed::Avro(schema) => schema.layout(),
            Parsed::Json(schema) => schema.layout(),
            Parsed::Protobuf(schema) => schema.layout(message_path),
        }
    }

    /// Returns the full type of the payloads.
    ///
    /// # Errors
    /// There is no Protobuf message at this path.
    pub fn shape(&self, message_path: &[u32]) -> Result<Shape, PayloadError> {
        match &self.0 {
            Parsed::Avro(schema) => Ok(schema.shape()),
            Parsed::Json(schema) => Ok(schema.shape()),
            Parsed::Protobuf(schema) => schema.shape(message_path),
        }
    }

    /// Checks a payload without converting it.
    ///
    /// # Errors
    /// The payload does not match.
    pub fn validate(&self, message_path: &[u32], payload: &[u8]) -> Result<(), PayloadError> {
        match &self.0 {
            Parsed::Avro(schema) => schema.validate(payload),
            Parsed::Json(schema) => schema.validate(payload),
            Parsed::Protobuf(schema) => schema.validate(message_path, payload),
        }
    }

    /// Passes the typed values of an Avro or Protobuf payload to `visitor`, until it stops.
    ///
    /// A few bytes of Protobuf can stand for thousands of zero values, so a visitor that must be quick counts the events.
    ///
    /// # Errors
    /// The payload does not match, or the format is JSON Schema, whose payloads have only the types of JSON.
    pub fn visit(
        &self,
        message_path: &[u32],
        payload: &[u8],
        visitor: &mut dyn Visitor,
    ) -> Result<(), PayloadError> {
        match &self.0 {
            Parsed::Avro(schema) => schema.visit(payload, visitor),
            Parsed::Json(_) => Err(PayloadError("a JSON Schema payload is JSON text".to_owned())),
            Parsed::Protobuf(schema) => schema.visit(message_path, payload, visitor),
        }
    }

    /// Converts a payload to one line of JSON.
    ///
    /// # Errors
    /// The payload cannot be decoded.
    pub fn decode(&self, message_path: &[u32], payload: &[u8]) -> Result<String, PayloadError> {
        self.decode_within(message_path, payload, usize::MAX).map(|json| json.text)
    }

    /// Converts a payload to JSON. For Avro and Protobuf, stops once the text is longer than `bytes_max`.
    ///
    /// # Errors
    /// The payload cannot be decoded, or its JSON is out of all proportion to it.
    pub fn decode_within(
        &self,
        message_path: &[u32],
        payload: &[u8],
        bytes_max: usize,
    ) -> Result<JsonText, PayloadError> {
        self.decode_as(JsonDialect::Readable, message_path, payload, bytes_max)
    }

    /// Like [`Self::decode_within`], with a choice of dialect.
    ///
    /// # Errors
    /// See [`Self::decode_within`].
    pub fn decode_as(
        &self,
        dialect: JsonDialect,
        message_path: &[u32],
        payload: &[u8],
        bytes_max: usize,
    ) -> Result<JsonText, PayloadError> {
        // Names, enum symbols and zero values can be arbitrarily long, yet take at most one byte of a payload.
        let (expansion_max, spare_bytes) = match self.0 {
            Parsed::Avro(_) => (128, 256 << 10),
            Parsed::Protobuf(_) => (32, 4 << 20),
            Parsed::Json(_) => {
                return Ok(JsonText { text: json_schema::decode(payload)?, ..JsonText::default() });
            }
        };
        let limit = payload.len().saturating_mul(expansion_max).saturating_add(spare_bytes);
        let mut writer = JsonWriter::new(self.format(), bytes_max.min(limit));
        match (self.format(), dialect) {
            (Format::Avro, JsonDialect::Standard) => {
                self.visit(message_path, payload, &mut avro::Standard(&mut writer))?;
            }
            _ => self.visit(message_path, payload, &mut writer)?,
        }
        match writer.finish() {
            json if json.is_truncated && limit < bytes_max => Err(PayloadError(format!(
                "the decoded text exceeds {limit} bytes, which is too large to show"
            ))),
            json => Ok(json),
        }
    }

    /// Converts JSON text to a payload. A JSON Schema payload is the text itself, and is
    /// accepted if validation reaches a limit.
    ///
    /// # Errors
    /// The value does not match.
    pub fn encode(&self, message_path: &[u32], json: &[u8]) -> Result<Vec<u8>, PayloadError> {
        self.encode_within(message_path, json, ENCODED_BYTES_MAX)
    }

    /// Like [`Self::encode`], but fails once Avro's defaults and fixed types have expanded the value beyond `bytes_max`.
    ///
    /// # Errors
    /// The value does not match, or is too large.
    pub fn encode_within(
        &self,
        message_path: &[u32],
        json: &[u8],
        bytes_max: usize,
    ) -> Result<Vec<u8>, PayloadError> {
        self.encode_as(JsonDialect::Readable, message_path, json, bytes_max)
    }

    /// Like [`Self::encode_within`], with a choice of dialect.
    ///
    /// # Errors
    /// See [`Self::encode_within`].
    pub fn encode_as(
        &self,
        dialect: JsonDialect,
        message_path: &[u32],
        json: &[u8],
        bytes_max: usize,
    ) -> Result<Vec<u8>, PayloadError> {
        let invalid = |error: &dyn std::fmt::Display| PayloadError(format!("not valid JSON: {error}"));
        let tree = || {
            let text = str::from_utf8(json).map_err(|error| invalid(&error))?;
            Json::parse_payload(text).map_err(|error| invalid(&error))
        };
        match &self.0 {
            Parsed::Avro(schema) => schema.encode_json(&tree()?, dialect, bytes_max),
            Parsed::Json(schema) => schema.encode(json),
            Parsed::Protobuf(schema) => schema.encode_json(message_path, &tree()?),
        }
    }
}

#[cfg(test)]
mod tests;
