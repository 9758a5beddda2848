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

use std::sync::Arc;

use crate::expr::{Budget, Expr, Input, Path, Paths, Root, WarningCounts};
use crate::{Bounds, Decoded};

/// A condition that means the same as in SQL's `where`. It counts what it cannot read or compare, together with its clones.
#[derive(Clone, Debug)]
pub struct Filter {
    condition: Expr,
    fields: Paths,
    warning_counts: Arc<WarningCounts>,
}

impl Filter {
    /// # Errors
    /// Fails with the position and cause of a syntax error.
    pub fn parse(text: &str) -> Result<Self, String> {
        let (condition, fields) = parser::parse(text)?;
        Ok(Self { condition, warning_counts: Arc::new(WarningCounts::new(&fields)), fields })
    }

    pub fn is_true<'a>(&self, record: impl Into<Decoded<'a>>) -> bool {
        self.evaluate(record.into(), Budget::unlimited()) == Some(true)
    }

    /// Like [`Self::is_true`], but returns `None` if the record would take too much time or memory.
    pub fn is_true_within_limits<'a>(&self, record: impl Into<Decoded<'a>>) -> Option<bool> {
        let decoded = record.into();
        self.evaluate(decoded, Budget::new(decoded.record.size_bytes()))
    }

    fn evaluate(&self, decoded: Decoded<'_>, budget: Budget) -> Option<bool> {
        let input = Input::of_record(decoded, &self.fields, budget);
        let is_true = self.condition.is_true(&input);
        (!input.budget.is_exhausted()).then(|| {
            self.warning_counts.add(&input);
            is_true
        })
    }

    /// Returns warnings on the records so far that explain a surprising result, such as a field that none has.
    pub fn warnings(&self) -> Vec<String> {
        self.warning_counts.warnings(&self.fields, |path| {
            let below_key = Path { root: Root::Key, steps: path.steps.clone() }.to_string();
            let root = if path.root == Root::Key { "key" } else { "value" };
            format!("{:?}: names are case-sensitive", below_key.replacen("_key", root, 1))
        })
    }

    /// Returns the part of a topic in which records can match.
    pub fn bounds(&self) -> Bounds {
        Bounds::of(&self.condition)
    }
}

#[cfg(test)]
mod tests;
