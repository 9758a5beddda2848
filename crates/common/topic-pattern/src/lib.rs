//! Topic subscription patterns, which Kafka defines in RE2 syntax (KIP-848).
//!
//! The group coordinator matches topics with them, and `kafka-consumer-groups.sh --validate-regex` checks them.
//! Patterns of transactional ids have the same limits.

mod limits;
mod re2;

use regex::Regex;

pub use limits::compile_within_limits;

/// Compiles a pattern into an expression that matches whole topic names.
///
/// # Errors
/// The reason why the pattern is invalid.
pub fn compile(pattern: &str) -> Result<Regex, String> {
    compile_within_limits(&format!(r"\A(?:{})\z", re2::translate(pattern)?))
}
