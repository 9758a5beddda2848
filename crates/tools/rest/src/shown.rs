//! Shows a stored key or value as JSON.

use bytes::Bytes;
use record_codec::{Encoded, json_of_bytes};
use schema_formats::JsonDialect;
use serde_json::value::RawValue;

use crate::json;

/// A value whose decoded form is larger is shown as its bytes.
const DECODED_BYTES_MAX: usize = 16 << 20;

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
            out.extend_from_slice(bytes)
        }
        (None, _) => json::write(&json_of_bytes(bytes), out),
    }
}
