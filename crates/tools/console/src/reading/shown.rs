//! Formats records as JSON.

use serde_json::{Value, json};

use super::VisitedRecord;
use super::decoding::{Decoded, DecodedParts};
use crate::text::shown;

/// Limits on the keys, values and headers shown in a list.
const KEY_BYTES_MAX: usize = 1 << 10;
const VALUE_BYTES_MAX: usize = 4 << 10;
const HEADERS_MAX: usize = 32;
/// Size limit when a single record is shown.
const WHOLE_BYTES_MAX: usize = 4 << 20;

/// Formats a record for a list.
pub(crate) fn row(partition: i32, seen: &VisitedRecord<'_>, parts: &DecodedParts) -> Value {
    of(partition, seen, parts, (KEY_BYTES_MAX, VALUE_BYTES_MAX))
}

/// Formats a record for its own page.
pub(crate) fn full(partition: i32, seen: &VisitedRecord<'_>, parts: &DecodedParts) -> Value {
    of(partition, seen, parts, (WHOLE_BYTES_MAX, WHOLE_BYTES_MAX))
}

fn of(
    partition: i32,
    seen: &VisitedRecord<'_>,
    [key, value]: &DecodedParts,
    (key_bytes_max, value_bytes_max): (usize, usize),
) -> Value {
    let record = &seen.record;
    let headers = record.headers.take(HEADERS_MAX).map(|(name, value)| {
        json!({ "name": shown(Some(name), key_bytes_max), "value": shown(value, key_bytes_max) })
    });
    json!({
        "partition": partition,
        "offset": seen.offset,
        "timestamp": seen.timestamp,
        "key": part(record.key, key.as_ref(), key_bytes_max),
        "value": part(record.value, value.as_ref(), value_bytes_max),
        "headers": headers.collect::<Value>(),
    })
}

/// Formats the stored bytes of a key or value. If they have a schema id, `schema` has the decoded text or an error.
fn part(bytes: Option<&[u8]>, decoded: Option<&Decoded>, bytes_max: usize) -> Value {
    let mut part = shown(bytes, bytes_max);
    if let Some(Decoded { id, format, json }) = decoded {
        part["schema"] = json!({
            "id": id.to_string(),
            "format": format.map(|format| format.name()),
            "decoded": shown(json.as_deref().ok(), bytes_max),
            "error": json.as_ref().err(),
        });
    }
    part
}
