//! The column for the parts of a record that fit no other.
//!
//! It has a JSON object that is nested like the record. An array becomes an object by the positions of its elements: for `{"tags": ["a", 1]}`
//! and a list of strings, it has `{"tags": {"1": 1}}`.

use hashbrown::HashMap;
use schema_formats::json::Json;

use crate::evolution::{Binding, Target};

pub(crate) const EXTRA_COLUMN: &str = "_kafka_extra";

/// Returns an object of these members, or `None` if there are none.
pub(crate) fn object(members: Vec<(String, Json)>) -> Option<Json> {
    (!members.is_empty()).then_some(Json::Object(members))
}

/// Returns whether a value is an object whose names are all positions in an array.
pub(crate) fn has_positions(json: &Json) -> bool {
    let is_position = |(name, _): &(String, Json)| name.parse::<usize>().is_ok();
    json.as_object().is_some_and(|members| !members.is_empty() && members.iter().all(is_position))
}

/// Prints valid JSON, in which NaN and the infinities are strings.
pub(crate) fn text(json: &Json) -> String {
    fn is_word(digits: &str) -> bool {
        digits.ends_with(char::is_alphabetic)
    }
    fn has_word(json: &Json) -> bool {
        match json {
            Json::Number(digits) => is_word(digits),
            Json::Array(items) => items.iter().any(has_word),
            Json::Object(members) => members.iter().any(|(_, value)| has_word(value)),
            _ => false,
        }
    }
    fn quoted(json: &Json) -> Json {
        match json {
            Json::Number(digits) if is_word(digits) => Json::String(digits.clone()),
            Json::Array(items) => Json::Array(items.iter().map(quoted).collect()),
            Json::Object(members) => {
                Json::Object(members.iter().map(|(name, it)| (name.clone(), quoted(it))).collect())
            }
            other => other.clone(),
        }
    }
    if has_word(json) { quoted(json).to_string() } else { json.to_string() }
}

/// The parts of a row that [`restore`] may fill.
#[derive(Clone, Copy)]
pub(crate) enum Scope<'a> {
    All,
    /// Those that are bound to fields with a higher id than this.
    NewerThan(i32, &'a Binding),
}

impl Scope<'_> {
    fn within(self, name: &str) -> Option<Self> {
        let Self::NewerThan(last_id, binding) = self else { return Some(self) };
        let inner = match &binding.target {
            Target::Struct(members) => members.find(name, 0)?.1,
            Target::List(inner) | Target::Map(_, inner) => inner,
            _ => return None,
        };
        Some(if inner.id > last_id { Self::All } else { Self::NewerThan(last_id, inner) })
    }
}

/// Moves the parts of `extra` back into the row from which they were taken, and returns those that are out of scope.
pub(crate) fn restore(row: &mut Json, extra: Json, scope: Scope<'_>) -> Option<Json> {
    let parts = match (&*row, extra) {
        (Json::Null, extra) if matches!(scope, Scope::All) => {
            *row = extra;
            return None;
        }
        (Json::Object(_) | Json::Array(_), Json::Object(parts)) => parts,
        (_, extra) => return Some(extra),
    };
    let names = row.as_object().unwrap_or_default().iter().map(|(name, _)| name.clone());
    let positions: HashMap<String, usize> = names.zip(0..).collect();
    let restore_part = |(name, part): (String, Json)| {
        let place = scope.within(&name).and_then(|scope| match &mut *row {
            Json::Array(items) => Some((items.get_mut(name.parse::<usize>().ok()?)?, scope)),
            Json::Object(members) => {
                let position = positions.get(&name).copied().unwrap_or_else(|| {
                    members.push((name.clone(), Json::Null));
                    members.len() - 1
                });
                Some((&mut members[position].1, scope))
            }
            _ => None,
        });
        let rest = match place {
            Some((place, scope)) => restore(place, part, scope)?,
            None => part,
        };
        Some((name, rest))
    };
    object(parts.into_iter().filter_map(restore_part).collect())
}
