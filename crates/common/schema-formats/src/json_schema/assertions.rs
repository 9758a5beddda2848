//! The keywords of one subschema that `jsonschema` checks: `enum`, `const`, bounds, `multipleOf` and `format`.
//!
//! The library cannot be interrupted. Given a whole schema, it follows references on the stack without a limit, and copies the value
//! for every failed branch of an `anyOf`. So it gets only keywords without subschemas, whose cost is known beforehand.

use std::sync::OnceLock;

use jsonschema::{Draft, Validator};
use serde_json::Value;

use crate::json::Json;

/// Steps for `multipleOf`, which may divide integers of 600 digits.
const DIVISION_STEPS: usize = 16;

#[derive(Debug, Default)]
pub(super) struct Assertions {
    /// The members of a JSON object, without its braces.
    members: String,
    /// Steps to compare a value with the constants.
    steps: usize,
    has_format: bool,
    validator: OnceLock<Result<Validator, String>>,
}

impl Assertions {
    pub(super) fn add(&mut self, keyword: &str, value: &Json) {
        let separator = if self.members.is_empty() { "" } else { "," };
        let member = format!("{separator}\"{keyword}\":{value}");
        // The library hashes an `enum` of strings, and searches any other linearly.
        let is_hashable = |value: &Json| matches!(value, Json::String(_) | Json::Null);
        let is_hashed = keyword == "enum" && value.as_array().is_some_and(|all| all.iter().all(is_hashable));
        self.steps += match keyword {
            "multipleOf" => DIVISION_STEPS,
            _ if is_hashed => 1,
            _ => 1 + member.len() / 32,
        };
        self.has_format |= keyword == "format";
        self.members.push_str(&member);
    }

    pub(super) fn text_bytes(&self) -> usize {
        self.members.len()
    }

    /// Returns the estimated cost of checking a value.
    pub(super) fn steps(&self, value: &Value) -> usize {
        self.steps + value.as_str().map_or(0, str::len) / if self.has_format { 4 } else { 64 }
    }

    /// Returns the validator, which is compiled on first use.
    pub(super) fn validator(&self) -> Result<&Validator, &str> {
        let compile = || {
            let schema =
                serde_json::from_str(&format!("{{{}}}", self.members)).map_err(|error| error.to_string())?;
            let options = jsonschema::options().with_draft(Draft::Draft202012).should_validate_formats(true);
            options.offline().build(&schema).map_err(|error| format!("{:.200}", error.to_string()))
        };
        self.validator.get_or_init(compile).as_ref().map_err(String::as_str)
    }
}
