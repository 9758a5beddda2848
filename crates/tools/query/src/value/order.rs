//! Compares and hashes values for SQL.

use std::cmp::Ordering;
use std::hash::{Hash as _, Hasher};

use super::{Number, Value};

impl Value<'_> {
    /// Returns the total order of sorting and grouping: by type, with null first, and then by value.
    pub(crate) fn total_cmp(&self, other: &Value<'_>) -> Ordering {
        match (self, other) {
            (Value::Int(a), Value::Int(b)) | (Value::Time(a), Value::Time(b)) => a.cmp(b),
            (Value::Text(a), Value::Text(b)) => a.cmp(b),
            (Value::Bool(a), Value::Bool(b)) => a.cmp(b),
            _ if self.is_number() && other.is_number() => compare_numbers(self, other),
            _ => self.rank().cmp(&other.rank()).then_with(|| self.bytes().cmp(other.bytes())),
        }
    }

    /// Hashes the value so that those which [`Self::total_cmp`] finds equal have the same hash.
    pub(crate) fn hash_into(&self, hasher: &mut impl Hasher) {
        match self {
            Self::Bool(value) => value.hash(hasher),
            Self::Int(number) | Self::Time(number) => number.hash(hasher),
            Self::Float(number) if *number == (*number as i64) as f64 => (*number as i64).hash(hasher),
            Self::Float(number) => number.to_bits().hash(hasher),
            _ => self.bytes().hash(hasher),
        }
    }

    /// Compares for `=` and `<`, converting text to the type of the other side. Returns `None` if either is null,
    /// or if they cannot be compared.
    pub(crate) fn compare(&self, other: &Value<'_>) -> Option<Ordering> {
        match (self, other) {
            (Value::Null, _) | (_, Value::Null) => None,
            _ if self.rank() == other.rank() => Some(self.total_cmp(other)),
            (Value::Time(a), Value::Text(_)) => Some(a.cmp(&other.to_time()?)),
            (Value::Text(_), Value::Time(b)) => Some(self.to_time()?.cmp(b)),
            (Value::Text(a), Value::Json(b)) | (Value::Json(a), Value::Text(b))
                if a == b || !(self.is_number() || other.is_number()) =>
            {
                Some(a.cmp(b))
            }
            (Value::Text(_), Value::Json(_)) | (Value::Json(_), Value::Text(_)) => {
                match self.as_large_integer().zip(other.as_large_integer()) {
                    Some((a, b)) => Some(compare_numbers(&a, &b)),
                    None => Some(self.to_number()?.total_cmp(other.to_number()?)),
                }
            }
            _ => Some(self.to_number()?.total_cmp(other.to_number()?)),
        }
    }

    /// Returns the integer beyond `i64` that the value is or spells. As a float, it would equal its neighbours.
    fn as_large_integer(&self) -> Option<Value<'_>> {
        let (Self::Text(text) | Self::Json(text)) = self else { return None };
        let text = text.trim_ascii();
        let digits = text.strip_prefix('-').unwrap_or(text);
        let is_integer =
            matches!(digits.as_bytes(), [b'1'..=b'9', rest @ ..] if rest.iter().all(u8::is_ascii_digit));
        (is_integer && text.parse::<i64>().is_err()).then(|| Value::Json(text.into()))
    }

    fn rank(&self) -> u8 {
        match self {
            Self::Null => 0,
            Self::Bool(_) => 1,
            Self::Int(_) | Self::Float(_) => 2,
            Self::Json(_) if self.is_number() => 2,
            Self::Time(_) => 3,
            Self::Text(_) => 4,
            Self::Json(_) => 5,
            Self::Bytes(_) => 6,
        }
    }
}

/// Compares numbers of which some may be integers beyond `i64`. Their digits decide if they round to one float.
fn compare_numbers(a: &Value<'_>, b: &Value<'_>) -> Ordering {
    let Some((x, y)) = a.to_number().zip(b.to_number()) else { return Ordering::Equal };
    x.total_cmp(y).then_with(|| {
        let digits = (a.bytes().len(), a.bytes()).cmp(&(b.bytes().len(), b.bytes()));
        if x.to_f64() < 0.0 { digits.reverse() } else { digits }
    })
}

impl Number {
    /// Compares exactly, also where an integer has no float.
    fn total_cmp(self, other: Self) -> Ordering {
        let floats = |a: f64, b: f64| a.partial_cmp(&b).unwrap_or(Ordering::Equal);
        let mixed = |a: i64, b: f64| floats(a as f64, b).then_with(|| i128::from(a).cmp(&(b as i128)));
        match (self, other) {
            (Self::Int(a), Self::Int(b)) => a.cmp(&b),
            (Self::Float(a), Self::Float(b)) => floats(a, b),
            (Self::Int(a), Self::Float(b)) => mixed(a, b),
            (Self::Float(a), Self::Int(b)) => mixed(b, a).reverse(),
        }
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
            Value::Json("-9223372036854775810".into()),
            Value::Json("-9223372036854775809".into()),
            Value::Int(i64::MIN),
            Value::Float(0.5),
            Value::Float(9_007_199_254_740_992.0),
            Value::Int(9_007_199_254_740_993),
            Value::Int(i64::MAX),
            Value::Float(9_223_372_036_854_775_808.0),
            Value::Json("18446744073709551614".into()),
            Value::Json("18446744073709551615".into()),
            Value::Time(0),
            Value::text(""),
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
