//! Keeps fetched records within bounds, and shows their keys and values as JSON.

use bytes::Bytes;
use client::Record;
use record_codec::{Encoded, json_of_bytes};
use schema_formats::JsonDialect;
use serde_json::value::RawValue;

use crate::json;

/// Limit on a decompressed batch. The limit on concurrent computations bounds how many there are.
pub(crate) const BATCH_BYTES_MAX: usize = 16 << 20;
/// How many times as large as its records the JSON of a response is expected to be, at most.
pub(crate) const EXPANSION_MAX: usize = 4;
/// The estimated size of a header beside its bytes, in memory and in JSON.
const HEADER_BYTES: usize = 64;
/// A value whose decoded form is larger is shown as its bytes.
const DECODED_BYTES_MAX: usize = 16 << 20;

pub(crate) fn estimated_bytes(record: &Record) -> usize {
    record.size_bytes() + HEADER_BYTES * record.headers.len()
}

/// Copies a record's bytes, so that it does not keep its whole batch in memory.
pub(crate) fn detach(mut record: Record) -> Record {
    let headers = record.headers.iter_mut().flat_map(|(name, value)| [Some(name), value.as_mut()]);
    for bytes in headers.chain([record.key.as_mut(), record.value.as_mut()]).flatten() {
        *bytes = Bytes::copy_from_slice(bytes);
    }
    record
}

/// Appends the value decoded with its schema, or else itself if it is JSON, or else a string or `{"base64": …}`.
pub(crate) fn write_value(
    bytes: Option<&Bytes>,
    encoded: Option<&Encoded>,
    dialect: JsonDialect,
    out: &mut Vec<u8>,
) {
    let decoded = encoded.and_then(|encoded| encoded.decode_as(dialect, DECODED_BYTES_MAX).ok());
    match (decoded.filter(|json| !json.is_truncated), bytes) {
        (Some(json), _) => out.extend_from_slice(&json.text),
        // The text is copied, because parsing would round numbers.
        (None, Some(bytes)) if serde_json::from_slice::<&RawValue>(bytes).is_ok() => {
            out.extend_from_slice(bytes);
        }
        (None, _) => json::write(&json_of_bytes(bytes), out),
    }
}
