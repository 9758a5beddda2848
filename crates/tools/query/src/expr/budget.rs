//! Bounds the time and the memory that an expression spends on one record, on the groups of a result, or on constants.

use std::borrow::Cow;
use std::cell::Cell;

use crate::Value;

/// The cost of creating a byte, where reading one costs 1.
const CREATION_COST: usize = 16;
/// Allows for 8 MiB of new text, and then four times the size of the record.
const BASE: usize = (8 << 20) * CREATION_COST;
const PER_RECORD_BYTE: usize = 4 * CREATION_COST;
/// Allows for 1 KiB of new text.
const PER_GROUP: usize = 1024 * CREATION_COST;

/// The remaining cost. Once it is exhausted, every expression is null, and the caller must discard the results.
#[derive(Clone, Debug)]
pub(crate) struct Budget(Cell<usize>);

impl Default for Budget {
    fn default() -> Self {
        Self::new(0)
    }
}

impl Budget {
    pub(crate) const EXHAUSTED: &str = "the statement reads or creates too much text: use fewer or simpler text functions and regular expressions";

    pub(crate) fn new(record_bytes: usize) -> Self {
        Self(Cell::new(BASE.saturating_add(record_bytes.saturating_mul(PER_RECORD_BYTE))))
    }

    /// Returns the budget for the next group of a result. The groups share the base amount, because they are
    /// evaluated in one call that cannot be cancelled.
    pub(crate) fn for_next_group(self, group_bytes: usize) -> Self {
        Self(Cell::new(
            (self.0.get().min(BASE) + PER_GROUP).saturating_add(group_bytes.saturating_mul(PER_RECORD_BYTE)),
        ))
    }

    /// Continues with what is left of a clone.
    pub(crate) fn update(&self, clone: &Self) {
        self.0.set(clone.0.get());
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
    pub(super) fn check_room(&self, bytes: usize) -> Result<(), String> {
        if bytes.saturating_mul(CREATION_COST) < self.0.get() {
            return Ok(());
        }
        self.create(bytes).ok_or_else(|| Self::EXHAUSTED.to_owned())
    }

    pub(super) fn charge(&self, value: &Value<'_>) {
        match value {
            Value::Text(Cow::Owned(text)) | Value::Json(Cow::Owned(text)) => self.create(text.len()),
            _ => self.read(value.bytes().len()),
        };
    }
}
