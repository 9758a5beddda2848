//! Errors in responses.

use model::ApiError;
use protocol::Str;

/// Returns the error code and message as most responses carry them: 0 and null for success.
pub fn code_and_message(result: Result<(), ApiError>) -> (i16, Option<Str>) {
    match result {
        Ok(()) => (0, None),
        Err(error) => (error.code.code(), error.message.map(Into::into)),
    }
}
