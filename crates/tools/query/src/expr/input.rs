//! The record that an expression is evaluated for.

use std::borrow::Cow;
use std::cell::{OnceCell, RefCell};

use client::Record;
use schema_formats::value::Typed;
use values::json;

use super::paths::{self, Path, Paths, Root};
use super::{Budget, Fault, Names, Step, typed};
use crate::Value;
use crate::value::from_json;

/// The timestamp of a record that has none.
const NO_TIMESTAMP: i64 = -1;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Part {
    Key,
    Value,
    /// The key or value as text, even if it is JSON.
    RawKey,
    RawValue,
    Headers,
    /// The last header with this name.
    Header(String),
    Topic,
    Partition,
    Offset,
    Time,
}

impl Part {
    pub(crate) const COLUMNS: [Self; 7] =
        [Self::Key, Self::Value, Self::Headers, Self::Topic, Self::Partition, Self::Offset, Self::Time];

    /// Returns the part's name in SQL.
    pub(crate) fn column(&self) -> &'static str {
        match self {
            Self::Key | Self::RawKey => "_key",
            Self::Value | Self::RawValue => "_value",
            Self::Headers | Self::Header(_) => "_headers",
            Self::Topic => "_topic",
            Self::Partition => "_partition",
            Self::Offset => "_offset",
            Self::Time => "_time",
        }
    }
}

/// A record to filter or query. A key or value that has a schema has been replaced by its JSON, and its fields are read
/// from `key` or `value`, which have their types.
#[derive(Clone, Copy)]
pub struct Decoded<'a> {
    pub record: &'a Record,
    pub key: Option<&'a dyn Typed>,
    pub value: Option<&'a dyn Typed>,
}

impl<'a> From<&'a Record> for Decoded<'a> {
    fn from(record: &'a Record) -> Self {
        Self { record, key: None, value: None }
    }
}

impl std::fmt::Debug for Decoded<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Decoded").field("record", self.record).finish_non_exhaustive()
    }
}

pub(crate) struct Input<'a> {
    decoded: Option<Decoded<'a>>,
    paths: &'a [Path],
    /// Indexed by [`Root`]. Each is read once, when the first of its fields is needed.
    fields: [OnceCell<Fields<'a>>; 2],
    /// The aggregates of a group, followed by its keys.
    pub(super) columns: &'a [Value<'a>],
    /// The values of [`Expr::Element`](super::Expr::Element).
    elements: RefCell<Vec<Value<'static>>>,
    pub(crate) budget: Budget,
    /// The values of [`Op::Once`](super::Op::Once).
    cache: RefCell<Vec<Option<Value<'a>>>>,
    names: Option<&'a Names>,
}

/// The value of each path that a key or value has, or `None` if it cannot be read.
type Fields<'a> = Option<Vec<Option<Value<'a>>>>;

impl<'a> Input<'a> {
    pub(crate) fn of_record(
        decoded: Decoded<'a>,
        paths: &'a Paths,
        names: &'a Names,
        budget: Budget,
    ) -> Self {
        Self { decoded: Some(decoded), paths: &paths.0, names: Some(names), ..Self::of_columns(&[], budget) }
    }

    pub(crate) fn of_columns(columns: &'a [Value<'a>], budget: Budget) -> Self {
        Self {
            decoded: None,
            paths: &[],
            fields: Default::default(),
            columns,
            elements: RefCell::default(),
            budget,
            cache: RefCell::default(),
            names: None,
        }
    }

    pub(crate) fn set_element(&self, level: usize, value: Value<'static>) {
        let mut elements = self.elements.borrow_mut();
        elements.resize(level, Value::Null);
        elements.push(value);
    }

    pub(super) fn element(&self, level: usize) -> Value<'static> {
        self.elements.borrow().get(level).cloned().unwrap_or(Value::Null)
    }

    /// Returns the value in this slot of the cache, and evaluates it the first time.
    pub(super) fn once(
        &self,
        slot: usize,
        evaluate: impl FnOnce() -> Result<Value<'a>, Fault>,
    ) -> Result<Value<'a>, Fault> {
        if let Some(Some(value)) = self.cache.borrow().get(slot) {
            return Ok(value.clone());
        }
        let value = evaluate()?;
        let mut cache = self.cache.borrow_mut();
        let length = cache.len().max(slot + 1);
        cache.resize(length, None);
        cache[slot] = Some(value.clone());
        Ok(value)
    }

    /// Follows steps into a value. If they are the path with an `index`, notes whether the value has it.
    pub(super) fn member<'v>(&self, value: Value<'v>, steps: &[Step], index: Option<usize>) -> Value<'v> {
        if let Some((index, names)) = index.zip(self.names)
            && !names.is_found(index)
            && !value.is_null()
        {
            let is_found = paths::follow(value.borrowed(), steps, &self.budget).is_some();
            names.note(index, is_found, steps, || str::from_utf8(value.bytes()).ok());
        }
        paths::follow(value, steps, &self.budget).unwrap_or(Value::Null)
    }

    pub(super) fn field(&self, index: usize) -> Result<Value<'a>, Fault> {
        Ok(self.fields(index).ok_or(Fault::Unreadable)?[index].clone().unwrap_or(Value::Null))
    }

    /// Returns `None` if the key or value in which the path starts is null or cannot be read.
    pub(super) fn has_field(&self, index: usize) -> Option<bool> {
        self.bytes(self.paths[index].root)?;
        Some(self.fields(index)?[index].is_some())
    }

    /// Returns the text of the key or value.
    pub(super) fn source(&self, root: Root) -> Option<&'a str> {
        str::from_utf8(self.bytes(root)?).ok().map(str::trim)
    }

    fn bytes(&self, root: Root) -> Option<&'a [u8]> {
        let record = self.decoded?.record;
        if root == Root::Key { record.key.as_deref() } else { record.value.as_deref() }
    }

    /// Returns the fields of the key or value in which the path with this index starts.
    fn fields(&self, index: usize) -> Option<&[Option<Value<'a>>]> {
        let root = self.paths.get(index)?.root;
        self.fields[root as usize].get_or_init(|| self.read_fields(root)).as_deref()
    }

    fn read_fields(&self, root: Root) -> Fields<'a> {
        let (Decoded { record, key, value }, mut found) = (self.decoded?, vec![None; self.paths.len()]);
        let (bytes, payload) = if root == Root::Key { (&record.key, key) } else { (&record.value, value) };
        if let Some(payload) = payload {
            return typed::select(payload, self.paths, root, &mut found, &self.budget).then_some(found);
        }
        let Some(bytes) = bytes else { return Some(found) };
        let text = str::from_utf8(bytes).ok()?;
        let own = || self.paths.iter().enumerate().filter(|(_, path)| path.root == root);
        let is_object = json::for_each_field(text, |name, json| {
            for (index, path) in own().filter(|(_, path)| path.steps[0].is_field(name)) {
                found[index] = paths::find(json, &path.steps[1..], &self.budget);
            }
        });
        if !is_object {
            let whole = from_json::parse(text)?;
            own().for_each(|(index, path)| {
                found[index] = paths::follow(whole.clone(), &path.steps, &self.budget);
            });
        }
        typed::apply_envelope(text, self.paths, root, &mut found, &self.budget);
        Some(found)
    }

    pub(super) fn part(&self, part: &Part) -> Value<'a> {
        let Some(Decoded { record, key, value }) = self.decoded else { return Value::Null };
        match part {
            Part::Key if let Some(scalar) = key.and_then(typed::scalar) => scalar,
            Part::Value if let Some(scalar) = value.and_then(typed::scalar) => scalar,
            Part::Key => record.key.as_deref().map_or(Value::Null, decode_identifier),
            Part::Value => record.value.as_deref().map_or(Value::Null, decode_value),
            Part::RawKey => raw(record.key.as_deref()),
            Part::RawValue => raw(record.value.as_deref()),
            Part::Header(name) => {
                let found = record.headers.iter().rev().find(|(known, _)| known == name.as_bytes());
                found.and_then(|(_, value)| value.as_deref()).map_or(Value::Null, decode_identifier)
            }
            Part::Headers => headers(record),
            Part::Topic => Value::Text(Cow::Borrowed(&record.topic)),
            Part::Partition => Value::Int(record.partition.into()),
            Part::Offset => Value::Int(record.offset),
            Part::Time if record.timestamp == NO_TIMESTAMP => Value::Null,
            Part::Time => Value::at_ms(record.timestamp),
        }
    }
}

fn raw(bytes: Option<&[u8]>) -> Value<'_> {
    bytes.map_or(Value::Null, |bytes| Value::Text(String::from_utf8_lossy(bytes)))
}

fn decode_value(bytes: &[u8]) -> Value<'_> {
    let Ok(text) = str::from_utf8(bytes) else { return Value::Bytes(bytes.into()) };
    from_json::parse(text).unwrap_or(Value::Text(text.into()))
}

/// Decodes a key or a header. What looks like a number stays text, because `1e5` and `1.10` are often ids.
fn decode_identifier(bytes: &[u8]) -> Value<'_> {
    match str::from_utf8(bytes) {
        Ok(text) if !text.starts_with(['{', '[', '"']) => Value::Text(text.into()),
        _ => decode_value(bytes),
    }
}

/// Returns the headers as an object, in which a name may repeat.
fn headers(record: &Record) -> Value<'static> {
    let mut json = String::from("{");
    for (index, (name, value)) in record.headers.iter().enumerate() {
        json.push_str(if index > 0 { "," } else { "" });
        Value::Text(String::from_utf8_lossy(name)).write_json(&mut json);
        json.push(':');
        value.as_deref().map_or(Value::Null, decode_identifier).write_json(&mut json);
    }
    json.push('}');
    Value::Json(json.into())
}

impl Names {
    /// Notes the fields that a record has.
    pub(crate) fn add(&self, paths: &Paths, input: &Input<'_>) {
        for (index, path) in paths.0.iter().enumerate() {
            if path.root != Root::Element
                && !self.is_found(index)
                && let Some(is_found) = input.has_field(index)
            {
                self.note(index, is_found, &path.steps, || input.source(path.root));
            }
        }
    }
}

/// Returns the column of SQL that a field's name may stand for.
pub(crate) fn column_like(name: &str) -> Option<&'static str> {
    let name = if name.eq_ignore_ascii_case("timestamp") { "time" } else { name };
    Part::COLUMNS.iter().map(Part::column).find(|column| column[1..].eq_ignore_ascii_case(name))
}
