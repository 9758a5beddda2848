//! Finds the parts of a JSON value that have no column. They go to the column [`EXTRA_COLUMN`], nested as in the value, where an array
//! becomes an object by the positions of its elements.

use schema_formats::json::Json;

use crate::evolution::{Binding, Target};

pub(crate) const EXTRA_COLUMN: &str = "_kafka_extra";

/// Returns an object of the members that have a value, or `None` if none has.
pub(crate) fn object<K: ToString>(members: impl Iterator<Item = (K, Option<Json>)>) -> Option<Json> {
    let members: Vec<_> =
        members.filter_map(|(name, part)| part.map(|part| (name.to_string(), part))).collect();
    (!members.is_empty()).then_some(Json::Object(members))
}

/// Returns the properties that the value's schema does not declare.
pub(crate) fn undeclared(binding: &Binding, json: &Json) -> Option<Json> {
    match (&binding.target, json) {
        (Target::Struct(members), Json::Object(entries)) => object(entries.iter().map(|(name, value)| {
            (name, members.find(name, 0).map_or_else(|| Some(value.clone()), |(_, it)| undeclared(it, value)))
        })),
        (Target::Map(_, values), Json::Object(entries)) => {
            object(entries.iter().map(|(name, value)| (name, undeclared(values, value))))
        }
        (Target::List(element), Json::Array(items)) => {
            object(items.iter().map(|item| undeclared(element, item)).enumerate())
        }
        (Target::Union(branches), Json::Object(_)) => undeclared(branches.find("object", 0)?.1, json),
        (Target::Union(branches), Json::Array(_)) => undeclared(branches.find("array", 0)?.1, json),
        _ => None,
    }
}
