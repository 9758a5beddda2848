//! The JSON form of a whole record, which `ottla consume` and the console write and `ottla produce` reads.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use client::Record;
use serde_json::{Value, json};

use crate::part::Part;

/// Converts bytes to a string if they are UTF-8, and to `{"base64": "…"}` otherwise.
#[must_use]
pub fn json_of_bytes(bytes: Option<&Bytes>) -> Value {
    let Some(bytes) = bytes else { return Value::Null };
    str::from_utf8(bytes).map_or_else(|_| json!({ "base64": STANDARD.encode(bytes) }), Value::from)
}

/// Writes the stored record, so that `ottla produce --json` copies it exactly, and adds the member `decoded` if its key or
/// value was decoded. If neither was, `decoded` must be the same reference as `stored`.
pub fn write_json(stored: &Record, decoded: &Record, out: &mut Vec<u8>) {
    let headers = stored.headers.iter();
    let headers =
        headers.map(|(name, value)| json!([String::from_utf8_lossy(name), json_of_bytes(value.as_ref())]));
    let json = json!({
        "topic": &*stored.topic,
        "partition": stored.partition,
        "offset": stored.offset,
        "timestamp": stored.timestamp,
        "key": json_of_bytes(stored.key.as_ref()),
        "value": json_of_bytes(stored.value.as_ref()),
        "headers": headers.collect::<Value>(),
    });
    out.extend_from_slice(json.to_string().as_bytes());
    if std::ptr::eq(stored, decoded) {
        return;
    }
    out.pop();
    out.extend_from_slice(b",\"decoded\":{");
    // With the id in a header, a JSON payload is its own decoded form, and only the header is gone.
    let has_header =
        |record: &Record, name: &str| record.headers.iter().any(|(known, _)| **known == *name.as_bytes());
    let parts = Part::ALL.into_iter().filter(|part| {
        part.of(stored) != part.of(decoded)
            || has_header(stored, part.header()) != has_header(decoded, part.header())
    });
    for (at, part) in parts.enumerate() {
        out.extend_from_slice(format!("{}\"{}\":", if at > 0 { "," } else { "" }, part.name()).as_bytes());
        // The text is copied, because parsing would round numbers. In JSON, line endings are only white space.
        out.extend(part.of(decoded).into_iter().flatten().filter(|byte| !matches!(byte, b'\n' | b'\r')));
    }
    out.extend_from_slice(b"}}");
}
