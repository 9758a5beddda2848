//! Accepts the spellings of rpk, kcat and Kafka's scripts, by rewriting a command line before it is parsed.
//!
//! ```text
//! rpk topic consume orders -p 0 -o -5 ──respell_command──▶ consume orders -p 0 -o -5 ──respell_options──▶ consume --from=-5 -- orders:0
//! ```
//!
//! Both steps are driven by tables: [`routes`] and [`table`]. A command line that has a meaning of its own is never changed.
//! Where another tool's meaning has no exact counterpart, the result is an error that names our spelling, never a guess.

mod options;
mod positions;
mod routes;
mod table;

pub(crate) use options::respell_options;
pub use routes::respell_command;

use std::ffi::OsString;

/// Returns the arguments as text, or `None` if one is not UTF-8. Such a command line is left as it is.
fn as_text(arguments: &[OsString]) -> Option<Vec<&str>> {
    arguments.iter().map(|argument| argument.to_str()).collect()
}

fn is_option(word: &str) -> bool {
    word.len() > 1 && word.starts_with('-')
}

#[cfg(test)]
mod tests;
