//! JSON input: documents that are values, and documents that describe a whole record.

use std::io::{self, BufRead};

use bytes::Bytes;
use client::NewRecord;
use serde_json::value::RawValue;

use super::documents::{Documents, compact, syntax_error};
use super::envelope::{self, EnvelopeOptions};
use super::records::{Records, quoted, utf_8};
use super::time::record_timestamp;

#[derive(Clone, Copy, Debug)]
pub(super) enum JsonOptions<'a> {
    Envelopes(EnvelopeOptions),
    Values { key_field: Option<&'a str>, timestamp_field: Option<&'a str>, has_key_schema: bool },
}

pub(super) struct Json<'a> {
    documents: Documents,
    options: JsonOptions<'a>,
}

impl<'a> Json<'a> {
    pub(super) fn new(source: Box<dyn BufRead>, options: JsonOptions<'a>) -> Self {
        Self { documents: Documents::new(source), options }
    }
}

impl Records for Json<'_> {
    fn advance(&mut self) -> io::Result<bool> {
        self.documents.advance()
    }

    fn line(&self) -> Option<u64> {
        Some(self.documents.line)
    }

    fn parse(&self, record: &mut NewRecord) -> Result<(), String> {
        let (bytes, line) = (&self.documents.current, self.documents.line);
        let (key_field, timestamp_field, has_key_schema) = match self.options {
            JsonOptions::Envelopes(options) => return envelope::parse(bytes, line, options, record),
            JsonOptions::Values { key_field, timestamp_field, has_key_schema } => {
                (key_field, timestamp_field, has_key_schema)
            }
        };
        let text = utf_8(bytes)?;
        serde_json::from_str::<&RawValue>(text).map_err(|error| syntax_error(text, line, &error))?;
        let field = |option: &str, path: &str| {
            find(text, path).ok_or_else(|| format!("{option}: the document has no field {}", quoted(path)))
        };
        if let Some(path) = key_field {
            record.key = match field("--key-field", path)? {
                "null" => None,
                json if json.starts_with('"') && !has_key_schema => Some(Bytes::from(unquoted(json)?)),
                json => Some(compact(json).into()),
            };
        }
        if let Some(path) = timestamp_field {
            let time = record_timestamp(&unquoted(field("--timestamp-field", path)?)?);
            record.timestamp = Some(time.map_err(|reason| format!("field {path}: {reason}"))?);
        }
        record.value = Some(compact(text).into());
        Ok(())
    }
}

/// Returns the JSON of a member. A path such as `customer.id` descends, unless a member has that very name.
fn find<'a>(mut json: &'a str, mut path: &str) -> Option<&'a str> {
    loop {
        let parts = path.split_once('.');
        let mut whole = None;
        let mut parent = None;
        values::json::for_each_field(json, |name, member| {
            if name == path {
                whole = Some(member);
            } else if parts.is_some_and(|(first, _)| first == name) {
                parent = Some(member);
            }
        });
        if whole.is_some() {
            return whole;
        }
        (json, path) = (parent?, parts?.1);
    }
}

/// Returns the text of a JSON string, and any other JSON as it is.
fn unquoted(json: &str) -> Result<String, String> {
    if json.starts_with('"') {
        serde_json::from_str(json).map_err(|error| error.to_string())
    } else {
        Ok(json.to_owned())
    }
}
