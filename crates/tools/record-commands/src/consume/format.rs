//! `--format`: formats records with percent placeholders in the style of kcat.

use std::io::IsTerminal as _;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use client::Record;
use record_codec::write_json;

use crate::decoding::Row;
use crate::ui::{escape, is_harmless};
use crate::words::iso;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Format {
    parts: Vec<Part>,
    /// Whether the output goes to a terminal, for which control characters are escaped.
    is_terminal: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Part {
    Text(String),
    Topic,
    Partition,
    Offset,
    Timestamp,
    Time,
    Headers,
    /// The headers in brackets, if there are any.
    WideHeaders,
    /// The value; or the key and value of a decoded internal record, whose value does not say what it belongs to.
    Content,
    Bytes {
        is_key: bool,
        encoding: Encoding,
    },
    Length {
        is_key: bool,
    },
    Json,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Encoding {
    /// Printable text on a terminal; raw bytes in a file or pipe.
    Plain,
    Hex,
    Base64,
}

impl Format {
    fn new(parts: Vec<Part>) -> Self {
        Self { parts, is_terminal: std::io::stdout().is_terminal() }
    }

    /// Returns the format for output that does not go to stdout.
    pub(crate) fn unescaped(self) -> Self {
        Self { is_terminal: false, ..self }
    }

    /// Returns the format that adds no newline to the value.
    pub(crate) fn bare_value() -> Self {
        Self::new(vec![Part::Content])
    }

    pub(crate) fn json() -> Self {
        Self::new(vec![Part::Json, Part::Text("\n".to_owned())])
    }

    /// Returns the default format.
    pub(crate) fn values() -> Self {
        Self::new(vec![Part::Content, Part::Text("\n".to_owned())])
    }

    pub(crate) fn wide() -> Self {
        let text = |text: &str| Part::Text(text.to_owned());
        let bytes = |is_key| Part::Bytes { is_key, encoding: Encoding::Plain };
        let position =
            [Part::Topic, text("-"), Part::Partition, text("@"), Part::Offset, text("  "), Part::Time];
        let content = [text("  "), bytes(true), text("  "), bytes(false), Part::WideHeaders, text("\n")];
        Self::new(position.into_iter().chain(content).collect())
    }

    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let mut parts = Vec::new();
        let mut plain = String::new();
        let mut rest = text.chars();
        while let Some(c) = rest.next() {
            let part = match c {
                '\\' => {
                    plain.push(match rest.next() {
                        Some('n') => '\n',
                        Some('t') => '\t',
                        Some('r') => '\r',
                        Some('0') => '\0',
                        Some(other) => other,
                        None => '\\',
                    });
                    continue;
                }
                '%' => match rest.next() {
                    Some('%') => {
                        plain.push('%');
                        continue;
                    }
                    Some('t') => Part::Topic,
                    Some('p') => Part::Partition,
                    Some('o') => Part::Offset,
                    Some('T') => Part::Timestamp,
                    Some('d') => Part::Time,
                    Some('h') => Part::Headers,
                    Some('K') => Part::Length { is_key: true },
                    Some('S') => Part::Length { is_key: false },
                    Some('k') => Part::Bytes { is_key: true, encoding: encoding(&mut rest)? },
                    Some('v' | 's') => Part::Bytes { is_key: false, encoding: encoding(&mut rest)? },
                    Some('j') => Part::Json,
                    other => {
                        let sign = other.map_or_default(String::from);
                        return Err(format!("%{sign}: expected %t %p %o %k %v %h %d %T %K %S %j or %%"));
                    }
                },
                other => {
                    plain.push(other);
                    continue;
                }
            };
            if !plain.is_empty() {
                parts.push(Part::Text(std::mem::take(&mut plain)));
            }
            parts.push(part);
        }
        if !plain.is_empty() {
            parts.push(Part::Text(plain));
        }
        Ok(Self::new(parts))
    }

    pub(crate) fn write(&self, row: &Row, out: &mut Vec<u8>) {
        let is_terminal = self.is_terminal;
        let record = row.stored.as_deref().unwrap_or(&row.record);
        // Lengths are those of the stored bytes, and a length-prefixed export needs the bytes to match.
        let has_length = self.parts.iter().any(|part| matches!(part, Part::Length { .. }));
        for part in &self.parts {
            match part {
                Part::Text(text) => out.extend_from_slice(text.as_bytes()),
                Part::Topic => out.extend_from_slice(record.topic.as_bytes()),
                Part::Partition => out.extend_from_slice(record.partition.to_string().as_bytes()),
                Part::Offset => out.extend_from_slice(record.offset.to_string().as_bytes()),
                Part::Timestamp => out.extend_from_slice(record.timestamp.to_string().as_bytes()),
                Part::Time => out.extend_from_slice(iso(record.timestamp).as_bytes()),
                Part::Headers => write_headers(record, is_terminal, out),
                Part::WideHeaders if record.headers.is_empty() => {}
                Part::WideHeaders => {
                    out.extend_from_slice(b"  [");
                    write_headers(record, is_terminal, out);
                    out.push(b']');
                }
                Part::Content if row.is_internal => {
                    for (start, json) in [("{\"key\":", &row.record.key), (",\"value\":", &row.record.value)]
                    {
                        out.extend_from_slice(start.as_bytes());
                        write_json_text(json.as_deref().unwrap_or(b"null"), is_terminal, out);
                    }
                    out.push(b'}');
                }
                Part::Content => write_bytes(row.record.value.as_ref(), Encoding::Plain, is_terminal, out),
                Part::Length { is_key } => {
                    let length = bytes_of(record, *is_key).map_or(-1, |bytes| bytes.len() as i64);
                    out.extend_from_slice(length.to_string().as_bytes());
                }
                Part::Bytes { is_key, encoding: Encoding::Plain } if !has_length => {
                    write_bytes(bytes_of(&row.record, *is_key), Encoding::Plain, is_terminal, out);
                }
                Part::Bytes { is_key, encoding } => {
                    write_bytes(bytes_of(record, *is_key), *encoding, is_terminal, out);
                }
                Part::Json => {
                    let start = out.len();
                    write_json(record, &row.record, out);
                    if is_terminal {
                        let json = out.split_off(start);
                        write_json_text(&json, true, out);
                    }
                }
            }
        }
    }
}

fn encoding(rest: &mut std::str::Chars<'_>) -> Result<Encoding, String> {
    let Some(braced) = rest.as_str().strip_prefix('{') else { return Ok(Encoding::Plain) };
    let (name, behind) = braced.split_once('}').ok_or("unclosed {")?;
    let encoding = match name {
        "hex" => Encoding::Hex,
        "base64" => Encoding::Base64,
        other => return Err(format!("{{{other}}}: expected {{hex}} or {{base64}}")),
    };
    *rest = behind.chars();
    Ok(encoding)
}

fn bytes_of(record: &Record, is_key: bool) -> Option<&Bytes> {
    if is_key { record.key.as_ref() } else { record.value.as_ref() }
}

fn write_bytes(bytes: Option<&Bytes>, encoding: Encoding, is_terminal: bool, out: &mut Vec<u8>) {
    let bytes = bytes.map_or_default(|bytes| &**bytes);
    match encoding {
        Encoding::Plain if is_terminal => {
            let text = String::from_utf8_lossy(bytes);
            let lines = text.split('\n').map(escape);
            out.extend_from_slice(lines.collect::<Vec<_>>().join("\n").as_bytes());
        }
        Encoding::Plain => out.extend_from_slice(bytes),
        Encoding::Hex => out.extend_from_slice(hex::encode(bytes).as_bytes()),
        Encoding::Base64 => out.extend_from_slice(STANDARD.encode(bytes).as_bytes()),
    }
}

/// Writes JSON text. JSON allows some control characters in strings, so they are escaped for a terminal.
fn write_json_text(json: &[u8], is_terminal: bool, out: &mut Vec<u8>) {
    if !is_terminal {
        return out.extend_from_slice(json);
    }
    for c in String::from_utf8_lossy(json).chars() {
        if c == '\t' || is_harmless(c) {
            out.extend_from_slice(c.encode_utf8(&mut [0; 4]).as_bytes());
        } else {
            out.extend_from_slice(format!("\\u{:04x}", u32::from(c)).as_bytes());
        }
    }
}

fn write_headers(record: &Record, is_terminal: bool, out: &mut Vec<u8>) {
    let start = out.len();
    for (at, (name, value)) in record.headers.iter().enumerate() {
        if at > 0 {
            out.push(b',');
        }
        out.extend_from_slice(name);
        out.push(b'=');
        out.extend_from_slice(value.as_deref().unwrap_or_default());
    }
    if is_terminal {
        let headers = out.split_off(start);
        out.extend_from_slice(escape(&String::from_utf8_lossy(&headers)).as_bytes());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    pub(crate) fn record() -> Record {
        Record {
            topic: "orders".into(),
            partition: 2,
            offset: 7,
            timestamp: 0,
            timestamp_type: model::TimestampType::CreateTime,
            leader_epoch: 0,
            key: Some(Bytes::from_static(b"k")),
            value: Some(Bytes::from_static(&[0xff, 0])),
            headers: vec![
                (Bytes::from_static(b"a"), Some(Bytes::from_static(b"1"))),
                (Bytes::from_static(b"b"), None),
            ],
        }
    }

    #[test]
    fn exact_formats_keep_the_bytes_of_a_record_that_was_decoded_unasked() {
        let decoded = Record { value: Some(Bytes::from_static(b"{\n\"a\":1.50}")), ..record() };
        let row = Row { stored: Some(Box::new(record())), ..Row::from(decoded) };
        let mut out = Vec::new();
        Format::parse("%v %v{hex} %j").unwrap().write(&row, &mut out);
        let text = String::from_utf8(out).unwrap();
        assert!(text.starts_with("{\n\"a\":1.50} ff00 {"), "{text}");
        assert!(text.ends_with(r#""value":{"base64":"/wA="},"decoded":{"value":{"a":1.50}}}"#), "{text}");
        let mut out = Vec::new();
        Format::parse("%S %v").unwrap().write(&row, &mut out);
        assert_eq!(out, b"2 \xff\x00");
    }

    #[test]
    fn wide_output_ends_with_the_headers_if_there_are_any() {
        let written = |record| {
            let mut out = Vec::new();
            Format::wide().write(&Row::from(record), &mut out);
            String::from_utf8(out).unwrap()
        };
        let record = Record { value: Some("v".into()), ..record() };
        assert_eq!(written(record.clone()), "orders-2@7  1970-01-01T00:00:00.000Z  k  v  [a=1,b=]\n");
        assert!(written(Record { headers: Vec::new(), ..record }).ends_with("  k  v\n"));
    }

    #[test]
    fn json_on_a_terminal_has_no_control_characters() {
        let mut out = Vec::new();
        write_json_text("\"ü\u{9b}2J\u{202e}\"".as_bytes(), true, &mut out);
        assert_eq!(String::from_utf8(out).unwrap(), "\"ü\\u009b2J\\u202e\"");
    }

    #[test]
    fn format_specifiers_expand_to_record_fields() {
        let written = |format: &str| {
            let mut out = Vec::new();
            Format::parse(format).unwrap().write(&Row::from(record()), &mut out);
            String::from_utf8_lossy(&out).into_owned()
        };
        assert_eq!(written("%t-%p@%o %k\\t%v{hex} %S %K %T 100%%\\n"), "orders-2@7 k\tff00 2 1 0 100%\n");
        assert_eq!(written("%h %d %v{base64}"), "a=1,b= 1970-01-01T00:00:00.000Z /wA=");
        assert!(written("%j").contains(r#""value":{"base64":"/wA="}"#), "{}", written("%j"));
        for wrong in ["%x", "%", "%v{rot13}", "%v{hex"] {
            assert!(Format::parse(wrong).is_err(), "{wrong}");
        }
    }
}
