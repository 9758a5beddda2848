//! Where in the input a record is, and where a load stopped.

use std::fmt;
use std::sync::Arc;

use crate::ui::Failure;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Position {
    /// `None` for stdin.
    pub(super) file: Option<Arc<str>>,
    /// The line on which the record starts, if the format has lines.
    pub(super) line: Option<u64>,
    /// The record's number, from 1 and across all files. `--skip` counts these.
    pub(super) record: u64,
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(file) = &self.file {
            write!(f, "{file}, ")?;
        }
        match self.line {
            Some(line) if line == self.record => write!(f, "line {line}"),
            Some(line) => write!(f, "line {line} (record {})", self.record),
            None => write!(f, "record {}", self.record),
        }
    }
}

/// The reason that a load ended early.
#[derive(Debug)]
pub(super) struct Stop {
    /// The record that failed, if one did.
    pub(super) position: Option<Position>,
    pub(super) failure: Box<Failure>,
}

impl Stop {
    pub(super) fn at(position: Position, failure: Failure) -> Self {
        let failure = Failure { message: format!("{position}: {}", failure.message), ..failure };
        Self { position: Some(position), failure: Box::new(failure) }
    }
}

impl From<Failure> for Stop {
    fn from(failure: Failure) -> Self {
        Self { position: None, failure: Box::new(failure) }
    }
}
