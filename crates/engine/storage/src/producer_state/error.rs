//! Errors for a producer's batches and markers.

use model::{ErrorCode, ProducerEpoch, ProducerId};

/// The reason a producer's batch is rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProducerError {
    #[error(
        "Out of order sequence number for producer {producer_id}: {found} (incoming seq. number), {last} (current end sequence number)"
    )]
    OutOfOrderSequence { producer_id: ProducerId, found: i32, last: i32 },
    #[error(
        "Sequence number {found} of producer {producer_id} belongs to a transaction that has ended; abort the current transaction and repeat it"
    )]
    ReusedSequence { producer_id: ProducerId, found: i32 },
    #[error(
        "Epoch of producer {producer_id} is {found}, which is smaller than the last seen epoch {current}"
    )]
    InvalidProducerEpoch { producer_id: ProducerId, found: ProducerEpoch, current: ProducerEpoch },
    #[error(
        "Coordinator epoch of producer {producer_id} is {found}, which is smaller than the last seen epoch {current}"
    )]
    CoordinatorFenced { producer_id: ProducerId, found: i32, current: i32 },
    #[error("Expected transactional write from producer {producer_id}, which has an open transaction")]
    NotTransactional { producer_id: ProducerId },
    #[error("Record was not part of an ongoing transaction")]
    NotVerified { producer_id: ProducerId },
    #[error("The transaction of producer {producer_id} must be verified again after a leader change; retry")]
    NotReverified { producer_id: ProducerId },
}

impl ProducerError {
    #[must_use]
    pub fn error_code(&self) -> ErrorCode {
        match self {
            Self::OutOfOrderSequence { .. } => ErrorCode::OutOfOrderSequenceNumber,
            // Clients abort and get a new epoch. An out-of-order error would be fatal to librdkafka.
            Self::ReusedSequence { .. } => ErrorCode::UnknownProducerId,
            Self::InvalidProducerEpoch { .. } => ErrorCode::InvalidProducerEpoch,
            Self::CoordinatorFenced { .. } => ErrorCode::TransactionCoordinatorFenced,
            Self::NotTransactional { .. } | Self::NotVerified { .. } => ErrorCode::InvalidTxnState,
            // Every producer retries this error.
            Self::NotReverified { .. } => ErrorCode::NotEnoughReplicas,
        }
    }
}
