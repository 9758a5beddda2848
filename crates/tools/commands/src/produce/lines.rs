//! Parses input lines into records.

use std::collections::HashMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read as _};
use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use client::NewRecord;
use serde_json::value::RawValue;
use tokio::sync::mpsc::Sender;

use crate::ui::Failure;

/// Maximum line length. No broker accepts a record this large.
const LINE_BYTES_MAX: u64 = 128 << 20;
/// A UTF-16 file is converted in memory.
const UTF_16_BYTES_MAX: u64 = 256 << 20;

pub(super) struct Lines {
    source: Box<dyn BufRead + Send>,
    input: Input,
}

/// Options for parsing a line.
pub(super) struct Input {
    pub(super) is_json: bool,
    /// Whether the `partition` field of a JSON line is ignored.
    pub(super) repartitions: bool,
    pub(super) key_delimiter: Option<String>,
    /// Fields shared by all records.
    pub(super) template: NewRecord,
}

impl Lines {
    pub(super) fn open(file: Option<&Path>, input: Input) -> Result<Self, Failure> {
        let source: Box<dyn BufRead + Send> = match file {
            None => Box::new(BufReader::new(io::stdin())),
            Some(path) => {
                open_text(path).map_err(|error| Failure::usage(format!("{}: {error}", path.display())))?
            }
        };
        Ok(Self { source, input })
    }

    /// Sends records to `out` until the input ends, an error occurs or the receiver is dropped.
    pub(super) fn read(mut self, out: &Sender<Result<NewRecord, Failure>>) {
        let mut line = Vec::new();
        for number in 1.. {
            line.clear();
            let read = (&mut self.source).take(LINE_BYTES_MAX).read_until(b'\n', &mut line);
            let record = match read {
                Ok(0) => return,
                Ok(_) => {
                    let text = line.strip_suffix(b"\n").unwrap_or(&line);
                    let text = text.strip_suffix(b"\r").unwrap_or(text);
                    self.input
                        .record(text)
                        .map_err(|reason| Failure::usage(format!("line {number}: {reason}")))
                }
                Err(error) => Err(Failure::new("STDIN", format!("failed to read line {number}: {error}"))),
            };
            let is_over = record.is_err();
            if out.blocking_send(record).is_err() || is_over {
                return;
            }
        }
    }
}

/// Opens a file of records. A byte order mark is skipped, and UTF-16 is converted to UTF-8. Any other content is record data and stays as it is.
fn open_text(path: &Path) -> io::Result<Box<dyn BufRead + Send>> {
    let mut file = BufReader::new(File::open(path)?);
    match file.fill_buf()? {
        [0xef, 0xbb, 0xbf, ..] => file.consume(3),
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] => {
            let mut bytes = Vec::new();
            if file.take(UTF_16_BYTES_MAX + 1).read_to_end(&mut bytes)? as u64 > UTF_16_BYTES_MAX {
                let limit = UTF_16_BYTES_MAX >> 20;
                return Err(io::Error::other(format!(
                    "a UTF-16 file is limited to {limit} MiB: convert it to UTF-8"
                )));
            }
            return Ok(Box::new(io::Cursor::new(::config::decode_text(&bytes)?)));
        }
        _ => {}
    }
    Ok(Box::new(file))
}

impl Input {
    fn record(&self, line: &[u8]) -> Result<NewRecord, String> {
        if self.is_json {
            return self.of_json(line);
        }
        let mut record = self.template.clone();
        let mut value = line;
        if let Some(delimiter) = &self.key_delimiter {
            let at = line.windows(delimiter.len().max(1)).position(|part| part == delimiter.as_bytes());
            let at = at.ok_or_else(|| format!("missing {delimiter:?} after the key"))?;
            record.key = Some(Bytes::copy_from_slice(&line[..at]));
            value = &line[at + delimiter.len()..];
        }
        record.value = Some(Bytes::copy_from_slice(value));
        Ok(record)
    }

    /// Parses `{"key": …, "value": …, "headers": [[name, value], …], "partition": …, "timestamp": …}`. Options on the command line take
    /// precedence over `partition` and `timestamp`.
    fn of_json(&self, line: &[u8]) -> Result<NewRecord, String> {
        let line = line.strip_prefix("\u{feff}".as_bytes()).unwrap_or(line);
        let fields: HashMap<String, &RawValue> =
            serde_json::from_slice(line).map_err(|error| format!("expected a JSON object: {error}"))?;
        let field = |name: &str| fields.get(name).map_or("null", |raw| raw.get());
        let mut record = self.template.clone();
        record.value =
            bytes_of(fields.get("value").ok_or("the value is missing; use null for a tombstone")?.get())?;
        record.key = bytes_of(field("key"))?.or(record.key);
        record.timestamp = record.timestamp.or(field("timestamp").parse().ok().filter(|ms| *ms >= 0));
        if record.partition.is_none() && !self.repartitions {
            let partition: Option<i32> = serde_json::from_str(field("partition"))
                .map_err(|_| format!("partition is {}, expected a number", field("partition")))?;
            record.partition = partition.filter(|index| *index >= 0);
        }
        let headers: Option<Vec<Vec<&RawValue>>> = serde_json::from_str(field("headers"))
            .map_err(|_| "headers must be an array of [name, value]")?;
        for header in headers.unwrap_or_default() {
            let name = header.first().and_then(|name| serde_json::from_str(name.get()).ok());
            let value = bytes_of(header.get(1).map_or("null", |value| value.get()))?;
            record.headers.push((name.ok_or("a header must be [name, value]")?, value));
        }
        Ok(record)
    }
}

/// Returns a JSON string's text, the bytes of `{"base64": …}`, and any other JSON exactly as it was written: parsing it would round numbers
/// and reorder fields.
fn bytes_of(json: &str) -> Result<Option<Bytes>, String> {
    if json == "null" || json.starts_with('"') {
        let text: Option<String> = serde_json::from_str(json).map_err(|error| error.to_string())?;
        return Ok(text.map(Bytes::from));
    }
    let fields: HashMap<String, String> = serde_json::from_str(json).unwrap_or_default();
    match fields.get("base64").filter(|_| fields.len() == 1) {
        Some(text) => {
            STANDARD.decode(text).map(|bytes| Some(bytes.into())).map_err(|error| format!("base64: {error}"))
        }
        None => Ok(Some(Bytes::copy_from_slice(json.as_bytes()))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn input(is_json: bool, key_delimiter: Option<&str>) -> Input {
        let template = NewRecord { key: Some("all".into()), ..NewRecord::default() };
        Input { is_json, repartitions: false, key_delimiter: key_delimiter.map(str::to_owned), template }
    }

    #[test]
    fn a_line_is_a_value_or_key_and_value() {
        let record = input(false, None).record(b"a:b").unwrap();
        assert_eq!((record.key.as_deref(), record.value.as_deref()), (Some(&b"all"[..]), Some(&b"a:b"[..])));
        let record = input(false, Some(":")).record(b"a:b:c").unwrap();
        assert_eq!((record.key.as_deref(), record.value.as_deref()), (Some(&b"a"[..]), Some(&b"b:c"[..])));
        assert!(input(false, Some(":")).record(b"a").unwrap_err().contains("after the key"));
    }

    #[test]
    fn json_object_sets_all_record_fields() {
        let input = input(true, None);
        let line =
            br#"{"key":null,"value":{"base64":"/wA="},"headers":[["a","1"],["b",null]],"timestamp":5}"#;
        let record = input.record(line).unwrap();
        assert_eq!(
            (record.key.as_deref(), record.value.as_deref()),
            (Some(&b"all"[..]), Some(&[0xff, 0][..]))
        );
        assert_eq!(record.headers, [("a".to_owned(), Some("1".into())), ("b".to_owned(), None)]);
        assert_eq!(record.timestamp, Some(5));
        assert_eq!(input.record(br#"{"value":{"a":1}}"#).unwrap().value.as_deref(), Some(&br#"{"a":1}"#[..]));
        for wrong in [
            r#"{"value":1,"partition":"x"}"#,
            "",
            "5",
            r#"{"headers":5}"#,
            r#"{"headers":[5]}"#,
            r#"{"value":{"base64":"?"}}"#,
        ] {
            assert!(input.record(wrong.as_bytes()).is_err(), "{wrong}");
        }
    }
}
