//! Errors of tiered storage operations. A failed operation is retried.

use model::{ApiError, Millis};
use node::clock;
use node::duties::Cause;
use remote_store::RemoteError;
use replication::PartitionError;

#[derive(Debug, thiserror::Error)]
pub(super) enum Failure {
    #[error(transparent)]
    Partition(#[from] PartitionError),
    #[error(transparent)]
    Remote(#[from] RemoteError),
    #[error("__remote_log_metadata: {0}")]
    Metadata(ApiError),
    #[error("timed out reading back a record written to __remote_log_metadata")]
    NotReplayed,
    #[error("__remote_log_metadata has lost records and is being replayed")]
    Forgotten,
    /// A deletion failed in a pass whose uploads succeeded.
    #[error(transparent)]
    Deletion(Box<Failure>),
}

/// An operation whose last attempt failed.
#[derive(Clone, Debug)]
pub(super) struct Failed {
    /// The time of the first of the consecutive failures.
    pub(super) since: Millis,
    /// Whether uploads succeed, so that this failure does not explain a late one.
    pub(super) has_uploaded: bool,
    error: String,
}

impl Failed {
    pub(super) fn after(earlier: Option<&Self>, failure: &Failure) -> Self {
        Self {
            since: earlier.map_or_else(clock::now, |it| it.since),
            has_uploaded: matches!(failure, Failure::Deletion(_)),
            error: failure.to_string(),
        }
    }

    pub(super) fn cause(&self) -> Cause {
        Cause::Failed(format!("that failed: {}", self.error))
    }
}

impl From<ApiError> for Failure {
    fn from(error: ApiError) -> Self {
        Self::Metadata(error)
    }
}
