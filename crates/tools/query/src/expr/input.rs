//! The record that an expression is evaluated for.

use std::borrow::Cow;
use std::cell::OnceCell;

use client::Record;

use super::Budget;
use crate::{Value, json};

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

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    Field(String),
    Index(usize),
}

/// The language of an expression, which decides how it sees the bytes of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Syntax {
    Filter,
    Sql,
}

/// The top-level fields that an expression reads.
#[derive(Clone, Debug, Default)]
pub(crate) struct FieldNames(pub(crate) Vec<String>);

impl FieldNames {
    /// Returns the field's index.
    pub(crate) fn add(&mut self, name: &str) -> usize {
        self.0.iter().position(|known| known == name).unwrap_or_else(|| {
            self.0.push(name.to_owned());
            self.0.len() - 1
        })
    }
}

pub(crate) struct Input<'a> {
    record: Option<&'a Record>,
    syntax: Syntax,
    names: &'a [String],
    /// The JSON text of each of `names`. The value is parsed once, when the first field is needed.
    fields: OnceCell<Vec<Option<&'a str>>>,
    /// The aggregates of a group, followed by its keys.
    pub(super) columns: &'a [Value<'a>],
    pub(crate) budget: Budget,
}

impl<'a> Input<'a> {
    pub(crate) fn of_record(
        record: &'a Record,
        names: &'a FieldNames,
        syntax: Syntax,
        budget: Budget,
    ) -> Self {
        Self { record: Some(record), syntax, names: &names.0, fields: OnceCell::new(), columns: &[], budget }
    }

    pub(crate) fn of_columns(columns: &'a [Value<'a>], budget: Budget) -> Self {
        Self { record: None, syntax: Syntax::Sql, names: &[], fields: OnceCell::new(), columns, budget }
    }

    pub(super) fn field(&self, index: usize) -> Value<'a> {
        self.fields().get(index).copied().flatten().map_or(Value::Null, json::value_of)
    }

    pub(crate) fn fields(&self) -> &[Option<&'a str>] {
        self.fields.get_or_init(|| {
            let mut fields = vec![None; self.names.len()];
            let bytes = self.record.and_then(|record| record.value.as_deref());
            let text = bytes.and_then(|bytes| str::from_utf8(bytes).ok()).unwrap_or_default();
            let is_object = json::for_each_field(text, |name, json| {
                if let Some(index) = self.names.iter().position(|known| known.as_bytes() == name) {
                    fields[index] = Some(json);
                }
            });
            if !is_object || (self.syntax == Syntax::Filter && !json::is_strictly_valid(text)) {
                fields.fill(None);
            }
            fields
        })
    }

    pub(super) fn part(&self, part: &Part) -> Value<'a> {
        let Some(record) = self.record else { return Value::Null };
        match part {
            Part::Key => self.decode(record.key.as_deref(), decode_identifier),
            Part::Value => self.decode(record.value.as_deref(), decode_value),
            Part::RawKey => raw(record.key.as_deref()),
            Part::RawValue => raw(record.value.as_deref()),
            Part::Header(name) => {
                let found = record.headers.iter().rev().find(|(known, _)| known == name.as_bytes());
                self.decode(found.and_then(|(_, value)| value.as_deref()), decode_identifier)
            }
            Part::Headers => headers(record),
            Part::Topic => Value::Text(Cow::Borrowed(&record.topic)),
            Part::Partition => Value::Int(record.partition.into()),
            Part::Offset => Value::Int(record.offset),
            Part::Time if self.syntax == Syntax::Filter => Value::Int(record.timestamp),
            Part::Time if record.timestamp == NO_TIMESTAMP => Value::Null,
            Part::Time => Value::Time(record.timestamp),
        }
    }

    fn decode(&self, bytes: Option<&'a [u8]>, for_sql: fn(&[u8]) -> Value<'_>) -> Value<'a> {
        let Some(bytes) = bytes else { return Value::Null };
        match (self.syntax, str::from_utf8(bytes)) {
            (Syntax::Sql, _) => for_sql(bytes),
            (Syntax::Filter, Ok(text)) if json::is_strictly_valid(text) => json::value_of(text.trim_ascii()),
            (Syntax::Filter, _) => Value::Text(String::from_utf8_lossy(bytes)),
        }
    }
}

fn raw(bytes: Option<&[u8]>) -> Value<'_> {
    bytes.map_or(Value::Null, |bytes| Value::Text(String::from_utf8_lossy(bytes)))
}

fn decode_value(bytes: &[u8]) -> Value<'_> {
    let Ok(text) = str::from_utf8(bytes) else { return Value::Bytes(bytes.into()) };
    json::parse(text).unwrap_or(Value::Text(text.into()))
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

impl Step {
    /// Returns the field or item of `value`, or null. If a name repeats, the last field counts.
    pub(super) fn apply<'a>(&self, value: Value<'a>, budget: &Budget) -> Value<'a> {
        match value {
            _ if budget.read(value.bytes().len()).is_none() => Value::Null,
            Value::Json(Cow::Borrowed(json)) => self.find(json),
            Value::Json(Cow::Owned(json)) => self.find(&json).into_owned(),
            _ => Value::Null,
        }
    }

    fn find<'a>(&self, text: &'a str) -> Value<'a> {
        let (mut found, mut index) = (None, 0);
        match self {
            Self::Field(wanted) => json::for_each_field(text, |name, json| {
                if name == wanted.as_bytes() {
                    found = Some(json);
                }
            }),
            Self::Index(wanted) => json::for_each_item(text, |json| {
                if index == *wanted {
                    found = Some(json);
                }
                index += 1;
            }),
        };
        found.map_or(Value::Null, json::value_of)
    }
}
