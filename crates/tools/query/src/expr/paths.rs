//! The fields that an expression reads, and how they are found in JSON text.

use std::borrow::Cow;
use std::fmt;

use values::json;

use super::Budget;
use crate::Value;
use crate::value::from_json;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    Field(String),
    Index(usize),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Root {
    Key,
    Value,
    /// An element of an array, in a lambda or with `unnest`.
    Element,
}

/// A field of a record's key or value, at any depth.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Path {
    pub(crate) root: Root,
    /// Never empty.
    pub(crate) steps: Vec<Step>,
}

/// The paths that a filter or statement reads.
#[derive(Clone, Debug, Default)]
pub(crate) struct Paths(pub(crate) Vec<Path>);

impl Paths {
    /// Returns the path's index.
    pub(crate) fn add(&mut self, path: Path) -> usize {
        self.0.iter().position(|known| *known == path).unwrap_or_else(|| {
            self.0.push(path);
            self.0.len() - 1
        })
    }
}

impl Path {
    /// Returns whether the path is a top-level field of the value with this name, or within one.
    pub(crate) fn starts_with(&self, name: &str) -> bool {
        self.root == Root::Value && self.steps.first().is_some_and(|step| step.is_field(name))
    }
}

impl fmt::Display for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.root == Root::Key { "_key" } else { "" })?;
        self.steps.iter().enumerate().try_for_each(|(at, step)| match step {
            Step::Field(name) if at == 0 && self.root != Root::Key => f.write_str(name),
            Step::Field(name) => write!(f, ".{name}"),
            Step::Index(index) => write!(f, "[{index}]"),
        })
    }
}

impl Step {
    pub(super) fn is_field(&self, name: &str) -> bool {
        matches!(self, Self::Field(own) if own == name)
    }
}

/// Returns the value at the end of the steps, or `None` if there is none. If a name repeats, the last field counts.
pub(super) fn follow<'a>(value: Value<'a>, steps: &[Step], budget: &Budget) -> Option<Value<'a>> {
    match value {
        _ if steps.is_empty() => Some(value),
        Value::Json(Cow::Borrowed(json)) => find(json, steps, budget),
        Value::Json(Cow::Owned(json)) => find(&json, steps, budget).map(Value::into_owned),
        _ => None,
    }
}

/// Like [`follow`], from valid JSON text.
pub(super) fn find<'a>(json: &'a str, steps: &[Step], budget: &Budget) -> Option<Value<'a>> {
    find_text(json, steps, budget).map(from_json::value_of)
}

/// Like [`find`], but returns JSON text.
pub(super) fn find_text<'a>(json: &'a str, steps: &[Step], budget: &Budget) -> Option<&'a str> {
    steps.iter().try_fold(json, |text, step| {
        budget.read(text.len())?;
        let (mut found, mut index) = (None, 0);
        match step {
            Step::Field(wanted) => json::for_each_field(text, |name, json| {
                if name == wanted {
                    found = Some(json);
                }
            }),
            Step::Index(wanted) => json::for_each_item(text, |json| {
                if index == *wanted {
                    found = Some(json);
                }
                index += 1;
            }),
        };
        found
    })
}
