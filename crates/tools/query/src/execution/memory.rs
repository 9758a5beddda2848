//! The memory limit of an execution, and its errors.

use std::fmt;

use crate::Value;

/// The allocator's overhead for one allocation, with rounding.
pub(super) const ALLOCATION_BYTES: usize = 24;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ExecutionError {
    /// The memory limit was reached. The text says how to change the query; the caller adds how to raise the
    /// limit.
    Memory(String),
    /// A value cannot be computed, or a field is unknown.
    Value(String),
}

impl fmt::Display for ExecutionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::Memory(text) | Self::Value(text)) = self;
        f.write_str(text)
    }
}

impl std::error::Error for ExecutionError {}

#[derive(Clone, Copy, Debug)]
pub(super) enum Purpose {
    Groups,
    Distinct,
    Quantiles,
    Latest,
    Rows,
}

/// Counts the bytes that an execution keeps.
#[derive(Clone, Debug)]
pub(super) struct Memory {
    used: usize,
    limit: usize,
}

impl Memory {
    pub(super) fn new(limit: usize) -> Self {
        Self { used: 0, limit }
    }

    pub(super) fn take(&mut self, bytes: usize, purpose: Purpose) -> Result<(), ExecutionError> {
        self.used = self.used.saturating_add(bytes);
        if self.used <= self.limit {
            return Ok(());
        }
        let (what, fix) = match purpose {
            Purpose::Groups => ("its groups", "group by fewer values, or narrow where"),
            Purpose::Distinct => ("its distinct values", "narrow where"),
            Purpose::Quantiles => ("the values of its quantiles or string_agg()", "narrow where"),
            Purpose::Latest => ("the last value of each key", "select fewer columns, or narrow where"),
            Purpose::Rows => ("its rows", "add a smaller limit, select fewer columns, or narrow where"),
        };
        let limit = client::text::size(self.limit as u64);
        Err(ExecutionError::Memory(format!("the query needs more than {limit} of memory for {what}: {fix}")))
    }

    pub(super) fn release(&mut self, bytes: usize) {
        self.used = self.used.saturating_sub(bytes);
    }
}

/// Returns the memory that owned copies of the values take.
pub(super) fn size_of_values(values: &[Value<'_>]) -> usize {
    let heap = values.iter().map(|value| value.bytes().len()).filter(|bytes| *bytes > 0);
    size_of_val(values) + heap.map(|bytes| bytes + ALLOCATION_BYTES).sum::<usize>()
}
