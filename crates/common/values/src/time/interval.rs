//! Intervals, as in SQL.

use std::fmt;

use super::calendar::{DAY_NS, Instant, MICROSECOND_NS, MILLISECOND_NS, SECOND_NS};
use crate::Decimal;

/// The length of a month where a fixed one is needed, as in DuckDB and PostgreSQL.
const MONTH_DAYS: i128 = 30;

/// Months, days and time, which are kept apart because months differ in length. It prints like `1 year 2 days 03:00:00`.
///
/// Equality is by field. SQL compares [`Self::length_ns`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Interval {
    pub months: i32,
    pub days: i32,
    pub ns: i128,
}

impl Interval {
    /// Returns one unit, such as `day`, `hours` or `ms`.
    #[must_use]
    pub fn unit(name: &str) -> Option<Self> {
        let months = |months| Self { months, ..Self::default() };
        let days = |days| Self { days, ..Self::default() };
        let ns = |ns: i64| Self { ns: ns.into(), ..Self::default() };
        Some(match &*name.to_ascii_lowercase() {
            "century" | "centuries" => months(1_200),
            "decade" | "decades" => months(120),
            "y" | "yr" | "yrs" | "year" | "years" => months(12),
            "quarter" | "quarters" => months(3),
            "mon" | "mons" | "month" | "months" => months(1),
            "w" | "week" | "weeks" => days(7),
            "d" | "day" | "days" => days(1),
            "h" | "hr" | "hrs" | "hour" | "hours" => ns(3_600 * SECOND_NS),
            "m" | "min" | "mins" | "minute" | "minutes" => ns(60 * SECOND_NS),
            "s" | "sec" | "secs" | "second" | "seconds" => ns(SECOND_NS),
            "ms" | "msec" | "msecs" | "millisecond" | "milliseconds" => ns(MILLISECOND_NS),
            "us" | "usec" | "usecs" | "microsecond" | "microseconds" => ns(MICROSECOND_NS),
            _ => return None,
        })
    }

    /// Parses counts with units and an optional clock, such as `90 minutes`, `1h30m`, `1.5 days` or `1 year -2 days 03:00:00`.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let mut rest = Some(text.trim()).filter(|text| !text.is_empty())?;
        let mut sum = Self::default();
        while !rest.is_empty() {
            let end = rest.find(|c: char| !c.is_ascii_digit() && !"+-.:".contains(c)).unwrap_or(rest.len());
            let (count, after) = rest.split_at(end);
            if count.contains(':') {
                return sum.checked_add(Self::clock(count)?).filter(|_| after.is_empty());
            }
            let after = after.trim_start();
            let (unit, after) =
                after.split_at(after.find(|c: char| !c.is_ascii_alphabetic()).unwrap_or(after.len()));
            sum = sum.checked_add(Self::unit(unit)?.checked_mul(Decimal::parse(count)?)?)?;
            rest = after.trim_start();
        }
        Some(sum)
    }

    /// Parses `-03:00` or `100:00:00.5`.
    fn clock(text: &str) -> Option<Self> {
        let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
        let mut sum = Self::default();
        for (index, count) in unsigned.split(':').enumerate() {
            let count = Decimal::parse(count).filter(|_| !count.starts_with(['-', '+']))?;
            let is_valid = (index == 0 || count < Decimal::from(60)) && (index == 2 || count.scale() == 0);
            let unit = Self::unit(["h", "m", "s"].get(index).filter(|_| is_valid)?)?;
            sum = sum.checked_add(unit.checked_mul(count)?)?;
        }
        if text.starts_with('-') { sum.checked_neg() } else { Some(sum) }
    }

    /// Returns `end - start` in days and time.
    #[must_use]
    pub fn between(start: Instant, end: Instant) -> Option<Self> {
        let ns = end.ns() - start.ns();
        Some(Self {
            months: 0,
            days: (ns / i128::from(DAY_NS)).try_into().ok()?,
            ns: ns % i128::from(DAY_NS),
        })
    }

    /// Returns the length, with months of 30 days.
    #[must_use]
    pub fn length_ns(self) -> i128 {
        ((i128::from(self.months) * MONTH_DAYS + i128::from(self.days)) * i128::from(DAY_NS))
            .saturating_add(self.ns)
    }

    /// Adds the months to an instant, and then the rest, in UTC.
    #[must_use]
    pub fn after(self, start: Instant) -> Option<Instant> {
        let ns = match self.months {
            0 => start.ns(),
            months => {
                start.date()?.checked_add_months(months.into())?.start().ns() + i128::from(start.ns_of_day())
            }
        };
        Instant::from_ns(ns.checked_add(Self { months: 0, ..self }.length_ns())?)
    }

    /// Returns the time of an interval, unless its microseconds exceed 64 bits, as in DuckDB. No sum of such times overflows.
    #[must_use]
    pub fn checked_ns(ns: i128) -> Option<i128> {
        i64::try_from(ns / i128::from(MICROSECOND_NS)).is_ok().then_some(ns)
    }

    #[must_use]
    pub fn checked_add(self, other: Self) -> Option<Self> {
        Some(Self {
            months: self.months.checked_add(other.months)?,
            days: self.days.checked_add(other.days)?,
            ns: Self::checked_ns(self.ns.checked_add(other.ns)?)?,
        })
    }

    #[must_use]
    pub fn checked_neg(self) -> Option<Self> {
        self.checked_mul(Decimal::from(-1))
    }

    /// Multiplies each field. A fraction of a month becomes days, and a fraction of a day becomes time.
    #[must_use]
    pub fn checked_mul(self, factor: Decimal) -> Option<Self> {
        let one = 10_i128.pow(factor.scale());
        let scaled = |count: i128, carried: i128, carried_unit: i128| {
            count.checked_mul(factor.unscaled())?.checked_add((carried % one).checked_mul(carried_unit)?)
        };
        let months = scaled(self.months.into(), 0, 0)?;
        let days = scaled(self.days.into(), months, MONTH_DAYS)?;
        let ns = scaled(self.ns, days, DAY_NS.into())?;
        Some(Self {
            months: (months / one).try_into().ok()?,
            days: (days / one).try_into().ok()?,
            ns: Self::checked_ns(ns / one)?,
        })
    }
}

impl fmt::Display for Interval {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut space = "";
        for (count, unit) in [(self.months / 12, "year"), (self.months % 12, "month"), (self.days, "day")] {
            if count != 0 {
                write!(f, "{space}{count} {unit}{}", if count.unsigned_abs() == 1 { "" } else { "s" })?;
                space = " ";
            }
        }
        if self.ns == 0 && !space.is_empty() {
            return Ok(());
        }
        let sign = if self.ns < 0 { "-" } else { "" };
        let seconds = (self.ns / i128::from(SECOND_NS)).abs();
        write!(f, "{space}{sign}{:02}:{:02}:{:02}", seconds / 3_600, seconds / 60 % 60, seconds % 60)?;
        match (self.ns % i128::from(SECOND_NS)).abs() {
            0 => Ok(()),
            ns => f.write_str(format!(".{ns:09}").trim_end_matches('0')),
        }
    }
}
