//! Bounds the time and the memory that a statement spends on one record.

use std::borrow::Cow;
use std::cell::Cell;

use crate::Value;

/// The cost of creating a byte, where reading one costs 1.
const CREATION_COST: usize = 16;
/// Allows for 8 MiB of new text, and then four times the size of the record.
const BASE: usize = (8 << 20) * CREATION_COST;
const PER_RECORD_BYTE: usize = 4 * CREATION_COST;

/// The remaining cost. Once it is exhausted, every expression is null, and the caller must discard the results.
#[derive(Debug)]
pub(crate) struct Budget(Cell<usize>);

impl Budget {
    pub(crate) const EXHAUSTED: &str =
        "the statement reads or creates too much text: use fewer or simpler text functions";

    pub(crate) fn new(record_bytes: usize) -> Self {
        Self(Cell::new(BASE.saturating_add(record_bytes.saturating_mul(PER_RECORD_BYTE))))
    }

    pub(crate) fn unlimited() -> Self {
        Self(Cell::new(usize::MAX))
    }

    pub(crate) fn is_exhausted(&self) -> bool {
        self.0.get() == 0
    }

    /// Returns `None` if this exhausts the budget.
    pub(crate) fn read(&self, bytes: usize) -> Option<()> {
        self.0.set(self.0.get().saturating_sub(bytes));
        (!self.is_exhausted()).then_some(())
    }

    /// Returns `None` if this exhausts the budget.
    pub(crate) fn create(&self, bytes: usize) -> Option<()> {
        self.read(bytes.saturating_mul(CREATION_COST))
    }

    /// Checks before an allocation that its result can be charged, and exhausts the budget otherwise.
    pub(super) fn check_room(&self, bytes: usize) -> Option<()> {
        if bytes.saturating_mul(CREATION_COST) < self.0.get() { Some(()) } else { self.create(bytes) }
    }

    pub(super) fn charge(&self, value: &Value<'_>) {
        match value {
            Value::Text(Cow::Owned(text)) | Value::Json(Cow::Owned(text)) => self.create(text.len()),
            _ => self.read(value.bytes().len()),
        };
    }
}
