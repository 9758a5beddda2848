//! SQL statements.

use crate::{Bounds, Execution, Row, Table};

/// A checked `select` statement. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Query {}

impl Query {
    /// Parses a statement, in which `now()` is `now_ms`. Takes bounded time and stack, but possibly tens of
    /// milliseconds.
    ///
    /// # Errors
    /// Names the syntax error, or the feature that is not supported.
    pub fn parse(_text: &str, _now_ms: i64) -> Result<Self, String> {
        unimplemented!()
    }

    pub fn topic(&self) -> &str {
        unimplemented!()
    }

    /// Returns the unique names of the columns. `*` is one column with that name: see [`Self::table`].
    pub fn columns(&self) -> &[String] {
        unimplemented!()
    }

    /// Whether [`Execution::push`] returns the rows. Otherwise they come from [`Execution::finish`], because
    /// the statement has an aggregate, `order by` or `latest()`.
    pub fn is_streaming(&self) -> bool {
        unimplemented!()
    }

    /// Whether the statement is a plain `select *`, so that each row has its [`Row::record`].
    pub fn is_whole_records(&self) -> bool {
        unimplemented!()
    }

    /// Returns the part of the topic that must be read.
    pub fn bounds(&self) -> Bounds {
        unimplemented!()
    }

    /// Starts an execution that keeps at most about `memory_bytes_max` of groups, keys and rows.
    pub fn execute(&self, _memory_bytes_max: usize) -> Execution {
        unimplemented!()
    }

    /// Arranges rows for display. `*` becomes one column for each top-level field that occurs in these rows,
    /// and `_value` for values that are not JSON objects.
    pub fn table(&self, _rows: Vec<Row>) -> Table {
        unimplemented!()
    }
}
