//! Reads times as databases and programming languages print them. `jiff` parses ISO 8601, and the parts of the other spellings.

use std::fmt;

use jiff::civil;
use jiff::fmt::temporal::Pieces;
use jiff::tz::{AmbiguousOffset, TimeZone};

use super::calendar::{Date, Instant, SECOND_NS, unit_ns_of_digits};
use crate::Decimal;

/// Longer text is no time. JavaScript's spelling has the full name of a zone.
const BYTES_MAX: usize = 128;
const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];
const WEEKDAYS: [&str; 7] = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];

/// A time with as much as its text says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Time {
    Date(Date),
    /// A date and a time of day without an offset, held as if they were in UTC.
    Local(Instant),
    Zoned {
        instant: Instant,
        offset_seconds: i32,
    },
}

/// The reason why a value is no time. Its message follows the value: `"soon" is not a time: …`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimeError {
    Unknown,
    /// Such as February 30, or MySQL's `0000-00-00`.
    Nonexistent,
    /// Such as `01/02/2024`.
    AmbiguousOrder,
    /// Such as `CST`, which names three zones.
    AmbiguousZone,
    /// A local time that its zone skips or repeats.
    AmbiguousHour,
    AmbiguousUnit,
}

impl fmt::Display for TimeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Unknown => "is not a time: expected ISO 8601, such as 2026-07-01 or 2026-07-01T12:00:30Z",
            Self::Nonexistent => "is not a time: there is no such date or time of day",
            Self::AmbiguousOrder => {
                "is ambiguous, because the order of day, month and year differs by country: write it like 2026-07-01"
            }
            Self::AmbiguousZone => "is ambiguous, because time zones share abbreviations: write an offset such as +02:00",
            Self::AmbiguousHour => {
                "is ambiguous, because its time zone skips or repeats that hour: write an offset such as +02:00"
            }
            Self::AmbiguousUnit => {
                "has an ambiguous unit: a Unix time needs 10 digits (seconds), 13 (milliseconds), 16 (microseconds) or 19 (nanoseconds)"
            }
        })
    }
}

impl std::error::Error for TimeError {}

impl Time {
    /// Parses a date with an optional time of day and offset. A number is not accepted.
    ///
    /// # Errors
    /// The text is no time, or has more than one meaning.
    pub fn parse(text: &str) -> Result<Self, TimeError> {
        let text = text.trim();
        // SQL asks this of ordinary text, which must be rejected quickly.
        let may_be_time = match text.as_bytes() {
            [b'0'..=b'9' | b'+' | b'-', ..] => true,
            [a, b, c, ..] => MONTHS
                .iter()
                .chain(&WEEKDAYS)
                .any(|name| name.as_bytes()[..3] == [a | 0x20, b | 0x20, c | 0x20]),
            _ => false,
        };
        if !may_be_time || !("1/2/24".len()..=BYTES_MAX).contains(&text.len()) {
            return Err(TimeError::Unknown);
        }
        iso(text).map_or_else(|| Parts::parse(text)?.time(), Ok)
    }

    /// Returns the instant. A time without an offset is in UTC, and a date is its midnight.
    #[must_use]
    pub fn instant(self) -> Instant {
        match self {
            Self::Date(date) => date.start(),
            Self::Local(instant) | Self::Zoned { instant, .. } => instant,
        }
    }

    fn new(date: Date, clock: civil::Time, offset_seconds: Option<i32>) -> Self {
        let local_ns = date.start().ns() + clock.duration_since(civil::Time::midnight()).as_nanos();
        offset_seconds.map_or(Self::Local(Instant(local_ns)), |offset_seconds| Self::Zoned {
            instant: Instant(local_ns - i128::from(offset_seconds) * i128::from(SECOND_NS)),
            offset_seconds,
        })
    }
}

impl Instant {
    /// Parses a [`Time`], or a Unix time whose digits identify its [unit](super::unix_unit_ns).
    ///
    /// # Errors
    /// The text is no time, or has more than one meaning.
    pub fn parse(text: &str) -> Result<Self, TimeError> {
        let text = text.trim();
        let Some(count) = Decimal::parse(text) else { return Time::parse(text).map(Time::instant) };
        // Leading zeros count, so that a column of fixed width has one unit.
        let padded = text.bytes().take_while(u8::is_ascii_digit).count() as u32;
        let digits = if text.starts_with('0') && is_digits(text) { padded } else { count.whole_digits() };
        let unit_ns =
            unit_ns_of_digits(digits).filter(|_| count.unscaled() >= 0).ok_or(TimeError::AmbiguousUnit)?;
        Self::from_count(count, unit_ns).ok_or(TimeError::Nonexistent)
    }

    /// Converts a Unix time whose unit is known, rounding down to nanoseconds.
    #[must_use]
    pub fn from_count(count: Decimal, unit_ns: i64) -> Option<Self> {
        let count = count.round(15, crate::Rounding::Floor)?.trimmed();
        Self::from_ns(count.unscaled().checked_mul(unit_ns.into())?.div_euclid(10_i128.pow(count.scale())))
    }
}

/// Parses the usual spelling, which needs no splitting into words.
fn iso(text: &str) -> Option<Time> {
    let is_extended = matches!(
        text.as_bytes(),
        [_, _, _, _, b'-', _, _, b'-', _, _] | [_, _, _, _, b'-', _, _, b'-', _, _, _, _, _, b':', ..]
    );
    let is_basic = matches!(text.as_bytes(), [b'0'..=b'9', _, _, _, b'0'..=b'9', _, _, _, b'T', ..]);
    let pieces = (is_extended || is_basic).then(|| Pieces::parse(text).ok())??;
    let offset = pieces.to_numeric_offset().map(|offset| offset.seconds());
    if offset.is_none() && pieces.time_zone_annotation().is_some() {
        return None;
    }
    let date = Date::from(pieces.date());
    Some(pieces.time().map_or(Time::Date(date), |clock| Time::new(date, clock, offset)))
}

/// The parts of a time, in whichever order its words have them.
#[derive(Default)]
struct Parts<'a> {
    year: Option<i64>,
    month: Option<i8>,
    day: Option<i8>,
    /// Monday is 0.
    weekday: Option<i8>,
    clock: Option<&'a str>,
    is_afternoon: Option<bool>,
    is_before_year_1: bool,
    offset_seconds: Option<i32>,
    zone: Option<TimeZone>,
    has_abbreviation: bool,
}

impl<'a> Parts<'a> {
    fn parse(mut text: &'a str) -> Result<Self, TimeError> {
        // JavaScript appends the name of the zone, and Go the monotonic clock.
        if let Some((time, _)) =
            text.split_once(" (").filter(|(time, _)| text.ends_with(')') && time.contains("GMT"))
        {
            text = time;
        }
        text = text.split_once(" m=").map_or(text, |(time, _)| time);
        let first = text.split([' ', ',', 'T']).next().unwrap_or_default();
        if let Some([a, b, c]) = three_fields(first)
            && [a, b, c].into_iter().all(is_digits)
            && a.len() <= 2
            && b.len() <= 2
            && matches!(c.len(), 2 | 4)
        {
            return Err(TimeError::AmbiguousOrder);
        }
        let mut parts = Self::default();
        for word in text.split_whitespace() {
            parts.word(word.strip_suffix(',').unwrap_or(word)).ok_or(TimeError::Unknown)?;
        }
        Ok(parts)
    }

    fn word(&mut self, word: &'a str) -> Option<()> {
        match word.as_bytes().first()? {
            b'+' | b'-' if self.clock.is_some() => self.offset(word),
            b'[' => self.zone(word.strip_prefix('[')?.strip_suffix(']')?),
            first if first.is_ascii_alphabetic() => self.name(word),
            _ if is_digits(word) && word.len() == 4 => set(&mut self.year, word.parse().ok()?),
            _ if is_digits(word) && word.len() <= 2 => set(&mut self.day, word.parse().ok()?),
            _ if word.split_once(':').is_some_and(|(hour, _)| is_digits(hour)) => self.clock(word),
            _ => {
                // `T` separates the time in ISO 8601, and `:` in the logs of web servers.
                let is_separator = |(at, c): &(usize, &str)| {
                    *at >= 8 && (*c == ":" || !word[..*at].ends_with(char::is_alphabetic))
                };
                let Some((at, _)) = word.match_indices(['T', 't', ':']).find(is_separator) else {
                    return self.date(word);
                };
                self.date(&word[..at])?;
                self.clock(&word[at + 1..])
            }
        }
    }

    /// Reads `2024-07-01`, `2024/7/1` or `01-Jul-2024`.
    fn date(&mut self, word: &str) -> Option<()> {
        let [mut year, month, mut day] = three_fields(word.strip_prefix(['+', '-']).unwrap_or(word))?;
        let named_month = position(&MONTHS, month).map(|index| index + 1);
        if named_month.is_some() && day.len() == 4 {
            std::mem::swap(&mut year, &mut day);
        }
        let small = |text: &str| text.parse().ok().filter(|_| is_digits(text) && text.len() <= 2);
        let year: i64 = year.parse().ok().filter(|_| is_digits(year) && year.len() >= 4)?;
        set(&mut self.year, if word.starts_with('-') { -year } else { year })?;
        set(&mut self.month, named_month.or_else(|| small(month))?)?;
        set(&mut self.day, small(day)?)
    }

    /// Reads a time of day, and the offset and zone that are attached to it.
    fn clock(&mut self, word: &'a str) -> Option<()> {
        let end = word.find(|c: char| !c.is_ascii_digit() && !":.,".contains(c)).unwrap_or(word.len());
        let (clock, rest) = word.split_at(end);
        set(&mut self.clock, clock)?;
        let (offset, zone) = rest.split_at(rest.find('[').unwrap_or(rest.len()));
        let is_suffix = |word: &str| !word.starts_with(|c: char| c.is_ascii_digit());
        [offset, zone]
            .into_iter()
            .filter(|word| !word.is_empty())
            .try_for_each(|word| is_suffix(word).then(|| self.word(word))?)
    }

    /// Reads `+02`, `+0200` or `+02:00`. Go repeats an offset that has no abbreviation.
    fn offset(&mut self, word: &str) -> Option<()> {
        let seconds = Pieces::parse(&format!("1970-01-01T00:00{word}")).ok()?.to_numeric_offset()?.seconds();
        (*self.offset_seconds.get_or_insert(seconds) == seconds).then_some(())
    }

    fn zone(&mut self, name: &str) -> Option<()> {
        set(&mut self.zone, TimeZone::get(name).ok()?)
    }

    fn name(&mut self, word: &str) -> Option<()> {
        let is = |name: &str| word.eq_ignore_ascii_case(name);
        if let Some(index) = position(&MONTHS, word) {
            set(&mut self.month, index + 1)
        } else if let Some(index) = position(&WEEKDAYS, word) {
            set(&mut self.weekday, index)
        } else if is("BC") {
            self.is_before_year_1 = true;
            Some(())
        } else if self.clock.is_none() {
            None
        } else if is("AM") || is("PM") {
            set(&mut self.is_afternoon, is("PM"))
        } else if ["Z", "UTC", "GMT", "UT"].into_iter().any(is) {
            self.offset("+00")
        } else if let Some(offset) = word.strip_prefix("GMT").filter(|offset| offset.len() >= "+0200".len()) {
            // `GMT+2` is not accepted: it is west of Greenwich in POSIX, and east in Java.
            self.offset(offset)
        } else if word.contains('/') {
            self.zone(word)
        } else {
            self.has_abbreviation = true;
            ((3..=5).contains(&word.len()) && word.bytes().all(|byte| byte.is_ascii_uppercase()))
                .then_some(())
        }
    }

    fn time(self) -> Result<Time, TimeError> {
        let (Some(year), Some(month), Some(day)) = (self.year, self.month, self.day) else {
            return Err(TimeError::Unknown);
        };
        let year = if self.is_before_year_1 { 1 - year } else { year };
        let date = Date::from_civil(year, month, day)
            .filter(|date| {
                self.weekday.is_none_or(|weekday| weekday == date.civil().1.weekday().to_monday_zero_offset())
            })
            .ok_or(TimeError::Nonexistent)?;
        let Some(clock) = self.clock else {
            return if self.zone.is_some() { Err(TimeError::Unknown) } else { Ok(Time::Date(date)) };
        };
        let clock = time_of_day(clock, self.is_afternoon)?;
        let offset_seconds = match (self.offset_seconds, self.zone) {
            (None, Some(zone)) => {
                let date = i16::try_from(year).ok().and_then(|year| civil::Date::new(year, month, day).ok());
                match zone
                    .to_ambiguous_timestamp(date.ok_or(TimeError::Nonexistent)?.to_datetime(clock))
                    .offset()
                {
                    AmbiguousOffset::Unambiguous { offset } => Some(offset.seconds()),
                    _ => return Err(TimeError::AmbiguousHour),
                }
            }
            (None, None) if self.has_abbreviation => return Err(TimeError::AmbiguousZone),
            (offset, _) => offset,
        };
        Ok(Time::new(date, clock, offset_seconds))
    }
}

/// Parses `1:30`, `01:30:05` or `01:30:05.123`. Digits beyond nanoseconds are dropped.
fn time_of_day(text: &str, is_afternoon: Option<bool>) -> Result<civil::Time, TimeError> {
    let (hour, rest) = text.split_once(':').ok_or(TimeError::Unknown)?;
    let hour = match (hour.parse::<u8>().map_err(|_| TimeError::Unknown)?, is_afternoon) {
        (hour, None) => hour,
        (hour @ 1..=12, Some(is_afternoon)) => hour % 12 + if is_afternoon { 12 } else { 0 },
        _ => return Err(TimeError::Nonexistent),
    };
    let (rest, dropped) = rest.split_at(rest.len().min("30:05.123456789".len()));
    if !dropped.is_empty() && !is_digits(dropped) {
        return Err(TimeError::Unknown);
    }
    format!("{hour:02}:{rest}").parse().map_err(|_| TimeError::Nonexistent)
}

fn three_fields(word: &str) -> Option<[&str; 3]> {
    let separator = word.chars().find(|c| matches!(c, '-' | '/' | '.'))?;
    let (first, rest) = word.split_once(separator)?;
    let (second, third) = rest.split_once(separator)?;
    Some([first, second, third])
}

/// Finds an English name, or its first three letters.
fn position(names: &[&str], word: &str) -> Option<i8> {
    let index = names
        .iter()
        .position(|name| name.eq_ignore_ascii_case(word) || name[..3].eq_ignore_ascii_case(word))?;
    index.try_into().ok()
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Returns `None` if the part was given before.
fn set<T>(part: &mut Option<T>, value: T) -> Option<()> {
    part.replace(value).is_none().then_some(())
}
