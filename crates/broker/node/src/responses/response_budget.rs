//! Memory for responses that can be far larger than their request, even without repeated entries.

use model::{ApiError, ErrorCode};

use crate::context::RequestContext;

/// Reserves memory from the broker's budget while a handler builds one response.
#[derive(Debug)]
pub struct ResponseBudget<'a> {
    context: &'a RequestContext,
    is_exhausted: bool,
}

impl<'a> ResponseBudget<'a> {
    pub fn new(context: &'a RequestContext) -> Self {
        Self { context, is_exhausted: false }
    }

    /// Reserves `bytes` more. After one failure every later call fails.
    pub fn take(&mut self, bytes: usize) -> Result<(), ApiError> {
        self.is_exhausted = self.is_exhausted || !self.context.reserve(bytes);
        self.check()
    }

    /// Fails if a reservation has failed, so that a handler can skip preparing the remaining entries.
    pub fn check(&self) -> Result<(), ApiError> {
        if !self.is_exhausted {
            return Ok(());
        }
        let message = "The response exceeds the broker's memory budget (ottla.memory.budget.bytes). Retry with fewer entries.";
        Err(ApiError::new(ErrorCode::ThrottlingQuotaExceeded, message))
    }
}
