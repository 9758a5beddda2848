//! The errors of a leader's append.

use model::{ErrorCode, Offset};

use crate::error::StorageError;
use crate::producer_state::ProducerError;

/// The reason a leader rejected a batch. Nothing was appended.
#[derive(Debug, thiserror::Error)]
pub enum AppendError {
    #[error(transparent)]
    Producer(#[from] ProducerError),
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error("a batch of {bytes} bytes does not fit into a segment of {segment_bytes} bytes")]
    TooLargeForSegment { bytes: usize, segment_bytes: i32 },
    /// A copied batch must keep its offsets, but the log already has records there.
    #[error("offset {base_offset} is already in use: the log ends at {log_end_offset}")]
    OffsetTaken { base_offset: Offset, log_end_offset: Offset },
}

impl AppendError {
    /// Returns the error code for clients.
    #[must_use]
    pub fn error_code(&self) -> ErrorCode {
        match self {
            Self::Producer(error) => error.error_code(),
            Self::Storage(error) => error.error_code(),
            Self::TooLargeForSegment { .. } => ErrorCode::RecordListTooLarge,
            Self::OffsetTaken { .. } => ErrorCode::OffsetOutOfRange,
        }
    }
}
