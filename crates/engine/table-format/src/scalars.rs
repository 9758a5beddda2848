//! Converts a payload's scalars to the cells of a column. Nothing is rounded, except that times keep whole microseconds.

use std::io::Write as _;

use schema_formats::value::Scalar;
use values::Decimal;

use crate::rows::Cell;
use crate::schema::{EXACT_MAX, INT_DIGITS, LONG_DIGITS, Primitive, decimal_bytes};

const MICROSECOND_NS: i128 = 1_000;
const SECOND_NS: u128 = 1_000_000_000;
const DAY_MICROS: i64 = 86_400_000_000;
/// Iceberg has no infinite date or timestamp. DuckDB reads these values and their negatives as such, and they sort last and first anywhere.
pub(crate) const INFINITE_DAYS: i32 = i32::MAX;
pub(crate) const INFINITE_MICROS: i64 = i64::MAX;

/// Returns `None` if the column cannot hold the value. `scratch` receives bytes that the payload lacks.
#[inline]
pub(crate) fn cell<'a>(
    primitive: Primitive,
    scalar: Scalar<'a>,
    scratch: &'a mut Vec<u8>,
) -> Option<Cell<'a>> {
    scratch.clear();
    Some(match (primitive, scalar) {
        (Primitive::String, Scalar::String(text)) => Cell::Bytes(text.as_bytes()),
        (Primitive::Binary, Scalar::Bytes(bytes)) => Cell::Bytes(bytes),
        (Primitive::Boolean, Scalar::Bool(value)) => Cell::Bool(value),
        (Primitive::Int, _) => Cell::Int(integer(scalar)?.try_into().ok()?),
        (Primitive::Long, _) => Cell::Long(integer(scalar)?.try_into().ok()?),
        (Primitive::Float, Scalar::Float(number)) => Cell::Float(number),
        (Primitive::Double, Scalar::Float(number)) => Cell::Double(number.into()),
        (Primitive::Double, Scalar::Double(number)) => Cell::Double(number),
        (Primitive::Double, _) => {
            Cell::Double(integer(scalar).filter(|number| number.unsigned_abs() <= EXACT_MAX.into())? as f64)
        }
        (Primitive::Date, Scalar::Date(days)) => Cell::Int(date(days)),
        (Primitive::Time, Scalar::TimeOfDay { count, unit_ns }) => {
            Cell::Long(micros(count.into(), unit_ns).filter(|micros| (0..DAY_MICROS).contains(micros))?)
        }
        (Primitive::Timestamp | Primitive::Timestamptz, Scalar::Timestamp { count, unit_ns }) => {
            Cell::Long(timestamp(count, unit_ns)?)
        }
        (Primitive::Decimal { precision, scale }, _) => {
            let number = match scalar {
                Scalar::Decimal(number) => {
                    Decimal::new(signed(number.unscaled())?, number.scale().try_into().ok()?)
                }
                _ => Decimal::new(integer(scalar)?, 0),
            };
            decimal(number?.with_scale(scale.try_into().ok()?)?.unscaled(), precision, scratch)?
        }
        (Primitive::Uuid, Scalar::Bytes(bytes)) if bytes.len() == 16 => Cell::Bytes(bytes),
        (Primitive::Uuid, Scalar::String(text)) => {
            let is_valid = text.split('-').map(str::len).eq([8, 4, 4, 4, 12]) && !text.contains('+');
            scratch.extend(
                u128::from_str_radix(&text.replace('-', ""), 16).ok().filter(|_| is_valid)?.to_be_bytes(),
            );
            Cell::Bytes(scratch)
        }
        (Primitive::String, _) => {
            write_text(scalar, scratch)?;
            Cell::Bytes(scratch)
        }
        _ => return None,
    })
}

fn micros(count: i128, unit_ns: i64) -> Option<i64> {
    if unit_ns % 1_000 == 0 {
        return i64::try_from(count).ok()?.checked_mul(unit_ns / 1_000);
    }
    count.checked_mul(unit_ns.into())?.div_euclid(MICROSECOND_NS).try_into().ok()
}

/// Returns the days that a column stores. Debezium has numbers of its own for PostgreSQL's infinities.
pub(crate) fn date(days: i32) -> i32 {
    match days {
        2_146_033_979 => INFINITE_DAYS,
        -2_147_472_691 => -INFINITE_DAYS,
        _ => days,
    }
}

/// Like [`date`], for the microseconds of a timestamp.
pub(crate) fn timestamp(count: i128, unit_ns: i64) -> Option<i64> {
    match i64::try_from(count) {
        Ok(9_223_372_036_825_200_000) if unit_ns > 1 => Some(INFINITE_MICROS),
        Ok(-9_223_372_036_832_400_000 | i64::MIN) if unit_ns > 1 => Some(-INFINITE_MICROS),
        _ => micros(count, unit_ns),
    }
}

/// Parses the key of a map, which a visitor receives as text.
pub(crate) fn of_key(primitive: Primitive, text: &str) -> Option<Scalar<'_>> {
    match primitive {
        Primitive::String => Some(Scalar::String(text)),
        Primitive::Boolean => text.parse().ok().map(Scalar::Bool),
        _ => text.parse().ok().map(Scalar::Long),
    }
}

/// Returns whether a double holds a JSON number. A fraction counts as the nearest double, as in DuckDB, unless its whole part would change.
pub(crate) fn is_double(digits: &str) -> bool {
    double(digits).is_some()
}

/// Parses a JSON number for which [`is_double`] holds.
pub(crate) fn double(digits: &str) -> Option<f64> {
    let number = nearest_double(digits)?;
    let is_whole_part_exact = || {
        let whole = digits.split('.').next().unwrap_or_default();
        whole.parse().is_ok_and(|whole: i64| whole.unsigned_abs() <= EXACT_MAX)
    };
    (number.abs() < EXACT_MAX as f64 || digits.contains(char::is_alphabetic) || is_whole_part_exact())
        .then_some(number)
}

/// Parses a number that does not overflow, NaN, or an infinity.
pub(crate) fn nearest_double(text: &str) -> Option<f64> {
    text.parse().ok().filter(|number: &f64| number.is_finite() || text.ends_with(char::is_alphabetic))
}

/// Returns whether this is one of the words that Python, Java and JavaScript write for a double.
pub(crate) fn is_non_finite(text: &str) -> bool {
    matches!(text, "NaN" | "Infinity" | "-Infinity")
}

fn integer(scalar: Scalar<'_>) -> Option<i128> {
    match scalar {
        Scalar::Int(number) => Some(number.into()),
        Scalar::Long(number) => Some(number),
        // A time in a column of integers is the number that encodes it.
        Scalar::Date(days) => Some(days.into()),
        Scalar::TimeOfDay { count, .. } => Some(count.into()),
        Scalar::Timestamp { count, .. } => Some(count),
        // JSON Schema counts 1.0 as an integer. Above 2^53, the double may not be the number that was written.
        Scalar::Double(number) if number.fract() == 0.0 && number.abs() < EXACT_MAX as f64 => {
            Some(number as i128)
        }
        _ => None,
    }
}

/// Writes a value whose type Iceberg lacks.
fn write_text(scalar: Scalar<'_>, out: &mut Vec<u8>) -> Option<()> {
    match scalar {
        Scalar::Decimal(number) => write!(out, "{number}").ok(),
        // A Protobuf enum's number that its schema does not name.
        Scalar::Int(number) => write!(out, "{number}").ok(),
        Scalar::TimeOfDay { count, unit_ns } => {
            let micros = i128::from(count).checked_mul(unit_ns.into())?.div_euclid(MICROSECOND_NS);
            // PostgreSQL has 24:00:00.
            let micros = i64::try_from(micros).ok().filter(|micros| (0..=DAY_MICROS).contains(micros))?;
            let (seconds, fraction) = (micros / 1_000_000, micros % 1_000_000);
            write!(out, "{:02}:{:02}:{:02}.{fraction:06}", seconds / 3_600, seconds / 60 % 60, seconds % 60)
                .ok()
        }
        Scalar::Duration { ns } => {
            let (sign, ns) = (if ns < 0 { "-" } else { "" }, ns.unsigned_abs());
            let seconds = format!("{}.{:09}", ns / SECOND_NS, ns % SECOND_NS);
            write!(out, "{sign}{}s", seconds.trim_end_matches('0').trim_end_matches('.')).ok()
        }
        _ => None,
    }
}

/// Reads big-endian two's complement.
pub(crate) fn signed(bytes: &[u8]) -> Option<i128> {
    let (first, rest) = bytes.split_first()?;
    rest.iter().try_fold(i128::from(first.cast_signed()), |number, byte| {
        number.checked_mul(256)?.checked_add((*byte).into())
    })
}

/// Reads the cell of a decimal.
pub(crate) fn unscaled_of(cell: Cell<'_>) -> Option<i128> {
    match cell {
        Cell::Int(number) => Some(number.into()),
        Cell::Long(number) => Some(number.into()),
        Cell::Bytes(bytes) => signed(bytes),
        Cell::Bool(_) | Cell::Float(_) | Cell::Double(_) => None,
    }
}

pub(crate) fn decimal(unscaled: i128, precision: usize, scratch: &mut Vec<u8>) -> Option<Cell<'_>> {
    (unscaled.unsigned_abs() < 10_u128.pow(precision as u32)).then(|| match precision {
        ..=INT_DIGITS => Cell::Int(unscaled as i32),
        _ if precision <= LONG_DIGITS => Cell::Long(unscaled as i64),
        _ => {
            scratch.extend(&unscaled.to_be_bytes()[16 - decimal_bytes(precision)..]);
            Cell::Bytes(scratch)
        }
    })
}
