//! The comparisons of `--filter`, in which null is an ordinary value.

use std::borrow::Cow;
use std::cmp::Ordering;

use super::Budget;
use crate::{Value, json};

/// The memory of a `serde_json` object, and that of one item or field.
const OBJECT_BYTES: usize = 640;
const ITEM_BYTES: usize = 64;
/// The cost of one byte of a tree. It is below that of new text, because a tree is freed at once.
const TREE_COST: usize = 4;

/// Compares two values, or returns `None` if their types are not comparable. A number and a string are
/// compared as strings, because keys are parsed as JSON, which turns the key `17` into a number.
pub(super) fn order(a: &Value<'_>, b: &Value<'_>, budget: &Budget) -> Option<Ordering> {
    match (a, b) {
        (Value::Null, Value::Null) => Some(Ordering::Equal),
        (Value::Bool(a), Value::Bool(b)) => Some(a.cmp(b)),
        (Value::Int(a), Value::Int(b)) => Some(a.cmp(b)),
        (Value::Text(a), Value::Text(b)) => Some(a.cmp(b)),
        // Integers beyond `i64` would equal their neighbours as floats.
        (Value::Int(_) | Value::Json(_), Value::Int(_) | Value::Json(_))
            if a.is_number() && b.is_number() =>
        {
            Some(a.total_cmp(b))
        }
        _ if a.is_number() && b.is_number() => a.to_number()?.to_f64().partial_cmp(&b.to_number()?.to_f64()),
        (Value::Text(_), number) | (number, Value::Text(_)) if number.is_number() => {
            Some(text(a, budget)?.cmp(&text(b, budget)?))
        }
        (Value::Json(_), Value::Json(_)) => (tree(a, budget)? == tree(b, budget)?).then_some(Ordering::Equal),
        _ => None,
    }
}

/// Returns whether a string has a substring, an array an item, or an object a field.
pub(super) fn contains(whole: &Value<'_>, part: &Value<'_>, budget: &Budget) -> bool {
    let mut is_found = false;
    match (whole, part) {
        (Value::Text(whole), Value::Text(part)) => return whole.contains(&**part),
        (Value::Json(array), Value::Json(_)) if array.starts_with('[') && !part.is_number() => {
            let Some(part) = tree(part, budget) else { return false };
            json::for_each_item(array, |item| {
                is_found = is_found || tree(&json::value_of(item), budget).is_some_and(|item| item == part);
            })
        }
        (Value::Json(array), _) if array.starts_with('[') => json::for_each_item(array, |item| {
            // An integer beyond `i64` is parsed again for each item.
            let is_affordable = || !part.is_number() || budget.read(part.bytes().len()).is_some();
            is_found = is_found
                || (is_affordable() && order(&json::value_of(item), part, budget) == Some(Ordering::Equal));
        }),
        (Value::Json(object), Value::Text(wanted)) => {
            json::for_each_field(object, |name, _| is_found |= name == wanted.as_bytes())
        }
        _ => false,
    };
    is_found
}

/// Returns a string as it is, and any other value but null as normalized JSON.
pub(super) fn text<'a>(value: &'a Value<'_>, budget: &Budget) -> Option<Cow<'a, str>> {
    match value {
        Value::Null | Value::Text(_) => value.to_text(),
        _ => Some(tree(value, budget)?.to_string().into()),
    }
}

/// Converts a value to a tree, which can take a hundred times the memory of its text, if the budget covers that.
fn tree(value: &Value<'_>, budget: &Budget) -> Option<serde_json::Value> {
    let size = |byte: &u8| match byte {
        b'{' => OBJECT_BYTES,
        b'[' => 2 * ITEM_BYTES,
        b',' => ITEM_BYTES,
        _ => 1,
    };
    budget.read(value.bytes().iter().map(size).sum::<usize>().saturating_mul(TREE_COST))?;
    Some(value.to_json())
}
