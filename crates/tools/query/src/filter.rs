//! `--filter`: an expression that selects records.
//!
//! ```text
//! or      = and { ("or" | "||") and }
//! and     = not { ("and" | "&&") not }
//! not     = ("not" | "!") not | compare
//! compare = operand [ ("==" | "!=" | "<" | "<=" | ">" | ">=" | "contains" | "matches") operand ]
//! operand = "(" or ")" | number | text | true | false | null | name { "." name | "[" number "]" }
//! ```

mod parser;
mod token;

use client::Record;
use regex::Regex;
use serde_json::Value;

#[derive(Clone, Debug)]
pub struct Filter(Node);

#[derive(Clone, Debug)]
enum Node {
    Or(Box<Node>, Box<Node>),
    And(Box<Node>, Box<Node>),
    Not(Box<Node>),
    Compare(Box<Node>, Comparison, Box<Node>),
    Matches(Box<Node>, Regex),
    Literal(Value),
    Path(Root, Vec<Step>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Comparison {
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    Contains,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Root {
    Key,
    Value,
    Header,
    Topic,
    Partition,
    Offset,
    Timestamp,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Step {
    Field(String),
    Index(usize),
}

impl Filter {
    /// # Errors
    /// Fails with the position and cause of a syntax error.
    pub fn parse(text: &str) -> Result<Self, String> {
        parser::parse(text).map(Self)
    }

    pub fn is_true(&self, record: &Record) -> bool {
        is_true(&evaluate(&self.0, record))
    }

    /// Returns the part of a topic in which records can match.
    pub fn bounds(&self) -> crate::Bounds {
        crate::Bounds::default()
    }
}

fn is_true(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::Bool(value) => *value,
        // A field that exists counts as true.
        Value::Number(_) | Value::String(_) | Value::Array(_) | Value::Object(_) => true,
    }
}

fn evaluate(node: &Node, record: &Record) -> Value {
    match node {
        Node::Or(a, b) => (is_true(&evaluate(a, record)) || is_true(&evaluate(b, record))).into(),
        Node::And(a, b) => (is_true(&evaluate(a, record)) && is_true(&evaluate(b, record))).into(),
        Node::Not(a) => (!is_true(&evaluate(a, record))).into(),
        Node::Compare(a, how, b) => compare(&evaluate(a, record), *how, &evaluate(b, record)).into(),
        Node::Matches(a, pattern) => match evaluate(a, record) {
            Value::Null => false.into(),
            Value::String(text) => pattern.is_match(&text).into(),
            other => pattern.is_match(&other.to_string()).into(),
        },
        Node::Literal(value) => value.clone(),
        Node::Path(root, steps) => find(*root, steps, record),
    }
}

/// Resolves a path in the record. Anything missing is null.
fn find(root: Root, steps: &[Step], record: &Record) -> Value {
    let (mut value, steps) = match (root, steps) {
        (Root::Key, steps) => (decode(record.key.as_deref()), steps),
        (Root::Value, steps) => (decode(record.value.as_deref()), steps),
        (Root::Header, [Step::Field(name), steps @ ..]) => {
            let found = record.headers.iter().rev().find(|(known, _)| known == name.as_bytes());
            (decode(found.and_then(|(_, value)| value.as_deref())), steps)
        }
        (Root::Header, steps) => (Value::Null, steps),
        (Root::Topic, steps) => (Value::from(&*record.topic), steps),
        (Root::Partition, steps) => (Value::from(record.partition), steps),
        (Root::Offset, steps) => (Value::from(record.offset), steps),
        (Root::Timestamp, steps) => (Value::from(record.timestamp), steps),
    };
    for step in steps {
        let found = match step {
            Step::Field(name) => value.get_mut(name),
            Step::Index(index) => value.get_mut(index),
        };
        value = found.map(Value::take).unwrap_or_default();
    }
    value
}

/// Parses the bytes as JSON if possible, and as a string otherwise.
fn decode(bytes: Option<&[u8]>) -> Value {
    let Some(bytes) = bytes else { return Value::Null };
    serde_json::from_slice(bytes).unwrap_or_else(|_| String::from_utf8_lossy(bytes).into())
}

fn compare(a: &Value, how: Comparison, b: &Value) -> bool {
    use std::cmp::Ordering::{Equal, Greater, Less};
    if how == Comparison::Contains {
        return match (a, b) {
            (Value::String(a), Value::String(b)) => a.contains(b),
            (Value::Array(items), b) => items.iter().any(|item| order(item, b) == Some(Equal)),
            (Value::Object(fields), Value::String(name)) => fields.contains_key(name),
            _ => false,
        };
    }
    let order = order(a, b);
    match how {
        Comparison::Equal => order == Some(Equal),
        Comparison::NotEqual => order != Some(Equal),
        Comparison::Less => order == Some(Less),
        Comparison::LessOrEqual => matches!(order, Some(Less | Equal)),
        Comparison::Greater => order == Some(Greater),
        Comparison::GreaterOrEqual => matches!(order, Some(Greater | Equal)),
        Comparison::Contains => false,
    }
}

/// Compares two values, or returns `None` if their types are not comparable. A number and a string are
/// compared as strings, because keys are parsed as JSON, which turns the key `17` into a number.
fn order(a: &Value, b: &Value) -> Option<std::cmp::Ordering> {
    match (a, b) {
        (Value::Number(a), Value::Number(b)) => match (a.as_i64(), b.as_i64()) {
            (Some(a), Some(b)) => Some(a.cmp(&b)),
            _ => a.as_f64()?.partial_cmp(&b.as_f64()?),
        },
        (Value::String(a), Value::String(b)) => Some(a.cmp(b)),
        (Value::Number(a), Value::String(b)) => Some(a.to_string().cmp(b)),
        (Value::String(a), Value::Number(b)) => Some(a.cmp(&b.to_string())),
        (Value::Bool(a), Value::Bool(b)) => Some(a.cmp(b)),
        (a, b) if a == b => Some(std::cmp::Ordering::Equal),
        _ => None,
    }
}

#[cfg(test)]
mod tests;
