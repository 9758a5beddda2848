//! Reading and writing the JSON of bodies and records.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::io::Write as _;

use serde_json::value::RawValue;

use crate::error::{Error, Quoted, code};

/// Maximum length of a list of objects. Even `{}` becomes a struct of hundreds of bytes.
const OBJECTS_MAX: usize = 10_000;

/// The members of a JSON object. A value is parsed only on request, so unknown members cost no memory. `null` counts as absent.
pub(crate) struct Members<'a>(BTreeMap<String, &'a RawValue>);

impl<'a> Members<'a> {
    /// Parses an object. `name` says what it is, for the error.
    pub(crate) fn parse(name: &str, bytes: &'a [u8]) -> Result<Self, Error> {
        if !bytes.trim_ascii_start().starts_with(b"{") {
            return Err(Error::new(code::BAD_REQUEST, format!("{name} must be a JSON object")));
        }
        serde_json::from_slice(bytes)
            .map(Self)
            .map_err(|error| Error::new(code::BAD_REQUEST, format!("{name} is not valid JSON: {error}")))
    }

    fn get(&self, name: &str) -> Option<&'a str> {
        self.0.get(name).map(|value| value.get()).filter(|value| *value != "null")
    }

    /// Returns whether a member is present with the value `null`.
    pub(crate) fn is_null(&self, name: &str) -> bool {
        self.0.get(name).is_some_and(|value| value.get() == "null")
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &String> {
        self.0.keys()
    }

    pub(crate) fn text(&self, name: &str) -> Result<Option<String>, Error> {
        self.get(name).map(|value| text(name, value)).transpose()
    }

    pub(crate) fn number<T: std::str::FromStr>(&self, name: &str) -> Result<Option<T>, Error> {
        let parse =
            |value: &str| value.trim_matches('"').parse().map_err(|_| mismatch(name, "an integer", value));
        self.get(name).map(parse).transpose()
    }

    pub(crate) fn flag(&self, name: &str) -> Result<Option<bool>, Error> {
        let parse = |value: &str| {
            let lowercase = value.trim_matches('"').to_ascii_lowercase();
            lowercase.parse().map_err(|_| mismatch(name, "true or false", value))
        };
        self.get(name).map(parse).transpose()
    }

    /// Reads a nested object with `read`.
    pub(crate) fn object<T>(
        &self,
        name: &str,
        read: fn(&Members<'a>) -> Result<T, Error>,
    ) -> Result<Option<T>, Error> {
        self.get(name).map(|value| read(&Self::parse(name, value.as_bytes())?)).transpose()
    }

    /// Reads a list of objects with `read`.
    pub(crate) fn objects<T>(
        &self,
        name: &str,
        read: fn(&Members<'a>) -> Result<T, Error>,
    ) -> Result<Vec<T>, Error> {
        let values = self.list(name)?;
        if values.is_empty() {
            return Ok(Vec::new());
        }
        if values.len() > OBJECTS_MAX {
            return Err(Error::new(
                code::BAD_REQUEST,
                format!("{name} has more than {OBJECTS_MAX} elements"),
            ));
        }
        let element = format!("each element of {name}");
        values.into_iter().map(|value| read(&Self::parse(&element, value.get().as_bytes())?)).collect()
    }

    pub(crate) fn text_set(&self, name: &str) -> Result<BTreeSet<String>, Error> {
        self.list(name)?.into_iter().map(|value| text(name, value.get())).collect()
    }

    pub(crate) fn text_map(&self, name: &str) -> Result<BTreeMap<String, String>, Error> {
        let map = self.object(name, |members| {
            let entry =
                |name: &String| Some(members.text(name).transpose()?.map(|value| (name.clone(), value)));
            members.names().filter_map(entry).collect()
        });
        Ok(map?.unwrap_or_default())
    }

    pub(crate) fn has_elements(&self, name: &str) -> Result<bool, Error> {
        Ok(!self.list(name)?.is_empty())
    }

    fn list(&self, name: &str) -> Result<Vec<&'a RawValue>, Error> {
        let Some(value) = self.get(name) else { return Ok(Vec::new()) };
        serde_json::from_str(value).map_err(|_| mismatch(name, "a list", value))
    }
}

/// Reads a string. As in Confluent's server, a number or boolean stands for its text.
fn text(name: &str, value: &str) -> Result<String, Error> {
    match value.as_bytes().first() {
        Some(b'"') => serde_json::from_str(value).map_err(|_| mismatch(name, "valid Unicode", value)),
        Some(b'{' | b'[' | b'n') | None => Err(mismatch(name, "a string", value)),
        Some(_) => Ok(value.to_owned()),
    }
}

/// The error names the kind of the value and not the value, because metadata can hold secrets.
fn mismatch(name: &str, expected: &str, value: &str) -> Error {
    let found = match value.as_bytes().first() {
        Some(b'{') => "an object",
        Some(b'[') => "a list",
        Some(b'"') => "this string",
        Some(b'n') => "null",
        Some(b't' | b'f') => "a boolean",
        _ => "this number",
    };
    Error::new(code::BAD_REQUEST, format!("the member {} must be {expected}, not {found}", Quoted(name)))
}

/// A value that can be written as JSON.
pub(crate) trait ToJson {
    fn write_json(&self, out: &mut Vec<u8>);

    fn to_json(&self) -> Vec<u8> {
        let mut out = Vec::new();
        self.write_json(&mut out);
        out
    }
}

/// A JSON object that is being written, with its members in the order of the calls.
pub(crate) struct Object(Vec<u8>);

impl Object {
    pub(crate) fn new() -> Self {
        Self::with_capacity(96)
    }

    pub(crate) fn with_capacity(bytes: usize) -> Self {
        let mut out = Vec::with_capacity(bytes);
        out.push(b'{');
        Self(out)
    }

    pub(crate) fn with<T: ToJson + ?Sized>(mut self, name: &str, value: &T) -> Self {
        if self.0.len() > 1 {
            self.0.push(b',');
        }
        name.write_json(&mut self.0);
        self.0.push(b':');
        value.write_json(&mut self.0);
        self
    }

    /// Adds a member unless its value is `None`.
    pub(crate) fn optional<T: ToJson + ?Sized>(self, name: &str, value: Option<&T>) -> Self {
        match value {
            Some(value) => self.with(name, value),
            None => self,
        }
    }

    /// Adds a member unless its value is an empty collection.
    pub(crate) fn non_empty<'v, T: ToJson + ?Sized>(self, name: &str, value: &'v T) -> Self
    where
        &'v T: IntoIterator,
    {
        self.optional(name, value.into_iter().next().map(|_| value))
    }

    pub(crate) fn finish(mut self) -> Vec<u8> {
        self.0.push(b'}');
        self.0
    }
}

impl ToJson for Object {
    fn write_json(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.0);
        out.push(b'}');
    }
}

impl ToJson for str {
    fn write_json(&self, out: &mut Vec<u8>) {
        assert!(serde_json::to_writer(out, self).is_ok(), "writing to a vector cannot fail");
    }
}

impl ToJson for String {
    fn write_json(&self, out: &mut Vec<u8>) {
        self.as_str().write_json(out);
    }
}

impl ToJson for bool {
    fn write_json(&self, out: &mut Vec<u8>) {
        write_display(self, out);
    }
}

impl ToJson for i32 {
    fn write_json(&self, out: &mut Vec<u8>) {
        write_display(self, out);
    }
}

impl ToJson for i64 {
    fn write_json(&self, out: &mut Vec<u8>) {
        write_display(self, out);
    }
}

impl<T: ToJson + ?Sized> ToJson for &T {
    fn write_json(&self, out: &mut Vec<u8>) {
        (**self).write_json(out);
    }
}

impl<T: ToJson> ToJson for Vec<T> {
    fn write_json(&self, out: &mut Vec<u8>) {
        write_list(self, out);
    }
}

impl<T: ToJson> ToJson for BTreeSet<T> {
    fn write_json(&self, out: &mut Vec<u8>) {
        write_list(self, out);
    }
}

impl<T: ToJson> ToJson for BTreeMap<String, T> {
    fn write_json(&self, out: &mut Vec<u8>) {
        self.iter().fold(Object::new(), |object, (name, value)| object.with(name, value)).write_json(out);
    }
}

fn write_display(value: &dyn Display, out: &mut Vec<u8>) {
    assert!(write!(out, "{value}").is_ok(), "writing to a vector cannot fail");
}

fn write_list(elements: impl IntoIterator<Item = impl ToJson>, out: &mut Vec<u8>) {
    out.push(b'[');
    for (index, element) in elements.into_iter().enumerate() {
        if index > 0 {
            out.push(b',');
        }
        element.write_json(out);
    }
    out.push(b']');
}
