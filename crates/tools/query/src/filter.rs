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

use crate::expr::{Budget, Expr, Input, Names, Omissions, Op, Part, Path, Paths, Root, fault};
use crate::{Bounds, Decoded, Value};

/// A condition that means the same as in SQL's `where`. A record for which it cannot be evaluated does not match, so
/// callers must report [`Self::omitted`] and [`Self::unknown_field`]. Those include the records of the filter's clones.
#[derive(Clone, Debug)]
pub struct Filter {
    condition: Expr,
    fields: Paths,
    names: Arc<Names>,
    omissions: Arc<Omissions>,
}

impl Filter {
    /// # Errors
    /// Fails with the position and cause of a syntax error.
    pub fn parse(text: &str) -> Result<Self, String> {
        let (condition, fields) = parser::parse(text)?;
        Ok(Self { condition, names: Arc::new(Names::new(&fields)), omissions: Arc::default(), fields })
    }

    pub fn is_true<'a>(&self, record: impl Into<Decoded<'a>>) -> bool {
        self.try_match(record) == Some(true)
    }

    /// Like [`Self::is_true`], but returns `None` if the filter cannot be evaluated for the record.
    pub fn try_match<'a>(&self, record: impl Into<Decoded<'a>>) -> Option<bool> {
        self.evaluate(record.into(), Budget::unlimited())?.ok()
    }

    /// Like [`Self::is_true`], but returns `None` if the record would take too much time or memory.
    pub fn is_true_within_limits<'a>(&self, record: impl Into<Decoded<'a>>) -> Option<bool> {
        let decoded = record.into();
        Some(self.evaluate(decoded, Budget::new(decoded.record.size_bytes()))? == Ok(true))
    }

    /// Returns whether the filter may have matched the record that `tombstone` deletes, whose value and headers are unknown.
    /// A test whether the whole value is null applies to the tombstone itself.
    pub fn may_match_deleted_value<'a>(&self, tombstone: impl Into<Decoded<'a>>) -> bool {
        let input = Input::of_record(tombstone.into(), &self.fields, &self.names, Budget::unlimited());
        self.may_be(true, &self.condition, &input)
    }

    fn may_be<'a>(&self, result: bool, condition: &'a Expr, input: &Input<'a>) -> bool {
        let is_unknown = |expr: &Expr| match expr {
            Expr::Part(part) => {
                matches!(part, Part::Value | Part::RawValue | Part::Headers | Part::Header(_))
            }
            Expr::Field(index) => self.fields.0[*index].root == Root::Value,
            _ => false,
        };
        let is_null_test = matches!(condition, Expr::Call(Op::Same, operands)
            if operands.iter().all(|it| matches!(it, Expr::Part(Part::Value) | Expr::Literal(Value::Null))));
        match condition {
            Expr::Call(Op::Not, operands) => operands.iter().all(|it| self.may_be(!result, it, input)),
            Expr::Call(op @ (Op::And | Op::Or), operands) => {
                let mut results = operands.iter().map(|it| self.may_be(result, it, input));
                if (*op == Op::And) == result { results.all(|it| it) } else { results.any(|it| it) }
            }
            _ if !is_null_test && condition.any(&is_unknown) => true,
            _ => condition.condition(input) == Ok(Some(result)),
        }
    }

    /// Returns `None` if the budget is exhausted, and an error if the record counts as omitted.
    fn evaluate(&self, decoded: Decoded<'_>, budget: Budget) -> Option<Result<bool, ()>> {
        let input = Input::of_record(decoded, &self.fields, &self.names, budget);
        let result = self.condition.condition(&input);
        if input.budget.is_exhausted() {
            return None;
        }
        self.names.add(&self.fields, &input);
        if let Err(reason) = &result {
            self.omissions.add(|| fault::position(decoded.record), reason);
        }
        Some(result.map(|truth| truth == Some(true)).map_err(drop))
    }

    /// Describes the records so far for which the filter could not be evaluated, if there are any.
    pub fn omitted(&self) -> Option<String> {
        self.omissions.describe().map(|text| format!("the filter {text}"))
    }

    /// Returns an error if no record so far has had one of the filter's fields.
    pub fn unknown_field(&self) -> Option<String> {
        let (_, path, similar) = self.names.unknown(&self.fields).next()?;
        let below_key = Path { root: Root::Key, steps: path.steps.clone() }.to_string();
        let name = below_key.replacen("_key", if path.root == Root::Key { "key" } else { "value" }, 1);
        let hint = similar.map_or_default(|similar| format!(": did you mean {similar:?}?"));
        Some(format!("no record that was read has the field {name:?}{hint}"))
    }

    /// Returns the part of a topic in which records can match.
    pub fn bounds(&self) -> Bounds {
        Bounds::of(&self.condition)
    }
}

#[cfg(test)]
mod tests;
