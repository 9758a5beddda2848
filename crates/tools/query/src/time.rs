//! Times such as `5m ago` or `2026-07-01T12:00`, and durations such as `90s`. Times without a UTC offset are
//! UTC.

use std::time::Duration;

use model::{Millis, calendar, clamp};

pub(crate) const MILLISECOND_NS: i128 = 1_000_000;
/// A smaller number that stands for a time could count days, seconds or milliseconds.
pub(crate) const SECONDS_START: u64 = 1_000_000_000;
/// From here on, a number that stands for a time is not milliseconds: those would be 30,000 years away.
pub(crate) const MILLISECONDS_END: u64 = 1_000_000_000_000_000;
/// The length of `2026-07-01T12:00:30.123456789+02:00`, with room for more digits.
const DATE_TIME_BYTES_MAX: usize = 48;

/// Returns the nanoseconds in the unit of a Unix time. A number that is not [recognized](units::unix_unit_ns) has the next coarser unit,
/// but at most milliseconds.
pub(crate) fn unix_unit_ns(count: u64) -> i64 {
    units::unix_unit_ns(count).unwrap_or(match count {
        ..MILLISECONDS_END => 1_000_000,
        MILLISECONDS_END..1_000_000_000_000_000_000 => 1_000,
        _ => 1,
    })
}

/// Parses `500ms`, `90s`, `5m`, `2h`, `7d`, `1w`, or a combination such as `1h30m`. A bare number is seconds.
pub fn parse_span(text: &str) -> Result<Duration, String> {
    let wrong = || format!("{text:?} is not a duration: expected 500ms, 90s, 5m, 2h, 7d or 1w");
    let mut rest = text.trim();
    if let Ok(seconds) = rest.parse::<u64>() {
        return Ok(Duration::from_secs(seconds));
    }
    let mut sum_ms = 0u64;
    while !rest.is_empty() {
        let digits = rest.find(|c: char| !c.is_ascii_digit()).filter(|at| *at > 0).ok_or_else(wrong)?;
        let (number, unit_on) = rest.split_at(digits);
        let end = unit_on.find(|c: char| !c.is_ascii_alphabetic()).unwrap_or(unit_on.len());
        let (unit, behind) = unit_on.split_at(end);
        let unit_ms = units::time_ms(unit).ok_or_else(wrong)?;
        let part = number.parse::<u64>().ok().and_then(|number| number.checked_mul(unit_ms));
        sum_ms = part.and_then(|part| sum_ms.checked_add(part)).ok_or_else(wrong)?;
        rest = behind.trim_start();
    }
    if text.trim().is_empty() { Err(wrong()) } else { Ok(Duration::from_millis(sum_ms)) }
}

/// Parses `now`, `5m ago`, `-5m`, `2026-07-01`, `2026-07-01T12:00[:30[.5]][Z|+02:00]` or `@MILLISECONDS` into
/// milliseconds since the epoch.
pub fn parse_time(text: &str, now_ms: i64) -> Result<i64, String> {
    let text = text.trim();
    let wrong =
        || format!("{text:?} is not a time: expected 5m ago, 2026-07-01, 2026-07-01T12:00Z or @MILLISECONDS");
    if text == "now" {
        return Ok(now_ms);
    }
    if let Some(ms) = text.strip_prefix('@') {
        return ms.parse().map_err(|_| wrong());
    }
    if let Some(ago) = text.strip_suffix("ago").or_else(|| text.strip_prefix('-')) {
        let ago = parse_span(ago.trim()).map_err(|_| wrong())?;
        return Ok(now_ms.saturating_sub(clamp::millis_i64(ago)));
    }
    date_time_ns(text).map(|ns| ns.div_euclid(MILLISECOND_NS) as i64).ok_or_else(wrong)
}

/// Parses an ISO 8601 date with an optional time into nanoseconds since the epoch.
pub(crate) fn date_time_ns(text: &str) -> Option<i128> {
    (text.as_bytes().get(4) == Some(&b'-') && text.len() <= DATE_TIME_BYTES_MAX).then_some(())?;
    let (date, time) = text.split_once(['T', ' ']).unwrap_or((text, "00:00"));
    let mut parts = date.split('-');
    let (year, month, day) = (parts.next()?, parts.next()?, parts.next()?);
    if parts.next().is_some() || year.len() != 4 {
        return None;
    }
    let Millis(day_ms) = calendar::start_of_day(year.parse().ok()?, month.parse().ok()?, day.parse().ok()?)?;
    let (time, offset_ns) = match (time.strip_suffix('Z'), time.rfind(['+', '-'])) {
        (Some(time), _) => (time, 0),
        (None, Some(at)) => {
            let (time, offset) = time.split_at(at);
            let sign = if offset.starts_with('-') { -1 } else { 1 };
            (time, sign * utc_offset_ns(&offset[1..])?)
        }
        (None, None) => (time, 0),
    };
    Some(i128::from(day_ms) * MILLISECOND_NS + i128::from(clock_ns(time)? - offset_ns))
}

/// Returns whether text is an ISO 8601 date or time without `Z` or an offset.
pub(crate) fn lacks_offset(text: &str) -> bool {
    let time = text.split_once(['T', ' ']).map_or("", |(_, time)| time);
    date_time_ns(text).is_some() && !time.contains(['Z', '+', '-'])
}

/// Parses `02`, `0200` or `02:00`.
fn utc_offset_ns(text: &str) -> Option<i64> {
    match text.split_at_checked(2) {
        Some((hours, "")) => clock_ns(&format!("{hours}:00")),
        Some((hours, minutes)) if minutes.len() == 2 && !text.contains(':') => {
            clock_ns(&format!("{hours}:{minutes}"))
        }
        _ => clock_ns(text),
    }
}

/// Parses `12:00`, `12:00:30` or `12:00:30.250` into nanoseconds since midnight.
fn clock_ns(text: &str) -> Option<i64> {
    let mut parts = text.splitn(3, ':');
    let hours: i64 = parts.next()?.parse().ok().filter(|hours| (0..24).contains(hours))?;
    let minutes: i64 = parts.next()?.parse().ok().filter(|minutes| (0..60).contains(minutes))?;
    let seconds: f64 = parts.next().map_or(Ok(0.0), str::parse).ok().filter(|s| (0.0..60.0).contains(s))?;
    Some((hours * 3_600 + minutes * 60) * 1_000_000_000 + (seconds * 1e9).round() as i64)
}

/// Formats a timestamp like `2026-07-01T12:00:30.250Z`, or as `-` if it is negative.
pub fn iso(ms: i64) -> String {
    if ms < 0 { "-".to_owned() } else { calendar::to_rfc3339(Millis(ms)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: i64 = 1_782_907_230_250;

    #[test]
    fn times_are_read_as_they_are_written() {
        assert_eq!(iso(NOW), "2026-07-01T12:00:30.250Z");
        for (text, ms) in [
            ("now", NOW),
            ("5m ago", NOW - 300_000),
            ("-1h30m", NOW - 5_400_000),
            ("2026-07-01T12:00:30.250Z", NOW),
            ("2026-07-01T14:00:30.25+02:00", NOW),
            ("2026-07-01 12:00:30.25", NOW),
            ("2026-07-01T17:30:30.250+0530", NOW),
            ("2026-07-01 10:00:30.25-02", NOW),
            ("1970-01-01T23:59:59.999999999Z", 86_399_999),
            ("2024-02-29", 1_709_164_800_000),
            ("1970-01-01", 0),
            ("@17", 17),
        ] {
            assert_eq!(parse_time(text, NOW), Ok(ms), "{text}");
        }
        for text in
            ["", "soon", "2026-02-30", "2026-13-01", "2026-07-01T25:00", "5x ago", "17", "26-07-01", "+"]
        {
            assert!(parse_time(text, NOW).unwrap_err().contains("is not a time"), "{text}");
        }
    }

    #[test]
    fn spans_have_units() {
        for (text, ms) in
            [("500ms", 500), ("90s", 90_000), ("1h30m", 5_400_000), ("2d", 172_800_000), ("7", 7_000)]
        {
            assert_eq!(parse_span(text), Ok(Duration::from_millis(ms)), "{text}");
        }
        for text in ["", "s", "5y", "-5m", "99999999999999w"] {
            assert!(parse_span(text).is_err(), "{text}");
        }
    }
}
