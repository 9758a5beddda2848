//! Arithmetic as in SQLite: an integer that overflows becomes a float, and division by zero is null. With a
//! decimal, all but division is exact.

use crate::Value;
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
        Some(match (self, operand(a)?, operand(b)?) {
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
