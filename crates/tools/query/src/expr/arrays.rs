//! Evaluates expressions for the elements of an array.

use values::json;

use super::comparison::Side;
use super::{Arithmetic, Budget, Comparison, Expr, Fault, Input};
use crate::Value;
use crate::value::from_json;

/// The level of the element of `unnest`.
pub(crate) const UNNESTED: usize = 0;

/// Iterates over the elements. Null has none, and neither has any array once the budget is exhausted.
pub(crate) fn elements<'v>(
    array: &'v Value<'_>,
    budget: &Budget,
) -> Result<impl Iterator<Item = Value<'v>> + use<'v>, String> {
    let mut texts = Vec::new();
    let keep = |item| texts.extend(budget.read(size_of::<&str>()).map(|()| item));
    if !(array.is_null() || matches!(array, Value::Json(text) if json::for_each_item(text, keep))) {
        return Err(format!("{} is not an array", array.shown()));
    }
    if budget.is_exhausted() {
        texts.clear();
    }
    Ok(texts.into_iter().map(from_json::value_of))
}

/// Returns the array of the results of `lambda`, for which each element in turn is the one at `level`.
pub(super) fn map(
    array: &Value<'_>,
    level: usize,
    input: &Input<'_>,
    lambda: impl Fn(Value<'static>) -> Result<Option<Value<'static>>, Fault>,
) -> Result<Value<'static>, Fault> {
    if array.is_null() {
        return Ok(Value::Null);
    }
    let mut text = String::from("[");
    for element in elements(array, &input.budget)?.map(Value::into_owned) {
        input.set_element(level, element.clone());
        let Some(result) = lambda(element)? else { continue };
        if input.budget.create(result.bytes().len() + 1).is_none() {
            break;
        }
        text.push_str(if text.len() > 1 { "," } else { "" });
        match result {
            Value::Float(number) if number.is_infinite() => {
                text.push_str(if number > 0.0 { "Infinity" } else { "-Infinity" });
            }
            Value::Float(number) if number.is_nan() => text.push_str("NaN"),
            _ => result.write_json(&mut text),
        }
    }
    Ok(Value::Json((text + "]").into()))
}

pub(super) fn sum(array: &Value<'_>, budget: &Budget) -> Result<Value<'static>, String> {
    elements(array, budget)?.filter(|it| !it.is_null()).try_fold(Value::Null, |sum, element| {
        Arithmetic::Add.apply(if sum.is_null() { &Value::Int(0) } else { &sum }, &element)
    })
}

/// Returns the least or the greatest element.
pub(super) fn extreme(array: &Value<'_>, budget: &Budget, how: Comparison) -> Result<Value<'static>, String> {
    let source = Expr::Element(UNNESTED);
    let mut best = Value::Null;
    for element in elements(array, budget)? {
        if best.is_null() || how.of(Side(&source, &element), Side(&source, &best), budget)? == Some(true) {
            best = element;
        }
    }
    Ok(best.into_owned())
}
