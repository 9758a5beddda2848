//! Parses payloads.

use serde_json::Value;

use crate::error::PayloadError;
use crate::json::{Json, SyntaxError};
use crate::value::{Event, Scalar, Visitor, Walked, emit, outcome};

/// Maximum estimated memory of a parsed payload, apart from its strings.
const TREE_BYTES_MAX: usize = 128 << 20;
const VALUE_BYTES: usize = 64;
/// The smallest allocation of a `BTreeMap` of values.
const OBJECT_BYTES: usize = 640;

pub(super) fn parse(payload: &[u8]) -> Result<Value, PayloadError> {
    check_size(payload)?;
    serde_json::from_slice(payload).map_err(|error| PayloadError(format!("not valid JSON: {error}")))
}

/// Parses a payload, and keeps its order of members and its digits.
///
/// # Errors
/// The text is not JSON, or has too many values.
pub fn parse_json(payload: &[u8]) -> Result<Json, PayloadError> {
    parse_with(payload, Json::parse)
}

/// Like [`parse_json`], but also takes `NaN`, `Infinity` and `-Infinity` for numbers, because Python writes them.
///
/// # Errors
/// See [`parse_json`].
pub fn parse_json_with_nan(payload: &[u8]) -> Result<Json, PayloadError> {
    parse_with(payload, Json::parse_with_nan)
}

fn parse_with(payload: &[u8], parse: fn(&str) -> Result<Json, SyntaxError>) -> Result<Json, PayloadError> {
    check_size(payload)?;
    let text = str::from_utf8(payload).map_err(|error| PayloadError(format!("not valid JSON: {error}")))?;
    parse(text).map_err(|error| PayloadError(format!("not valid JSON: {error}")))
}

/// Returns the payload on one line, with its order of members and its digits.
pub(crate) fn decode(payload: &[u8]) -> Result<String, PayloadError> {
    parse_json(payload).map(|json| json.to_string())
}

/// Passes the values of JSON text to `visitor`, until it stops. A number is a [`Scalar::Long`] if it is written as an integer.
///
/// # Errors
/// The text is not JSON, or has too many values.
pub fn visit_json(payload: &[u8], visitor: &mut dyn Visitor) -> Result<(), PayloadError> {
    visit_parsed_json(&parse_json(payload)?, visitor)
}

/// Like [`visit_json`], for the result of [`parse_json`].
///
/// # Errors
/// A number is too large.
pub fn visit_parsed_json(json: &Json, visitor: &mut dyn Visitor) -> Result<(), PayloadError> {
    outcome(walk(json, visitor)).map_err(PayloadError)
}

fn walk(json: &Json, visitor: &mut dyn Visitor) -> Walked {
    let scalar = match json {
        Json::Array(items) => {
            emit(visitor, Event::StartArray)?;
            items.iter().try_for_each(|item| walk(item, visitor))?;
            return emit(visitor, Event::EndArray);
        }
        Json::Object(members) => {
            emit(visitor, Event::StartObject)?;
            members.iter().try_for_each(|(name, value)| {
                emit(visitor, Event::Key(name)).and_then(|()| walk(value, visitor))
            })?;
            return emit(visitor, Event::EndObject);
        }
        Json::Null => Scalar::Null,
        Json::Bool(value) => Scalar::Bool(*value),
        Json::String(text) => Scalar::String(text),
        Json::Number(digits) => match digits.parse() {
            Ok(integer) => Scalar::Long(integer),
            Err(_) => Scalar::Double(
                json.as_f64().filter(|number| number.is_finite()).ok_or("a number is too large")?,
            ),
        },
    };
    emit(visitor, Event::Scalar(scalar))
}

/// Refuses a payload whose tree would be too large. A tree can take a hundred times the memory of its text.
fn check_size(payload: &[u8]) -> Result<(), PayloadError> {
    if payload.len() <= TREE_BYTES_MAX / OBJECT_BYTES {
        return Ok(());
    }
    let (mut tree_bytes, mut is_in_string) = (0, false);
    let mut bytes = payload.iter();
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => is_in_string = !is_in_string,
            b'\\' => _ = bytes.next(),
            _ if is_in_string => {}
            b'{' => tree_bytes += OBJECT_BYTES,
            b'[' | b',' | b':' => tree_bytes += VALUE_BYTES,
            _ => {}
        }
        if tree_bytes > TREE_BYTES_MAX {
            return Err(PayloadError(
                "the payload has too many JSON values: split it into several records".into(),
            ));
        }
    }
    Ok(())
}
