//! Parses request bodies strictly, and within bounds.

use std::fmt;
use std::marker::PhantomData;

use serde::de::value::MapAccessDeserializer;
use serde::de::{Error as _, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::error::Category;

use crate::failure::Failure;

/// Limit on the records of a request, and on the items of any other list.
pub(crate) const ITEMS_MAX: usize = 10_000;

/// Parses a JSON object. Wrong syntax is status 400, and wrong members are 422.
pub(crate) fn parse<'a, T: Deserialize<'a>>(body: &'a [u8]) -> Result<T, Failure> {
    serde_json::from_slice::<Object<T>>(body).map(|object| object.0).map_err(|error| {
        // A list reports every error of an item as one of the data.
        failure(&serde_json::from_slice::<IgnoredAny>(body).err().unwrap_or(error))
    })
}

pub(crate) fn failure(error: &serde_json::Error) -> Failure {
    match error.classify() {
        Category::Data => Failure::invalid(error.to_string()),
        _ => Failure::of_status(400, format!("the body is not valid JSON: {error}")),
    }
}

/// Appends a value as JSON.
pub(crate) fn write(value: &(impl Serialize + ?Sized), out: &mut Vec<u8>) {
    // Writing to a vector cannot fail.
    drop(serde_json::to_writer(out, value));
}

/// A struct that must be given as an object. Serde would also take an array of its fields.
pub(crate) struct Object<T>(pub(crate) T);

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Object<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(ObjectVisitor(PhantomData))
    }
}

struct ObjectVisitor<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for ObjectVisitor<T> {
    type Value = Object<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Object<T>, A::Error> {
        T::deserialize(MapAccessDeserializer::new(map)).map(Object)
    }
}

/// An array of at most [`ITEMS_MAX`] objects. An error names the index of its item.
pub(crate) struct List<T>(pub(crate) Vec<T>);

impl<T> Default for List<T> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for List<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_seq(Self::default())
    }
}

impl<'de, T: Deserialize<'de>> Visitor<'de> for List<T> {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an array of objects")
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut items: A) -> Result<Self, A::Error> {
        loop {
            let index = self.0.len();
            match items.next_element::<Object<T>>() {
                Ok(None) => return Ok(self),
                Ok(Some(item)) if index < ITEMS_MAX => self.0.push(item.0),
                Ok(Some(_)) => {
                    return Err(A::Error::custom(format!("a list may have at most {ITEMS_MAX} items")));
                }
                Err(error) => return Err(A::Error::custom(format!("item {index}: {error}"))),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Node {
        #[serde(default)]
        children: List<Node>,
    }

    #[test]
    fn errors_name_the_item_and_tell_syntax_from_structure() {
        let count = |text: &str| parse::<Node>(text.as_bytes()).map(|node| node.children.0.len());
        assert_eq!(count(r#"{"children":[{},{}]}"#), Ok(2));
        let many = format!(r#"{{"children":[{}{{}}]}}"#, "{},".repeat(ITEMS_MAX));
        for (text, status, words) in [
            ("[[]]", 422, "expected an object"),
            (r#"{"children":[{},{"a":1}]}"#, 422, "item 1: unknown field `a`"),
            (r#"{"children":[{},{"#, 400, "not valid JSON"),
            (&many, 422, "at most 10000"),
        ] {
            let failure = count(text).unwrap_err();
            assert!(failure.status == status && failure.message.contains(words), "{failure:?}");
        }
    }
}
