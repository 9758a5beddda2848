//! The formats in which Confluent's APIs embed a key or value in JSON.

use std::fmt::Write as _;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_PAD_INDIFFERENT;
use bytes::Bytes;
use record_codec::Part;
use schema_formats::Format;
use schema_formats::json::Json;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use values::json::{unescape_exactly, write_compact};

use crate::failure::{CONVERSION_FAILED, Failure};
use crate::json::List;

/// A key that needs a tree to be normalized may have this size.
const ESCAPED_KEY_BYTES_MAX: usize = 256 << 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "UPPERCASE")]
pub(super) enum Embedded {
    Binary,
    Json,
    String,
    Avro,
    Protobuf,
    JsonSchema,
}

/// A header with its value in base64. Confluent's v3 API calls its name `name`, and Karapace and Strimzi `key`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Header<'a> {
    #[serde(alias = "key")]
    name: String,
    #[serde(borrow)]
    value: Option<&'a RawValue>,
}

impl Embedded {
    pub(super) fn of_schema(format: Format) -> Self {
        match format {
            Format::Avro => Self::Avro,
            Format::Json => Self::JsonSchema,
            Format::Protobuf => Self::Protobuf,
        }
    }

    pub(super) fn schema_format(self) -> Option<Format> {
        Format::ALL.into_iter().find(|format| Self::of_schema(*format) == self)
    }

    /// Returns the bytes of a key or value or, for a format with a schema, the JSON to encode.
    pub(super) fn bytes(self, part: Part, json: Option<&RawValue>) -> Result<Option<Bytes>, Failure> {
        let Some(json) = json.map(RawValue::get) else { return Ok(None) };
        let bytes = match (self, part) {
            (Self::Binary, _) => base64(json),
            (Self::String, _) => string(json).map(|text| text.into_owned().into()),
            (Self::Json | Self::JsonSchema, Part::Key) => key_text(json).map(Bytes::from),
            _ => Ok(compact(json).into()),
        };
        bytes.map(Some).map_err(|reason| not_converted(&reason).within(part.name()))
    }
}

pub(super) fn headers(headers: Option<List<Header<'_>>>) -> Result<Vec<(String, Option<Bytes>)>, Failure> {
    let decode = |(index, header): (usize, Header<'_>)| {
        let value = header.value.map(|json| base64(json.get())).transpose();
        Ok((
            header.name,
            value.map_err(|reason| not_converted(&reason).within(format_args!("header {index}")))?,
        ))
    };
    headers.unwrap_or_default().0.into_iter().enumerate().map(decode).collect()
}

fn not_converted(reason: &str) -> Failure {
    Failure::new(422, CONVERSION_FAILED, reason)
}

fn string(json: &str) -> Result<std::borrow::Cow<'_, str>, String> {
    if !json.starts_with('"') {
        return Err("expected a string".to_owned());
    }
    unescape_exactly(json).ok_or_else(|| "the string has half of a surrogate pair".to_owned())
}

fn base64(json: &str) -> Result<Bytes, String> {
    let text = string(json).map_err(|_| "expected a string in base64")?;
    STANDARD_PAD_INDIFFERENT
        .decode(&*text)
        .map(Bytes::from)
        .map_err(|error| format!("not valid base64: {error}"))
}

fn compact(json: &str) -> String {
    let mut text = String::with_capacity(json.len());
    write_compact(json, &mut text);
    text
}

/// Prints a key as Jackson does in Confluent's proxy, so that its partition does not depend on what the caller has escaped.
fn key_text(json: &str) -> Result<String, String> {
    let is_supplementary = |character: char| character.len_utf16() > 1;
    if !json.contains(|character| character == '\\' || is_supplementary(character)) {
        return Ok(compact(json));
    }
    if json.len() > ESCAPED_KEY_BYTES_MAX {
        return Err(format!("a key with escapes may have at most {ESCAPED_KEY_BYTES_MAX} bytes"));
    }
    let mut text = String::with_capacity(json.len());
    for character in Json::parse(json).map_err(|error| error.to_string())?.to_string().chars() {
        if is_supplementary(character) {
            character.encode_utf16(&mut [0; 2]).iter().for_each(|unit| _ = write!(text, "\\u{unit:04X}"));
        } else {
            text.push(character);
        }
    }
    Ok(text)
}
