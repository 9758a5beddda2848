//! Errors, with Confluent's codes. Programs also match the first words of some messages, so those are Confluent's too.

use std::fmt;

/// A refused or failed call.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct Error {
    code: u32,
    message: String,
    is_miss: bool,
}

/// The values of `error_code`. The HTTP status is the first three digits.
pub(crate) mod code {
    pub(crate) const BAD_REQUEST: u32 = 400;
    pub(crate) const UNKNOWN_ROUTE: u32 = 404;
    pub(crate) const UNPROCESSABLE: u32 = 422;
    pub(crate) const SUBJECT_NOT_FOUND: u32 = 40401;
    pub(crate) const VERSION_NOT_FOUND: u32 = 40402;
    pub(crate) const SCHEMA_NOT_FOUND: u32 = 40403;
    pub(crate) const SUBJECT_SOFT_DELETED: u32 = 40404;
    pub(crate) const SUBJECT_NOT_SOFT_DELETED: u32 = 40405;
    pub(crate) const VERSION_SOFT_DELETED: u32 = 40406;
    pub(crate) const VERSION_NOT_SOFT_DELETED: u32 = 40407;
    pub(crate) const CONFIG_NOT_SET: u32 = 40408;
    pub(crate) const MODE_NOT_SET: u32 = 40409;
    pub(crate) const INCOMPATIBLE: u32 = 40901;
    pub(crate) const INVALID_SCHEMA: u32 = 42201;
    pub(crate) const INVALID_VERSION: u32 = 42202;
    pub(crate) const INVALID_LEVEL: u32 = 42203;
    pub(crate) const INVALID_MODE: u32 = 42204;
    pub(crate) const NOT_PERMITTED: u32 = 42205;
    pub(crate) const REFERENCED: u32 = 42206;
    pub(crate) const ID_DIFFERS: u32 = 42207;
    pub(crate) const INVALID_SUBJECT: u32 = 42208;
    pub(crate) const INVALID_RULE_SET: u32 = 42210;
    pub(crate) const CONTEXT_NOT_EMPTY: u32 = 42211;
}

impl Error {
    /// Creates an error with any `error_code`: an HTTP status, optionally followed by two digits.
    pub fn new(code: u32, message: impl Into<String>) -> Self {
        Self { code, message: message.into(), is_miss: false }
    }

    /// Creates error 401: the credentials are missing or wrong.
    pub fn unauthenticated(message: impl Into<String>) -> Self {
        Self::new(401, message)
    }

    /// Creates error 40301: the principal lacks a permission.
    pub fn forbidden(message: impl Into<String>) -> Self {
        Self::new(40301, message)
    }

    /// Creates error 405.
    pub fn method_not_allowed(message: impl Into<String>) -> Self {
        Self::new(405, message)
    }

    /// Creates error 429.
    #[must_use]
    pub fn too_many_requests(cause: &str) -> Self {
        Self::new(429, format!("the schema registry is busy: {cause}: retry later"))
    }

    /// Creates error 42209.
    pub fn schema_too_large(message: impl Into<String>) -> Self {
        Self::new(42209, message)
    }

    /// Creates error 50001: the topic could not be read or written.
    pub fn store_failed(message: impl Into<String>) -> Self {
        Self::new(50001, message)
    }

    /// Creates error 50002.
    pub fn timed_out(message: impl Into<String>) -> Self {
        Self::new(50002, message)
    }

    /// Creates error 50003.
    pub fn forwarding_failed(message: impl Into<String>) -> Self {
        Self::new(50003, message)
    }

    /// Creates error 50004.
    pub fn no_leader(message: impl Into<String>) -> Self {
        Self::new(50004, message)
    }

    pub(crate) fn subject_not_found(subject: &str, hint: &str) -> Self {
        Self::new(code::SUBJECT_NOT_FOUND, format!("Subject {} not found{hint}", Quoted(subject))).miss()
    }

    pub(crate) fn invalid_schema(cause: impl fmt::Display) -> Self {
        Self::new(code::INVALID_SCHEMA, format!("Invalid schema: {cause}"))
    }

    pub(crate) fn invalid_version(text: &str, fix: &str) -> Self {
        let message = format!("The specified version {} is not a valid version id: {fix}", Quoted(text));
        Self::new(code::INVALID_VERSION, message)
    }

    /// Marks the error as one that a newer state might not cause.
    pub(crate) fn miss(self) -> Self {
        Self { is_miss: true, ..self }
    }

    pub(crate) fn is_miss(&self) -> bool {
        self.is_miss
    }

    #[must_use]
    pub fn code(&self) -> u32 {
        self.code
    }

    #[must_use]
    pub fn status(&self) -> u16 {
        u16::try_from(if self.code < 1000 { self.code } else { self.code / 100 }).unwrap_or(500)
    }

    #[must_use]
    pub fn message(&self) -> &str {
        &self.message
    }
}

/// Displays a value from a request or a record in quotes, shortened and with control characters escaped.
pub(crate) struct Quoted<'a>(pub(crate) &'a str);

impl fmt::Display for Quoted<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const CHARACTERS_MAX: usize = 200;
        f.write_str("'")?;
        let mut characters = self.0.chars();
        for character in characters.by_ref().take(CHARACTERS_MAX) {
            if character.is_control() {
                write!(f, "{}", character.escape_default())?;
            } else {
                write!(f, "{character}")?;
            }
        }
        f.write_str(if characters.next().is_some() { "...'" } else { "'" })
    }
}
