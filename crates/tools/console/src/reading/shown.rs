//! Formats records as JSON.

use serde_json::{Value, json};

use super::VisitedRecord;
use crate::text::shown;

/// Limits on the keys, values and headers shown in a list.
const KEY_BYTES_MAX: usize = 1 << 10;
const VALUE_BYTES_MAX: usize = 4 << 10;
const HEADERS_MAX: usize = 32;
/// Size limit when a single record is shown.
const WHOLE_BYTES_MAX: usize = 4 << 20;

/// Formats a record for a list.
pub(crate) fn row(partition: i32, seen: &VisitedRecord<'_>) -> Value {
    of(partition, seen, (KEY_BYTES_MAX, VALUE_BYTES_MAX))
}

/// Formats a record for its own page.
pub(crate) fn full(partition: i32, seen: &VisitedRecord<'_>) -> Value {
    of(partition, seen, (WHOLE_BYTES_MAX, WHOLE_BYTES_MAX))
}

fn of(partition: i32, seen: &VisitedRecord<'_>, (key_bytes_max, value_bytes_max): (usize, usize)) -> Value {
    let record = &seen.record;
    let headers = record.headers.take(HEADERS_MAX).map(|(name, value)| {
        json!({ "name": shown(Some(name), key_bytes_max), "value": shown(value, key_bytes_max) })
    });
    json!({
        "partition": partition,
        "offset": seen.offset,
        "timestamp": seen.timestamp,
        "key": shown(record.key, key_bytes_max),
        "value": shown(record.value, value_bytes_max),
        "headers": headers.collect::<Value>(),
    })
}
