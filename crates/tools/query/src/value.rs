//! The values of expressions.

mod order;

use std::borrow::Cow;
use std::fmt::Write as _;

use base64::Engine as _;
use model::{Millis, calendar};

use crate::time::date_time;

/// A value, which may borrow from a record. The cells of a result are `Value<'static>`.
#[derive(Clone, Debug, PartialEq)]
pub enum Value<'a> {
    Null,
    Bool(bool),
    Int(i64),
    /// Never NaN.
    Float(f64),
    /// Milliseconds since the epoch.
    Time(i64),
    Text(Cow<'a, str>),
    /// The valid JSON text of an array, an object, or an integer beyond `i64`, which so keeps its digits.
    Json(Cow<'a, str>),
    /// A key, value or header that is not UTF-8.
    Bytes(Cow<'a, [u8]>),
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Number {
    Int(i64),
    Float(f64),
}

impl Value<'_> {
    /// Returns the value as text, or `None` for null. A time is RFC 3339, and bytes are hexadecimal.
    pub fn to_text(&self) -> Option<Cow<'_, str>> {
        Some(match self {
            Self::Null => return None,
            Self::Bool(value) => if *value { "true" } else { "false" }.into(),
            Self::Int(number) => number.to_string().into(),
            Self::Float(number) => format!("{number:?}").into(),
            Self::Time(ms) => calendar::to_rfc3339(Millis(*ms)).into(),
            Self::Text(text) | Self::Json(text) => Cow::Borrowed(text),
            Self::Bytes(bytes) => hex(bytes).into(),
        })
    }

    /// Converts the value to JSON. A time is an RFC 3339 string, and bytes are `{"base64": "…"}`.
    pub fn to_json(&self) -> serde_json::Value {
        match self {
            Self::Null => serde_json::Value::Null,
            Self::Bool(value) => (*value).into(),
            Self::Int(number) => (*number).into(),
            Self::Float(number) => (*number).into(),
            Self::Time(_) | Self::Text(_) => self.to_text().into(),
            // `serde_json` refuses some valid JSON, such as very deep nesting.
            Self::Json(text) => serde_json::from_str(text).unwrap_or_else(|_| (**text).into()),
            Self::Bytes(bytes) => {
                serde_json::json!({ "base64": base64::engine::general_purpose::STANDARD.encode(bytes) })
            }
        }
    }

    /// Appends the value as one line of JSON. Unlike [`Self::to_json`], keeps the order of fields and the digits
    /// of numbers.
    pub fn write_json(&self, out: &mut String) {
        match self {
            Self::Json(text) => write_compact(text, out),
            _ => _ = write!(out, "{}", self.to_json()),
        }
    }

    pub fn is_number(&self) -> bool {
        match self {
            Self::Int(_) | Self::Float(_) => true,
            Self::Json(text) => !text.starts_with(['{', '[']),
            _ => false,
        }
    }

    pub(crate) fn is_null(&self) -> bool {
        matches!(self, Self::Null)
    }

    pub(crate) fn text(text: impl Into<String>) -> Value<'static> {
        Value::Text(Cow::Owned(text.into()))
    }

    /// Returns null for NaN.
    pub(crate) fn float(number: f64) -> Value<'static> {
        if number.is_nan() { Value::Null } else { Value::Float(number) }
    }

    pub(crate) fn into_owned(self) -> Value<'static> {
        match self {
            Self::Null => Value::Null,
            Self::Bool(value) => Value::Bool(value),
            Self::Int(number) => Value::Int(number),
            Self::Float(number) => Value::Float(number),
            Self::Time(ms) => Value::Time(ms),
            Self::Text(text) => Value::Text(text.into_owned().into()),
            Self::Json(text) => Value::Json(text.into_owned().into()),
            Self::Bytes(bytes) => Value::Bytes(bytes.into_owned().into()),
        }
    }

    pub(crate) fn borrowed(&self) -> Value<'_> {
        match self {
            Self::Text(text) => Value::Text(Cow::Borrowed(text)),
            Self::Json(text) => Value::Json(Cow::Borrowed(text)),
            Self::Bytes(bytes) => Value::Bytes(Cow::Borrowed(bytes)),
            other => other.clone(),
        }
    }

    /// Returns the bytes of a value of variable size, and nothing for the others.
    pub(crate) fn bytes(&self) -> &[u8] {
        match self {
            Self::Text(text) | Self::Json(text) => text.as_bytes(),
            Self::Bytes(bytes) => bytes,
            _ => &[],
        }
    }

    /// Converts the value to a number. Text must be a number as a whole, as Avro's decimals are.
    pub(crate) fn to_number(&self) -> Option<Number> {
        match self {
            Self::Bool(value) => Some(Number::Int(i64::from(*value))),
            Self::Int(number) | Self::Time(number) => Some(Number::Int(*number)),
            Self::Float(number) => Some(Number::Float(*number)),
            Self::Text(text) | Self::Json(text) => Number::parse(text.trim()),
            Self::Null | Self::Bytes(_) => None,
        }
    }

    /// Converts ISO 8601 text, or a number of milliseconds, to milliseconds since the epoch.
    pub(crate) fn to_time(&self) -> Option<i64> {
        match self {
            Self::Text(text) => date_time(text).or_else(|| text.parse().ok()),
            _ => self.to_number().map(Number::to_i64),
        }
    }

    /// Returns the value as a condition of SQL, in which null is unknown.
    pub(crate) fn to_bool(&self) -> Option<bool> {
        match self {
            Self::Null => None,
            Self::Bool(value) => Some(*value),
            _ => Some(self.to_number().is_some_and(|number| number.to_f64() != 0.0)),
        }
    }
}

impl From<Option<bool>> for Value<'_> {
    fn from(value: Option<bool>) -> Self {
        value.map_or(Self::Null, Self::Bool)
    }
}

impl From<Number> for Value<'_> {
    fn from(number: Number) -> Self {
        match number {
            Number::Int(number) => Self::Int(number),
            Number::Float(number) => Value::float(number),
        }
    }
}

impl Number {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        if let Ok(number) = text.parse() {
            return Some(Self::Int(number));
        }
        // Rust also parses words such as `inf` and `NaN`.
        text.parse().ok().filter(|_| !text.ends_with(char::is_alphabetic)).map(Self::Float)
    }

    pub(crate) fn to_f64(self) -> f64 {
        match self {
            Self::Int(number) => number as f64,
            Self::Float(number) => number,
        }
    }

    /// Rounds toward zero, and saturates.
    pub(crate) fn to_i64(self) -> i64 {
        match self {
            Self::Int(number) => number,
            Self::Float(number) => number as i64,
        }
    }
}

/// Appends valid JSON text without the white space between its tokens.
fn write_compact(json: &str, out: &mut String) {
    let (mut is_in_string, mut is_escaped) = (false, false);
    for c in json.chars() {
        if is_in_string || !c.is_ascii_whitespace() {
            out.push(c);
        }
        is_in_string ^= c == '"' && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
    }
}

pub(crate) fn hex(bytes: &[u8]) -> String {
    let digits = bytes.iter().flat_map(|byte| [byte >> 4, byte & 15]);
    digits.map(|digit| char::from(b"0123456789ABCDEF"[usize::from(digit)])).collect()
}
