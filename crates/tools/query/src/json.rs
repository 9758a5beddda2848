//! Reads parts of JSON text without building a tree.

use std::borrow::Cow;
use std::fmt;

use serde::de::{self, Deserialize, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;

use crate::Value;

/// Parses the text as JSON, or returns `None` if it is not JSON.
pub(crate) fn parse(text: &str) -> Option<Value<'_>> {
    serde_json::from_str::<&RawValue>(text).ok().map(|raw| value_of(raw.get()))
}

/// Converts valid JSON text without surrounding white space.
pub(crate) fn value_of(json: &str) -> Value<'_> {
    match json.as_bytes().first() {
        None | Some(b'n') => Value::Null,
        Some(b't') => Value::Bool(true),
        Some(b'f') => Value::Bool(false),
        Some(b'{' | b'[') => Value::Json(json.into()),
        Some(b'"') if !json.contains('\\') => {
            Value::Text(json.get(1..json.len() - 1).unwrap_or_default().into())
        }
        // Read as bytes, because half of a surrogate pair is valid JSON but not a valid string.
        Some(b'"') => match serde_json::from_str(json) {
            Ok(StringBytes(bytes)) => Value::text(String::from_utf8_lossy(&bytes)),
            Err(_) => Value::Null,
        },
        Some(_) => number(json),
    }
}

/// Converts the text of a number.
pub(crate) fn number(text: &str) -> Value<'_> {
    match text.parse() {
        Ok(0) if text.starts_with('-') => Value::Float(-0.0),
        Ok(number) => Value::Int(number),
        Err(_) if text.contains(['.', 'e', 'E']) => text.parse().map_or(Value::Null, Value::float),
        Err(_) => Value::Json(text.into()),
    }
}

/// Calls `see` with the name and the JSON text of each field, in one pass. Returns false if the text is not a
/// valid object, in which case some fields may have been seen.
pub(crate) fn for_each_field<'a>(text: &'a str, see: impl FnMut(&[u8], &'a str)) -> bool {
    let mut reader = serde_json::Deserializer::from_str(text);
    // The check avoids formatting an error for each record of a topic that is not JSON.
    text.trim_ascii_start().starts_with('{')
        && reader.deserialize_map(Fields(see)).is_ok()
        && reader.end().is_ok()
}

/// Calls `see` with the JSON text of each item of an array. Returns false if the text is not a valid array.
pub(crate) fn for_each_item<'a>(text: &'a str, see: impl FnMut(&'a str)) -> bool {
    text.starts_with('[') && serde_json::Deserializer::from_str(text).deserialize_seq(Items(see)).is_ok()
}

/// Returns whether `serde_json` would build a tree of the text. It refuses some valid JSON: very deep nesting,
/// numbers beyond `f64`, and unpaired surrogates.
pub(crate) fn is_strictly_valid(text: &str) -> bool {
    serde_json::from_str::<Checked>(text).is_ok()
}

struct Fields<F>(F);

impl<'a, F: FnMut(&[u8], &'a str)> Visitor<'a> for Fields<F> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'a>>(mut self, mut map: A) -> Result<(), A::Error> {
        while let Some((StringBytes(name), value)) = map.next_entry::<_, &RawValue>()? {
            (self.0)(&name, value.get());
        }
        Ok(())
    }
}

struct Items<F>(F);

impl<'a, F: FnMut(&'a str)> Visitor<'a> for Items<F> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an array")
    }

    fn visit_seq<A: SeqAccess<'a>>(mut self, mut items: A) -> Result<(), A::Error> {
        while let Some(item) = items.next_element::<&RawValue>()? {
            (self.0)(item.get());
        }
        Ok(())
    }
}

/// The unescaped bytes of a string.
struct StringBytes<'a>(Cow<'a, [u8]>);

impl<'a> Deserialize<'a> for StringBytes<'a> {
    fn deserialize<D: Deserializer<'a>>(reader: D) -> Result<Self, D::Error> {
        reader.deserialize_bytes(StringBytes(Cow::default()))
    }
}

impl<'a> Visitor<'a> for StringBytes<'a> {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a string")
    }

    fn visit_borrowed_bytes<E: de::Error>(self, bytes: &'a [u8]) -> Result<Self, E> {
        Ok(Self(bytes.into()))
    }

    fn visit_bytes<E: de::Error>(self, bytes: &[u8]) -> Result<Self, E> {
        Ok(Self(bytes.to_vec().into()))
    }
}

/// Any value. Unlike [`IgnoredAny`], it makes the reader decode each string and number.
struct Checked;

impl<'a> Deserialize<'a> for Checked {
    fn deserialize<D: Deserializer<'a>>(reader: D) -> Result<Self, D::Error> {
        reader.deserialize_any(Self)
    }
}

impl<'a> Visitor<'a> for Checked {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        IgnoredAny.expecting(f)
    }

    fn visit_unit<E: de::Error>(self) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_bool<E: de::Error>(self, _: bool) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_i64<E: de::Error>(self, _: i64) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_u64<E: de::Error>(self, _: u64) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_f64<E: de::Error>(self, _: f64) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_str<E: de::Error>(self, _: &str) -> Result<Self, E> {
        Ok(self)
    }

    fn visit_seq<A: SeqAccess<'a>>(self, mut items: A) -> Result<Self, A::Error> {
        while items.next_element::<Self>()?.is_some() {}
        Ok(self)
    }

    fn visit_map<A: MapAccess<'a>>(self, mut map: A) -> Result<Self, A::Error> {
        while map.next_entry::<Self, Self>()?.is_some() {}
        Ok(self)
    }
}
