//! Names of records, enums and fixed types.

use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use super::short::short;

/// Limits the length of full names, because every definition stores its own copy of the namespace.
const NAME_BYTES_MAX: usize = 1000;

/// Names that are printed with their namespace, so that they are not mistaken for a built-in type.
const KEYWORDS: [&str; 14] = [
    "null", "boolean", "int", "long", "float", "double", "bytes", "string", "record", "enum", "fixed",
    "array", "map", "union",
];

/// A full name.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Name {
    /// Empty for the null namespace. Names that inherit a namespace share it.
    pub(super) namespace: Arc<str>,
    pub(super) simple: Box<str>,
}

impl Name {
    /// Reads a name that is either qualified or belongs to `namespace`.
    pub(super) fn new(text: &str, namespace: &Arc<str>) -> Result<Self, String> {
        let name = match text.rsplit_once('.') {
            Some((namespace, simple)) => Self { namespace: namespace.into(), simple: simple.into() },
            None => Self { namespace: Arc::clone(namespace), simple: text.into() },
        };
        match name.namespace.len() + usize::from(!name.namespace.is_empty()) + name.simple.len() {
            ..=NAME_BYTES_MAX => Ok(name),
            bytes => Err(format!("the name of a type has {bytes} bytes, more than {NAME_BYTES_MAX}")),
        }
    }

    /// Returns the text that refers to this name from within `namespace`.
    pub(super) fn relative_to(&self, namespace: &str) -> String {
        let is_keyword = KEYWORDS.contains(&&*self.simple);
        if *self.namespace == *namespace && !is_keyword { self.simple.to_string() } else { self.to_string() }
    }

    /// Orders names by their full text, without building it.
    pub(super) fn cmp_text(&self, other: &Self) -> Ordering {
        if self.namespace == other.namespace {
            return self.simple.cmp(&other.simple);
        }
        self.bytes().cmp(other.bytes())
    }

    fn bytes(&self) -> impl Iterator<Item = u8> {
        let separator = (!self.namespace.is_empty()).then_some(b'.');
        self.namespace.bytes().chain(separator).chain(self.simple.bytes())
    }

    pub(super) fn check(&self) -> Result<(), String> {
        if !self.namespace.is_empty() {
            self.namespace.split('.').try_for_each(|part| check_identifier("namespace part", part))?;
        }
        check_identifier("name", &self.simple)
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let separator = if self.namespace.is_empty() { "" } else { "." };
        write!(f, "{}{separator}{}", self.namespace, self.simple)
    }
}

/// Checks an unqualified name. Like Java's parser, it accepts letters and digits beyond ASCII.
pub(super) fn check_identifier(what: &str, text: &str) -> Result<(), String> {
    let starts_well = text.starts_with(|first: char| first.is_alphabetic() || first == '_');
    if starts_well && text.chars().all(|character| character.is_alphanumeric() || character == '_') {
        return Ok(());
    }
    Err(format!(
        "invalid {what} {:?}: use only letters, digits and underscores, and do not start with a digit",
        short(&text)
    ))
}
