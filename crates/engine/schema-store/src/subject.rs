//! Names of subjects and contexts.

use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use crate::error::{Error, Quoted, code};
use crate::json::ToJson;

pub(crate) const DEFAULT_CONTEXT: &str = ".";
/// The context whose config and mode apply to all others. It has no subjects.
pub(crate) const GLOBAL_CONTEXT: &str = ".__GLOBAL";
/// Starts a `subjectPrefix` that applies to all contexts.
pub(crate) const ANY_CONTEXT_PREFIX: &str = ":*:";
/// Maximum size of a new subject's name, with its context.
const SUBJECT_BYTES_MAX: usize = 4096;

/// A subject with its context. With an empty name it stands for the whole context, as the scope of a config or mode.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Subject {
    /// `:.context:name`, or only the name in the default context.
    qualified: Arc<str>,
    name_start: usize,
}

impl Subject {
    pub(crate) fn new(context: &str, name: &str) -> Self {
        if context == DEFAULT_CONTEXT && !is_qualified(name) {
            return Self { qualified: name.into(), name_start: 0 };
        }
        Self { qualified: format!(":{context}:{name}").into(), name_start: context.len() + 2 }
    }

    /// Parses a name. If it does not start with a context, it is in `context`.
    pub(crate) fn parse(text: &str, context: &str) -> Self {
        if !is_qualified(text) {
            return Self::new(context, text);
        }
        let (context, name) = text[1..].split_once(':').unwrap_or((&text[1..], ""));
        Self::new(context, name)
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.qualified
    }

    pub(crate) fn context(&self) -> &str {
        if self.name_start == 0 { DEFAULT_CONTEXT } else { &self.qualified[1..self.name_start - 1] }
    }

    pub(crate) fn name(&self) -> &str {
        &self.qualified[self.name_start..]
    }

    /// Returns what subjects are sorted by.
    pub(crate) fn key(&self) -> (&str, &str) {
        (self.context(), self.name())
    }

    pub(crate) fn is_context(&self) -> bool {
        self.name().is_empty()
    }

    /// Returns the topic whose ACLs apply to this subject.
    pub(crate) fn topic(&self) -> &str {
        let name = self.name();
        let topic = name.strip_suffix("-value").or_else(|| name.strip_suffix("-key"));
        topic.filter(|topic| !topic.is_empty()).unwrap_or(name)
    }

    /// Compares `subject` with this scope: equal means that the scope includes it.
    pub(crate) fn locate(&self, subject: &Self) -> Ordering {
        match self.key() {
            (GLOBAL_CONTEXT, "") => Ordering::Equal,
            (context, "") => subject.context().cmp(context),
            key => subject.key().cmp(&key),
        }
    }

    /// Checks a name under which a schema is about to be stored.
    pub(crate) fn validate(&self) -> Result<(), Error> {
        if self.is_context() {
            return Err(self.invalid("its name is empty"));
        }
        self.validate_scope()
    }

    /// Checks a name under which a config or mode is about to be stored.
    pub(crate) fn validate_scope(&self) -> Result<(), Error> {
        if self.qualified.len() > SUBJECT_BYTES_MAX {
            Err(self.invalid(&format!("it is longer than {SUBJECT_BYTES_MAX} bytes")))
        } else if self.qualified.contains(char::is_control) {
            Err(self.invalid("it contains a control character"))
        } else if matches!(self.name(), "__GLOBAL" | "__EMPTY")
            || self.name().starts_with(ANY_CONTEXT_PREFIX)
            || (self.context() == GLOBAL_CONTEXT && !self.is_context())
        {
            Err(self.invalid("the name is reserved"))
        } else {
            Ok(())
        }
    }

    fn invalid(&self, reason: &str) -> Error {
        Error::new(
            code::INVALID_SUBJECT,
            format!("the subject {} is invalid: {reason}", Quoted(&self.qualified)),
        )
    }
}

/// Returns whether a name starts with a context.
pub(crate) fn is_qualified(text: &str) -> bool {
    text.starts_with(":.")
}

/// Returns `.prod` for `prod`, `.prod` and `:.prod:`.
pub(crate) fn context_name(text: &str) -> String {
    let text = text.trim_start_matches(':');
    let text = text.split(':').next().unwrap_or(text);
    format!(".{}", text.strip_prefix('.').unwrap_or(text))
}

impl Ord for Subject {
    fn cmp(&self, other: &Self) -> Ordering {
        // Loading compares subjects millions of times, and most are in the default context.
        if self.name_start == 0 && other.name_start == 0 {
            return self.qualified.cmp(&other.qualified);
        }
        self.key().cmp(&other.key())
    }
}

impl PartialOrd for Subject {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// Writes `subject 'a'` or `context '.c'`, for messages.
impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.key() {
            (DEFAULT_CONTEXT, "") => f.write_str("the default context"),
            (context, "") => write!(f, "context {}", Quoted(context)),
            _ => write!(f, "subject {}", Quoted(&self.qualified)),
        }
    }
}

impl ToJson for Subject {
    fn write_json(&self, out: &mut Vec<u8>) {
        self.as_str().write_json(out);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_split_into_context_and_name_and_survive_printing() {
        for (text, context, name, topic) in [
            ("orders-value", ".", "orders-value", "orders"),
            (":.:orders-key", ".", "orders-key", "orders"),
            (":.prod:a:b-key-value", ".prod", "a:b-key-value", "a:b-key"),
            (":.prod", ".prod", "", ""),
            (":odd:-value", ".", ":odd:-value", ":odd:"),
            ("-value", ".", "-value", "-value"),
            (":.::.prod:a", ".", ":.prod:a", ":.prod:a"),
        ] {
            let subject = Subject::parse(text, DEFAULT_CONTEXT);
            assert_eq!((subject.key(), subject.topic()), ((context, name), topic));
            assert_eq!(Subject::parse(subject.as_str(), DEFAULT_CONTEXT), subject);
        }
    }
}
