//! Compares and searches objects and arrays.

use std::borrow::Cow;
use std::cmp::Ordering;

use schema_formats::json::Json;
use values::json;

use super::Budget;
use crate::Value;
use crate::value::from_json;

/// The memory of an object in a tree, and that of one item or field.
const OBJECT_BYTES: usize = 640;
const ITEM_BYTES: usize = 64;
/// The cost of one byte of a tree. It is below that of new text, because a tree is freed at once.
const TREE_COST: usize = 4;

/// Returns whether two objects or arrays have the same content, whatever their white space and the order of their fields.
pub(super) fn are_equal(a: &Value<'_>, b: &Value<'_>, budget: &Budget) -> Option<bool> {
    Some(is_same(&tree(a, budget)?, &tree(b, budget)?))
}

/// Compares trees whose members are sorted. Numbers are equal by their exact values.
fn is_same(a: &Json, b: &Json) -> bool {
    match (a, b) {
        (Json::Number(a), Json::Number(b)) => {
            from_json::number(a).compare(&from_json::number(b)).is_ok_and(Ordering::is_eq)
        }
        (Json::Array(a), Json::Array(b)) => a.len() == b.len() && a.iter().zip(b).all(|(a, b)| is_same(a, b)),
        (Json::Object(a), Json::Object(b)) => {
            a.len() == b.len() && a.iter().zip(b).all(|(a, b)| a.0 == b.0 && is_same(&a.1, &b.1))
        }
        _ => a == b,
    }
}

/// Returns whether text has a substring, an array an item, or an object a field. Returns `None` for any other `whole`.
pub(super) fn contains(whole: &Value<'_>, part: &Value<'_>, budget: &Budget) -> Option<bool> {
    let mut is_found = false;
    match (whole, part) {
        (_, Value::Null) => return None,
        (Value::Text(whole), _) => return Some(whole.contains(&*part.to_text()?)),
        (Value::Bytes(whole), _) => return Some(String::from_utf8_lossy(whole).contains(&*part.to_text()?)),
        (Value::Json(array), Value::Json(_)) if array.starts_with('[') => {
            let part = tree(part, budget)?;
            json::for_each_item(array, |item| {
                is_found = is_found
                    || tree(&from_json::value_of(item), budget).is_some_and(|item| is_same(&item, &part));
            })
        }
        (Value::Json(array), _) if array.starts_with('[') => json::for_each_item(array, |item| {
            // Text may be converted again for each item.
            is_found = is_found
                || (budget.read(part.bytes().len()).is_some()
                    && from_json::value_of(item).compare(part).is_ok_and(Ordering::is_eq));
        }),
        (Value::Json(object), _) => {
            let wanted = part.to_text()?;
            json::for_each_field(object, |name, _| is_found |= name == wanted)
        }
        _ => return None,
    };
    Some(is_found)
}

/// Returns the text that `matches` sees: an object or array is normalized JSON, and bytes are read as UTF-8.
pub(super) fn text<'a>(value: &'a Value<'_>, budget: &Budget) -> Option<Cow<'a, str>> {
    match value {
        Value::Json(_) => Some(tree(value, budget)?.to_string().into()),
        Value::Bytes(bytes) => Some(String::from_utf8_lossy(bytes)),
        _ => value.to_text(),
    }
}

/// Converts a value to a tree with sorted members, which can take a hundred times the memory of its text, if the budget covers that.
fn tree(value: &Value<'_>, budget: &Budget) -> Option<Json> {
    let size = |byte: &u8| match byte {
        b'{' => OBJECT_BYTES,
        b'[' => 2 * ITEM_BYTES,
        b',' => ITEM_BYTES,
        _ => 1,
    };
    budget.read(value.bytes().iter().map(size).sum::<usize>().saturating_mul(TREE_COST))?;
    let mut text = String::new();
    value.write_json(&mut text);
    // The parser refuses some valid JSON, such as very deep nesting.
    Some(Json::parse(&text).map_or(Json::String(text), |json| json.sorted()))
}
