//! Converts a value to a type that `ottla.table.types` or an annotation gives it. Every conversion passes through text.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use chrono::{DateTime, Datelike as _, FixedOffset, NaiveDate, NaiveDateTime};
use model::calendar::start_of_day;
use schema_formats::value::{Decimal, Scalar, unscaled};

use crate::schema::Primitive;

const DAY_MS: i64 = units::DAY_MS.cast_signed();
/// A larger number is no count of days: it may be a Unix time, or a date such as 20260701.
const DAYS_MAX: u32 = 3_000_000;
/// A number that stands for a time is read with this many digits after its point.
const TIME_SCALE: u32 = 9;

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
            Primitive::Int | Primitive::Long => Scalar::Long(unscaled(text, 0)?),
            Primitive::Float => Scalar::Float(text.parse().ok()?),
            Primitive::Double => Scalar::Double(text.parse().ok().filter(|number: &f64| number.is_finite())?),
            Primitive::Decimal { scale, .. } => {
                bytes.extend(unscaled(text, scale)?.to_be_bytes());
                Scalar::Decimal(Decimal::new(bytes, scale)?)
            }
            Primitive::Date => Scalar::Date(days(text)?),
            Primitive::Timestamp | Primitive::Timestamptz => {
                Scalar::Timestamp { count: self.nanoseconds(text)?, unit_ns: 1 }
            }
            Primitive::Binary => {
                STANDARD.decode_vec(text, bytes).ok()?;
                Scalar::Bytes(bytes)
            }
            Primitive::Time | Primitive::Fixed(_) => return None,
        })
    }

    /// Parses a Unix time, or ISO 8601. Without an offset, that is UTC.
    fn nanoseconds(self, text: &str) -> Option<i128> {
        if let Some(scaled) = unscaled(text, TIME_SCALE as usize) {
            let one = 10_i128.pow(TIME_SCALE);
            let unit_ns = self.unit_ns.or_else(|| units::unix_unit_ns((scaled / one).try_into().ok()?))?;
            return Some(scaled.checked_mul(unit_ns.into())?.div_euclid(one));
        }
        let with_offset = text.parse::<DateTime<FixedOffset>>().ok().map(|time| time.naive_utc());
        let time = with_offset
            .or_else(|| text.replacen(' ', "T", 1).parse::<NaiveDateTime>().ok())
            .or_else(|| text.parse::<NaiveDate>().ok()?.and_hms_opt(0, 0, 0))?;
        Some(i128::from(time.and_utc().timestamp_micros()) * 1_000)
    }
}

/// Parses a date such as `2026-07-01`, or the days since the epoch.
fn days(text: &str) -> Option<i32> {
    if let Ok(days) = text.parse::<i32>() {
        return (days.unsigned_abs() <= DAYS_MAX).then_some(days);
    }
    let date: NaiveDate = text.parse().ok()?;
    (start_of_day(date.year().into(), date.month().into(), date.day().into())?.0 / DAY_MS).try_into().ok()
}

/// Returns a value as text that [`Cast::parse`] reads. A date or time beyond the calendar is its number.
pub(crate) fn text_of(scalar: Scalar<'_>) -> String {
    match scalar {
        Scalar::Null => "null".to_owned(),
        Scalar::Bool(value) => value.to_string(),
        Scalar::Int(number) | Scalar::TimeOfDay { count: number, .. } => number.to_string(),
        Scalar::Long(number) | Scalar::Duration { ns: number } => number.to_string(),
        Scalar::Float(number) => number.to_string(),
        Scalar::Double(number) => number.to_string(),
        Scalar::Decimal(number) => number.to_string(),
        Scalar::Date(days) => DateTime::from_timestamp_millis(i64::from(days) * DAY_MS)
            .map_or_else(|| days.to_string(), |time| time.date_naive().to_string()),
        Scalar::Timestamp { count, unit_ns } => {
            let micros =
                count.checked_mul(unit_ns.into()).and_then(|ns| ns.div_euclid(1_000).try_into().ok());
            micros
                .and_then(DateTime::from_timestamp_micros)
                .map_or_else(|| count.to_string(), |time| format!("{time:?}"))
        }
        Scalar::String(text) => text.to_owned(),
        Scalar::Bytes(bytes) => STANDARD.encode(bytes),
    }
}

#[test]
fn a_time_has_its_declared_unit_or_the_only_one_that_fits() {
    let expected_ns = 1_782_907_230_500_000_000;
    for text in ["1782907230.5", "1782907230500", "2026-07-01T14:00:30.5+02:00", "2026-07-01 12:00:30.500"] {
        assert_eq!(Cast::default().nanoseconds(text), Some(expected_ns), "{text}");
    }
    let in_seconds = Cast { unit_ns: Some(1_000_000_000), ..Cast::default() };
    assert_eq!(
        [Cast::default(), in_seconds].map(|cast| cast.nanoseconds("-2")),
        [None, Some(-2_000_000_000)]
    );
    assert_eq!(["1969-12-31", "-1", "20260701"].map(days), [Some(-1), Some(-1), None]);
}
