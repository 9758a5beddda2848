//! Default values of fields.

use std::collections::HashMap;

use super::java;
use super::short::short;
use super::types::{Field, FieldDefault, Graph, Kind, Record};
use crate::json::{self, Json};

/// Work allowed for checking all defaults of a schema. Union branches are tried in turn, and an omitted field
/// takes its own default, so the work could otherwise be exponential or endless.
const STEPS_PER_TEXT_BYTE: usize = 4;
const SPARE_STEPS: usize = 100_000;
/// Number of bytes of a name whose lookup counts as one step.
const NAME_BYTES_PER_STEP: usize = 64;

/// Reads the default of a field. Like Java, it takes a string for a number if the field is a `float` or `double`.
pub(super) fn read(json: &Json, kind: &Kind) -> FieldDefault {
    let text = json.as_str().filter(|_| matches!(kind, Kind::Float | Kind::Double));
    let number = text.and_then(|text| {
        text.parse::<f64>().ok().filter(|number| number.is_finite() || java::NON_FINITE.contains(&text))
    });
    match number {
        Some(number) => {
            let value = if number.is_finite() {
                Json::Number(number.to_string())
            } else {
                Json::String(number.to_string())
            };
            FieldDefault { json: java::float(number), value }
        }
        None => FieldDefault { json: java::value(json), value: json.clone() },
    }
}

/// Returns a default with its numbers in the form of their type, such as `1.0` for a `double`.
pub(super) fn normalize(graph: &Graph, at: usize, json: &Json) -> Json {
    let members = |members: &[(String, Json)], type_of: &dyn Fn(&str) -> Option<usize>| {
        let member = |(name, value): &(String, Json)| {
            (name.clone(), type_of(name).map_or_else(|| value.clone(), |at| normalize(graph, at, value)))
        };
        Json::Object(members.iter().map(member).collect())
    };
    match (&graph[at].kind, json, json.as_f64()) {
        (Kind::Double, _, Some(number)) if number.is_finite() => java::float(number),
        (Kind::Float, _, Some(number)) if (number as f32).is_finite() => java::float(number as f32),
        (Kind::Array(of), Json::Array(items), _) => {
            Json::Array(items.iter().map(|item| normalize(graph, *of, item)).collect())
        }
        (Kind::Map(of), Json::Object(entries), _) => members(entries, &|_| Some(*of)),
        (Kind::Record(record), Json::Object(fields), _) => {
            members(fields, &|name| record.fields.get(name).map(|field| field.of))
        }
        // A union's default is read as its first branch, or as the second if the first is null.
        (Kind::Union(branches), ..) => {
            let branch = branches.iter().take(2).find(|branch| !matches!(graph[**branch].kind, Kind::Null));
            branch.map_or_else(|| json.clone(), |branch| normalize(graph, *branch, json))
        }
        _ => json.clone(),
    }
}

/// Checks the defaults in the types from index `first` on.
pub(super) fn check(graph: &Graph, first: usize) -> Result<(), String> {
    let steps_left = graph.text_bytes.saturating_mul(STEPS_PER_TEXT_BYTE).saturating_add(SPARE_STEPS);
    let mut checker = Checker { graph, steps_left };
    for owner in &graph.types[first..] {
        let Kind::Record(record) = &owner.kind else { continue };
        for field in &record.fields.list {
            let Some(default) = &field.default else { continue };
            let problem = match checker.default_fits(field, 0) {
                Some(true) => continue,
                Some(false) => format!(
                    "is not a valid {}: change the default or the type",
                    match &graph[field.of].kind {
                        Kind::Union(_) => "value of any branch of the union",
                        _ => graph[field.of].full_name(),
                    }
                ),
                None => "contains itself or is too complex to check: simplify it".to_owned(),
            };
            let (owner, name) = (owner.full_name(), short(&field.name));
            return Err(format!("field {owner}.{name}: the default {} {problem}", default.json.brief()));
        }
    }
    Ok(())
}

/// Its methods return `None` when a limit is exceeded.
struct Checker<'a> {
    graph: &'a Graph,
    steps_left: usize,
}

impl Checker<'_> {
    fn charge(&mut self, name: &str) -> Option<()> {
        self.steps_left = self.steps_left.checked_sub(1 + name.len() / NAME_BYTES_PER_STEP)?;
        Some(())
    }

    fn default_fits(&mut self, field: &Field, depth: usize) -> Option<bool> {
        let Some(default) = &field.default else { return Some(false) };
        match (&self.graph[field.of].kind, default.json.as_str()) {
            (Kind::Float | Kind::Double, Some(text)) => Some(java::NON_FINITE.contains(&text)),
            _ => self.fits(field.of, &default.json, depth),
        }
    }

    /// Like Java, accepts any string for an enum or a fixed type.
    fn fits(&mut self, at: usize, json: &Json, depth: usize) -> Option<bool> {
        self.charge(if let Json::Number(digits) = json { digits } else { "" })?;
        if depth > json::DEPTH_MAX {
            return None;
        }
        let graph = self.graph;
        Some(match (&graph[at].kind, json) {
            (Kind::Null, Json::Null)
            | (Kind::Boolean, Json::Bool(_))
            | (Kind::Float | Kind::Double, Json::Number(_))
            | (Kind::String | Kind::Bytes | Kind::Enum(_) | Kind::Fixed(_), Json::String(_)) => true,
            (Kind::Int, _) => json.as_i64().is_some_and(|number| i32::try_from(number).is_ok()),
            (Kind::Long, _) => json.as_i64().is_some(),
            (Kind::Array(of), Json::Array(items)) => self.all_fit(*of, &mut items.iter(), depth)?,
            (Kind::Map(of), Json::Object(entries)) => {
                self.all_fit(*of, &mut entries.iter().map(|(_, value)| value), depth)?
            }
            (Kind::Record(record), Json::Object(members)) => self.record_fits(record, members, depth)?,
            (Kind::Union(branches), _) => {
                for branch in branches {
                    if self.fits(*branch, json, depth + 1)? {
                        return Some(true);
                    }
                }
                false
            }
            _ => false,
        })
    }

    fn all_fit(&mut self, at: usize, values: &mut dyn Iterator<Item = &Json>, depth: usize) -> Option<bool> {
        for value in values {
            if !self.fits(at, value, depth + 1)? {
                return Some(false);
            }
        }
        Some(true)
    }

    fn record_fits(&mut self, record: &Record, members: &[(String, Json)], depth: usize) -> Option<bool> {
        let mut values = HashMap::new();
        for (name, value) in members {
            self.charge(name)?;
            values.insert(name, value);
        }
        for field in &record.fields.list {
            self.charge(&field.name)?;
            let fits = match values.get(&field.name) {
                Some(value) => self.fits(field.of, value, depth + 1)?,
                None => self.default_fits(field, depth + 1)?,
            };
            if !fits {
                return Some(false);
            }
        }
        Some(true)
    }
}
