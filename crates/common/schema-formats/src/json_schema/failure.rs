//! Why a payload was refused. A failure is cheap to create, because most occur in branches that do not matter.
//!
//! Messages never quote values, which may be confidential.

use serde_json::Value;

use super::assertions::Assertion;
use super::graph::{Graph, NodeId, path_segment, quoted};
use crate::error::PayloadError;

#[derive(Clone, Copy)]
pub(super) struct Failure<'a> {
    /// The subschema that refused the value.
    pub(super) node: NodeId,
    pub(super) value: &'a Value,
    /// Nesting of the value in the payload.
    pub(super) level: usize,
    pub(super) reason: Reason<'a>,
}

#[derive(Clone, Copy)]
pub(super) enum Reason<'a> {
    NotAllowed,
    Type,
    Assertion(&'a Assertion),
    Pattern(&'a str),
    Missing(&'a str),
    MissingDependent { name: &'a str, because_of: &'a str },
    PropertyName(&'a str),
    Duplicate(usize, usize),
    Contains(usize),
    NoBranch,
    SeveralBranches(usize, usize),
    Not,
}

/// The failure of the branch that came closest to matching, which is probably the intended one.
#[derive(Default)]
pub(super) struct Closest<'a> {
    pub(super) failure: Option<Failure<'a>>,
    pub(super) is_tied: bool,
}

impl<'a> Closest<'a> {
    pub(super) fn offer(&mut self, failure: Option<&Failure<'a>>) {
        let closeness =
            |it: &Failure<'_>| (it.level, !matches!(it.reason, Reason::Type | Reason::NotAllowed));
        let order = failure.map(closeness).cmp(&self.failure.as_ref().map(closeness));
        if order.is_ge() {
            *self = Self { failure: failure.copied(), is_tied: order.is_eq() };
        }
    }
}

impl Failure<'_> {
    pub(super) fn to_error(self, graph: &Graph, payload: &Value) -> PayloadError {
        let node = &graph.nodes[self.node];
        let reason = match self.reason {
            Reason::NotAllowed => "the schema allows no value here".to_owned(),
            Reason::Type => {
                let expected: Vec<_> = node.types.iter().map(|expected| expected.name()).collect();
                format!("expected {}, found {}", expected.join(" or "), type_name(self.value))
            }
            Reason::Assertion(assertion) => assertion.to_string(),
            Reason::Pattern(source) => format!("the value does not match the pattern \"{source:.100}\""),
            Reason::Missing(name) => format!("the required property {} is missing", quoted(name)),
            Reason::MissingDependent { name, because_of } => {
                format!("the property {} is missing, but {} requires it", quoted(name), quoted(because_of))
            }
            Reason::PropertyName(name) => format!("the property name {} is not allowed", quoted(name)),
            Reason::Duplicate(a, b) => format!("items {a} and {b} are equal, but must be unique"),
            Reason::Contains(count) => {
                format!("the number of items that match `contains`, {count}, is not allowed")
            }
            Reason::NoBranch => "the value matches none of the alternatives".to_owned(),
            Reason::SeveralBranches(a, b) => {
                format!("the value matches both branch {a} and branch {b} of oneOf")
            }
            Reason::Not => "the value matches the schema under `not`".to_owned(),
        };
        let mut segments = Vec::new();
        find(payload, self.value, &mut segments);
        let path: String = segments.into_iter().rev().flat_map(|segment| ["/".to_owned(), segment]).collect();
        let path = if path.is_empty() { "/" } else { &path };
        PayloadError(format!(
            "{:.300}: {reason} (schema: {:.300})",
            path.escape_debug().to_string(),
            graph.path(self.node)
        ))
    }
}

fn type_name(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "a boolean",
        Value::Number(_) => "a number",
        Value::String(_) => "a string",
        Value::Array(_) => "an array",
        Value::Object(_) => "an object",
    }
}

/// Searches for `target` by its address, and collects its path from the inside out.
fn find(value: &Value, target: &Value, segments: &mut Vec<String>) -> bool {
    if std::ptr::eq(value, target) {
        return true;
    }
    let segment = match value {
        Value::Array(items) => {
            items.iter().position(|item| find(item, target, segments)).map(|it| it.to_string())
        }
        Value::Object(members) => members
            .iter()
            .find(|(_, member)| find(member, target, segments))
            .map(|(name, _)| path_segment(name)),
        _ => None,
    };
    segment.map(|segment| segments.push(segment)).is_some()
}
