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

use crate::Bounds;
use crate::expr::{Expr, FieldNames, Input, Syntax};

#[derive(Clone, Debug)]
pub struct Filter {
    condition: Expr,
    fields: FieldNames,
}

impl Filter {
    /// # Errors
    /// Fails with the position and cause of a syntax error.
    pub fn parse(text: &str) -> Result<Self, String> {
        parser::parse(text).map(|(condition, fields)| Self { condition, fields })
    }

    pub fn is_true(&self, record: &Record) -> bool {
        self.condition.is_true(&Input::of_record(record, &self.fields, Syntax::Filter))
    }

    /// Returns the part of a topic in which records can match.
    pub fn bounds(&self) -> Bounds {
        Bounds::of(&self.condition)
    }
}

#[cfg(test)]
mod tests;
