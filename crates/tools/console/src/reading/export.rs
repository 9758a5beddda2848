//! Formats whole records for a file.

use query::csv;
use query::time::iso;
use record_codec::{Part, json_of_bytes};
use serde_json::{Value, json};

use super::decoding::Message;

/// Escaping can make a record's text several times larger than this.
const RECORD_BYTES_MAX: usize = 8 << 20;

pub(crate) const CSV_HEADER: &str = "partition,offset,time,key,value,headers\n";

/// Fails with the reason if the record cannot be exported exactly.
pub(crate) fn check_exportable(message: &Message) -> Result<(), String> {
    if message.size_bytes() > RECORD_BYTES_MAX {
        return Err(format!("the record is larger than {} MiB; use ottla consume", RECORD_BYTES_MAX >> 20));
    }
    if message.stored.headers.iter().any(|(name, _)| str::from_utf8(name).is_err()) {
        return Err("a header's name is not UTF-8; use ottla topic copy".to_owned());
    }
    Ok(())
}

/// Appends the line that `ottla consume -o json` prints, and `ottla produce --json` reads.
pub(crate) fn write_json(message: &Message, out: &mut String) {
    let mut line = Vec::new();
    record_codec::write_json(&message.stored, &message.readable(), &mut line);
    out.extend([&*String::from_utf8_lossy(&line), "\n"]);
}

/// Appends a line for people: keys and values are decoded, and those that are not text are `{"base64":"…"}`.
pub(crate) fn write_csv(message: &Message, out: &mut String) {
    let record = &message.stored;
    let [key, value] = Part::ALL.map(|part| match json_of_bytes(message.json(part).or(part.of(record))) {
        Value::Null => String::new(),
        Value::String(text) => text,
        binary => binary.to_string(),
    });
    let headers = record.headers.iter();
    let headers =
        headers.map(|(name, value)| json!([String::from_utf8_lossy(name), json_of_bytes(value.as_ref())]));
    let headers =
        if record.headers.is_empty() { String::new() } else { headers.collect::<Value>().to_string() };
    let time = if record.timestamp < 0 { String::new() } else { iso(record.timestamp) };
    csv::write_line(
        [record.partition.to_string(), record.offset.to_string(), time, key, value, headers],
        out,
    );
}
