//! Comparisons. One that would succeed with a result that nobody means is an error.

use std::cmp::Ordering;

use super::{Budget, Expr, Op, containers};
use crate::Value;
use crate::value::{number_in, time_in};

/// Relative difference up to which a computed float may differ from another number only because it was rounded.
const ROUNDING_ERROR_MAX: f64 = 1e-13;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Comparison {
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
}

/// A value, and the expression that it came from.
#[derive(Clone, Copy)]
pub(super) struct Side<'s>(pub(super) &'s Expr, pub(super) &'s Value<'s>);

impl Comparison {
    fn holds(self, order: Ordering) -> bool {
        match self {
            Self::Equal => order.is_eq(),
            Self::NotEqual => order.is_ne(),
            Self::Less => order.is_lt(),
            Self::LessOrEqual => order.is_le(),
            Self::Greater => order.is_gt(),
            Self::GreaterOrEqual => order.is_ge(),
        }
    }

    pub(crate) fn is_equality(self) -> bool {
        matches!(self, Self::Equal | Self::NotEqual)
    }

    /// Returns `None` if a value is null.
    pub(super) fn of(self, a: Side<'_>, b: Side<'_>, budget: &Budget) -> Result<Option<bool>, String> {
        let is_guessed = |side: Side<'_>| side.0.is_untyped() || matches!(side.0, Expr::Literal(_));
        let order = match (a.1, b.1) {
            (Value::Null, _) | (_, Value::Null) => return Ok(None),
            (Value::Json(_), Value::Json(_)) if self.is_equality() => {
                return Ok(
                    containers::are_equal(a.1, b.1, budget).map(|is_equal| is_equal == (self == Self::Equal))
                );
            }
            (Value::Text(x), Value::Text(y)) if !is_guessed(a) || !is_guessed(b) => x.cmp(y),
            (Value::Text(x), Value::Text(y)) => {
                self.check_time(a, b)?;
                self.check_time(b, a)?;
                if !self.is_equality()
                    && (a.0.is_untyped() || b.0.is_untyped())
                    && let Some(numeric) = number_in(y).and_then(|y| number_in(x)?.compare(&y).ok())
                    && self.holds(numeric) != self.holds(x.cmp(y))
                {
                    return Err(numbers_as_text(a.1, b.1));
                }
                a.1.compare(b.1)?
            }
            (Value::Date(_), text @ Value::Text(_)) | (text @ Value::Text(_), Value::Date(_))
                if matches!(
                    (a.0, b.0),
                    (Expr::Literal(Value::Text(_)), _) | (_, Expr::Literal(Value::Text(_)))
                ) && text.instant()?.ns_of_day() != 0 =>
            {
                // DuckDB would drop the time of day.
                return Err(format!(
                    "a date is compared with {}: write a date, or in SQL timestamp '…'",
                    text.shown()
                ));
            }
            _ => a.1.compare(b.1)?,
        };
        if self.holds(order) != self.holds(Ordering::Equal) {
            check_rounding(a, b)?;
            check_rounding(b, a)?;
        }
        Ok(Some(self.holds(order)))
    }

    /// Fails if `time` spells a time, and `other` does not. A field that is no time is just unequal to one.
    fn check_time(self, time: Side<'_>, other: Side<'_>) -> Result<(), String> {
        let matters =
            !self.is_equality() || (matches!(other.0, Expr::Literal(_)) && !other.1.bytes().is_empty());
        if matters && matches!(time.1, Value::Text(text) if time_in(text).is_some()) {
            let explain = |error| {
                format!(
                    "the time {} is compared with text, but {error}; in SQL, x::text compares as text",
                    time.1.shown()
                )
            };
            other.1.time().map_err(explain)?;
        }
        Ok(())
    }
}

fn check_rounding(computed: Side<'_>, other: Side<'_>) -> Result<(), String> {
    if let Value::Float(number) = computed.1
        && matches!(
            computed.0,
            Expr::Column(_) | Expr::Call(Op::Arithmetic(_) | Op::Function(_) | Op::Once(_), _)
        )
        && number.is_finite()
        && other
            .1
            .to_number()
            .is_some_and(|other| (other.to_f64() - number).abs() < number.abs() * ROUNDING_ERROR_MAX)
    {
        return Err(format!(
            "{} differs from {} only by the rounding of floats: compute with decimals, as in price::decimal(18, 2) * quantity",
            computed.1.shown(),
            other.1.shown()
        ));
    }
    Ok(())
}

pub(crate) fn numbers_as_text(a: &Value<'_>, b: &Value<'_>) -> String {
    format!(
        "{} and {} are text, which is not ordered as numbers are: compare with a number, or in SQL write x::double or x::text",
        a.shown(),
        b.shown()
    )
}
