//! Times such as `5m ago` or `2026-07-01T12:00`, and durations such as `90s`. Times without a UTC offset are
//! UTC.

use std::time::Duration;

use model::clamp;
use values::Instant;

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

/// Parses `now`, `5m ago`, `-5m`, `@MILLISECONDS`, or whatever [`Instant::parse`] reads, into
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
    Instant::parse(text).map(Instant::ms).map_err(|error| format!("{text:?} {error}"))
}

/// Formats a timestamp like `2026-07-01T12:00:30.250Z`, or as `-` if it is negative.
pub fn iso(ms: i64) -> String {
    if ms < 0 { "-".to_owned() } else { Instant::from_ms(ms).to_string() }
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
            assert!(parse_time(text, NOW).unwrap_err().starts_with(&format!("{text:?} ")), "{text}");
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
