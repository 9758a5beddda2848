//! Intervals, time buckets and the parts of a time, all in UTC.

use std::fmt::Write as _;

use chrono::{DateTime, Datelike as _, Months, Timelike as _};
use model::calendar::start_of_day;

use crate::time::{MILLISECOND_NS, parse_span};

const DAY_MS: i64 = units::DAY_MS.cast_signed();
const WEEK_MS: i64 = units::WEEK_MS.cast_signed();
/// 1970-01-05, so that weeks start on Monday.
const FIRST_MONDAY_MS: i64 = 4 * DAY_MS;

pub(crate) const UNITS: &str = "millisecond, second, minute, hour, day, week, month, quarter or year";
pub(crate) const PARTS: &str = "year, quarter, month, week, day, dow, doy, hour, minute, second or epoch";

/// A length of time. Months are separate because their lengths differ.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Interval {
    pub(crate) months: i64,
    pub(crate) ms: i64,
}

impl Interval {
    /// Parses `1 hour`, `1.5 days`, `1 day 2 hours` or `90s`.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let words: Vec<&str> = text.split_whitespace().collect();
        let add = |sum: Self, [count, unit]: &[&str; 2]| {
            let (count, unit) = (count.parse::<f64>().ok()?, Self::unit(unit)?);
            let (months, ms) = (count * unit.months as f64, (count * unit.ms as f64).round());
            (months.fract() == 0.0).then_some(())?;
            Some(Self { months: sum.months.checked_add(months as i64)?, ms: sum.ms.checked_add(ms as i64)? })
        };
        match words.as_chunks() {
            (pairs @ [_, ..], []) => pairs.iter().try_fold(Self::default(), add),
            // A bare number has no obvious unit.
            _ if text.trim().parse::<u64>().is_ok() => None,
            _ => Some(Self { months: 0, ms: parse_span(text).ok()?.as_millis().try_into().ok()? }),
        }
    }

    pub(crate) fn unit(name: &str) -> Option<Self> {
        let name = name.to_ascii_lowercase();
        let (months, ms) = match name.strip_suffix('s').filter(|stem| stem.len() > 1).unwrap_or(&name) {
            "millisecond" => (0, 1),
            "second" => (0, units::SECOND_MS),
            "minute" => (0, units::MINUTE_MS),
            "hour" => (0, units::HOUR_MS),
            "day" => (0, units::DAY_MS),
            "week" => (0, units::WEEK_MS),
            "month" => (1, 0),
            "quarter" => (3, 0),
            "year" => (12, 0),
            symbol => (0, units::time_ms(symbol)?),
        };
        Some(Self { months, ms: ms.cast_signed() })
    }
}

/// Returns the start of the bucket of `width_ms` that contains the time.
pub(super) fn bucket(time_ms: i64, width_ms: i64) -> Option<i64> {
    let origin = if width_ms % WEEK_MS == 0 { FIRST_MONDAY_MS } else { 0 };
    (width_ms > 0).then_some(())?;
    time_ms.checked_sub(time_ms.checked_sub(origin)?.rem_euclid(width_ms))
}

/// Returns the start of the bucket of `months` that contains the time.
pub(super) fn month_bucket(time_ms: i64, months: i64) -> Option<i64> {
    let time = DateTime::from_timestamp_millis(time_ms)?;
    let month = i64::from(time.year()) * 12 + i64::from(time.month0());
    let month = month.checked_sub(month.checked_rem_euclid(months)?)?;
    Some(start_of_day(month.div_euclid(12), month.rem_euclid(12) + 1, 1)?.0)
}

pub(super) fn start_of_its_day(time_ms: i64) -> Option<i64> {
    bucket(time_ms, DAY_MS)
}

/// Adds months. A day that the resulting month lacks becomes its last day.
pub(super) fn add_months(time_ms: i64, months: i64) -> Option<i64> {
    let time = DateTime::from_timestamp_millis(time_ms)?;
    let count = Months::new(months.unsigned_abs().try_into().ok()?);
    let time = if months < 0 { time.checked_sub_months(count) } else { time.checked_add_months(count) };
    Some(time?.timestamp_millis())
}

/// Returns one of the [`PARTS`] of a time.
pub(crate) fn part(name: &str, time_ms: i64) -> Option<i64> {
    let time = DateTime::from_timestamp_millis(time_ms)?;
    Some(i64::from(match &*name.to_ascii_lowercase() {
        "epoch" => return Some(time.timestamp()),
        "year" => return Some(time.year().into()),
        "quarter" => time.month0() / 3 + 1,
        "month" => time.month(),
        "week" => time.iso_week().week(),
        "day" => time.day(),
        "dow" => time.weekday().num_days_from_sunday(),
        "doy" => time.ordinal(),
        "hour" => time.hour(),
        "minute" => time.minute(),
        "second" => time.second(),
        _ => return None,
    }))
}

/// Returns the number of starts of a unit between two times. As in DuckDB, weeks are whole ones instead.
pub(super) fn boundaries(unit: &str, from_ms: i64, to_ms: i64) -> Option<i64> {
    let unit = Interval::unit(unit)?;
    let index = |time_ms: i64| match unit {
        Interval { months: 0, ms } => Some(time_ms.div_euclid(if ms == WEEK_MS { DAY_MS } else { ms })),
        Interval { months, .. } => {
            Some((part("year", time_ms)? * 12 + part("month", time_ms)? - 1).div_euclid(months))
        }
    };
    Some(index(to_ms)?.checked_sub(index(from_ms)?)? / if unit.ms == WEEK_MS { 7 } else { 1 })
}

/// Formats a time with the numeric specifiers of DuckDB's `strftime`. Returns `None` for another one.
pub(super) fn format(time_ns: i128, format: &str) -> Option<String> {
    let time_ms = i64::try_from(time_ns.div_euclid(MILLISECOND_NS)).ok()?;
    let microseconds = i64::try_from(time_ns.rem_euclid(1_000_000_000) / 1_000).ok()?;
    let (mut text, mut chars) = (String::new(), format.chars());
    while let Some(next) = chars.next() {
        let (number, width) = match (next == '%').then(|| chars.next()) {
            None | Some(Some('%')) => {
                text.push(next);
                continue;
            }
            Some(specifier) => match specifier? {
                'Y' => (part("year", time_ms)?, 4),
                'm' => (part("month", time_ms)?, 2),
                'd' => (part("day", time_ms)?, 2),
                'j' => (part("doy", time_ms)?, 3),
                'V' => (part("week", time_ms)?, 2),
                'H' => (part("hour", time_ms)?, 2),
                'M' => (part("minute", time_ms)?, 2),
                'S' => (part("second", time_ms)?, 2),
                'g' => (microseconds / 1_000, 3),
                'f' => (microseconds, 6),
                _ => return None,
            },
        };
        _ = write!(text, "{number:0width$}");
    }
    Some(text)
}
