//! Evaluates expressions for the elements of an array.

use super::{Arithmetic, Budget, Input, Warning};
use crate::value::from_json;
use crate::{Value, json};

/// The level of the element of `unnest`.
pub(crate) const UNNESTED: usize = 0;

/// Returns the JSON text of each element, or `None` if the value is no array or the budget does not cover them.
fn texts<'v>(array: &'v Value<'_>, budget: &Budget) -> Option<Vec<&'v str>> {
    let Value::Json(text) = array else { return None };
    let mut texts = Vec::new();
    let is_array =
        json::for_each_item(text, |item| texts.extend(budget.read(size_of::<&str>()).map(|()| item)));
    (is_array && !budget.is_exhausted()).then_some(texts)
}

/// Iterates over the elements. Returns `None` for any other value than an array, with a warning unless it is null.
pub(crate) fn elements<'v>(
    array: &'v Value<'_>,
    input: &Input<'_>,
) -> Option<impl Iterator<Item = Value<'v>> + use<'v>> {
    let texts = texts(array, &input.budget);
    if texts.is_none() && !array.is_null() {
        input.warn(Warning::Unconvertible);
    }
    Some(texts?.into_iter().map(from_json::value_of))
}

/// Returns the array of the results of `lambda`, for which each element in turn is the one at `level`.
pub(super) fn map(
    array: &Value<'_>,
    level: usize,
    input: &Input<'_>,
    lambda: impl Fn(Value<'static>) -> Option<Value<'static>>,
) -> Value<'static> {
    let Some(elements) = elements(array, input) else { return Value::Null };
    let mut text = String::from("[");
    for element in elements.map(Value::into_owned) {
        input.set_element(level, element.clone());
        let Some(result) = lambda(element) else { continue };
        if input.budget.create(result.bytes().len() + 1).is_none() {
            break;
        }
        text.push_str(if text.len() > 1 { "," } else { "" });
        result.write_json(&mut text);
    }
    Value::Json((text + "]").into())
}

/// Combines the elements that are not null. Returns `None` if `combine` does, and null if there are none.
fn reduce(
    array: &Value<'_>,
    budget: &Budget,
    combine: impl Fn(Option<Value<'static>>, Value<'static>) -> Option<Value<'static>>,
) -> Option<Value<'static>> {
    let mut elements = texts(array, budget)?.into_iter().map(from_json::value_of).filter(|it| !it.is_null());
    let result =
        elements.try_fold(None, |result, element| combine(result, element.into_owned()).map(Some))?;
    Some(result.unwrap_or(Value::Null))
}

pub(super) fn sum(array: &Value<'_>, budget: &Budget) -> Option<Value<'static>> {
    reduce(array, budget, |sum, element| Arithmetic::Add.apply(&sum.unwrap_or(Value::Int(0)), &element))
}

/// Returns the least or the greatest element, unless two of them cannot be compared.
pub(super) fn extreme(
    array: &Value<'_>,
    budget: &Budget,
    wanted: std::cmp::Ordering,
) -> Option<Value<'static>> {
    reduce(array, budget, |best, element| match best {
        Some(best) if element.compare(&best)? != wanted => Some(best),
        _ => Some(element),
    })
}
