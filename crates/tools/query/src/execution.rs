//! Runs a query over records. Pure: no I/O and no clock.

use std::fmt;

use client::Record;

use crate::Value;

/// A row of a result.
#[derive(Clone, Debug)]
pub struct Row {
    /// One cell for each of the query's columns. The cell of `*` is the record's value.
    pub cells: Vec<Value<'static>>,
    /// A copy of the pushed record, if the query's rows are whole records.
    pub record: Option<Box<Record>>,
}

/// Rows in which `*` has been expanded. Each row has one cell for each column.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Table {
    pub columns: Vec<String>,
    pub rows: Vec<Vec<Value<'static>>>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ExecutionError {
    /// The memory limit was reached. The text says how to change the query; the caller adds how to raise the
    /// limit.
    Memory(String),
    /// A value cannot be computed, such as a sum that overflows.
    Value(String),
}

impl fmt::Display for ExecutionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::Memory(text) | Self::Value(text)) = self;
        f.write_str(text)
    }
}

impl std::error::Error for ExecutionError {}

/// The state of a running query. `Send + 'static`.
#[derive(Debug)]
pub struct Execution {}

impl Execution {
    /// Processes a record, whose key and value the caller has decoded to JSON if they have a schema. Each
    /// partition's records must be pushed in order. Returns the record's row if the query is streaming.
    ///
    /// # Errors
    /// The execution cannot continue.
    pub fn push(&mut self, _record: &Record) -> Result<Option<Row>, ExecutionError> {
        unimplemented!()
    }

    /// Whether `limit` has been reached, so that further records cannot change the result.
    pub fn is_done(&self) -> bool {
        unimplemented!()
    }

    /// Returns the rows that [`Self::finish`] would return now.
    ///
    /// # Errors
    /// See [`ExecutionError`].
    pub fn snapshot(&self) -> Result<Vec<Row>, ExecutionError> {
        unimplemented!()
    }

    /// Returns the result, which is empty if the query is streaming.
    ///
    /// # Errors
    /// See [`ExecutionError`].
    pub fn finish(self) -> Result<Vec<Row>, ExecutionError> {
        unimplemented!()
    }
}
