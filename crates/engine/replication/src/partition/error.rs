//! The errors of partition operations.

use model::{BrokerEpoch, BrokerId, ErrorCode, LeaderEpoch, Offset};
use storage::log::{AppendError, StorageError};
use storage::log_manager::{LogGone, LogManagerError};

/// The reason a partition rejects a request.
#[derive(Debug, thiserror::Error)]
pub enum PartitionError {
    #[error("this broker is not the leader")]
    NotLeader { leader_id: Option<BrokerId>, leader_epoch: LeaderEpoch },
    #[error("leader epoch {requested} is older than {current}")]
    FencedLeaderEpoch { requested: LeaderEpoch, current: LeaderEpoch },
    #[error("leader epoch {requested} is newer than {current}")]
    UnknownLeaderEpoch { requested: LeaderEpoch, current: LeaderEpoch },
    #[error("offset {offset} is outside of {log_start_offset}..={log_end_offset}")]
    OffsetOutOfRange { offset: Offset, log_start_offset: Offset, log_end_offset: Offset },
    /// Returned to a follower, which then restarts at the leader's local log start offset.
    #[error("offset {offset} is only in remote storage")]
    MovedToTieredStorage { offset: Offset },
    #[error("the record is in remote storage, which is not configured on this broker")]
    NoRemoteStorage,
    #[error("the record in remote storage is corrupt")]
    DamagedInRemoteStorage,
    #[error("the record is missing from remote storage or cannot be read")]
    MissingInRemoteStorage,
    #[error("the end offset is unknown until the new leader's high watermark reaches the start of its epoch")]
    EndUnknown,
    #[error("fewer replicas are in sync than min.insync.replicas")]
    NotEnoughReplicas,
    #[error("the records were written, but fewer replicas are in sync than min.insync.replicas")]
    NotEnoughReplicasAfterAppend,
    #[error("broker {0} has no replica of the partition")]
    NotReplica(BrokerId),
    #[error("broker epoch {requested} is older than {current}")]
    StaleBrokerEpoch { requested: BrokerEpoch, current: BrokerEpoch },
    #[error("a mirror has made the topic read-only")]
    ReadOnly,
    #[error("the partition was deleted")]
    Deleted,
    #[error("the log directory is offline")]
    Offline,
    #[error("the disk of the log directory does not respond")]
    Hung,
    #[error("the wait timed out")]
    TimedOut,
    #[error(transparent)]
    Append(AppendError),
    #[error(transparent)]
    Storage(StorageError),
    #[error(transparent)]
    LogManager(#[from] LogManagerError),
}

impl From<LogGone> for PartitionError {
    fn from(LogGone: LogGone) -> Self {
        Self::Deleted
    }
}

impl PartitionError {
    /// Returns whether a retry may succeed without a metadata change: the disk is full or hung, the process is out of
    /// descriptors, or a log awaits repair of its files.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Hung
            | Self::Storage(StorageError::LostBeginning { .. })
            | Self::LogManager(LogManagerError::Unreadable { .. }) => true,
            Self::Storage(error) => error.fault().is_transient(),
            Self::LogManager(error) => error.is_transient(),
            _ => false,
        }
    }

    /// Returns the error code for clients.
    #[must_use]
    pub fn error_code(&self) -> ErrorCode {
        match self {
            // A fetch for a replica that does not exist, or no longer does, comes from a broker with
            // different metadata.
            Self::NotLeader { .. } | Self::NotReplica(_) | Self::StaleBrokerEpoch { .. } => {
                ErrorCode::NotLeaderOrFollower
            }
            Self::FencedLeaderEpoch { .. } => ErrorCode::FencedLeaderEpoch,
            Self::UnknownLeaderEpoch { .. } => ErrorCode::UnknownLeaderEpoch,
            Self::OffsetOutOfRange { .. } => ErrorCode::OffsetOutOfRange,
            Self::MovedToTieredStorage { .. } => ErrorCode::OffsetMovedToTieredStorage,
            Self::EndUnknown => ErrorCode::OffsetNotAvailable,
            Self::NotEnoughReplicas => ErrorCode::NotEnoughReplicas,
            Self::NotEnoughReplicasAfterAppend => ErrorCode::NotEnoughReplicasAfterAppend,
            Self::ReadOnly => ErrorCode::PolicyViolation,
            Self::Deleted => ErrorCode::UnknownTopicOrPartition,
            Self::TimedOut => ErrorCode::RequestTimedOut,
            Self::Append(error) => error.error_code(),
            Self::Storage(error) | Self::LogManager(LogManagerError::Log { source: error, .. }) => {
                error.error_code()
            }
            // Not reported as storage errors, which consumers retry silently and indefinitely.
            Self::DamagedInRemoteStorage => ErrorCode::CorruptMessage,
            Self::MissingInRemoteStorage => ErrorCode::UnknownServerError,
            Self::Offline | Self::Hung | Self::NoRemoteStorage | Self::LogManager(_) => {
                ErrorCode::KafkaStorageError
            }
        }
    }
}
