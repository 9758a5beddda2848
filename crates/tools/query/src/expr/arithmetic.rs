//! Arithmetic as in SQLite: an integer that overflows becomes a float, and division by zero is null. With a
//! decimal, all but division is exact.

use super::Warning;
use crate::Value;
use crate::time::{MILLISECOND_NS, SECONDS_START};
use crate::value::Number;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Arithmetic {
    Add,
    Subtract,
    Multiply,
    Divide,
    Remainder,
}

impl Arithmetic {
    /// A time plus or minus milliseconds is a time, and the difference of two times is milliseconds. Returns `None` if
    /// an operand is neither a number nor a time.
    pub(super) fn apply(self, a: &Value<'_>, b: &Value<'_>) -> Option<Value<'static>> {
        let (mut a, mut b) = (operand(a)?, operand(b)?);
        match (self, a, b) {
            (Self::Subtract, Operand::Time(_), _) => b = b.as_unix_time(),
            (Self::Subtract, _, Operand::Time(_)) => a = a.as_unix_time(),
            _ => {}
        }
        Some(match (self, a, b) {
            (Self::Subtract, Operand::Time(a), Operand::Time(b)) => {
                Number::milliseconds(a.checked_sub(b)?).into()
            }
            (Self::Subtract, Operand::Time(ns), Operand::Number(ms)) => {
                Value::time_ns(ns.checked_sub(ms.to_ns())?)
            }
            (Self::Add, Operand::Time(ns), Operand::Number(ms))
            | (Self::Add, Operand::Number(ms), Operand::Time(ns)) => {
                Value::time_ns(ns.checked_add(ms.to_ns())?)
            }
            (_, a, b) => {
                let (a, b) = (a.to_number(), b.to_number());
                self.of_decimals(a, b).or_else(|| self.of_numbers(a, b)).map_or(Value::Null, Value::from)
            }
        })
    }

    /// Returns a warning if the result is unlikely to be the intended one.
    pub(super) fn doubt(self, a: &Value<'_>, b: &Value<'_>) -> Option<Warning> {
        matches!(self, Self::Subtract | Self::Divide | Self::Remainder).then_some(())?;
        match (self, operand(a)?, operand(b)?) {
            // Unix seconds look like a few weeks in milliseconds.
            (Self::Subtract, Operand::Time(_), Operand::Number(number))
                if number.unix_unit_ns() > MILLISECOND_NS =>
            {
                Some(Warning::AmbiguousUnit)
            }
            (Self::Divide, Operand::Number(Number::Int(a)), Operand::Number(Number::Int(b))) => {
                a.checked_rem(b).filter(|rest| *rest != 0).map(|_| Warning::Truncated)
            }
            (Self::Remainder, Operand::Number(a), Operand::Number(b)) if self.of_decimals(a, b).is_none() => {
                (a.to_f64().fract() != 0.0 || b.to_f64().fract() != 0.0).then_some(Warning::Truncated)
            }
            _ => None,
        }
    }

    fn of_decimals(self, a: Number, b: Number) -> Option<Number> {
        (matches!(a, Number::Decimal(_)) || matches!(b, Number::Decimal(_))).then_some(())?;
        let (a, b) = (a.to_fixed()?, b.to_fixed()?);
        let exact = match self {
            Self::Add => a.aligned(b, i128::checked_add),
            Self::Subtract => a.aligned(b, i128::checked_sub),
            Self::Multiply => a.multiply(b),
            Self::Remainder => a.aligned(b, i128::checked_rem),
            Self::Divide => None,
        };
        exact.map(Number::Decimal)
    }

    fn of_numbers(self, a: Number, b: Number) -> Option<Number> {
        let exact = |checked: fn(i64, i64) -> Option<i64>| match (a, b) {
            (Number::Int(a), Number::Int(b)) => checked(a, b).map(Number::Int),
            _ => None,
        };
        let (x, y) = (a.to_f64(), b.to_f64());
        Some(match self {
            Self::Add => exact(i64::checked_add).unwrap_or(Number::Float(x + y)),
            Self::Subtract => exact(i64::checked_sub).unwrap_or(Number::Float(x - y)),
            Self::Multiply => exact(i64::checked_mul).unwrap_or(Number::Float(x * y)),
            Self::Divide if y == 0.0 => return None,
            Self::Divide => exact(i64::checked_div).unwrap_or(Number::Float(x / y)),
            Self::Remainder if b.to_i64() == 0 => return None,
            Self::Remainder => exact(|a, b| Some(a.wrapping_rem(b)))
                .unwrap_or_else(|| Number::Float(a.to_i64().wrapping_rem(b.to_i64()) as f64)),
        })
    }
}

#[derive(Clone, Copy)]
enum Operand {
    Number(Number),
    /// Nanoseconds since the epoch.
    Time(i128),
}

impl Operand {
    /// Turns a number into a time if it is Unix seconds, or over three years in milliseconds.
    fn as_unix_time(self) -> Self {
        match self {
            Self::Number(number)
                if number.unix_unit_ns() != MILLISECOND_NS
                    || number.to_i64().unsigned_abs() >= 100 * SECONDS_START =>
            {
                Self::Time(number.to_unix_ns())
            }
            other => other,
        }
    }

    fn to_number(self) -> Number {
        match self {
            Self::Number(number) => number,
            Self::Time(ns) => Number::milliseconds(ns),
        }
    }
}

fn operand(value: &Value<'_>) -> Option<Operand> {
    match value.to_number() {
        Some(number) if !value.is_time() => Some(Operand::Number(number)),
        _ => value.to_time_ns().map(Operand::Time),
    }
}
