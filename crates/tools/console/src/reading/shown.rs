//! Formats records as JSON. Whatever is left out is marked: see `is_truncated`, `header_count` and [`shown`].

use bytes::Bytes;
use client::Record;
use model::murmur2;
use record_codec::{Encoded, Part};
use serde_json::{Value, json};

use super::decoding::{Decoded, Message, PREVIEW_BYTES};
use super::envelope::connect_payload;
use crate::text::shown;

/// Limits in bytes, except for `headers`.
struct Limits {
    key: usize,
    value: usize,
    headers: usize,
    /// Applies to each header's name, and to its value.
    header: usize,
    /// No further header is shown once this is reached.
    all_headers: usize,
}

const IN_LIST: Limits =
    Limits { key: 1 << 10, value: PREVIEW_BYTES, headers: 32, header: 1 << 10, all_headers: 64 << 10 };
const WHOLE: Limits =
    Limits { key: 4 << 20, value: 4 << 20, headers: 5_000, header: 4 << 20, all_headers: 4 << 20 };
/// Approximate memory of a JSON object with a few members.
const OBJECT_BYTES: usize = 700;

/// Formats a record for a list. A key or value in Kafka Connect's envelope also has its `payload`.
pub(crate) fn row(message: &Message) -> Value {
    let mut row = of(message, &IN_LIST);
    for (name, part, bytes_max) in [("key", Part::Key, IN_LIST.key), ("value", Part::Value, IN_LIST.value)] {
        if let Some(payload) = payload(message, part) {
            row[name]["payload"] = shown(Some(payload), bytes_max);
        }
    }
    row
}

fn payload(message: &Message, part: Part) -> Option<&[u8]> {
    connect_payload(part.of(&message.stored)?)
}

/// Estimates the memory that [`row`] takes.
pub(crate) fn row_bytes(message: &Message) -> usize {
    let record = &message.stored;
    let parts = Part::ALL
        .into_iter()
        .flat_map(|part| [part.of(record), message.json_start(part, IN_LIST.value)])
        .flatten()
        .map(|bytes| &**bytes)
        .chain(Part::ALL.into_iter().filter_map(|part| payload(message, part)));
    let headers = record.headers.iter().take(IN_LIST.headers).map(|(name, value)| {
        3 * OBJECT_BYTES + name.len().min(IN_LIST.header) + length(value.as_ref()).min(IN_LIST.header)
    });
    OBJECT_BYTES
        + parts.map(|bytes| OBJECT_BYTES + bytes.len().min(IN_LIST.value)).chain(headers).sum::<usize>()
}

/// Formats a record for its own page.
pub(crate) fn full(message: &Message) -> Value {
    of(message, &WHOLE)
}

fn of(message: &Message, limits: &Limits) -> Value {
    let record = &message.stored;
    let (mut headers, mut bytes, mut is_truncated) = (Vec::new(), 0, false);
    for (name, value) in record.headers.iter().take(limits.headers) {
        if bytes >= limits.all_headers {
            break;
        }
        bytes += name.len().min(limits.header) + length(value.as_ref()).min(limits.header);
        is_truncated |= name.len().max(length(value.as_ref())) > limits.header;
        let (name, value) = (shown(Some(name), limits.header), shown(value.as_deref(), limits.header));
        headers.push(json!({ "name": name, "value": value }));
    }
    let exceeds =
        |part: Part, limit| length(part.of(record)).max(length(message.json_start(part, limit))) > limit;
    is_truncated |= headers.len() < record.headers.len()
        || exceeds(Part::Key, limits.key)
        || exceeds(Part::Value, limits.value);
    let mut row = json!({
        "partition": record.partition,
        "offset": record.offset,
        "timestamp": record.timestamp,
        "header_count": record.headers.len(),
        "key_bytes": record.key.as_ref().map(Bytes::len),
        "value_bytes": record.value.as_ref().map(Bytes::len),
        "bytes": record.size_bytes(),
        "codec": message.codec.name(),
        "digest": digest(record),
        "is_truncated": is_truncated,
    });
    row["key"] = part(message, Part::Key, limits.key);
    row["value"] = part(message, Part::Value, limits.value);
    row["headers"] = headers.into();
    row
}

/// Identifies a record's content. An offset gets another record if its topic is created again, or its log is truncated.
pub(crate) fn digest(record: &Record) -> String {
    let headers = record.headers.iter().flat_map(|(name, value)| [Some(name), value.as_ref()]);
    let parts = [record.key.as_ref(), record.value.as_ref()].into_iter().chain(headers);
    let hash = parts.fold(0i32, |hash, part| hash.wrapping_mul(31) ^ part.map_or(-1, |bytes| murmur2(bytes)));
    format!("{}:{hash:08x}", record.timestamp)
}

fn length(bytes: Option<&Bytes>) -> usize {
    bytes.map_or(0, Bytes::len)
}

/// Formats the stored bytes of a key or value. If they have a schema id, `schema` has the decoded text or an error.
/// In an internal topic, `decoded` has the text.
fn part(message: &Message, part: Part, bytes_max: usize) -> Value {
    let mut stored = shown(part.of(&message.stored).map(|bytes| &**bytes), bytes_max);
    match &message.decoded[part as usize] {
        Some(decoded @ Decoded::Schema { id, encoded, .. }) => {
            let json = decoded.json(bytes_max);
            stored["schema"] = json!({
                "id": id.to_string(),
                "format": encoded.as_ref().map(Encoded::format).map(|format| format.name()),
                "decoded": shown(json.ok().map(|(text, _)| &**text), bytes_max),
                "error": json.err(),
            });
            if matches!(json, Ok((_, true))) {
                // `bytes` counts only what was decoded.
                stored["schema"]["decoded"]["is_longer"] = true.into();
            }
        }
        Some(Decoded::Internal(json)) => stored["decoded"] = shown(Some(json), bytes_max),
        None => {}
    }
    stored
}
