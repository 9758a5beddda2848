//! Converts a value to another type: to the one that `ottla.table.types` or an annotation gives it, or to that of its column if nothing is
//! lost. Every conversion passes through text.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use schema_formats::value::{self, Scalar};
use values::{Date, Decimal, Instant, Time, decimal};

use crate::scalars::{self, INFINITE_DAYS, INFINITE_MICROS};
use crate::schema::Primitive;

/// A larger number is no count of days: it may be a Unix time, or a date such as 20260701.
const DAYS_MAX: u32 = 3_000_000;
/// Longer text is not taken for a number.
const NUMBER_BYTES_MAX: usize = 400;

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Cast {
    /// The unit of a number that stands for a time. Without one, its digits decide.
    pub(crate) unit_ns: Option<i64>,
    /// The column has times of day, as text.
    pub(crate) is_time_of_day: bool,
}

impl Cast {
    /// Parses a value for a column. `bytes` receives what the text lacks.
    pub(crate) fn parse<'a>(
        self,
        primitive: Primitive,
        text: &'a str,
        bytes: &'a mut Vec<u8>,
    ) -> Option<Scalar<'a>> {
        Some(match primitive {
            Primitive::String if self.is_time_of_day => {
                Scalar::TimeOfDay { count: text.parse().ok()?, unit_ns: self.unit_ns? }
            }
            Primitive::String | Primitive::Uuid => Scalar::String(text),
            Primitive::Boolean => Scalar::Bool(text.parse().ok()?),
            Primitive::Int | Primitive::Long => Scalar::Long(Decimal::parse(text)?.to_i128()?),
            Primitive::Float => Scalar::Float(text.parse().ok()?),
            Primitive::Double => Scalar::Double(scalars::nearest_double(text)?),
            Primitive::Decimal { .. } => {
                let number = Decimal::parse(text)?;
                bytes.extend(number.unscaled().to_be_bytes());
                Scalar::Decimal(value::Decimal::new(bytes, number.scale() as usize)?)
            }
            Primitive::Date => Scalar::Date(days(text)?),
            Primitive::Timestamp | Primitive::Timestamptz => {
                Scalar::Timestamp { count: self.instant(text)?.ns(), unit_ns: 1 }
            }
            Primitive::Binary => {
                STANDARD.decode_vec(text, bytes).ok()?;
                Scalar::Bytes(bytes)
            }
            Primitive::Time | Primitive::Fixed(_) => return None,
        })
    }

    /// Parses a time in any spelling, or a Unix time. Without an offset, it is in UTC.
    fn instant(self, text: &str) -> Option<Instant> {
        if let Some(unit_ns) = self.unit_ns
            && let Some(count) = Decimal::parse(text)
        {
            return Instant::from_count(count, unit_ns);
        }
        Instant::parse(text)
            .ok()
            .or_else(|| Some(Instant::from_us(INFINITE_MICROS * i64::from(infinity(text)?))))
    }
}

/// Returns whether text can go into a column that has no [`Cast`], so that the column's value still says what the text does.
pub(crate) fn is_lossless(primitive: Primitive, text: &str) -> bool {
    match primitive {
        Primitive::String | Primitive::Boolean => true,
        Primitive::Int | Primitive::Long => quoted_number(text),
        Primitive::Decimal { .. } => decimal::is_plain(text) || quoted_number(text),
        Primitive::Double => quoted_number(text) && scalars::is_double(text),
        Primitive::Timestamp | Primitive::Timestamptz => Decimal::parse(text).is_none(),
        _ => false,
    }
}

/// Returns whether a string is a number as programs print it. `007` and `12e3` are codes, and a fraction that a double would round is
/// quoted to protect its digits.
pub(crate) fn quoted_number(text: &str) -> bool {
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "+0"));
    let is_exponent =
        exponent.parse::<i32>().is_ok() && (mantissa.contains('.') || exponent.starts_with(['+', '-']));
    let is_kept = || {
        let significant = |text: &str| text.replace(['-', '.'], "").trim_matches('0').to_owned();
        let digits = significant(mantissa);
        let printed = format!("{:.*e}", digits.len().saturating_sub(1), text.parse::<f64>().ok()?);
        Some(significant(printed.split_once('e')?.0) == digits)
    };
    let is_number = decimal::is_plain(mantissa) && is_exponent && text.len() <= NUMBER_BYTES_MAX;
    let is_short = text.len() <= f64::DIGITS as usize && mantissa == text;
    scalars::is_non_finite(text)
        || is_number && (is_short || !text.contains(['.', 'e', 'E']) || is_kept() == Some(true))
}

/// Returns the sign of PostgreSQL's infinite date or timestamp.
fn infinity(text: &str) -> Option<i32> {
    [("infinity", 1), ("-infinity", -1)].into_iter().find(|(word, _)| *word == text).map(|(_, sign)| sign)
}

/// Parses a date in any spelling, a midnight, or the days since the epoch.
fn days(text: &str) -> Option<i32> {
    if let Ok(days) = text.parse::<i32>() {
        return (days.unsigned_abs() <= DAYS_MAX).then_some(days);
    }
    match Time::parse(text) {
        Ok(Time::Date(date)) => Some(date.days()),
        Ok(Time::Local(instant) | Time::Zoned { instant, offset_seconds: 0 }) if instant.ns_of_day() == 0 => {
            instant.date().map(Date::days)
        }
        _ => Some(INFINITE_DAYS * infinity(text)?),
    }
}

/// Returns a value as text that [`Cast::parse`] reads.
pub(crate) fn text_of(scalar: Scalar<'_>) -> String {
    match scalar {
        Scalar::Null => "null".to_owned(),
        Scalar::Bool(value) => value.to_string(),
        Scalar::Int(number) | Scalar::TimeOfDay { count: number, .. } => number.to_string(),
        Scalar::Long(number) | Scalar::Duration { ns: number } => number.to_string(),
        Scalar::Float(number) => number.to_string().replace("inf", "Infinity"),
        Scalar::Double(number) => number.to_string().replace("inf", "Infinity"),
        Scalar::Decimal(number) => number.to_string(),
        Scalar::Date(days) => match scalars::date(days) {
            INFINITE_DAYS => "infinity".to_owned(),
            days if days == -INFINITE_DAYS => "-infinity".to_owned(),
            days => Date::from_days(days).to_string(),
        },
        Scalar::Timestamp { count, unit_ns } => match scalars::timestamp(count, unit_ns) {
            Some(INFINITE_MICROS) => "infinity".to_owned(),
            Some(micros) if micros == -INFINITE_MICROS => "-infinity".to_owned(),
            _ => count
                .checked_mul(unit_ns.into())
                .and_then(Instant::from_ns)
                .map_or_else(|| count.to_string(), |instant| instant.to_string().replace(".000Z", "Z")),
        },
        Scalar::String(text) => text.to_owned(),
        Scalar::Bytes(bytes) => STANDARD.encode(bytes),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_has_its_declared_unit_or_the_only_one_that_fits() {
        let expected = Instant::from_ms(1_782_907_230_500);
        for text in ["1782907230.5", "1782907230500", "2026-07-01 14:00:30.5+02", "2026-07-01 12:00:30,500"] {
            assert_eq!(Cast::default().instant(text), Some(expected), "{text}");
        }
        let in_seconds = Cast { unit_ns: Some(1_000_000_000), ..Cast::default() };
        assert_eq!(
            [Cast::default(), in_seconds].map(|cast| cast.instant("-2")),
            [None, Some(Instant::from_ms(-2_000))]
        );
        let dates = ["1969-12-31", "-1", "1969-12-31 00:00:00", "20260701", "1969-12-31 00:00:01"];
        assert_eq!(dates.map(days), [Some(-1), Some(-1), Some(-1), None, None]);
    }

    #[test]
    fn extreme_times_come_back_from_their_text() {
        for micros in
            [-INFINITE_MICROS, -210_863_520_000_000_000, -1, 0, 9_223_371_244_799_999_999, INFINITE_MICROS]
        {
            let text = text_of(Scalar::Timestamp { count: micros.into(), unit_ns: 1_000 });
            assert_eq!(Cast::default().instant(&text), Some(Instant::from_us(micros)), "{text}");
        }
        for number in [-INFINITE_DAYS, -2_440_550, -719_528, 0, 2_145_042_905, INFINITE_DAYS] {
            assert_eq!(days(&text_of(Scalar::Date(number))), Some(number));
        }
    }

    #[test]
    fn a_string_is_a_number_only_if_the_number_says_the_same() {
        for text in
            ["30", "-4.50", "0.30000000000000004", "1.0E10", "1e-05", "18446744073709551616", "-Infinity"]
        {
            assert!(quoted_number(text), "{text}");
        }
        for text in
            ["", "007", "+1", " 1", "1.", "12e3", "1,5", "nan", "1.0e999", "1.0e-999", "1234567890123456.78"]
        {
            assert!(!quoted_number(text), "{text}");
        }
    }
}
