//! Compares and hashes values.

use std::cmp::Ordering;
use std::hash::{Hash as _, Hasher};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::{DAY_NS, Value, decimal, number_in};
use crate::time::{MILLISECOND_NS, MILLISECONDS_END, SECONDS_START, date_time_ns};

/// A smaller number that is compared with a date counts days. As milliseconds, it would be in the first hours of 1970.
const DAYS_END: u64 = 10_000_000;
/// A smaller number is seconds or milliseconds, also for a time with a finer unit. That covers the years 1653 to 2286.
const USUAL_MS_END: u64 = 10_000_000_000_000;
/// The end of the year 9999, which is a common way to write "never".
const CALENDAR_MS_END: u64 = 253_402_300_800_000;

impl Value<'_> {
    /// Returns the total order of sorting and grouping: by type, with null first, and then by value.
    pub(crate) fn total_cmp(&self, other: &Value<'_>) -> Ordering {
        let floats = |a: f64, b: f64| a.partial_cmp(&b).unwrap_or(Ordering::Equal);
        match (self, other) {
            (Value::Int(a), Value::Int(b)) => a.cmp(b),
            (Value::Text(a), Value::Text(b)) if a == b => Ordering::Equal,
            (Value::Text(a), Value::Text(b)) => sort_key(a).cmp(&sort_key(b)),
            (Value::Bool(a), Value::Bool(b)) => a.cmp(b),
            (Value::Float(a), Value::Float(b)) => floats(*a, *b),
            // Exact, also where an integer has no float.
            (Value::Int(a), Value::Float(b)) => {
                floats(*a as f64, *b).then_with(|| i128::from(*a).cmp(&(*b as i128)))
            }
            (Value::Decimal(a), Value::Decimal(b)) => decimal::compare(a, b),
            (Value::Decimal(a), Value::Int(b)) => decimal::compare(a, &b.to_string()),
            (Value::Decimal(a), Value::Float(b)) => decimal::compare_with_float(a, *b),
            _ if self.is_number() && other.is_number() => other.total_cmp(self).reverse(),
            _ if self.is_time() && other.is_time() => self.to_time_ns().cmp(&other.to_time_ns()),
            _ => self.rank().cmp(&other.rank()).then_with(|| self.bytes().cmp(other.bytes())),
        }
    }

    /// Hashes the value so that those which [`Self::total_cmp`] finds equal have the same hash.
    pub(crate) fn hash_into(&self, hasher: &mut impl Hasher) {
        match self {
            Self::Bool(value) => value.hash(hasher),
            Self::Int(number) => number.hash(hasher),
            Self::Date(_) | Self::Time(..) => self.to_time_ns().hash(hasher),
            Self::Float(number) if number.fract() != 0.0 => number.to_bits().hash(hasher),
            Self::Float(number) if number.abs() < i64::MAX as f64 => (*number as i64).hash(hasher),
            Self::Float(number) => Value::Decimal(format!("{number:.0}").into()).hash_into(hasher),
            Self::Decimal(text) => match decimal::trimmed(text) {
                text if let Ok(number) = text.parse::<i64>() => number.hash(hasher),
                text if let Ok(number) = text.parse::<f64>()
                    && number.fract() != 0.0
                    && decimal::compare_with_float(text, number).is_eq() =>
                {
                    number.to_bits().hash(hasher);
                }
                text => text.hash(hasher),
            },
            _ => self.bytes().hash(hasher),
        }
    }

    /// Compares for `=` and `<`, converting text to the type of the other side. Returns `None` if either is null,
    /// or if they cannot be compared.
    pub(crate) fn compare(&self, other: &Value<'_>) -> Option<Ordering> {
        match (self, other) {
            (Value::Null, _) | (_, Value::Null) => None,
            (Value::Float(number), _) | (_, Value::Float(number)) if number.is_nan() => None,
            (_, Value::Text(text)) => self.compare_with_text(text),
            _ if self.rank() == other.rank() => Some(self.total_cmp(other)),
            (Value::Bool(value), _) if other.is_number() => Value::Int((*value).into()).compare(other),
            _ if self.is_time() && other.is_number() => self.compare_with_number(other),
            (Value::Text(_), _) => other.compare(self).map(Ordering::reverse),
            _ if self.is_number() && (other.is_time() || matches!(other, Value::Bool(_))) => {
                other.compare(self).map(Ordering::reverse)
            }
            _ => None,
        }
    }

    fn compare_with_text(&self, text: &str) -> Option<Ordering> {
        match self {
            Self::Text(own) => {
                // JSON has 64-bit Unix times in quotes, to keep their digits.
                let unix_ns = |text: &str| number_in(text).filter(|it| !it.has_doubtful_unit())?.to_time_ns();
                let times = match (date_time_ns(own), date_time_ns(text)) {
                    (None, None) => None,
                    (a, b) => a.or_else(|| unix_ns(own)).zip(b.or_else(|| unix_ns(text))),
                };
                Some(times.map_or_else(|| (**own).cmp(text), |(a, b)| a.cmp(&b)))
            }
            Self::Json(own) => Some((**own).cmp(text)),
            // Protobuf's JSON shows bytes in base64.
            Self::Bytes(own) if STANDARD.decode(text).is_ok_and(|bytes| bytes == **own) => {
                Some(Ordering::Equal)
            }
            Self::Bytes(own) => Some((**own).cmp(text.as_bytes())),
            Self::Bool(own) if let Ok(value) = text.parse::<bool>() => Some(own.cmp(&value)),
            _ => self.compare(&number_in(text).or_else(|| date_time_ns(text).map(Value::time_ns))?),
        }
    }

    /// Compares a time with a Unix time. If a schema stores the time in days, microseconds or nanoseconds, a number that fits that unit
    /// has it, because `ottla consume` prints it so.
    fn compare_with_number(&self, number: &Value<'_>) -> Option<Ordering> {
        let ns = self.to_time_ns()?;
        if let Some(unit_ns) = self.fine_unit_ns()
            && let count = number.to_number()?.to_i64()
            && count.unsigned_abs() >= USUAL_MS_END
        {
            return Some(ns.cmp(&(i128::from(count) * unit_ns)));
        }
        let other_ns = match number {
            Value::Int(days) if matches!(self, Self::Date(_)) && days.unsigned_abs() < DAYS_END => {
                i128::from(*days) * DAY_NS
            }
            _ if self.is_remote_time() => number.to_number()?.to_ns(),
            _ => number.to_time_ns()?,
        };
        Some(ns.cmp(&other_ns))
    }

    /// Returns whether this time is so close to 1970, or so far from it, that only milliseconds make sense for it.
    fn is_remote_time(&self) -> bool {
        let ms = self.to_time_ns().map_or(0, |ns| (ns / MILLISECOND_NS).unsigned_abs());
        !(u128::from(10 * SECONDS_START)..MILLISECONDS_END.into()).contains(&ms)
    }

    /// Returns whether this is a number that could count more than one unit as a Unix time.
    pub(crate) fn has_doubtful_unit(&self) -> bool {
        let count =
            (!self.is_time()).then(|| self.to_number()).flatten().map_or(0, |it| it.to_i64().unsigned_abs());
        (1..SECONDS_START).contains(&count) || (CALENDAR_MS_END + 1..MILLISECONDS_END).contains(&count)
    }

    /// Returns the unit of a time that its schema stores in microseconds or nanoseconds.
    fn fine_unit_ns(&self) -> Option<i128> {
        let Self::Time(_, unit_ns) = self else { return None };
        Some(i128::from(*unit_ns)).filter(|unit_ns| (1..MILLISECOND_NS).contains(unit_ns))
    }

    /// Returns whether this is a time, and `other` a number that may count another unit than [`Self::compare`] assumes.
    pub(crate) fn is_unit_ambiguous(&self, other: &Value<'_>) -> bool {
        let ns = match self {
            Self::Time(ns, _) => ns,
            Self::Text(text) if other.is_number() => {
                return date_time_ns(text).is_some_and(|ns| Value::time_ns(ns).is_unit_ambiguous(other));
            }
            _ => return false,
        };
        let Some(number) = (!other.is_time()).then(|| other.to_number()).flatten() else { return false };
        match (self.fine_unit_ns(), number.to_i64().unsigned_abs()) {
            (_, 1..SECONDS_START) if !self.is_remote_time() => true,
            // The time itself is stored as such a small number.
            (Some(unit_ns), 1..USUAL_MS_END) => {
                (1..u128::from(USUAL_MS_END)).contains(&(ns / unit_ns).unsigned_abs())
            }
            (Some(1), count) => (USUAL_MS_END..USUAL_MS_END * 1000).contains(&count),
            (Some(_), count) => (USUAL_MS_END..=CALENDAR_MS_END).contains(&count),
            (None, count) => count > CALENDAR_MS_END && count < MILLISECONDS_END,
        }
    }

    pub(crate) fn is_time(&self) -> bool {
        matches!(self, Self::Date(_) | Self::Time(..))
    }

    fn rank(&self) -> u8 {
        match self {
            Self::Null => 0,
            Self::Bool(_) => 1,
            Self::Int(_) | Self::Float(_) | Self::Decimal(_) => 2,
            Self::Date(_) | Self::Time(..) => 3,
            Self::Text(_) => 4,
            Self::Json(_) => 5,
            Self::Bytes(_) => 6,
        }
    }
}

/// Sorts ISO 8601 text by its time, as `<` compares it. To keep the order total, all such text is in one run, before
/// other text that starts with a digit.
fn sort_key(text: &str) -> (u8, i128, &str) {
    match date_time_ns(text) {
        Some(ns) => (1, ns, text),
        None => (if text < "0" { 0 } else { 2 }, 0, text),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn total_order_is_exact_across_types() {
        let ascending = [
            Value::Null,
            Value::Bool(false),
            Value::Bool(true),
            Value::Float(f64::NEG_INFINITY),
            Value::Decimal("-9223372036854775810".into()),
            Value::Decimal("-9223372036854775809".into()),
            Value::Int(i64::MIN),
            Value::Decimal("-0.50".into()),
            Value::Float(0.5),
            Value::Decimal("0.5000000000000000000000000000000000000000001".into()),
            Value::Float(9_007_199_254_740_992.0),
            Value::Int(9_007_199_254_740_993),
            Value::Int(i64::MAX),
            Value::Float(9_223_372_036_854_775_808.0),
            Value::Decimal("18446744073709551614".into()),
            Value::Decimal("18446744073709551615".into()),
            Value::time(0),
            Value::Date(1),
            Value::text(""),
            Value::text("2026-07-01T12:00+02:00"),
            Value::text("2026-07-01T11:00:00Z"),
            Value::text("2026-07-01T11:00Z"),
            Value::text("2026-07-01T11:00:00.5Z"),
            Value::text("2026-07-01T11:30 or so"),
            Value::Json("[]".into()),
            Value::Bytes(vec![0xff].into()),
        ];
        for (i, a) in ascending.iter().enumerate() {
            for (j, b) in ascending.iter().enumerate() {
                assert_eq!(a.total_cmp(b), i.cmp(&j), "{a:?} and {b:?}");
            }
        }
    }
}
