//! `json_extract`, `->>`, and the other functions of JSON text.

use std::borrow::Cow;

use values::json;

use super::{Budget, Output, Step, paths};
use crate::Value;
use crate::value::from_json;

/// Returns the value's JSON. Text must be JSON.
pub(super) fn source<'v>(value: &'v Value<'_>) -> Result<Cow<'v, str>, String> {
    let text = value.to_text().unwrap_or_default();
    if matches!(value, Value::Json(_)) || json::checked(&text).is_some() {
        return Ok(text);
    }
    Err(format!("{} is not JSON: add a condition such as json_valid(x)", value.shown()))
}

/// Parses `$.a.b[0]`, the name of a field, or the index of an element.
pub(crate) fn steps(path: &Value<'_>) -> Result<Vec<Step>, String> {
    let parsed = match path {
        Value::Int(index) => usize::try_from(*index).ok().map(|index| vec![Step::Index(index)]),
        Value::Text(text) if let Some(rest) = text.strip_prefix('$') => dotted(rest),
        Value::Text(text) if !text.is_empty() && !text.starts_with('/') => {
            Some(vec![Step::Field(text.to_string())])
        }
        _ => None,
    };
    parsed.ok_or_else(|| {
        format!("{} is not a supported JSON path: expected one such as '$.items[0].id'", path.shown())
    })
}

fn dotted(mut rest: &str) -> Option<Vec<Step>> {
    let mut steps = Vec::new();
    while !rest.is_empty() {
        let (step, after) = if let Some(quoted) = rest.strip_prefix(".\"") {
            let (name, after) = quoted.split_once('"').filter(|(name, _)| !name.contains('\\'))?;
            (Step::Field(name.to_owned()), after)
        } else if let Some(indexed) = rest.strip_prefix('[') {
            let (index, after) = indexed.split_once(']')?;
            (Step::Index(index.parse().ok()?), after)
        } else {
            let named = rest.strip_prefix('.')?;
            let (name, after) = named.split_at(named.find(['.', '[']).unwrap_or(named.len()));
            (!name.is_empty() && !name.starts_with('*')).then_some(())?;
            (Step::Field(name.to_owned()), after)
        };
        steps.push(step);
        rest = after;
    }
    Some(steps)
}

/// Converts what the path in the second argument finds in the first one. Without a path, that is the whole.
fn extract(args: &[Value<'_>], budget: &Budget, convert: fn(&str) -> Value<'static>) -> Output {
    let text = source(&args[0])?;
    let steps = args.get(1).map_or(Ok(Vec::new()), steps)?;
    Ok(paths::find_text(text.trim(), &steps, budget).map_or(Value::Null, convert))
}

fn compact(text: &str) -> String {
    let mut compact = String::new();
    json::write_compact(text, &mut compact);
    compact
}

/// As in DuckDB, a string keeps its quotes, and JSON's null is not that of SQL.
pub(super) fn as_json(args: &[Value<'_>], budget: &Budget) -> Output {
    extract(args, budget, |text| match from_json::value_of(text) {
        Value::Null | Value::Text(_) | Value::Json(_) => Value::Json(compact(text).into()),
        other => other.into_owned(),
    })
}

pub(super) fn as_text(args: &[Value<'_>], budget: &Budget) -> Output {
    extract(args, budget, |text| match from_json::value_of(text) {
        Value::Null => Value::Null,
        Value::Json(_) => Value::text(compact(text)),
        other => Value::text(other.to_text().unwrap_or_default()),
    })
}

/// Returns no names for anything but an object.
pub(super) fn keys(args: &[Value<'_>], budget: &Budget) -> Output {
    extract(args, budget, |text| {
        let mut names = Vec::new();
        json::for_each_field(text, |name, _| names.push(name.to_owned()));
        Value::Json(serde_json::Value::from(names).to_string().into())
    })
}

/// Returns 0 for anything but an array.
pub(super) fn array_length(args: &[Value<'_>], budget: &Budget) -> Output {
    extract(args, budget, |text| {
        let mut count = 0;
        json::for_each_item(text, |_| count += 1);
        Value::Int(count)
    })
}
