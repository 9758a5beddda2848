//! The limits on the registry's memory, which follow from the broker's memory budget.
//!
//! | Memory | Part of the budget | Beyond it |
//! |---|---|---|
//! | Stored versions, configs and modes | 1/4 | A change that adds one is refused. Replay has no limit. |
//! | Those of one topic's subjects | 1/16 | The same, so that the writer of one topic cannot fill the registry |
//! | Names of contexts, which are never forgotten | 1/16 | A new context is refused |
//! | Cached parsed schemas | 1/4 | Others are evicted |
//! | The work of one call, reserved through [`Memory`] | 1/2 | The call is refused |
//! | Parsing a stored schema to validate records or to look it up, one at a time | 1 | The records or the call are refused |

use std::cell::{Cell, OnceCell};
use std::fmt;

use crate::context::Memory;
use crate::error::Error;

/// A call reserves memory in steps of this size, and the first needs no reservation.
const STEP_BYTES: usize = 1 << 20;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    pub(crate) budget_bytes: usize,
}

/// The limits of a broker with the largest default budget.
impl Default for Limits {
    fn default() -> Self {
        Self { budget_bytes: 4 << 30 }
    }
}

impl Limits {
    pub(crate) fn stored_bytes(self) -> usize {
        self.budget_bytes / 4
    }

    pub(crate) fn share_bytes(self) -> usize {
        self.budget_bytes / 16
    }

    pub(crate) fn cache_bytes(self) -> usize {
        self.budget_bytes / 4
    }

    pub(crate) fn call_bytes(self) -> usize {
        self.budget_bytes / 2
    }
}

/// Refuses work that this broker can never do.
pub(crate) fn check_work(bytes: usize, limit_bytes: usize) -> Result<(), Error> {
    if bytes <= limit_bytes {
        return Ok(());
    }
    Err(Error::schema_too_large(format!(
        "this needs about {} of memory, and the limit is {}: use smaller schemas, fewer references or shorter pages, \
         or raise ottla.memory.budget.bytes",
        Size(bytes),
        Size(limit_bytes)
    )))
}

/// Displays a number of bytes.
pub(crate) struct Size(pub(crate) usize);

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.1} MiB", self.0 as f64 / f64::from(1 << 20))
    }
}

/// Returns the estimated size of the structs, maps and strings that are read from JSON.
pub(crate) fn of_members(json: &[u8]) -> usize {
    // The estimate for a parser includes its temporary copies.
    schema_formats::footprint::of_json(json) / 3
}

/// Reserves the memory of one call before it is allocated.
pub(crate) struct Meter<'a> {
    limits: Limits,
    memory: &'a dyn Memory,
    /// Bytes that stay in use until the call ends.
    held_bytes: Cell<usize>,
    reserved_bytes: Cell<usize>,
    /// The error that ends the call, even if its handler has continued without the memory.
    failure: OnceCell<Error>,
}

impl<'a> Meter<'a> {
    pub(crate) fn new(limits: Limits, memory: &'a dyn Memory) -> Self {
        let (held_bytes, reserved_bytes) = (Cell::new(0), Cell::new(STEP_BYTES));
        Self { limits, memory, held_bytes, reserved_bytes, failure: OnceCell::new() }
    }

    /// Reserves memory until the call ends.
    pub(crate) fn hold(&self, bytes: usize) -> Result<(), Error> {
        self.borrow(bytes).map(|()| self.held_bytes.set(self.held_bytes.get() + bytes))
    }

    /// Reserves memory that is free again before the next reservation.
    pub(crate) fn borrow(&self, bytes: usize) -> Result<(), Error> {
        if let Some(failure) = self.failure.get() {
            return Err(failure.clone());
        }
        let needed = self.held_bytes.get() + bytes;
        check_work(needed, self.limits.call_bytes())?;
        if needed > self.reserved_bytes.get() {
            let needed = needed.next_multiple_of(STEP_BYTES);
            if !self.memory.reserve(needed) {
                let message =
                    format!("other requests are using the {} of memory that this needs", Size(needed));
                return Err(self.fail(Error::too_many_requests(&message)));
            }
            self.reserved_bytes.set(needed);
        }
        Ok(())
    }

    /// Makes the call end with an error.
    pub(crate) fn fail(&self, error: Error) -> Error {
        self.failure.get_or_init(|| error).clone()
    }

    pub(crate) fn failure(&self) -> Option<Error> {
        self.failure.get().cloned()
    }
}
