//! The keywords that look at one value and have no subschemas: `enum`, `const`, bounds, `multipleOf` and `format`.
//!
//! A schema's numbers are rounded as those of a payload are, so equal digits always give equal numbers.

use std::cmp::Ordering;
use std::fmt;

use serde_json::{Number, Value};

use super::formats::Format;
use super::number::Decimal;
use crate::json::Json;

/// Steps for `multipleOf`, which prints the number and divides its digits.
const DIVISION_STEPS: usize = 16;

#[derive(Debug)]
pub(super) enum Assertion {
    /// `enum` or `const`.
    OneOf(Constants),
    Limit(Measure, Relation, Number),
    MultipleOf(Decimal),
    Format(&'static Format),
}

/// The quantity that a bound limits.
#[derive(Clone, Copy, Debug)]
pub(super) enum Measure {
    Number,
    Characters,
    Items,
    Properties,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Relation {
    Below,
    AtMost,
    AtLeast,
    Above,
}

#[derive(Debug)]
pub(super) struct Constants {
    /// The sorted results of [`key`].
    keys: Vec<Box<[u8]>>,
    key_bytes_max: usize,
}

impl Assertion {
    pub(super) fn one_of(values: &[Json]) -> Self {
        // A constant that `serde_json` refuses equals no payload.
        let values = values.iter().filter_map(|value| serde_json::from_str(&value.to_string()).ok());
        let mut keys: Vec<Box<[u8]>> = values.filter_map(|it| Some(key(&it, usize::MAX)?.into())).collect();
        keys.sort_unstable();
        let key_bytes_max = keys.iter().map(|key| key.len()).max().unwrap_or(0);
        Self::OneOf(Constants { keys, key_bytes_max })
    }

    pub(super) fn limit(measure: Measure, relation: Relation, limit: &Decimal) -> Self {
        Self::Limit(measure, relation, rounded(limit))
    }

    pub(super) fn multiple_of(divisor: &Decimal) -> Self {
        let rounded = decimal(&rounded(divisor)).filter(Decimal::is_positive);
        Self::MultipleOf(rounded.unwrap_or_else(|| divisor.clone()))
    }

    /// Returns the size of the constants.
    pub(super) fn constant_bytes(&self) -> usize {
        if let Self::OneOf(constants) = self { constants.keys.iter().map(|key| key.len()).sum() } else { 0 }
    }

    /// Returns the estimated cost of checking a value.
    pub(super) fn steps(&self, value: &Value) -> usize {
        let text_bytes = value.as_str().map_or(0, str::len);
        match self {
            Self::OneOf(constants) if value.is_array() || value.is_object() => {
                1 + constants.key_bytes_max / 32
            }
            Self::MultipleOf(_) => DIVISION_STEPS,
            Self::Format(_) => 1 + text_bytes / 4,
            Self::OneOf(_) | Self::Limit(..) => 1 + text_bytes / 64,
        }
    }

    pub(super) fn accepts(&self, value: &Value) -> bool {
        match (self, value) {
            (Self::OneOf(Constants { keys, key_bytes_max }), _) => key(value, *key_bytes_max)
                .is_some_and(|key| keys.binary_search_by(|known| (**known).cmp(&key[..])).is_ok()),
            (Self::Limit(measure, relation, limit), _) => {
                measure.of(value).is_none_or(|measured| relation.holds(compare(&measured, limit)))
            }
            (Self::MultipleOf(divisor), Value::Number(number)) => is_multiple(number, divisor),
            (Self::Format((_, has_format)), Value::String(text)) => has_format(text),
            (Self::MultipleOf(_) | Self::Format(_), _) => true,
        }
    }
}

/// Describes a value that the assertion refuses.
impl fmt::Display for Assertion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OneOf(_) => f.write_str("the value is not one that `enum` or `const` allows"),
            Self::MultipleOf(divisor) => write!(f, "the value is not a multiple of {divisor}"),
            Self::Format((name, _)) => write!(f, "the value is not a \"{name}\""),
            Self::Limit(measure, relation, limit) => {
                let (comparison, unit) = match (measure, relation) {
                    (Measure::Number, Relation::Below) => ("is not less than", ""),
                    (Measure::Number, Relation::AtMost) => ("is greater than the maximum of", ""),
                    (Measure::Number, Relation::AtLeast) => ("is less than the minimum of", ""),
                    (Measure::Number, Relation::Above) => ("is not greater than", ""),
                    (Measure::Characters, Relation::AtMost) => ("is longer than", " characters"),
                    (Measure::Characters, _) => ("is shorter than", " characters"),
                    (Measure::Items, Relation::AtMost) => ("has more than", " items"),
                    (Measure::Items, _) => ("has fewer than", " items"),
                    (Measure::Properties, Relation::AtMost) => ("has more than", " properties"),
                    (Measure::Properties, _) => ("has fewer than", " properties"),
                };
                write!(f, "the value {comparison} {limit}{unit}")
            }
        }
    }
}

impl Measure {
    /// Returns `None` for a value of another type.
    fn of(self, value: &Value) -> Option<Number> {
        match (self, value) {
            (Self::Number, Value::Number(number)) => Some(number.clone()),
            (Self::Characters, Value::String(text)) => Some(text.chars().count().into()),
            (Self::Items, Value::Array(items)) => Some(items.len().into()),
            (Self::Properties, Value::Object(members)) => Some(members.len().into()),
            _ => None,
        }
    }
}

impl Relation {
    fn holds(self, order: Ordering) -> bool {
        match self {
            Self::Below => order.is_lt(),
            Self::AtMost => order.is_le(),
            Self::AtLeast => order.is_ge(),
            Self::Above => order.is_gt(),
        }
    }
}

/// Returns the nearest number that a payload can have.
fn rounded(number: &Decimal) -> Number {
    let text = number.java_text();
    let largest = || Number::from_f64(if number.is_positive() { f64::MAX } else { f64::MIN });
    text.parse().ok().or_else(largest).unwrap_or_else(|| 0.into())
}

/// Returns the shortest decimal that stands for a number.
fn decimal(number: &Number) -> Option<Decimal> {
    Decimal::new(&Json::Number(number.to_string()))
}

/// Returns the exact value of an integer, however it is written, unless it is huge.
fn whole(number: &Number) -> Option<i128> {
    let float = || number.as_f64().filter(|float| float.fract() == 0.0 && float.abs() < 1e30);
    number.as_i128().or_else(|| Some(float()? as i128))
}

fn is_multiple(number: &Number, divisor: &Decimal) -> bool {
    // A huge float has lost digits. Its text may have been the shortest decimal, or the float's exact value.
    let huge = number.as_f64().filter(|float| number.is_f64() && float.abs() >= 2_f64.powi(53));
    whole(number) == Some(0)
        || decimal(number).is_some_and(|it| it.is_multiple_of(divisor))
        || huge.is_some_and(|huge| rounded(divisor).as_f64().is_some_and(|divisor| huge % divisor == 0.0))
}

fn compare(left: &Number, right: &Number) -> Ordering {
    match (whole(left), whole(right)) {
        (Some(left), Some(right)) => left.cmp(&right),
        // One has a fraction or is huge, so rounding the other one does not change their order.
        _ => left.as_f64().partial_cmp(&right.as_f64()).unwrap_or(Ordering::Equal),
    }
}

/// Returns bytes that are equal exactly for equal values, or `None` if there would be more than `bytes_max`.
pub(super) fn key(value: &Value, bytes_max: usize) -> Option<Vec<u8>> {
    let mut key = Key { bytes: Vec::new(), bytes_max };
    key.value(value).map(|()| key.bytes)
}

struct Key {
    bytes: Vec<u8>,
    bytes_max: usize,
}

impl Key {
    /// `1` equals `1.0`, and `Map` is sorted by name.
    fn value(&mut self, value: &Value) -> Option<()> {
        match value {
            Value::Null => self.token(b'n', &[]),
            Value::Bool(value) => self.token(if *value { b't' } else { b'f' }, &[]),
            Value::Number(number) => {
                let digits = whole(number).map_or_else(|| number.to_string(), |whole| whole.to_string());
                self.token(b'#', digits.as_bytes())
            }
            Value::String(text) => self.token(b'"', text.as_bytes()),
            Value::Array(items) => {
                self.token(b'[', &[])?;
                items.iter().try_for_each(|item| self.value(item))?;
                self.token(b']', &[])
            }
            Value::Object(members) => {
                self.token(b'{', &[])?;
                for (name, member) in members {
                    self.token(b'"', name.as_bytes())?;
                    self.value(member)?;
                }
                self.token(b'}', &[])
            }
        }
    }

    fn token(&mut self, tag: u8, text: &[u8]) -> Option<()> {
        (self.bytes.len() + text.len() + 2 <= self.bytes_max).then(|| {
            self.bytes.push(tag);
            self.bytes.extend_from_slice(text);
            // UTF-8 never contains this byte.
            self.bytes.push(0xFF);
        })
    }
}
