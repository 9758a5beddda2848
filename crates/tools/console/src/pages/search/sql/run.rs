//! Runs a query within the console's limits.

use axum::http::StatusCode;
use query::{Execution, ExecutionError, Query, Row};

use crate::answer::Failure;
use crate::missing::Missing;
use crate::reading::{Message, is_within_query_limit};

/// A query and its execution, which is gone once it has finished or failed.
pub(super) struct Run {
    pub(super) query: Query,
    pub(super) execution: Option<Execution>,
    /// Memory limit of the groups, keys and sorted rows.
    bytes_max: usize,
}

impl Run {
    pub(super) fn new(query: Query, bytes_max: usize) -> Self {
        Self { execution: Some(query.execute(bytes_max)), query, bytes_max }
    }

    pub(super) fn push(&mut self, message: &Message, missing: &mut Missing) -> Result<Vec<Row>, Failure> {
        let Some(execution) = &mut self.execution else { return Ok(Vec::new()) };
        if !is_within_query_limit(message, missing) {
            return Ok(Vec::new());
        }
        message
            .queried(|record| execution.push(record))
            .inspect_err(|_| self.execution = None)
            .map_err(|error| failure(error, self.bytes_max))
    }

    pub(super) fn is_done(&self) -> bool {
        self.execution.as_ref().is_none_or(Execution::is_done)
    }

    pub(super) fn finish(&mut self, missing: &mut Missing) -> Result<Vec<Row>, Failure> {
        let Some(mut execution) = self.execution.take() else { return Ok(Vec::new()) };
        if let Some(omitted) = execution.omitted() {
            missing.add("unreadable records", omitted);
        }
        execution.finish().map_err(|error| failure(error, self.bytes_max))
    }
}

fn failure(error: ExecutionError, bytes_max: usize) -> Failure {
    let message = match error {
        ExecutionError::Memory(text) => {
            format!("{text}. The console allows {} MiB; ottla sql allows more", bytes_max >> 20)
        }
        ExecutionError::Value(text) => text,
    };
    Failure::new(StatusCode::UNPROCESSABLE_ENTITY, message)
}

pub(super) fn row_bytes(row: &Row) -> usize {
    row.cells.iter().filter_map(query::Value::to_text).map(|text| text.len()).sum()
}
