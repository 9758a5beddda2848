//! Compares and hashes values.

use std::cmp::Ordering;
use std::hash::{Hash as _, Hasher};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use values::time::{DAY_NS, unix_unit_ns};
use values::{Decimal, Instant, Interval, decimal, json};

use super::{Value, from_json, number_in, time_in};

impl Value<'_> {
    /// Returns the total order of sorting and grouping: by type, with null first, and then by value.
    pub(crate) fn total_cmp(&self, other: &Value<'_>) -> Ordering {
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
            (Value::Decimal(a), Value::Int(b)) if let Some(a) = Decimal::parse(a) => {
                a.cmp(&Decimal::from(*b))
            }
            (Value::Decimal(a), Value::Int(b)) => decimal::compare(a, &b.to_string()),
            (Value::Decimal(_), Value::Float(b)) if b.is_nan() => Ordering::Less,
            (Value::Decimal(a), Value::Float(b)) => decimal::compare_with_float(a, *b),
            (Value::Interval(a), Value::Interval(b)) => a.length_ns().cmp(&b.length_ns()),
            _ if self.is_number() && other.is_number() => other.total_cmp(self).reverse(),
            _ if self.is_time() && other.is_time() => self.instant().cmp(&other.instant()),
            _ => self.rank().cmp(&other.rank()).then_with(|| self.bytes().cmp(other.bytes())),
        }
    }

    /// Hashes the value so that those which [`Self::total_cmp`] finds equal have the same hash.
    pub(crate) fn hash_into(&self, hasher: &mut impl Hasher) {
        match self {
            Self::Bool(value) => value.hash(hasher),
            Self::Int(number) => number.hash(hasher),
            Self::Date(_) | Self::Time(..) | Self::Local(_) => self.instant().map(Instant::ns).hash(hasher),
            Self::Interval(interval) => interval.length_ns().hash(hasher),
            Self::Float(number) if number.is_nan() => {}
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

    /// Compares two values that are not null for `=` and `<`, converting text to the type of the other side.
    pub(crate) fn compare(&self, other: &Value<'_>) -> Result<Ordering, String> {
        match (self, other) {
            (Value::Int(a), Value::Int(b)) => Ok(a.cmp(b)),
            (_, Value::Text(text)) => self.compare_with_text(other, text),
            (Value::Decimal(text), Value::Float(b)) => Ok(floats(text.parse().unwrap_or(f64::NAN), *b)),
            (Value::Text(_), _) | (Value::Float(_), Value::Decimal(_)) => {
                other.compare(self).map(Ordering::reverse)
            }
            (Value::Json(text), _) if text.starts_with('"') && other.is_number() => {
                from_json::value_of(text).compare(other)
            }
            (Value::Json(_), Value::Json(_)) => {
                Err("arrays and objects have no order: compare one of their elements or fields".to_owned())
            }
            _ if self.rank() == other.rank() => Ok(self.total_cmp(other)),
            (Value::Bool(value), _) if other.is_number() => Value::Int((*value).into()).compare(other),
            _ if self.is_time() && other.is_number() => {
                Ok(self.instant()?.cmp(&self.instant_of_number(other)?))
            }
            (Value::Interval(_), _) if other.is_number() => Err(format!(
                "{} has no unit, so it cannot be compared with an interval: write interval '90 seconds', or compare epoch_ms(x)",
                other.shown()
            )),
            _ if self.is_number()
                && (other.is_time() || matches!(other, Value::Bool(_) | Value::Interval(_))) =>
            {
                other.compare(self).map(Ordering::reverse)
            }
            _ => Err(self.incomparable(other)),
        }
    }

    pub(crate) fn incomparable(&self, other: &Value<'_>) -> String {
        format!(
            "{} cannot be compared with {}: give them one type, in SQL with x::text or try_cast(x as double)",
            self.shown(),
            other.shown()
        )
    }

    /// `other` is the value of `text`.
    fn compare_with_text(&self, other: &Value<'_>, text: &str) -> Result<Ordering, String> {
        match self {
            Self::Text(own) if own == text => Ok(Ordering::Equal),
            Self::Text(own) => {
                // JSON has 64-bit Unix times in quotes, to keep their digits.
                let has_time = time_in(own).is_some() || time_in(text).is_some();
                let times = has_time.then(|| self.instant().ok().zip(other.instant().ok())).flatten();
                Ok(times.map_or_else(|| (**own).cmp(text), |(a, b)| a.cmp(&b)))
            }
            Self::Json(own) if own.starts_with('"') && json::checked(text).is_none() => Err(format!(
                "{} is JSON, and {} is not: write ->> in place of json_extract",
                self.shown(),
                other.shown()
            )),
            Self::Json(own) => Ok((**own).cmp(text)),
            // Protobuf's JSON shows bytes in base64.
            Self::Bytes(own) if STANDARD.decode(text).is_ok_and(|bytes| bytes == **own) => {
                Ok(Ordering::Equal)
            }
            Self::Bytes(own) => Ok((**own).cmp(text.as_bytes())),
            Self::Bool(own) => Ok(Some(*own).cmp(&other.condition()?)),
            Self::Interval(_) => {
                self.compare(&Interval::parse(text).map(Value::from).ok_or_else(|| self.incomparable(other))?)
            }
            _ if let Some(number) = number_in(text) => self.compare(&number),
            _ if self.is_time() || time_in(text).is_some() => Ok(self.instant()?.cmp(&other.instant()?)),
            _ => Err(self.incomparable(other)),
        }
    }

    /// Converts a number that is compared with this time. If its digits do not tell its unit, it must be about as long as
    /// the number that is stored for the time, which `ottla consume` prints.
    fn instant_of_number(&self, number: &Value<'_>) -> Result<Instant, String> {
        let (Value::Int(count), Self::Time(..) | Self::Date(_)) = (number, self) else {
            return number.instant();
        };
        let count = i128::from(*count);
        let unit_ns = i128::from(if let Self::Time(_, unit_ns) = self { *unit_ns } else { DAY_NS });
        let digits = |count: i128| count.unsigned_abs().checked_ilog10().unwrap_or(0);
        let stored = self.instant()?.ns() / unit_ns.max(1);
        let is_like_stored = digits(count).abs_diff(digits(stored)) <= 1;
        if count == stored || (is_like_stored && unix_unit_ns(count).is_none()) {
            return Instant::from_ns(count * unit_ns).map_or_else(|| number.instant(), Ok);
        }
        number.instant()
    }

    pub(crate) fn is_time(&self) -> bool {
        matches!(self, Self::Date(_) | Self::Time(..) | Self::Local(_))
    }

    /// Returns a number that the values of one kind share.
    pub(crate) fn rank(&self) -> u8 {
        match self {
            Self::Null => 0,
            Self::Bool(_) => 1,
            Self::Int(_) | Self::Float(_) | Self::Decimal(_) => 2,
            Self::Date(_) | Self::Time(..) | Self::Local(_) => 3,
            Self::Interval(_) => 4,
            Self::Text(_) => 5,
            Self::Json(_) => 6,
            Self::Bytes(_) => 7,
        }
    }
}

/// As in DuckDB, NaN equals itself and is greater than any other number.
fn floats(a: f64, b: f64) -> Ordering {
    a.partial_cmp(&b).unwrap_or_else(|| a.is_nan().cmp(&b.is_nan()))
}

/// Sorts text that spells a time by that time, as `<` compares it. To keep the order total, all such text is in one run,
/// before other text that starts with a digit.
fn sort_key(text: &str) -> (u8, i128, &str) {
    match time_in(text) {
        Some(time) => (1, time.instant().ns(), text),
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
            Value::Float(f64::NAN),
            Value::at_ms(0),
            Value::Date(values::Date::from_days(1)),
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
