//! Conversions between Unix time and the Gregorian calendar, in UTC.

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::Offset;

use crate::Millis;

/// The calendar repeats every 400 years.
const CYCLE_YEARS: i64 = 400;
const CYCLE_MS: i64 = 146_097 * 24 * 60 * 60 * 1000;

/// Formats a time like `2026-07-01T12:00:30.250Z`. Years after 9999 have more digits.
#[must_use]
pub fn to_rfc3339(time: Millis) -> String {
    // A record's timestamp can be any `i64`, which is beyond the range of `jiff`.
    let (cycles, rest_ms) = (time.0.div_euclid(CYCLE_MS), time.0.rem_euclid(CYCLE_MS));
    let time = Offset::UTC.to_datetime(Timestamp::from_millisecond(rest_ms).unwrap_or_default());
    let (year, month, day) = (i64::from(time.year()) + cycles * CYCLE_YEARS, time.month(), time.day());
    let (hour, minute, second) = (time.hour(), time.minute(), time.second());
    format!("{year:04}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}.{:03}Z", rest_ms % 1000)
}

/// Returns the time at which a day starts, or `None` if there is no such date.
#[must_use]
pub fn start_of_day(year: i64, month: i64, day: i64) -> Option<Millis> {
    let date = Date::new(year.try_into().ok()?, month.try_into().ok()?, day.try_into().ok()?).ok()?;
    Some(Millis(date.duration_since(Date::constant(1970, 1, 1)).as_secs() * 1000))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_timestamp_can_be_formatted() {
        for (ms, text) in [
            (0, "1970-01-01T00:00:00.000Z"),
            (-1, "1969-12-31T23:59:59.999Z"),
            (951_782_400_000, "2000-02-29T00:00:00.000Z"),
            (1_709_251_199_999, "2024-02-29T23:59:59.999Z"),
            (4_107_542_400_000, "2100-03-01T00:00:00.000Z"),
            (253_402_300_800_000, "10000-01-01T00:00:00.000Z"),
            (i64::MAX, "292278994-08-17T07:12:55.807Z"),
        ] {
            assert_eq!(to_rfc3339(Millis(ms)), text);
        }
    }

    #[test]
    fn invalid_dates_have_no_timestamp() {
        assert_eq!(start_of_day(1970, 1, 1), Some(Millis(0)));
        assert_eq!(start_of_day(2024, 2, 29), Some(Millis(1_709_164_800_000)));
        for (year, month, day) in [(2100, 2, 29), (2026, 4, 31), (2026, 13, 1), (2026, 1, 0), (2026, -1, 1)] {
            assert_eq!(start_of_day(year, month, day), None);
        }
    }
}
