//! Arithmetic on numbers, times and intervals, as in DuckDB. An overflow is an error.

use values::{Date, Decimal, Interval, Time};

use super::calendar::{self, like};
use crate::Value;
use crate::value::{Number, time_in};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Arithmetic {
    Add,
    Subtract,
    Multiply,
    /// Gives a float.
    Divide,
    /// `//`, which rounds toward zero.
    DivideWhole,
    Remainder,
}

#[derive(Clone, Copy)]
enum Operand {
    Number(Number),
    Time(Time),
    Interval(Interval),
}

impl Arithmetic {
    pub(crate) fn apply(self, a: &Value<'_>, b: &Value<'_>) -> Result<Value<'static>, String> {
        use Arithmetic::{Add, Divide, Multiply, Subtract};
        use Operand::{Interval as Span, Number as Count, Time as At};
        if a.is_null() || b.is_null() {
            return Ok(Value::Null);
        }
        let wrong =
            |fix: &str| format!("failed to compute {} {} {}: {fix}", a.shown(), self.symbol(), b.shown());
        let result = match (self, operand(a)?, operand(b)?) {
            (_, Count(x), Count(y)) => return self.of_numbers(x, y).map_err(wrong),
            (Subtract, At(Time::Date(x)), At(Time::Date(y))) => {
                Some(Value::Int(i64::from(x.days()) - i64::from(y.days())))
            }
            (Subtract, At(x), At(y)) => Interval::between(y.instant(), x.instant()).map(Value::from),
            (Add, At(Time::Date(date)), Count(Number::Int(days)))
            | (Add, Count(Number::Int(days)), At(Time::Date(date))) => add_days(date, days),
            (Subtract, At(Time::Date(date)), Count(Number::Int(days))) => {
                add_days(date, days.saturating_neg())
            }
            (Add, Span(x), Span(y)) => x.checked_add(y).map(Value::from),
            (Subtract, Span(x), Span(y)) => y.checked_neg().and_then(|y| x.checked_add(y)).map(Value::from),
            (Add, _, Span(interval)) => shift(a.time()?, Some(interval)),
            (Add, Span(interval), _) => shift(b.time()?, Some(interval)),
            (Subtract, _, Span(interval)) => shift(a.time()?, interval.checked_neg()),
            (Multiply, Span(interval), Count(factor)) | (Multiply, Count(factor), Span(interval)) => {
                match factor {
                    Number::Int(factor) => interval.checked_mul(factor.into()),
                    _ => calendar::scale(interval, |part| part * factor.to_f64()),
                }
                .map(Value::from)
            }
            (Divide, Span(interval), Count(divisor)) => {
                calendar::scale(interval, |part| part / divisor.to_f64()).map(Value::from)
            }
            (Divide, Span(x), Span(y)) if x.months == 0 && y.months == 0 => {
                Some(Value::Float(x.length_ns() as f64 / y.length_ns() as f64))
            }
            (Add | Subtract, At(_), Count(_)) | (Add | Subtract, Count(_), At(_)) => {
                return Err(wrong(
                    "the number has no unit; write x * interval '1 millisecond' for a duration, or x::timestamptz for a Unix time",
                ));
            }
            _ => return Err(wrong("epoch_ms(x) turns a time or an interval into a number")),
        };
        result.ok_or_else(|| wrong("the result is out of range"))
    }

    fn of_numbers(self, a: Number, b: Number) -> Result<Value<'static>, &'static str> {
        if self == Self::Divide {
            return Ok(Value::Float(a.to_f64() / b.to_f64()));
        }
        let exact = a.to_decimal().zip(b.to_decimal());
        // DuckDB would not round the quotient of other numbers.
        if self == Self::DivideWhole && !(is_integer(a) && is_integer(b)) {
            return Err("// takes integers; write floor(a / b)");
        }
        let Some((x, y)) = exact else {
            return Ok(Value::Float(match self {
                Self::Add => a.to_f64() + b.to_f64(),
                Self::Subtract => a.to_f64() - b.to_f64(),
                Self::Multiply => a.to_f64() * b.to_f64(),
                _ => a.to_f64() % b.to_f64(),
            }));
        };
        let apply = match self {
            Self::Add => Decimal::checked_add,
            Self::Subtract => Decimal::checked_sub,
            Self::Multiply => Decimal::checked_mul,
            _ if y.unscaled() == 0 => return Err("division by zero; nullif(b, 0) makes the result null"),
            Self::Remainder => Decimal::checked_rem,
            _ => Decimal::checked_div_whole,
        };
        let widest = if matches!(a, Number::Int(_)) { b } else { a };
        apply(x, y)
            .map(|exact| widest.result(exact))
            .ok_or("the result has more than 38 digits; write x::double")
    }

    fn symbol(self) -> &'static str {
        match self {
            Self::Add => "+",
            Self::Subtract => "-",
            Self::Multiply => "*",
            Self::Divide => "/",
            Self::DivideWhole => "//",
            Self::Remainder => "%",
        }
    }
}

/// An integer beyond 64 bits is held as a decimal.
fn is_integer(number: Number) -> bool {
    match number {
        Number::Decimal(exact) => exact.scale() == 0 && i64::try_from(exact.unscaled()).is_err(),
        other => matches!(other, Number::Int(_)),
    }
}

fn operand(value: &Value<'_>) -> Result<Operand, String> {
    match value {
        _ if let Some(number) = value.to_number() => Ok(Operand::Number(number)),
        Value::Interval(interval) => Ok(Operand::Interval(**interval)),
        Value::Text(text) if let Some(time) = time_in(text) => Ok(Operand::Time(time)),
        _ if value.is_time() => value.time().map(Operand::Time),
        _ => value.number().map(Operand::Number),
    }
}

fn add_days(date: Date, days: i64) -> Option<Value<'static>> {
    let days = i32::try_from(i64::from(date.days()).checked_add(days)?).ok()?;
    Some(Value::Date(Date::from_days(days)))
}

fn shift(time: Time, interval: Option<Interval>) -> Option<Value<'static>> {
    Some(like(time, interval?.after(time.instant())?))
}
