//! Times in the input.

use values::Instant;

use super::records::quoted;

/// Returns a record's timestamp in milliseconds.
pub(super) fn record_timestamp(text: &str) -> Result<i64, String> {
    match instant(text)?.ms() {
        ..0 => Err(format!("{} is before 1970, which a record's timestamp cannot be", quoted(text))),
        ms => Ok(ms),
    }
}

pub(super) fn instant(text: &str) -> Result<Instant, String> {
    Instant::parse(text).map_err(|error| format!("{} {error}", quoted(text)))
}
