//! `cast` and `try_cast`, with DuckDB's rounding.

use values::{Decimal, Interval, Rounding};

use crate::Value;
use crate::value::{Number, from_json};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Cast {
    pub(crate) to: Type,
    /// Whether a value that cannot be converted becomes null.
    pub(crate) is_try: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Type {
    Integer,
    Double,
    Decimal {
        precision: u32,
        scale: u32,
    },
    Text,
    Boolean,
    Date,
    /// A time without a zone.
    Timestamp,
    Instant,
    Interval,
}

impl Cast {
    pub(super) fn apply(self, value: Value<'_>) -> Result<Value<'_>, String> {
        let value = match value {
            Value::Text(_) if self.to == Type::Text => return Ok(value),
            // A scalar that `json_extract` has returned.
            Value::Json(json) if self.to != Type::Text && !json.starts_with(['{', '[']) => {
                from_json::value_of(&json).into_owned()
            }
            other => other,
        };
        match self.to.convert(&value) {
            Err(_) if self.is_try => Ok(Value::Null),
            result => result,
        }
    }
}

impl Type {
    fn convert(self, value: &Value<'_>) -> Result<Value<'static>, String> {
        let too_large = || format!("{} is too large for the type of the cast", value.shown());
        Ok(match (self, value) {
            (_, Value::Null) => Value::Null,
            (Self::Integer, _) => {
                let whole = match digits(value)? {
                    Number::Float(number) => whole_of(number.round_ties_even()),
                    exact => exact
                        .to_decimal()
                        .and_then(|it| it.round(0, Rounding::Nearest))
                        .map(Decimal::unscaled),
                };
                Value::Int(whole.and_then(|whole| whole.try_into().ok()).ok_or_else(too_large)?)
            }
            (Self::Double, Value::Text(text)) if let Ok(number) = text.trim().parse() => Value::Float(number),
            (Self::Double, _) => Value::Float(value.float()?),
            (Self::Decimal { precision, scale }, _) => {
                let rounded = match digits(value)? {
                    Number::Float(number) => whole_of((number * 10_i128.pow(scale) as f64).round()),
                    exact => exact
                        .to_decimal()
                        .and_then(|it| it.round(scale.cast_signed(), Rounding::Nearest)?.with_scale(scale))
                        .map(Decimal::unscaled),
                };
                let fitting = rounded.filter(|it| it.unsigned_abs() < 10_u128.pow(precision));
                Decimal::new(fitting.ok_or_else(too_large)?, scale).ok_or_else(too_large)?.into()
            }
            (Self::Text, _) => Value::text(value.varchar()),
            (Self::Boolean, _) => value.condition()?.into(),
            (Self::Date, _) => Value::Date(value.instant()?.date().ok_or_else(too_large)?),
            (Self::Timestamp, _) => Value::Local(value.instant()?),
            (Self::Instant, _) => Value::at(value.instant()?),
            (Self::Interval, Value::Interval(interval)) => Value::Interval(interval.clone()),
            (Self::Interval, _) => Value::from(Interval::parse(&value.varchar()).ok_or_else(|| {
                format!(
                    "{} is not an interval: expected '5 minutes', '1 day 2 hours' or '90s'",
                    value.shown()
                )
            })?),
        })
    }
}

/// Converts the value to a number, and text without the detour through a float.
fn digits(value: &Value<'_>) -> Result<Number, String> {
    match value {
        Value::Text(text) if let Some(exact) = Decimal::parse(text.trim()) => Ok(Number::Decimal(exact)),
        _ => value.number(),
    }
}

pub(super) fn whole_of(number: f64) -> Option<i128> {
    (number.abs() < 1e38).then_some(number as i128)
}
