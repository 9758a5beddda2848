//! Topic subscription patterns, which Kafka defines in RE2 syntax (KIP-848).
//!
//! The group coordinator matches topics with them, and `kafka-consumer-groups.sh --validate-regex` checks them.

mod re2;

use regex::{Regex, RegexBuilder};

/// Limits the cost of a pattern, which is matched against every topic in the cluster.
const COMPILED_BYTES_MAX: usize = 1 << 20;

/// Compiles a pattern into an expression that matches whole topic names.
///
/// # Errors
/// The reason why the pattern is invalid.
pub fn compile(pattern: &str) -> Result<Regex, String> {
    let whole = format!(r"\A(?:{})\z", re2::translate(pattern)?);
    RegexBuilder::new(&whole).size_limit(COMPILED_BYTES_MAX).build().map_err(|error| {
        let text = error.to_string();
        text.lines().last().unwrap_or_default().trim_start_matches("error: ").to_owned()
    })
}
