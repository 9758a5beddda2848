//! Keeps the reason for an UNKNOWN_SERVER_ERROR, which Kafka's protocol uses for any error that has no code of its own.
//!
//! Such an error travels as an [`ApiError`] with a message. If the response has a field for the message, the table of clients takes it
//! from there. Otherwise the handler passes the error through [`RequestContext::keep_reason`].

use std::future::Future;
use std::sync::Arc;

use coordinator::runtime::Submitted;
use model::{ApiError, ErrorCode};

use super::{RequestContext, Resources};

impl RequestContext {
    /// Returns the code of `error`. For UNKNOWN_SERVER_ERROR, its message becomes the detail of the client's trouble.
    pub fn keep_reason(&self, error: ApiError) -> ErrorCode {
        self.resources.keep_reason(error)
    }

    /// Returns UNKNOWN_SERVER_ERROR, and keeps `reason`.
    pub fn unknown_error(&self, reason: impl Into<String>) -> ErrorCode {
        self.keep_reason(ApiError::new(ErrorCode::UnknownServerError, reason))
    }

    /// Like [`Submitted::outcome`], but keeps the reason for an error.
    pub fn outcome<R>(
        &self,
        submitted: Submitted<R>,
        commit_timeout_ms: u64,
    ) -> impl Future<Output = Result<R, ErrorCode>> + use<R> {
        let resources = Arc::clone(&self.resources);
        async move {
            match submitted {
                Submitted::Done(done) => done,
                Submitted::Later(pending) => {
                    pending.outcome(commit_timeout_ms).await.map_err(|error| resources.keep_reason(error))
                }
            }
        }
    }
}

impl Resources {
    fn keep_reason(&self, ApiError { code, message }: ApiError) -> ErrorCode {
        if let Some(message) = message.filter(|_| code == ErrorCode::UnknownServerError) {
            self.unknown_error.get_or_init(|| message.into());
        }
        code
    }
}
