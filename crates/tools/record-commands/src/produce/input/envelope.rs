//! JSON objects that describe a whole record, as three tools print them.
//!
//! ```text
//!                          value     timestamp   headers                        binary data
//! ottla consume -o json    value     timestamp   [[name, value], …]             {"base64": …}
//! kcat -J                  payload   ts          [name, value, …] or an object  raw bytes in the string
//! rpk topic consume        value     timestamp   [{"key": …, "value": …}, …]    lost
//! ```

use std::collections::HashMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use clap::ValueEnum;
use client::NewRecord;
use schema_formats::json::Json;
use serde_json::value::RawValue;
use values::time::{MILLISECOND_NS, unix_unit_ns};

use super::documents::{compact, syntax_error};
use super::records::{quoted, utf_8};
use super::time::record_timestamp;

const HEADERS_FORM: &str = "headers must be an array of [name, value]";

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum MissingValue {
    Tombstone,
    Empty,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct EnvelopeOptions {
    /// Whether the `partition` member is ignored.
    pub(super) repartitions: bool,
    pub(super) missing_value: Option<MissingValue>,
}

type Header = (String, Option<Bytes>);

struct Envelope<'a> {
    members: HashMap<String, &'a RawValue>,
    /// Whether each character stands for one byte, because the document is not UTF-8.
    is_binary: bool,
    is_indented: bool,
}

/// Fills in `record` from the document that starts on `line`. A partition or timestamp that is already set stays.
pub(super) fn parse(
    bytes: &[u8],
    line: u64,
    options: EnvelopeOptions,
    record: &mut NewRecord,
) -> Result<(), String> {
    let widened: String;
    let decoded = utf_8(bytes);
    let text = if let Ok(text) = &decoded {
        *text
    } else {
        widened = bytes.iter().copied().map(char::from).collect();
        &widened
    };
    let members = serde_json::from_str::<HashMap<String, &RawValue>>(text).map_err(|error| {
        if error.is_data() {
            format!(
                "expected a JSON object with a value, found {}; pass --json-values to write it as a value",
                quoted(text)
            )
        } else {
            syntax_error(text, line, &error)
        }
    })?;
    let envelope = Envelope { members, is_binary: decoded.is_err(), is_indented: text.contains('\n') };
    let is_kcat =
        envelope.has("payload") && (envelope.has("offset") || envelope.has("key")) && !envelope.has("value");
    if !is_kcat {
        decoded?;
    }
    envelope.refuse_lost_data(is_kcat)?;
    record.value = envelope.value(if is_kcat { "payload" } else { "value" }, options.missing_value)?;
    record.key = envelope.bytes(envelope.get("key"))?.or(record.key.take());
    if record.timestamp.is_none() {
        record.timestamp = envelope.timestamp(if is_kcat { "ts" } else { "timestamp" })?;
    }
    if record.partition.is_none() && !options.repartitions {
        let json = envelope.get("partition");
        let partition: Option<i32> =
            serde_json::from_str(json).map_err(|_| format!("partition is {json:.60}, expected a number"))?;
        record.partition = partition.filter(|index| *index >= 0);
    }
    record.headers.extend(envelope.headers()?);
    Ok(())
}

impl<'a> Envelope<'a> {
    fn has(&self, name: &str) -> bool {
        self.members.contains_key(name)
    }

    fn get(&self, name: &str) -> &'a str {
        self.members.get(name).copied().map_or("null", RawValue::get)
    }

    /// Fails if the tool that printed the record has dropped some of it.
    fn refuse_lost_data(&self, is_kcat: bool) -> Result<(), String> {
        if is_kcat && (self.has("payload_error") || self.has("key_error")) {
            return Err("kcat failed to decode this record: export it without -s".to_owned());
        }
        if is_kcat || !self.has("offset") {
            return Ok(());
        }
        if self.has("value_size") && !self.has("value") {
            return Err("the record has no value: run rpk topic consume without --meta-only".to_owned());
        }
        // Go escapes U+FFFD only where it replaces an invalid byte.
        let has_replacement =
            |json: &str| json.contains(r"\ufffd") && json.replace(r"\\", "").contains(r"\ufffd");
        // Unlike rpk, `ottla consume` always prints an array of pairs. A filter such as `jq -a` may have escaped a real U+FFFD in it.
        let is_ours = || serde_json::from_str::<Vec<Vec<&RawValue>>>(self.get("headers")).is_ok();
        if ["key", "value", "headers"].into_iter().any(|name| has_replacement(self.get(name))) && !is_ours() {
            return Err(
                r"rpk has replaced binary data with \ufffd: export it with ottla consume -o json".to_owned()
            );
        }
        Ok(())
    }

    fn value(&self, name: &str, missing: Option<MissingValue>) -> Result<Option<Bytes>, String> {
        match missing {
            _ if self.has(name) => self.bytes(self.get(name)),
            Some(MissingValue::Tombstone) => Ok(None),
            Some(MissingValue::Empty) => Ok(Some(Bytes::new())),
            None if self.has("topic") && self.has("offset") => Err(
                "the value is missing, which rpk prints for a tombstone or an empty value: pass --missing-value tombstone or empty"
                    .to_owned(),
            ),
            None => Err("the value is missing; use null for a tombstone, or pass --json-values if each document is a value"
                .to_owned()),
        }
    }

    fn timestamp(&self, name: &str) -> Result<Option<i64>, String> {
        let json = self.get(name);
        match (json.parse::<i64>(), serde_json::from_str::<Option<String>>(json)) {
            // A record that a tool printed has an offset, and keeps any timestamp.
            (Ok(count), _)
                if !self.has("offset")
                    && unix_unit_ns(count.into()).is_some_and(|unit| unit != MILLISECOND_NS) =>
            {
                Err(format!(
                    "{name} {count} does not look like milliseconds: if it is another unit, write it in quotes"
                ))
            }
            (Ok(ms), _) => Ok(Some(ms).filter(|ms| *ms >= 0)),
            (_, Ok(text)) => text
                .as_deref()
                .map(record_timestamp)
                .transpose()
                .map_err(|reason| format!("{name}: {reason}")),
            _ => Err(format!("{name} is {json:.60}, expected milliseconds or a time in a string")),
        }
    }

    fn headers(&self) -> Result<Vec<Header>, String> {
        let json = self.get("headers");
        if json.starts_with('{') {
            return self.headers_of_object(json);
        }
        let items: Option<Vec<&RawValue>> = serde_json::from_str(json).map_err(|_| HEADERS_FORM)?;
        let mut items = items.unwrap_or_default().into_iter().map(RawValue::get);
        let mut headers = Vec::new();
        while let Some(item) = items.next() {
            let (name, value) = if item.starts_with('"') {
                (item, items.next().ok_or(HEADERS_FORM)?)
            } else if let Ok(pair) = serde_json::from_str::<Vec<&RawValue>>(item) {
                let part = |at: usize| pair.get(at).copied().map_or("null", RawValue::get);
                (part(0), part(1))
            } else {
                let pair: HashMap<String, &RawValue> =
                    serde_json::from_str(item).map_err(|_| HEADERS_FORM)?;
                let part = |name: &str| pair.get(name).copied().map_or("null", RawValue::get);
                (part("key"), part("value"))
            };
            let name: String = serde_json::from_str(name).map_err(|_| "a header must be [name, value]")?;
            headers.push((self.name(name)?, self.bytes(value)?));
        }
        Ok(headers)
    }

    /// Parses `{name: value}` and `{name: [value, …]}`, and keeps their order.
    fn headers_of_object(&self, json: &str) -> Result<Vec<Header>, String> {
        let Ok(Json::Object(members)) = Json::parse(json) else { return Err(HEADERS_FORM.to_owned()) };
        let mut headers = Vec::new();
        for (name, values) in members {
            let name = self.name(name)?;
            let values = match values {
                Json::Array(values) => values,
                value => vec![value],
            };
            for value in values {
                headers.push((name.clone(), self.bytes(&value.to_string())?));
            }
        }
        Ok(headers)
    }

    fn name(&self, text: String) -> Result<String, String> {
        String::from_utf8(self.narrow(text)?).map_err(|_| "a header's name is not UTF-8".to_owned())
    }

    /// Returns the bytes that `text` stands for.
    fn narrow(&self, text: String) -> Result<Vec<u8>, String> {
        if !self.is_binary {
            return Ok(text.into_bytes());
        }
        let bytes: Result<Vec<u8>, _> = text.chars().map(u8::try_from).collect();
        bytes.map_err(|_| "a string has both raw bytes and Unicode escapes".to_owned())
    }

    /// Returns a JSON string's text, the bytes of `{"base64": …}`, and any other JSON as it was written, less indentation: parsing it
    /// would round numbers and reorder fields.
    fn bytes(&self, json: &str) -> Result<Option<Bytes>, String> {
        if json == "null" || json.starts_with('"') {
            let text: Option<String> = serde_json::from_str(json).map_err(|error| error.to_string())?;
            return text.map(|text| self.narrow(text).map(Bytes::from)).transpose();
        }
        let fields: HashMap<String, String> = serde_json::from_str(json).unwrap_or_default();
        let bytes = match fields.get("base64").filter(|_| fields.len() == 1) {
            Some(text) => STANDARD.decode(text).map_err(|error| format!("base64: {error}"))?,
            None if self.is_indented && !self.is_binary => compact(json),
            None => self.narrow(json.to_owned())?,
        };
        Ok(Some(bytes.into()))
    }
}
