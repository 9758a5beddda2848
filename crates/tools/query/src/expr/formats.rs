//! `strftime` and `strptime`. DuckDB's specifiers are translated to those of `jiff`.

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::fmt::strtime::{self, BrokenDownTime, Meridiem};
use jiff::tz::{Offset, TimeZone};
use values::Instant;

use super::zones::instant_of;
use crate::Value;

/// The specifiers that mean the same in both.
pub(crate) const WRITTEN: &str = "aAbBdGHIjmMpSuUVwWyY%";
pub(crate) const READ: &str = "bBdHImMpSyYz%";

/// Translates a format that has only the `shared` specifiers and those of fractions.
pub(crate) fn translate(format: &str, shared: &str) -> Result<String, String> {
    let mut translated = String::new();
    let mut chars = format.chars().peekable();
    while let Some(next) = chars.next() {
        translated.push(next);
        if next != '%' {
            continue;
        }
        let is_unpadded = chars.next_if_eq(&'-').is_some();
        match (chars.next(), is_unpadded) {
            (Some('g'), false) => translated.push_str("3f"),
            (Some('f'), false) => translated.push_str("6f"),
            (Some('n'), false) => translated.push_str("9f"),
            (Some(letter), false) if shared.contains(letter) => translated.push(letter),
            (Some(letter @ ('d' | 'H' | 'I' | 'm' | 'M' | 'S')), true) => translated.extend(['-', letter]),
            _ => {
                let known: String = shared.chars().flat_map(|letter| [' ', '%', letter]).collect();
                let format = Value::Text(format.into()).shown();
                return Err(format!(
                    "the format {format} has an unsupported specifier: expected %g %f %n{known}"
                ));
            }
        }
    }
    Ok(translated)
}

pub(super) fn write(instant: Instant, format: &str) -> Result<String, String> {
    let format = translate(format, WRITTEN)?;
    let time = Timestamp::from_nanosecond(instant.ns()).map(|time| TimeZone::UTC.to_datetime(time));
    let text = time.and_then(|time| strtime::format(format, time));
    text.map_err(|error| format!("failed to format {instant}: {error}"))
}

/// Returns a time that has a zone if the format has `%z`. What the format lacks is taken from 1900-01-01 00:00.
pub(super) fn read(text: &Value<'_>, format: &str) -> Result<Value<'static>, String> {
    let translated = translate(format, READ)?;
    let mut input = text.varchar().trim().to_owned();
    let mut attempt = BrokenDownTime::parse(&translated, &input);
    if attempt.is_err() && translated.ends_with("%z") {
        // DuckDB's `%z` also reads `Z`, `+02` and `+02:00`.
        if input.ends_with('Z') {
            input.pop();
            input.push_str("+00");
        }
        attempt = BrokenDownTime::parse(translated.replace("%z", "%:::z"), &input);
    }
    let time = attempt.and_then(|parts| {
        let hour = match (parts.hour().unwrap_or(0), parts.meridiem()) {
            (hour, Some(meridiem)) => hour % 12 + if meridiem == Meridiem::PM { 12 } else { 0 },
            (hour, None) => hour,
        };
        let local = DateTime::new(
            parts.year().unwrap_or(1900),
            parts.month().unwrap_or(1),
            parts.day().unwrap_or(1),
            hour,
            parts.minute().unwrap_or(0),
            parts.second().unwrap_or(0),
            parts.subsec_nanosecond().unwrap_or(0),
        )?;
        let instant = instant_of(parts.offset().unwrap_or(Offset::UTC).to_timestamp(local)?);
        Ok(if parts.offset().is_some() { Value::at(instant) } else { Value::Local(instant) })
    });
    time.map_err(|error| {
        format!("{} does not match the format {}: {error}", text.shown(), Value::Text(format.into()).shown())
    })
}
