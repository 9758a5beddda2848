//! The values of expressions.

pub(crate) mod decimal;
pub(crate) mod from_json;
mod order;

use std::borrow::Cow;
use std::fmt::Write as _;

use base64::Engine as _;
use model::{Millis, calendar};

use crate::json;
use crate::time::{MILLISECOND_NS, date_time_ns, parse_time, unix_unit_ns};
pub(crate) use decimal::Fixed;

const DAY_NS: i128 = 86_400_000 * MILLISECOND_NS;

/// A value, which may borrow from a record. The cells of a result are `Value<'static>`.
#[derive(Clone, Debug, PartialEq)]
pub enum Value<'a> {
    Null,
    Bool(bool),
    Int(i64),
    /// An expression never yields NaN.
    Float(f64),
    /// The digits of an exact number, without an exponent: a decimal, or an integer beyond `i64`.
    Decimal(Cow<'a, str>),
    /// Days since the epoch.
    Date(i32),
    /// Nanoseconds since the epoch, and the nanoseconds in the unit in which a schema stores the time.
    Time(i128, i64),
    Text(Cow<'a, str>),
    /// The valid JSON text of an array or an object.
    Json(Cow<'a, str>),
    /// A binary field, or a key, value or header that is not UTF-8.
    Bytes(Cow<'a, [u8]>),
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Number {
    Int(i64),
    Float(f64),
    Decimal(Fixed),
}

impl Value<'_> {
    /// Returns the value as text, or `None` for null. A time is RFC 3339, and bytes are hexadecimal.
    pub fn to_text(&self) -> Option<Cow<'_, str>> {
        Some(match self {
            Self::Null => return None,
            Self::Bool(value) => if *value { "true" } else { "false" }.into(),
            Self::Int(number) => number.to_string().into(),
            Self::Float(number) => format!("{number:?}").into(),
            Self::Date(days) => rfc3339(i128::from(*days) * DAY_NS).replace("T00:00:00.000Z", "").into(),
            Self::Time(ns, _) => rfc3339(*ns).into(),
            Self::Text(text) | Self::Json(text) | Self::Decimal(text) => Cow::Borrowed(text),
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
            Self::Date(_) | Self::Time(..) | Self::Text(_) => self.to_text().into(),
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

    pub(crate) fn time(ms: i64) -> Value<'static> {
        Value::time_ns(i128::from(ms) * MILLISECOND_NS)
    }

    /// Returns a time that no schema stores, whose unit is the millisecond.
    pub(crate) fn time_ns(ns: i128) -> Value<'static> {
        Value::Time(ns, MILLISECOND_NS as i64)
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
            Self::Decimal(text) => Value::Decimal(text.into_owned().into()),
            Self::Date(days) => Value::Date(days),
            Self::Time(ns, unit_ns) => Value::Time(ns, unit_ns),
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

    /// Converts the value to a number. Text must be a number as a whole, and a time is milliseconds.
    pub(crate) fn to_number(&self) -> Option<Number> {
        match self {
            Self::Bool(value) => Some(Number::Int(i64::from(*value))),
            Self::Int(number) => Some(Number::Int(*number)),
            Self::Float(number) => Some(Number::Float(*number)),
            Self::Decimal(text) => {
                Fixed::parse(text).map(Number::Decimal).or_else(|| text.parse().ok().map(Number::Float))
            }
            Self::Date(_) | Self::Time(..) => self.to_time_ns().map(Number::milliseconds),
            Self::Text(text) => number_in(text)?.to_number(),
            Self::Null | Self::Json(_) | Self::Bytes(_) => None,
        }
    }

    /// Converts a time, ISO 8601 text, or a [Unix time](unix_unit_ns), to nanoseconds since the epoch.
    pub(crate) fn to_time_ns(&self) -> Option<i128> {
        match self {
            Self::Time(ns, _) => Some(*ns),
            Self::Date(days) => Some(i128::from(*days) * DAY_NS),
            Self::Text(text) if let Some(ns) = date_time_ns(text) => Some(ns),
            _ => self.to_number().map(Number::to_unix_ns),
        }
    }

    /// Like [`Self::to_time_ns`], rounded down to milliseconds.
    pub(crate) fn to_time(&self) -> Option<i64> {
        self.to_time_ns()?.div_euclid(MILLISECOND_NS).try_into().ok()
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
            Number::Decimal(number) => Self::Decimal(number.to_string().into()),
        }
    }
}

impl Number {
    pub(crate) fn milliseconds(ns: i128) -> Self {
        match i64::try_from(ns / MILLISECOND_NS) {
            Ok(ms) if ns % MILLISECOND_NS == 0 => Self::Int(ms),
            _ => Self::Decimal(Fixed::new(ns, 6)),
        }
    }

    /// Returns the nanoseconds in the unit that the number has as a Unix time.
    pub(crate) fn unix_unit_ns(self) -> i128 {
        unix_unit_ns(self.to_i64().unsigned_abs()).into()
    }

    /// Converts a Unix time in any unit to nanoseconds.
    pub(crate) fn to_unix_ns(self) -> i128 {
        self.to_ns() * self.unix_unit_ns() / MILLISECOND_NS
    }

    /// Converts milliseconds to nanoseconds.
    pub(crate) fn to_ns(self) -> i128 {
        let fraction = match self {
            Self::Int(_) => 0.0,
            Self::Float(number) => number.fract(),
            Self::Decimal(number) => {
                number.aligned(Fixed::new(1, 0), i128::checked_rem).map_or(0.0, Fixed::to_f64)
            }
        };
        i128::from(self.to_i64()) * MILLISECOND_NS + (fraction * 1e6).round() as i128
    }

    pub(crate) fn to_fixed(self) -> Option<Fixed> {
        match self {
            Self::Int(number) => Some(Fixed::new(number.into(), 0)),
            Self::Float(number) => Fixed::of_float(number),
            Self::Decimal(number) => Some(number),
        }
    }

    pub(crate) fn to_f64(self) -> f64 {
        match self {
            Self::Int(number) => number as f64,
            Self::Float(number) => number,
            Self::Decimal(number) => number.to_f64(),
        }
    }

    /// Rounds toward zero, and saturates.
    pub(crate) fn to_i64(self) -> i64 {
        match self {
            Self::Int(number) => number,
            Self::Float(number) => number as i64,
            Self::Decimal(number) => number.to_i64(),
        }
    }
}

/// Returns the number that the whole text spells.
pub(crate) fn number_in(text: &str) -> Option<Value<'_>> {
    let text = text.trim();
    // Rust also parses words such as `inf` and `NaN`.
    (!text.ends_with(char::is_alphabetic)).then(|| from_json::number(text)).filter(Value::is_number)
}

/// Like [`parse_time`], but keeps fractions of a millisecond.
pub(crate) fn time_literal(text: &str, now_ms: i64) -> Result<Value<'static>, String> {
    date_time_ns(text.trim())
        .map_or_else(|| parse_time(text, now_ms).map(Value::time), |ns| Ok(Value::time_ns(ns)))
}

/// Returns the time that text such as `5m ago` stands for in an order comparison, whatever the other side is.
pub(crate) fn relative_time(text: &str, now_ms: i64) -> Option<Value<'static>> {
    text.ends_with(" ago").then(|| time_literal(text, now_ms).ok())?
}

/// Formats a time with three, six or nine digits after the point.
fn rfc3339(ns: i128) -> String {
    let ms = ns.div_euclid(MILLISECOND_NS).clamp(i64::MIN.into(), i64::MAX.into()) as i64;
    let text = calendar::to_rfc3339(Millis(ms));
    match ns.rem_euclid(MILLISECOND_NS) {
        0 => text,
        rest if rest % 1000 == 0 => text.replace('Z', &format!("{:03}Z", rest / 1000)),
        rest => text.replace('Z', &format!("{rest:06}Z")),
    }
}

pub(crate) fn hex(bytes: &[u8]) -> String {
    let digits = bytes.iter().flat_map(|byte| [byte >> 4, byte & 15]);
    digits.map(|digit| char::from(b"0123456789ABCDEF"[usize::from(digit)])).collect()
}
