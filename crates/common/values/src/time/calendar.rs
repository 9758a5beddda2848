//! Dates and instants. Their range is far beyond that of `jiff`, because a record's timestamp can be any `i64`, and PostgreSQL has the
//! year 294276.

use std::fmt;

use jiff::{SignedDuration, civil};

pub const MICROSECOND_NS: i64 = 1_000;
pub const MILLISECOND_NS: i64 = 1_000_000;
pub const SECOND_NS: i64 = 1_000_000_000;
pub const DAY_NS: i64 = DAY_SECONDS * SECOND_NS;
const DAY_SECONDS: i64 = 86_400;

/// The calendar repeats every 400 years.
const CYCLE_YEARS: i64 = 400;
const CYCLE_DAYS: i64 = 146_097;
const EPOCH: civil::Date = civil::Date::constant(1970, 1, 1);

/// Returns the nanoseconds in the unit of a Unix time, if only one unit fits. For the years 2001 to 2286, seconds, milliseconds,
/// microseconds and nanoseconds have 10, 13, 16 and 19 digits.
#[must_use]
pub fn unix_unit_ns(count: i128) -> Option<i64> {
    unit_ns_of_digits(count.checked_ilog10()? + 1)
}

pub(super) fn unit_ns_of_digits(digits: u32) -> Option<i64> {
    matches!(digits, 10 | 13 | 16 | 19).then(|| 10_i64.pow(19 - digits))
}

/// A day without a time zone. It prints like `2026-07-01`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Date(i32);

impl Date {
    #[must_use]
    pub const fn from_days(days: i32) -> Self {
        Self(days)
    }

    /// Returns `None` if there is no such day. The year before 1 is 0.
    #[must_use]
    pub fn from_civil(year: i64, month: i8, day: i8) -> Option<Self> {
        let date = civil::Date::new(year.rem_euclid(CYCLE_YEARS) as i16, month, day).ok()?;
        let cycle_days = year.div_euclid(CYCLE_YEARS).checked_mul(CYCLE_DAYS)?;
        cycle_days.checked_add(Self::from(date).0.into())?.try_into().ok().map(Self)
    }

    /// Returns the days since 1970-01-01.
    #[must_use]
    pub const fn days(self) -> i32 {
        self.0
    }

    /// Returns the year, and a date that has the same month, day, weekday and week number.
    #[must_use]
    pub fn civil(self) -> (i64, civil::Date) {
        civil_of(self.0.into())
    }

    /// Returns midnight in UTC.
    #[must_use]
    pub fn start(self) -> Instant {
        Instant(i128::from(self.0) * i128::from(DAY_NS))
    }

    /// Moves to the same day of another month, or to its last day if it is shorter.
    #[must_use]
    pub fn checked_add_months(self, months: i64) -> Option<Self> {
        let (year, date) = self.civil();
        let months = (year * 12 + i64::from(date.month() - 1)).checked_add(months)?;
        let month = months.rem_euclid(12) as i8 + 1;
        (1..=date.day()).rev().find_map(|day| Self::from_civil(months.div_euclid(12), month, day))
    }
}

impl From<civil::Date> for Date {
    fn from(date: civil::Date) -> Self {
        Self((date.duration_since(EPOCH).as_secs() / DAY_SECONDS) as i32)
    }
}

impl fmt::Display for Date {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_date(self.0.into(), f)
    }
}

fn civil_of(days: i64) -> (i64, civil::Date) {
    let date = EPOCH.saturating_add(SignedDuration::from_secs(days.rem_euclid(CYCLE_DAYS) * DAY_SECONDS));
    (i64::from(date.year()) + days.div_euclid(CYCLE_DAYS) * CYCLE_YEARS, date)
}

fn write_date(days: i64, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    let (year, date) = civil_of(days);
    write!(f, "{}{:04}-{:02}-{:02}", if year < 0 { "-" } else { "" }, year.abs(), date.month(), date.day())
}

/// A point in time, within the range of `i64` milliseconds. It prints like `2026-07-01T12:00:30.250Z`, with 3, 6 or 9 digits after the
/// point, as many as it needs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Instant(pub(super) i128);

impl Instant {
    #[must_use]
    pub fn from_ns(ns: i128) -> Option<Self> {
        let range = Self::from_ms(i64::MIN).0..Self::from_ms(i64::MAX).0 + i128::from(MILLISECOND_NS);
        range.contains(&ns).then_some(Self(ns))
    }

    #[must_use]
    pub const fn from_us(us: i64) -> Self {
        Self(us as i128 * MICROSECOND_NS as i128)
    }

    #[must_use]
    pub const fn from_ms(ms: i64) -> Self {
        Self(ms as i128 * MILLISECOND_NS as i128)
    }

    /// Returns the nanoseconds since the epoch.
    #[must_use]
    pub const fn ns(self) -> i128 {
        self.0
    }

    /// Returns the microseconds since the epoch, rounded down.
    #[must_use]
    pub fn us(self) -> Option<i64> {
        self.0.div_euclid(MICROSECOND_NS.into()).try_into().ok()
    }

    /// Returns the milliseconds since the epoch, rounded down.
    #[must_use]
    pub fn ms(self) -> i64 {
        self.0.div_euclid(MILLISECOND_NS.into()) as i64
    }

    /// Returns the day in UTC.
    #[must_use]
    pub fn date(self) -> Option<Date> {
        self.0.div_euclid(DAY_NS.into()).try_into().ok().map(Date)
    }

    /// Returns the nanoseconds since midnight in UTC.
    #[must_use]
    pub fn ns_of_day(self) -> i64 {
        self.0.rem_euclid(DAY_NS.into()) as i64
    }
}

impl fmt::Display for Instant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_date(self.0.div_euclid(DAY_NS.into()) as i64, f)?;
        let seconds = self.ns_of_day() / SECOND_NS;
        write!(f, "T{:02}:{:02}:{:02}", seconds / 3_600, seconds / 60 % 60, seconds % 60)?;
        match self.ns_of_day() % SECOND_NS {
            ns if ns % MILLISECOND_NS == 0 => write!(f, ".{:03}Z", ns / MILLISECOND_NS),
            ns if ns % MICROSECOND_NS == 0 => write!(f, ".{:06}Z", ns / MICROSECOND_NS),
            ns => write!(f, ".{ns:09}Z"),
        }
    }
}
