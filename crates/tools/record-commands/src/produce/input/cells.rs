//! Converts the text of a CSV cell to JSON of a given type. A conversion that could lose or misread data is an error.

use schema_formats::layout::ValueType;
use serde_json::Value;
use serde_json::value::RawValue;
use values::{Time, TimeError};

use super::documents::compact;
use super::records::quoted;
use super::time::instant;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DecimalMark {
    Point,
    Comma,
    /// A point, in a file whose delimiter suggests a locale in which points group thousands.
    DoubtfulPoint,
}

pub(super) fn string(text: &str) -> String {
    Value::from(text).to_string()
}

pub(super) fn write_string(text: &str, json: &mut Vec<u8>) {
    // Writing to a vector cannot fail.
    drop(serde_json::to_writer(json, text));
}

/// Returns the cell as JSON of the first of `types` that fits, or `None` if it is empty and cannot be null. A cell that may be a
/// string stays one.
pub(super) fn convert(text: &str, types: &[ValueType], mark: DecimalMark) -> Result<Option<String>, String> {
    let is_string = types.is_empty() || types.contains(&ValueType::String);
    let text = if is_string { text } else { text.trim() };
    if text.is_empty() && types.contains(&ValueType::Null) {
        return Ok(Some("null".to_owned()));
    }
    if is_string {
        return Ok(Some(string(text)));
    }
    if text.is_empty() {
        return Ok(None);
    }
    let mut first_error = None;
    let candidates = types.iter().filter(|of| !matches!(of, ValueType::Null | ValueType::Symbol));
    for of in candidates.chain(types.iter().filter(|of| **of == ValueType::Symbol)) {
        match convert_to(text, *of, mark) {
            Ok(json) => return Ok(Some(json)),
            Err(reason) => _ = first_error.get_or_insert(reason),
        }
    }
    Err(first_error
        .unwrap_or_else(|| format!("{} is not empty, and the field can only be null", quoted(text))))
}

fn convert_to(text: &str, of: ValueType, mark: DecimalMark) -> Result<String, String> {
    let expected = |what: &str| format!("{} is not {what}", quoted(text));
    match of {
        ValueType::Null | ValueType::String | ValueType::Symbol => Ok(string(text)),
        ValueType::Boolean => match &*text.to_ascii_lowercase() {
            "true" | "t" | "yes" | "1" => Ok("true".to_owned()),
            "false" | "f" | "no" | "0" => Ok("false".to_owned()),
            _ => Err(expected("true or false")),
        },
        ValueType::Integer => {
            let json = number(text, mark)?;
            // Not `.000`, which may be a thousand.
            let whole = json.strip_suffix(".0").or_else(|| json.strip_suffix(".00")).unwrap_or(&json);
            if whole.contains(['.', 'e', 'E']) { Err(expected("an integer")) } else { Ok(whole.to_owned()) }
        }
        ValueType::Float | ValueType::Double => {
            let json = number(text, mark)?;
            let is_exact = |integer: i128| match of {
                ValueType::Float => integer as f32 as i128 == integer,
                _ => integer as f64 as i128 == integer,
            };
            if json.contains(['.', 'e', 'E']) || json.parse().is_ok_and(is_exact) {
                return Ok(json);
            }
            Err(format!(
                "{} would lose digits in a floating-point field: make the field a string",
                quoted(text)
            ))
        }
        ValueType::Number => number(text, mark),
        ValueType::Decimal => {
            let json = number(text, mark)?;
            let has_fraction = json.contains('.') && !json.contains(['e', 'E']);
            Ok(string(if has_fraction { json.trim_end_matches('0').trim_end_matches('.') } else { &json }))
        }
        ValueType::Date => match Time::parse(text) {
            Ok(Time::Date(date)) => Ok(date.days().to_string()),
            Ok(_) | Err(TimeError::Unknown) => Err(expected("a date such as 2026-07-01")),
            Err(error) => Err(format!("{} {error}", quoted(text))),
        },
        ValueType::TimeOfDay { unit_ns } => match Time::parse(&format!("1970-01-01T{text}")) {
            Ok(Time::Local(instant) | Time::Zoned { instant, offset_seconds: 0 }) => {
                Ok((instant.ns_of_day() / unit_ns).to_string())
            }
            _ => Err(expected("a time of day such as 12:00:30")),
        },
        ValueType::Timestamp { unit_ns } => Ok(instant(text)?.ns().div_euclid(unit_ns.into()).to_string()),
        ValueType::TimestampText => Ok(format!("\"{}\"", instant(text)?)),
        ValueType::Nested => {
            serde_json::from_str::<&RawValue>(text).map_err(|_| expected("valid JSON"))?;
            Ok(String::from_utf8_lossy(&compact(text)).into_owned())
        }
    }
}

/// Returns the cell as a JSON number with the same digits.
fn number(text: &str, mark: DecimalMark) -> Result<String, String> {
    let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let (sign, unsigned) = text.split_at(usize::from(text.starts_with('-')));
    let (mantissa, exponent) = unsigned.split_at(unsigned.find(['e', 'E']).unwrap_or(unsigned.len()));
    let (whole, fraction) = match mantissa.split_once(if mark == DecimalMark::Comma { ',' } else { '.' }) {
        Some(("", fraction)) => ("0", Some(fraction)),
        Some((whole, fraction)) => (whole, Some(fraction)),
        None => (mantissa, None),
    };
    let is_exponent =
        exponent.get(1..).is_none_or(|rest| is_digits(rest.strip_prefix(['+', '-']).unwrap_or(rest)));
    let shown = || quoted(text);
    if !is_digits(whole) || !fraction.is_none_or(is_digits) || !is_exponent {
        let fix = match mark {
            DecimalMark::Comma if text.contains('.') => ": remove any thousands separators",
            DecimalMark::Comma => "",
            _ if text.contains(',') => {
                ": remove any thousands separators, and pass --decimal-mark , for a decimal comma"
            }
            _ => "",
        };
        return Err(format!("{} is not a number{fix}", shown()));
    }
    let is_padded = whole.len() > 1 && whole.starts_with('0');
    let Some(fraction) = fraction else {
        if is_padded {
            return Err(format!(
                "{} would lose its leading zeros as a number: make the field a string",
                shown()
            ));
        }
        return Ok(text.to_owned());
    };
    let may_be_grouped =
        fraction.len() == 3 && whole.len() <= 3 && !whole.starts_with('0') && exponent.is_empty();
    if mark == DecimalMark::DoubtfulPoint && may_be_grouped {
        return Err(format!(
            "the point in {} may separate thousands: if it does not, pass --decimal-mark .",
            shown()
        ));
    }
    let whole = &whole[whole.find(|digit| digit != '0').unwrap_or(whole.len() - 1)..];
    Ok(format!("{sign}{whole}.{fraction}{exponent}"))
}
