//! Converts a value to the type that an operation needs. The conversion is exact, or an error that shows what to write.

use std::borrow::Cow;
use std::fmt::Write as _;

use values::{Decimal, Instant, Interval, Time, TimeError};

use super::{Value, from_json};

/// Length beyond which a value is cut in an error message.
const SHOWN_CHARS_MAX: usize = 60;

#[derive(Clone, Copy, Debug)]
pub(crate) enum Number {
    Int(i64),
    Float(f64),
    Decimal(Decimal),
}

impl Value<'_> {
    /// Returns the value for an error message.
    pub(crate) fn shown(&self) -> String {
        let text = self.to_text().unwrap_or("null".into());
        let mut shown: String = text.chars().take(SHOWN_CHARS_MAX).collect();
        if shown.len() < text.len() {
            shown.push('…');
        }
        if matches!(self, Self::Text(_)) { format!("{shown:?}") } else { shown }
    }

    /// Converts the value to a number. Text must be a number as a whole.
    pub(crate) fn to_number(&self) -> Option<Number> {
        match self {
            Self::Bool(value) => Some(Number::Int(i64::from(*value))),
            Self::Int(number) => Some(Number::Int(*number)),
            Self::Float(number) => Some(Number::Float(*number)),
            Self::Decimal(text) => {
                Decimal::parse(text).map(Number::Decimal).or_else(|| text.parse().ok().map(Number::Float))
            }
            Self::Text(text) => number_in(text)?.to_number(),
            _ => None,
        }
    }

    pub(crate) fn number(&self) -> Result<Number, String> {
        self.to_number().ok_or_else(|| {
            let fix = if self.is_time() || matches!(self, Self::Interval(_)) {
                "epoch_ms(x) gives its milliseconds"
            } else {
                "in SQL, try_cast(x as double) makes such values null"
            };
            format!("{} is not a number: {fix}", self.shown())
        })
    }

    pub(crate) fn float(&self) -> Result<f64, String> {
        self.number().map(Number::to_f64)
    }

    pub(crate) fn whole(&self) -> Result<i64, String> {
        match self.number()? {
            Number::Int(number) => Ok(number),
            _ => Err(format!("{} is not a 64-bit integer: write x::bigint to round it", self.shown())),
        }
    }

    /// Converts a time, text that spells one, or a Unix time whose digits tell its unit.
    pub(crate) fn time(&self) -> Result<Time, String> {
        let zoned = |instant| Time::Zoned { instant, offset_seconds: 0 };
        let parsed = match self {
            Self::Date(date) => return Ok(Time::Date(*date)),
            Self::Local(instant) => return Ok(Time::Local(*instant)),
            Self::Time(instant, _) => return Ok(zoned(*instant)),
            Self::Text(text) => Time::parse(text).or_else(|_| Instant::parse(text).map(zoned)),
            Self::Int(0) => Ok(zoned(Instant::default())),
            _ if self.is_number() => Instant::parse(&self.to_text().unwrap_or_default()).map(zoned),
            _ => Err(TimeError::Unknown),
        };
        parsed.map_err(|error| match error {
            TimeError::AmbiguousUnit => {
                format!(
                    "{} {error}; in SQL, to_timestamp(x) reads seconds, and epoch_ms(x) milliseconds",
                    self.shown()
                )
            }
            _ => format!("{} {error}", self.shown()),
        })
    }

    pub(crate) fn instant(&self) -> Result<Instant, String> {
        self.time().map(|time| time.instant())
    }

    /// Returns the value as a condition, in which null is unknown.
    pub(crate) fn condition(&self) -> Result<Option<bool>, String> {
        let wrong = || format!("{} is neither true nor false", self.shown());
        match self {
            Self::Null => Ok(None),
            Self::Bool(value) => Ok(Some(*value)),
            Self::Text(text) => match &*text.to_ascii_lowercase() {
                "true" | "t" | "yes" | "y" | "1" => Ok(Some(true)),
                "false" | "f" | "no" | "n" | "0" => Ok(Some(false)),
                _ => Err(wrong()),
            },
            _ => self.to_number().map(|number| Some(number.to_f64() != 0.0)).ok_or_else(wrong),
        }
    }

    /// Returns the text that DuckDB's cast to `varchar` gives. Null is empty.
    pub(crate) fn varchar(&self) -> Cow<'_, str> {
        match self {
            Self::Float(number) => float_text(*number).into(),
            Self::Time(instant, _) => (clock_text(*instant) + "+00").into(),
            Self::Local(instant) => clock_text(*instant).into(),
            Self::Bytes(bytes) => blob_text(bytes).into(),
            _ => self.to_text().unwrap_or_default(),
        }
    }
}

fn float_text(number: f64) -> String {
    let text = format!("{number:?}").to_ascii_lowercase();
    match text.split_once('e').and_then(|(digits, exponent)| Some((digits, exponent.parse::<i32>().ok()?))) {
        Some((digits, exponent)) => format!("{digits}e{exponent:+03}"),
        None => text,
    }
}

fn clock_text(instant: Instant) -> String {
    instant.to_string().trim_end_matches('Z').trim_end_matches('0').trim_end_matches('.').replace('T', " ")
}

fn blob_text(bytes: &[u8]) -> String {
    let mut text = String::new();
    for &byte in bytes {
        if (b' '..=b'~').contains(&byte) && !b"\\'\"".contains(&byte) {
            text.push(byte.into());
        } else {
            _ = write!(text, "\\x{byte:02X}");
        }
    }
    text
}

impl Number {
    /// Returns the exact result of an operation on this number. It is an integer if this number is one.
    pub(crate) fn result(self, exact: Decimal) -> Value<'static> {
        match i64::try_from(exact.unscaled()) {
            Ok(whole) if matches!(self, Self::Int(_)) && exact.scale() == 0 => Value::Int(whole),
            _ => exact.into(),
        }
    }

    /// Returns `None` for a float.
    pub(crate) fn to_decimal(self) -> Option<Decimal> {
        match self {
            Self::Int(number) => Some(number.into()),
            Self::Float(_) => None,
            Self::Decimal(number) => Some(number),
        }
    }

    pub(crate) fn to_f64(self) -> f64 {
        match self {
            Self::Int(number) => number as f64,
            Self::Float(number) => number,
            Self::Decimal(number) => number.to_f64(),
        }
    }
}

impl From<Number> for Value<'_> {
    fn from(number: Number) -> Self {
        match number {
            Number::Int(number) => Self::Int(number),
            Number::Float(number) => Self::Float(number),
            Number::Decimal(number) => number.into(),
        }
    }
}

impl From<Decimal> for Value<'_> {
    fn from(number: Decimal) -> Self {
        Self::Decimal(number.to_string().into())
    }
}

impl From<Interval> for Value<'_> {
    fn from(interval: Interval) -> Self {
        Self::Interval(Box::new(interval))
    }
}

impl From<Option<bool>> for Value<'_> {
    fn from(value: Option<bool>) -> Self {
        value.map_or(Self::Null, Self::Bool)
    }
}

/// Returns the number that the whole text spells.
pub(crate) fn number_in(text: &str) -> Option<Value<'_>> {
    let text = text.trim();
    // Rust also parses words such as `inf` and `NaN`.
    (!text.ends_with(char::is_alphabetic)).then(|| from_json::number(text)).filter(Value::is_number)
}

/// Returns the time that the text spells. Digits alone are a number.
pub(crate) fn time_in(text: &str) -> Option<Time> {
    Time::parse(text).ok().filter(|_| !text.bytes().all(|byte| byte.is_ascii_digit()))
}
