//! A JSON tree that keeps the order of members and the digits of numbers.
//!
//! A schema's GUID is computed from its stored text, which Confluent prints with Jackson. `serde_json::Value` sorts members and
//! rewrites numbers, and the features that change this would apply to the whole workspace.

mod parser;
mod printer;
mod tree;

pub use parser::{DEPTH_MAX, SyntaxError};
pub use printer::write_string;
pub use tree::Json;

#[cfg(test)]
mod tests;
