//! Errors of tiered storage operations. A failed operation is retried.

use model::ApiError;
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
}

impl From<ApiError> for Failure {
    fn from(error: ApiError) -> Self {
        Self::Metadata(error)
    }
}
