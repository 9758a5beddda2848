//! The comparisons of `--filter`, in which null is an ordinary value.

use std::borrow::Cow;
use std::cmp::Ordering;

use crate::{Value, json};

/// Compares two values, or returns `None` if their types are not comparable. A number and a string are
/// compared as strings, because keys are parsed as JSON, which turns the key `17` into a number.
pub(super) fn order(a: &Value<'_>, b: &Value<'_>) -> Option<Ordering> {
    match (a, b) {
        (Value::Null, Value::Null) => Some(Ordering::Equal),
        (Value::Bool(a), Value::Bool(b)) => Some(a.cmp(b)),
        (Value::Int(a), Value::Int(b)) => Some(a.cmp(b)),
        (Value::Text(a), Value::Text(b)) => Some(a.cmp(b)),
        _ if a.is_number() && b.is_number() => a.to_number()?.to_f64().partial_cmp(&b.to_number()?.to_f64()),
        (Value::Text(_), number) | (number, Value::Text(_)) if number.is_number() => {
            Some(text(a)?.cmp(&text(b)?))
        }
        (Value::Json(_), Value::Json(_)) => (a.to_json() == b.to_json()).then_some(Ordering::Equal),
        _ => None,
    }
}

/// Returns whether a string has a substring, an array an item, or an object a field.
pub(super) fn contains(whole: &Value<'_>, part: &Value<'_>) -> bool {
    let mut is_found = false;
    match (whole, part) {
        (Value::Text(whole), Value::Text(part)) => return whole.contains(&**part),
        (Value::Json(array), Value::Json(_)) if array.starts_with('[') && !part.is_number() => {
            let part = part.to_json();
            json::for_each_item(array, |item| is_found |= json::value_of(item).to_json() == part)
        }
        (Value::Json(array), _) if array.starts_with('[') => json::for_each_item(array, |item| {
            is_found = is_found || order(&json::value_of(item), part) == Some(Ordering::Equal);
        }),
        (Value::Json(object), Value::Text(wanted)) => {
            json::for_each_field(object, |name, _| is_found |= name == wanted.as_bytes())
        }
        _ => false,
    };
    is_found
}

/// Returns a string as it is, and any other value but null as normalized JSON.
pub(super) fn text<'a>(value: &'a Value<'_>) -> Option<Cow<'a, str>> {
    match value {
        Value::Null | Value::Text(_) => value.to_text(),
        _ => Some(value.to_json().to_string().into()),
    }
}
