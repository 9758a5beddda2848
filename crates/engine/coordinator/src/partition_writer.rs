//! The operations that a coordinator needs on its partition of an internal topic.

use std::fmt;
use std::future::Future;
use std::pin::Pin;

use bytes::Bytes;
use model::{ErrorCode, Millis, Offset};

/// One partition of an internal topic, led by this broker. Implemented by the server over `replication`.
pub trait PartitionWriter: Send + Sync + fmt::Debug {
    /// Returns the maximum size of an encoded record batch.
    fn batch_bytes_max(&self) -> usize;

    /// Appends one encoded record batch to the local log and returns the new log end offset. Initiates the
    /// commit but does not wait for it.
    ///
    /// # Errors
    /// This broker no longer leads, too few replicas are in sync, the batch is too large, or the disk failed.
    fn append(&self, batch: Bytes, now: Millis) -> Result<Offset, WriteError>;

    /// Returns whether everything before `end` is committed.
    fn is_committed(&self, end: Offset) -> bool;

    /// Waits until everything before `end` is committed, `timeout_ms` elapses, or the leadership is lost.
    fn wait_until_committed(
        &self,
        end: Offset,
        timeout_ms: u64,
    ) -> Pin<Box<dyn Future<Output = Result<(), WriteError>> + Send + '_>>;

    /// Reads whole batches starting at `from`: about `max_bytes`, but at least one batch, and nothing at the
    /// log end. Blocks on disk I/O.
    ///
    /// # Errors
    /// This broker no longer leads, or the disk failed.
    fn read(&self, from: Offset, max_bytes: usize, now: Millis) -> Result<Bytes, WriteError>;

    /// Returns the current log start and end offsets.
    ///
    /// # Errors
    /// See [`Self::read`].
    fn bounds(&self, now: Millis) -> Result<(Offset, Offset), WriteError>;
}

/// A failed partition read or write, as the log's error code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct WriteError(pub ErrorCode);

impl WriteError {
    /// Returns the error for the coordinator's client: a code that makes it look up the coordinator again or
    /// wait.
    #[must_use]
    pub fn coordinator_error(self) -> ErrorCode {
        match self.0 {
            ErrorCode::UnknownTopicOrPartition
            | ErrorCode::NotEnoughReplicas
            | ErrorCode::NotEnoughReplicasAfterAppend
            | ErrorCode::RequestTimedOut => ErrorCode::CoordinatorNotAvailable,
            ErrorCode::NotLeaderOrFollower | ErrorCode::KafkaStorageError => ErrorCode::NotCoordinator,
            ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge | ErrorCode::InvalidFetchSize => {
                ErrorCode::UnknownServerError
            }
            ErrorCode::NetworkException => ErrorCode::CoordinatorLoadInProgress,
            other => other,
        }
    }
}
