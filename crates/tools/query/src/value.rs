//! The values of expressions.

use std::borrow::Cow;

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
    /// The valid JSON text of an array or an object.
    Json(Cow<'a, str>),
    /// A key, value or header that is not UTF-8.
    Bytes(Cow<'a, [u8]>),
}

impl Value<'_> {
    /// Returns the value as text, or `None` for null. A time is RFC 3339, and bytes are hexadecimal.
    pub fn to_text(&self) -> Option<Cow<'_, str>> {
        unimplemented!()
    }

    /// Converts the value to JSON. A time is an RFC 3339 string, and bytes are `{"base64": "…"}`.
    pub fn to_json(&self) -> serde_json::Value {
        unimplemented!()
    }
}
