//! Command-line overrides.

use super::error::Problem;
use super::origin::{Origin, Setting};

/// Parses `key=value`.
pub(super) fn parse_override(text: &str) -> Result<Setting, Problem> {
    match text.split_once('=') {
        Some((name, value)) if !name.trim().is_empty() => {
            Ok(Setting { name: name.trim().to_owned(), value: value.to_owned(), origin: Origin::Override })
        }
        _ => Err(Problem::general(format!("--override {text}: write it as key=value"))),
    }
}
