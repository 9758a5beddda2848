//! Arithmetic as in SQLite: an integer that overflows becomes a float, and division by zero is null.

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
    /// A time plus or minus milliseconds is a time, and the difference of two times is milliseconds.
    pub(super) fn apply(self, a: &Value<'_>, b: &Value<'_>) -> Option<Value<'static>> {
        let ((a, is_a_time), (b, is_b_time)) = (operand(a)?, operand(b)?);
        let result = self.of_numbers(a, b)?;
        Some(match (self, is_a_time, is_b_time) {
            (Self::Add | Self::Subtract, true, false) | (Self::Add, false, true) => {
                Value::Time(result.to_i64())
            }
            _ => result.into(),
        })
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

/// Returns the value as a number, and whether it is a time.
fn operand(value: &Value<'_>) -> Option<(Number, bool)> {
    match value.to_number() {
        Some(number) => Some((number, matches!(value, Value::Time(_)))),
        None => Some((Number::Int(value.to_time()?), true)),
    }
}
