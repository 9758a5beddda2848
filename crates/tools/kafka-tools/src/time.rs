//! Parses timestamps and durations on the command line.

use model::{Millis, calendar};

use crate::throwable::Throwable;

/// Parses `2026-12-20T04:05:06.789` into milliseconds since the epoch. It may end in `Z` or an offset such as
/// `+01:00`, and is UTC otherwise.
pub(crate) fn point(text: &str) -> Result<i64, Throwable> {
    let parse_error = |message: String| Throwable::new("java.text.ParseException", message).in_runtime();
    let Some((date, time)) = text.split_once('T').filter(|(_, time)| !time.is_empty()) else {
        let message = "Error parsing timestamp. It does not contain a 'T' according to ISO8601 format";
        return Err(parse_error(message.to_owned()));
    };
    let zone_at = time.find(['Z', '+', '-']).unwrap_or(time.len());
    let (clock, zone) = time.split_at(zone_at);
    let found = day(date).zip(milliseconds(clock)).zip(offset(zone));
    let shown = if zone.is_empty() { format!("{text}Z") } else { text.to_owned() };
    let ((day, clock), offset) =
        found.ok_or_else(|| parse_error(format!("Unparseable date: \"{shown}\"")))?;
    Ok(day.0 + clock - offset)
}

fn number(text: &str, max: i64) -> Option<i64> {
    let is_number = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    text.parse().ok().filter(|number| is_number && *number <= max)
}

/// Parses a date into the time at which it starts.
fn day(date: &str) -> Option<Millis> {
    let parts: Vec<&str> = date.split('-').collect();
    let [year, month, day] = parts[..] else { return None };
    calendar::start_of_day(number(year, 9999)?, number(month, 12)?, number(day, 31)?)
}

fn milliseconds(clock: &str) -> Option<i64> {
    let parts: Vec<&str> = clock.split([':', '.']).collect();
    let [hours, minutes, seconds, millis] = parts[..] else { return None };
    let minutes = number(hours, 23)? * 60 + number(minutes, 59)?;
    Some((minutes * 60 + number(seconds, 59)?) * 1000 + number(millis, 999)?)
}

/// Parses a time zone into its offset from UTC, in milliseconds.
fn offset(zone: &str) -> Option<i64> {
    let digits = zone.get(1..).unwrap_or_default().replace(':', "");
    let sign = match zone.chars().next() {
        None => return Some(0),
        Some('Z') if digits.is_empty() => return Some(0),
        Some('+') => 1,
        Some('-') => -1,
        _ => return None,
    };
    let (hours, minutes) = digits.split_at_checked(2)?;
    let minutes = if minutes.is_empty() { 0 } else { number(minutes, 59)? };
    Some(sign * (number(hours, 23)? * 60 + minutes) * 60_000)
}

/// Parses `P1DT2H3M4.5S` into milliseconds. Each part may have a sign.
pub(crate) fn duration(text: &str) -> Result<i64, Throwable> {
    config::parse_signed_duration_ms(text).ok_or_else(|| {
        Throwable::new("java.time.format.DateTimeParseException", "Text cannot be parsed to a Duration")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn datetime_without_zone_is_utc() {
        for (text, ms) in [
            ("1970-01-01T00:00:00.000", 0),
            ("2001-09-09T01:46:40.001", 1_000_000_000_001),
            ("2001-09-09T02:46:40.001+01:00", 1_000_000_000_001),
            ("2001-09-08T20:46:40.001-05", 1_000_000_000_001),
            ("2024-02-29T23:59:59.999Z", 1_709_251_199_999),
        ] {
            assert_eq!(point(text).unwrap(), ms, "{text}");
        }
        for text in ["yesterday", "2023-02-29T00:00:00.000", "2023-01-01T25:00:00.000", "2023-01-01T00:00:00"]
        {
            assert!(point(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_duration_has_days_hours_minutes_and_seconds() {
        for (text, ms) in
            [("PT1H", 3_600_000), ("P1DT2M", 86_520_000), ("-PT1.5S", -1500), ("PT-1M", -60_000)]
        {
            assert_eq!(duration(text).unwrap(), ms, "{text}");
        }
        for text in ["", "P", "PT", "1H", "PT1X", "P1Y", "PT1.5H"] {
            assert!(duration(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_duration_is_exact_and_never_overflows() {
        assert_eq!(duration("PT1.001S").unwrap(), 1001);
        assert_eq!(duration("PT1,5S").unwrap(), 1500);
        for text in ["P99999999999999DT1H", "PT1E3S", "P1.0D", "PT.5S"] {
            assert!(duration(text).is_err(), "{text}");
        }
    }
}
