//! Why a change would be refused.

use model::ErrorCode;

use crate::words::capitalized;

/// The reason why a change is not possible now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The code that the brokers would return, or the nearest one.
    pub code: ErrorCode,
    /// The reason and the fix, in lower case and without a final period.
    pub message: String,
}

impl Refusal {
    #[must_use]
    pub fn sentence(&self) -> String {
        format!("{}.", capitalized(&self.message))
    }
}
