//! Memory for responses that can be far larger than their request, even without repeated entries.

use model::{ApiError, ErrorCode};

/// Limit on the estimated size of one response, in bytes.
const RESPONSE_BYTES_MAX: usize = 256 << 20;

/// Tracks the estimated size of one response while a handler builds it.
#[derive(Debug, Default)]
pub(super) struct ResponseBudget {
    used_bytes: usize,
}

impl ResponseBudget {
    /// Accounts for `bytes` more. After one failure every later call fails.
    pub(super) fn take(&mut self, bytes: usize) -> Result<(), ApiError> {
        self.used_bytes = self.used_bytes.saturating_add(bytes);
        if self.used_bytes <= RESPONSE_BYTES_MAX {
            return Ok(());
        }
        let message = "The response exceeds the broker's memory budget. Retry with fewer entries.";
        Err(ApiError::new(ErrorCode::ThrottlingQuotaExceeded, message))
    }
}
