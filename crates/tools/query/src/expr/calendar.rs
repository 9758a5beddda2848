//! Time buckets, and the parts of times and intervals, all in UTC.

use values::time::{DAY_NS, MICROSECOND_NS, SECOND_NS};
use values::{Date, Instant, Interval, Time};

use crate::Value;

const DAY: i128 = DAY_NS as i128;
const SECOND: i128 = SECOND_NS as i128;
/// 2000-01-03, a Monday, at which DuckDB starts its buckets.
const ORIGIN_NS: i128 = 10_959 * DAY;
const ORIGIN_MONTH: i64 = 2000 * 12;
const OUT_OF_RANGE: &str = "the time is out of range";

/// Returns the instant as a value that has a zone if `model` has one.
pub(crate) fn like(model: Time, instant: Instant) -> Value<'static> {
    if matches!(model, Time::Zoned { .. }) { Value::at(instant) } else { Value::Local(instant) }
}

pub(crate) fn unit(name: &str) -> Result<Interval, String> {
    Interval::unit(name).ok_or_else(|| {
        format!(
            "{} is not a unit: expected millisecond, second, minute, hour, day, week, month, quarter or year",
            Value::Text(name.into()).shown()
        )
    })
}

/// Returns the months since the year 0.
fn month_of(instant: Instant) -> Option<i64> {
    let (year, date) = instant.date()?.civil();
    Some(year * 12 + i64::from(date.month()) - 1)
}

/// Returns the start of the bucket that contains the instant.
pub(crate) fn bucket(width: Interval, instant: Instant) -> Result<Instant, String> {
    match width {
        Interval { months: 0, .. } if width.length_ns() > 0 => {
            let start_ns = instant.ns() - (instant.ns() - ORIGIN_NS).rem_euclid(width.length_ns());
            Ok(Instant::from_ns(start_ns).ok_or(OUT_OF_RANGE)?)
        }
        Interval { months: months @ 1.., days: 0, ns: 0 } => {
            let start = month_of(instant).and_then(|month| {
                let month = month - (month - ORIGIN_MONTH).rem_euclid(months.into());
                Date::from_civil(month.div_euclid(12), (month.rem_euclid(12) + 1).try_into().ok()?, 1)
            });
            Ok(start.ok_or(OUT_OF_RANGE)?.start())
        }
        _ => Err("a time bucket must be positive, and cannot mix months with shorter units".to_owned()),
    }
}

/// Returns a part of a time or of an interval.
pub(crate) fn part(name: &str, value: &Value<'_>) -> Result<Value<'static>, String> {
    let name = name.to_ascii_lowercase();
    if let Value::Interval(interval) = value {
        return interval_part(&name, **interval);
    }
    let instant = value.instant()?;
    let (year, date) = instant.date().ok_or(OUT_OF_RANGE)?.civil();
    let seconds = instant.ns_of_day() / SECOND_NS;
    Ok(Value::Int(match name.trim_end_matches('s') {
        "epoch" => return Ok(Value::Float(seconds_of(instant.ns()))),
        "year" => year,
        "quarter" => ((date.month() + 2) / 3).into(),
        "month" => date.month().into(),
        "week" => date.iso_week_date().week().into(),
        "day" => date.day().into(),
        "dow" => date.weekday().to_sunday_zero_offset().into(),
        "doy" => date.day_of_year().into(),
        "hour" => seconds / 3600,
        "minute" => seconds / 60 % 60,
        "second" => seconds % 60,
        _ => {
            return Err(format!(
                "{} is not a part of a time: expected year, quarter, month, week, day, dow, doy, hour, minute, second or epoch",
                Value::text(name).shown()
            ));
        }
    }))
}

fn seconds_of(ns: i128) -> f64 {
    (ns / i128::from(MICROSECOND_NS)) as f64 / 1e6
}

fn interval_part(name: &str, interval: Interval) -> Result<Value<'static>, String> {
    let years = interval.months / 12;
    let seconds = (interval.ns / SECOND) as i64;
    Ok(Value::Int(match name.trim_end_matches('s') {
        // Here a year has 365.25 days instead of twelve times 30.
        "epoch" => {
            return Ok(Value::Float(seconds_of(interval.length_ns() + i128::from(years) * DAY * 21 / 4)));
        }
        "year" => years.into(),
        "month" => (interval.months % 12).into(),
        "day" => interval.days.into(),
        "hour" => seconds / 3600,
        "minute" => seconds / 60 % 60,
        "second" => seconds % 60,
        _ => {
            return Err(format!(
                "an interval has no {name}: expected year, month, day, hour, minute, second or epoch"
            ));
        }
    }))
}

/// Returns the number of starts of a unit between two times. As in DuckDB, weeks are whole ones instead.
pub(super) fn boundaries(unit: Interval, from: Instant, to: Instant) -> Result<i64, String> {
    let is_week = unit.length_ns() == 7 * DAY;
    let index = |instant: Instant| match unit.months {
        0 => Some(instant.ns().div_euclid(if is_week { DAY } else { unit.length_ns() })),
        months => Some(month_of(instant)?.div_euclid(months.into()).into()),
    };
    let count = index(to).zip(index(from)).map(|(to, from)| (to - from) / if is_week { 7 } else { 1 });
    Ok(count.and_then(|count| count.try_into().ok()).ok_or(OUT_OF_RANGE)?)
}

/// Multiplies or divides an interval. A fraction of a month becomes days, and a fraction of a day becomes time. As in DuckDB,
/// the former is rounded to a millionth of a day, and the result to microseconds.
pub(super) fn scale(interval: Interval, apply: impl Fn(f64) -> f64) -> Option<Interval> {
    let rounded = |number: f64| (number * 1e6).round_ties_even() / 1e6;
    let months = apply(interval.months.into());
    let days = apply(interval.days.into());
    let month_days = rounded(months.fract() * 30.0);
    let seconds = rounded((days.fract() + month_days.fract()) * 86_400.0);
    let more_days = (seconds / 86_400.0).trunc();
    let us = apply((interval.ns / 1000) as f64) + (seconds - more_days * 86_400.0) * 1e6;
    let whole = super::cast::whole_of;
    Some(Interval {
        months: whole(months)?.try_into().ok()?,
        days: whole(days.trunc() + month_days.trunc() + more_days)?.try_into().ok()?,
        ns: whole(us.round_ties_even())?.checked_mul(1000).and_then(Interval::checked_ns)?,
    })
}
