//! Times in the input: ISO 8601, or Unix time in a unit that its length identifies.

use super::records::quoted;
use crate::words::parse_time;

pub(super) const MILLISECOND_NS: i128 = 1_000_000;

/// Returns a record's timestamp in milliseconds.
pub(super) fn record_timestamp(text: &str) -> Result<i64, String> {
    let ms = i64::try_from(instant_ns(text)?.div_euclid(MILLISECOND_NS)).ok().filter(|ms| *ms >= 0);
    ms.ok_or_else(|| format!("{} is before 1970, which a record's timestamp cannot be", quoted(text)))
}

/// Returns nanoseconds since the epoch.
pub(super) fn instant_ns(text: &str) -> Result<i128, String> {
    let text = text.trim();
    // Leading zeros count, so that a column of fixed width has one unit.
    let unit_ns = u32::try_from(text.len()).ok().and_then(units::unix_unit_ns_of_digits);
    let unix = |count: u64| Some(i128::from(count) * i128::from(unit_ns?));
    text.parse().map_or_else(|_| iso_ns(text), unix).ok_or_else(|| {
        format!(
            "{} is not a time: expected ISO 8601 such as 2026-07-01T12:00:30Z, or Unix time with 10, 13, 16 or 19 digits",
            quoted(text)
        )
    })
}

/// Parses a date with an optional time, fraction and UTC offset (`Z`, `+02`, `+0200` or `+02:00`).
pub(super) fn iso_ns(text: &str) -> Option<i128> {
    let (date, time) = text.split_once(['T', 't', ' ']).unwrap_or((text, "00:00"));
    let is_digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    if date.len() != 10 || !date.split('-').all(is_digits) {
        return None;
    }
    let (time, zone) = time.split_at(time.find(['Z', 'z', '+', '-', ' ']).unwrap_or(time.len()));
    let zone = match zone.trim_start() {
        "" | "Z" | "z" | "UTC" => String::new(),
        zone if !zone.starts_with(['+', '-']) => return None,
        zone if zone.len() == 3 => format!("{zone}:00"),
        zone if zone.len() == 5 => format!("{}:{}", zone.get(..3)?, zone.get(3..)?),
        zone => zone.to_owned(),
    };
    let (clock, fraction) = time.split_once(['.', ',']).unwrap_or((time, ""));
    let has_seconds = clock.split(':').count() == 3;
    if !clock.split(':').all(is_digits) || !is_digits(fraction) || !(has_seconds || fraction.is_empty()) {
        return None;
    }
    let ms = parse_time(&format!("{date}T{clock}{zone}"), 0).ok()?;
    Some(i128::from(ms) * MILLISECOND_NS + format!("{fraction:0<9.9}").parse::<i128>().ok()?)
}
