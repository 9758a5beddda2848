//! The values of expressions.

mod convert;
pub(crate) mod from_json;
mod order;

use std::borrow::Cow;
use std::fmt::Write as _;

use base64::Engine as _;
use values::time::MILLISECOND_NS;
use values::{Date, Instant, Interval, Time, json};

use crate::time::parse_time;
pub(crate) use convert::{Number, number_in, time_in};

/// A value, which may borrow from a record. The cells of a result are `Value<'static>`.
#[derive(Clone, Debug, PartialEq)]
pub enum Value<'a> {
    Null,
    Bool(bool),
    Int(i64),
    Float(f64),
    /// The digits of an exact number, without an exponent: a decimal, or an integer beyond `i64`.
    Decimal(Cow<'a, str>),
    Date(Date),
    /// An instant, and the nanoseconds in the unit in which a schema stores it.
    Time(Instant, i64),
    /// A time without a zone, held as if it were UTC.
    Local(Instant),
    /// Boxed, because it would make every value larger.
    Interval(Box<Interval>),
    Text(Cow<'a, str>),
    /// The valid JSON text of an array or an object, or of a string or null that `json_extract` has found.
    Json(Cow<'a, str>),
    /// A binary field, or a key, value or header that is not UTF-8.
    Bytes(Cow<'a, [u8]>),
}

impl Value<'_> {
    /// Returns the value as text, or `None` for null. A time is RFC 3339, and bytes are hexadecimal.
    pub fn to_text(&self) -> Option<Cow<'_, str>> {
        Some(match self {
            Self::Null => return None,
            Self::Bool(value) => if *value { "true" } else { "false" }.into(),
            Self::Int(number) => number.to_string().into(),
            Self::Float(number) => format!("{number:?}").into(),
            Self::Date(date) => date.to_string().into(),
            Self::Time(instant, _) => instant.to_string().into(),
            Self::Local(instant) => instant.to_string().trim_end_matches('Z').to_owned().into(),
            Self::Interval(interval) => interval.to_string().into(),
            Self::Text(text) | Self::Json(text) | Self::Decimal(text) => Cow::Borrowed(text),
            Self::Bytes(bytes) => hex::encode_upper(bytes).into(),
        })
    }

    /// Converts the value to JSON. A time is an RFC 3339 string, and bytes are `{"base64": "…"}`.
    pub fn to_json(&self) -> serde_json::Value {
        match self {
            Self::Null => serde_json::Value::Null,
            Self::Bool(value) => (*value).into(),
            Self::Int(number) => (*number).into(),
            Self::Float(number) => (*number).into(),
            Self::Date(_) | Self::Time(..) | Self::Local(_) | Self::Interval(_) | Self::Text(_) => {
                self.to_text().into()
            }
            // `serde_json` refuses some valid JSON, such as very deep nesting.
            Self::Json(text) | Self::Decimal(text) => {
                serde_json::from_str(text).unwrap_or_else(|_| (**text).into())
            }
            Self::Bytes(bytes) => {
                serde_json::json!({ "base64": base64::engine::general_purpose::STANDARD.encode(bytes) })
            }
        }
    }

    /// Appends the value as one line of JSON. Unlike [`Self::to_json`], keeps the order of fields and the digits
    /// of numbers.
    pub fn write_json(&self, out: &mut String) {
        match self {
            Self::Json(text) | Self::Decimal(text) => json::write_compact(text, out),
            Self::Float(number) if !number.is_finite() => _ = write!(out, "\"{number}\""),
            _ => _ = write!(out, "{}", self.to_json()),
        }
    }

    pub fn is_number(&self) -> bool {
        matches!(self, Self::Int(_) | Self::Float(_) | Self::Decimal(_))
    }

    pub(crate) fn is_null(&self) -> bool {
        matches!(self, Self::Null)
    }

    pub(crate) fn text(text: impl Into<String>) -> Value<'static> {
        Value::Text(Cow::Owned(text.into()))
    }

    pub(crate) fn at_ms(ms: i64) -> Value<'static> {
        Value::at(Instant::from_ms(ms))
    }

    /// Returns an instant that no schema stores, whose unit is the millisecond.
    pub(crate) fn at(instant: Instant) -> Value<'static> {
        Value::Time(instant, MILLISECOND_NS)
    }

    pub(crate) fn into_owned(self) -> Value<'static> {
        match self {
            Self::Null => Value::Null,
            Self::Bool(value) => Value::Bool(value),
            Self::Int(number) => Value::Int(number),
            Self::Float(number) => Value::Float(number),
            Self::Decimal(text) => Value::Decimal(text.into_owned().into()),
            Self::Date(date) => Value::Date(date),
            Self::Time(instant, unit_ns) => Value::Time(instant, unit_ns),
            Self::Local(instant) => Value::Local(instant),
            Self::Interval(interval) => Value::Interval(interval),
            Self::Text(text) => Value::Text(text.into_owned().into()),
            Self::Json(text) => Value::Json(text.into_owned().into()),
            Self::Bytes(bytes) => Value::Bytes(bytes.into_owned().into()),
        }
    }

    pub(crate) fn borrowed(&self) -> Value<'_> {
        match self {
            Self::Text(text) => Value::Text(Cow::Borrowed(text)),
            Self::Json(text) => Value::Json(Cow::Borrowed(text)),
            Self::Decimal(text) => Value::Decimal(Cow::Borrowed(text)),
            Self::Bytes(bytes) => Value::Bytes(Cow::Borrowed(bytes)),
            other => other.clone(),
        }
    }

    /// Returns the bytes of a value of variable size, and nothing for the others.
    pub(crate) fn bytes(&self) -> &[u8] {
        match self {
            Self::Text(text) | Self::Json(text) | Self::Decimal(text) => text.as_bytes(),
            Self::Bytes(bytes) => bytes,
            _ => &[],
        }
    }
}

/// Like [`parse_time`], but keeps the kind of time, and fractions of a millisecond.
pub(crate) fn time_literal(text: &str, now_ms: i64) -> Result<Value<'static>, String> {
    match Time::parse(text) {
        Ok(Time::Date(date)) => Ok(Value::Date(date)),
        Ok(Time::Local(instant)) => Ok(Value::Local(instant)),
        _ => Instant::parse(text).map(Value::at).or_else(|_| parse_time(text, now_ms).map(Value::at_ms)),
    }
}

/// Returns the time that text such as `5m ago` stands for in an order comparison, whatever the other side is.
pub(crate) fn relative_time(text: &str, now_ms: i64) -> Option<Value<'static>> {
    text.ends_with(" ago").then(|| time_literal(text, now_ms).ok())?
}
