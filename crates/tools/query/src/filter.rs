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
use crate::expr::{Budget, Expr, FieldNames, Input, Syntax};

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
        self.condition.is_true(&Input::of_record(record, &self.fields, Syntax::Filter, Budget::unlimited()))
    }

    /// Like [`Self::is_true`], but returns `None` if the record would take too much time or memory.
    pub fn is_true_within_limits(&self, record: &Record) -> Option<bool> {
        let input = Input::of_record(record, &self.fields, Syntax::Filter, Budget::new(record.size_bytes()));
        let is_true = self.condition.is_true(&input);
        (!input.budget.is_exhausted()).then_some(is_true)
    }

    /// Returns the part of a topic in which records can match.
    pub fn bounds(&self) -> Bounds {
        Bounds::of(&self.condition)
    }
}

#[cfg(test)]
mod tests;
