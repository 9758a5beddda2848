//! The states of `sum`, `avg` and `stddev`.

use values::time::DAY_NS;
use values::{Decimal, Interval};

use crate::Value;
use crate::value::Number;

const OVERFLOW: &str = "a sum is too large: write sum(x::double)";

#[derive(Debug, Default)]
pub(super) struct Sum {
    count: u64,
    /// Wide, so that an overflow does not depend on the order of the records.
    integers: i128,
    decimals: Option<Decimal>,
    floats: Option<f64>,
    /// The rounding errors of `floats` (Neumaier's summation).
    error: f64,
    /// The number of intervals, and their months, days and nanoseconds.
    intervals: Option<Box<(u64, [i128; 3])>>,
}

impl Sum {
    pub(super) fn add(&mut self, value: &Value<'_>) -> Result<(), String> {
        self.count += 1;
        if let Value::Interval(interval) = value {
            let (count, [months, days, ns]) = &mut **self.intervals.get_or_insert_default();
            *count += 1;
            *months += i128::from(interval.months);
            *days += i128::from(interval.days);
            *ns += interval.ns;
            return Ok(());
        }
        match value.number()? {
            Number::Int(number) => self.integers += i128::from(number),
            Number::Decimal(number) => {
                self.decimals =
                    Some(self.decimals.map_or(Some(number), |sum| sum.checked_add(number)).ok_or(OVERFLOW)?);
            }
            Number::Float(number) => {
                let old = self.floats.unwrap_or(0.0);
                let sum = old + number;
                if sum.is_finite() {
                    self.error +=
                        if old.abs() >= number.abs() { (old - sum) + number } else { (number - sum) + old };
                }
                self.floats = Some(sum);
            }
        }
        Ok(())
    }

    pub(super) fn total(&self) -> Result<Value<'static>, String> {
        match self {
            Self { count: 0, .. } => Ok(Value::Null),
            Self { intervals: Some(intervals), .. } => self.interval(intervals, 1),
            Self { floats: Some(_), .. } => Ok(Value::Float(self.float())),
            Self { decimals: None, .. } if let Ok(sum) = self.integers.try_into() => Ok(Value::Int(sum)),
            _ => {
                let whole = Decimal::new(self.integers, 0);
                Ok(self.decimals.map_or(whole, |sum| sum.checked_add(whole?)).ok_or(OVERFLOW)?.into())
            }
        }
    }

    pub(super) fn average(&self) -> Result<Value<'static>, String> {
        match self {
            Self { count: 0, .. } => Ok(Value::Null),
            Self { intervals: Some(intervals), .. } => self.interval(intervals, self.count.into()),
            _ => Ok(Value::Float(self.float() / self.count as f64)),
        }
    }

    fn float(&self) -> f64 {
        self.integers as f64
            + self.decimals.map_or(0.0, Decimal::to_f64)
            + self.floats.unwrap_or(0.0)
            + self.error
    }

    /// Divides the sum of the intervals, down to microseconds.
    fn interval(
        &self,
        &(count, [months, days, ns]): &(u64, [i128; 3]),
        divisor: i128,
    ) -> Result<Value<'static>, String> {
        if count != self.count {
            return Err(
                "intervals and numbers cannot be added: epoch_ms(x) gives an interval's milliseconds"
                    .to_owned(),
            );
        }
        let month_days = months % divisor * 30;
        let ns = ns + (days % divisor + month_days % divisor) * i128::from(DAY_NS);
        let fitting = || {
            Some(Interval {
                months: (months / divisor).try_into().ok()?,
                days: (days / divisor + month_days / divisor).try_into().ok()?,
                ns: Interval::checked_ns(if divisor == 1 { ns } else { ns / divisor / 1000 * 1000 })?,
            })
        };
        Ok(Value::from(fitting().ok_or(OVERFLOW)?))
    }
}

/// Welford's algorithm for the variance.
#[derive(Debug, Default)]
pub(super) struct Spread {
    count: f64,
    mean: f64,
    squares: f64,
}

impl Spread {
    pub(super) fn add(&mut self, number: f64) {
        self.count += 1.0;
        let distance = number - self.mean;
        self.mean += distance / self.count;
        self.squares += distance * (number - self.mean);
    }

    /// Returns the standard deviation of a sample.
    pub(super) fn deviation(&self) -> Value<'static> {
        if self.count < 2.0 { Value::Null } else { Value::Float((self.squares / (self.count - 1.0)).sqrt()) }
    }
}
