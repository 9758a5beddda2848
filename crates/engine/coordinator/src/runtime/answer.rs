//! The outcome of a request: an immediate response or a pending one.

use std::fmt;
use std::sync::Arc;

use model::{ApiError, ErrorCode, Offset};
use tokio::sync::oneshot;

use crate::PartitionWriter;

/// The outcome of [`Runtime::submit`](super::Runtime::submit).
#[derive(Debug)]
pub enum Submitted<Response> {
    /// A final result. The records that it depends on are committed.
    Done(Result<Response, ErrorCode>),
    Later(Pending<Response>),
}

/// A response, and the log end offset that must be committed before it is sent.
pub(super) type Answer<Response> = (Response, Option<Offset>);
pub(super) type AnswerSender<Response> = oneshot::Sender<Result<Answer<Response>, ApiError>>;
type AnswerReceiver<Response> = oneshot::Receiver<Result<Answer<Response>, ApiError>>;

/// A response that waits for the shard, for replication, or for both.
pub struct Pending<Response> {
    writer: Arc<dyn PartitionWriter>,
    state: State<Response>,
}

enum State<Response> {
    /// The shard has not responded yet.
    Asked(AnswerReceiver<Response>),
    /// The shard has responded, but its records are not committed yet.
    Answered(Response, Offset),
    /// The write has failed with a message, for which [`Submitted::Done`] has no room.
    Failed(ApiError),
}

impl<Response> Pending<Response> {
    pub(super) fn asked(writer: Arc<dyn PartitionWriter>, receiver: AnswerReceiver<Response>) -> Self {
        Self { writer, state: State::Asked(receiver) }
    }

    pub(super) fn answered(writer: Arc<dyn PartitionWriter>, response: Response, end: Offset) -> Self {
        Self { writer, state: State::Answered(response, end) }
    }

    pub(super) fn failed(writer: Arc<dyn PartitionWriter>, error: ApiError) -> Self {
        Self { writer, state: State::Failed(error) }
    }

    /// Returns whether the shard has yet to respond. It has kept nothing of the request then, except copies.
    #[must_use]
    pub fn awaits_shard(&self) -> bool {
        matches!(self.state, State::Asked(_))
    }

    /// Waits for the response and for the records that it depends on to be committed. The wait for the shard
    /// is unbounded; the wait for replication is limited to `commit_timeout_ms`.
    ///
    /// # Errors
    /// The error for the client if the shard was dropped, or the records were not appended or not
    /// committed in time. UNKNOWN_SERVER_ERROR has a message.
    pub async fn outcome(self, commit_timeout_ms: u64) -> Result<Response, ApiError> {
        let (response, end) = match self.state {
            State::Failed(error) => return Err(error),
            State::Answered(response, end) => (response, Some(end)),
            // The shard was dropped with the leadership.
            State::Asked(receiver) => receiver.await.map_err(|_| ErrorCode::NotCoordinator)??,
        };
        if let Some(end) = end {
            let waited = self.writer.wait_until_committed(end, commit_timeout_ms).await;
            waited.map_err(crate::WriteError::coordinator_error)?;
        }
        Ok(response)
    }
}

impl<Response> Submitted<Response> {
    /// Like [`Pending::outcome`], without the error's message.
    ///
    /// # Errors
    /// See [`Pending::outcome`].
    pub async fn outcome(self, commit_timeout_ms: u64) -> Result<Response, ErrorCode> {
        match self {
            Self::Done(done) => done,
            Self::Later(pending) => pending.outcome(commit_timeout_ms).await.map_err(|error| error.code),
        }
    }
}

impl<Response> fmt::Debug for Pending<Response> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let state = match self.state {
            State::Asked(_) => "asked",
            State::Answered(..) => "answered",
            State::Failed(_) => "failed",
        };
        f.debug_struct("Pending").field("state", &state).finish_non_exhaustive()
    }
}
