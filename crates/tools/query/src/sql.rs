//! SQL statements.
//!
//! ```text
//! text ─tokens─▶ sqlparser ─syntax─▶ its tree ─select, lower─▶ Plan
//! ```

mod from;
mod hoist;
mod lower;
mod select;
mod syntax;
mod tokens;

use std::sync::Arc;

use crate::plan::Plan;
use crate::{Bounds, Execution, Row, Table};

const TEXT_BYTES_MAX: usize = 64 << 10;
/// `sqlparser` is not optimised, so that one level of nesting takes on the order of 100 KiB of stack. Only the
/// pages that are used take memory.
const PARSER_STACK_BYTES: usize = 64 << 20;

/// A checked `select` statement. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Query(Arc<Plan>);

impl Query {
    /// Parses a statement, in which `now()` is `now_ms`. Blocks while a thread with a large stack does the work,
    /// which is bounded but not short enough for a serving thread.
    ///
    /// # Errors
    /// Names the syntax error, or the feature that is not supported.
    pub fn parse(text: &str, now_ms: i64) -> Result<Self, String> {
        if text.len() > TEXT_BYTES_MAX {
            return Err(format!("the statement is longer than {} KiB", TEXT_BYTES_MAX >> 10));
        }
        // The parser's tree must also be dropped on that thread.
        let plan = || syntax::parse(text).and_then(|(source, query)| select::plan(source, &query, now_ms));
        let thread = std::thread::Builder::new().name("sql-parser".to_owned()).stack_size(PARSER_STACK_BYTES);
        let plan = std::thread::scope(|scope| {
            let thread = thread.spawn_scoped(scope, plan);
            let thread = thread.map_err(|error| format!("failed to start the SQL parser: {error}"))?;
            thread.join().map_err(|_| "internal error: the SQL parser panicked".to_owned())?
        })?;
        Ok(Self(Arc::new(plan)))
    }

    pub fn topic(&self) -> &str {
        &self.0.topic
    }

    /// Returns the unique names of the columns. `*` is one column with that name: see [`Self::table`].
    pub fn columns(&self) -> &[String] {
        &self.0.columns
    }

    /// Whether the columns include `*`.
    pub fn has_star(&self) -> bool {
        self.0.star.is_some()
    }

    /// Whether [`Execution::push`] returns the rows. Otherwise they come from [`Execution::finish`], because
    /// the statement has an aggregate, `order by` or `latest()`.
    pub fn is_streaming(&self) -> bool {
        self.0.is_streaming()
    }

    /// Whether the statement is a plain `select *`, so that each row has its [`Row::record`].
    pub fn is_whole_records(&self) -> bool {
        self.0.is_whole_records()
    }

    /// Returns the part of the topic that must be read.
    pub fn bounds(&self) -> Bounds {
        self.0.bounds.clone()
    }

    /// Starts an execution that keeps at most about `memory_bytes_max` of groups, keys and rows.
    pub fn execute(&self, memory_bytes_max: usize) -> Execution {
        Execution::new(Arc::clone(&self.0), memory_bytes_max)
    }

    /// Arranges rows for display. `*` becomes one column for each top-level field that occurs in these rows,
    /// and `_value` for values that are not JSON objects.
    pub fn table(&self, rows: Vec<Row>) -> Table {
        Table::new(&self.0, rows)
    }
}

#[cfg(test)]
mod tests;
