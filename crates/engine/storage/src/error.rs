//! The errors of log operations.

use std::io;
use std::path::{Path, PathBuf};

use model::{ErrorCode, Offset, TopicPartition};

use crate::checkpoint::TextFileError;
use crate::damage::Damage;
use crate::fault::Fault;
use crate::location::{LogLocation, SNAPSHOT_SUFFIX};

/// A disk error, corrupt data, or an offset out of range.
#[derive(Debug, thiserror::Error)]
pub enum StorageError {
    /// An I/O error. The log stays usable in its previous state, unless the error takes the directory
    /// offline.
    #[error("{}: {source}", path.display())]
    Io { path: PathBuf, source: io::Error },
    /// Data that was flushed, or fetched from the leader, is corrupt.
    #[error("{} is corrupt at position {position}: {reason}", path.display())]
    Corrupt { path: PathBuf, position: u64, reason: String },
    /// The records were found damaged, and have not been repaired yet.
    #[error("the records of {partition} from offset {} to {} are damaged", damage.from, damage.to.0 - 1)]
    Damaged { partition: TopicPartition, damage: Box<Damage> },
    /// A tiered log lacks the producer snapshot at its first segment, which begins at `offset`. Only remote storage can replace it.
    #[error("{} is missing or damaged, so the transactions that began in remote storage are unknown", path.display())]
    LostBeginning { path: PathBuf, offset: Offset },
    #[error("{partition} is closed, because the broker is stopping")]
    Closed { partition: TopicPartition },
    #[error("{partition}: offset {offset} is out of range ({log_start_offset} to {log_end_offset})")]
    OffsetOutOfRange {
        partition: TopicPartition,
        offset: Offset,
        log_start_offset: Offset,
        log_end_offset: Offset,
    },
    #[error(transparent)]
    TextFile(#[from] TextFileError),
    /// A change to the segments could not be completed. The log rejects appends until it is reopened.
    #[error("{partition} rejects appends because of an earlier failure")]
    Failed { partition: TopicPartition },
}

impl StorageError {
    pub(crate) fn io(path: &Path, source: io::Error) -> Self {
        Self::Io { path: path.to_owned(), source }
    }

    pub(crate) fn lost_beginning(location: &LogLocation, offset: Offset) -> Self {
        Self::LostBeginning { path: location.path(offset, SNAPSHOT_SUFFIX), offset }
    }

    /// Returns the error code for clients.
    #[must_use]
    pub fn error_code(&self) -> ErrorCode {
        match self {
            Self::OffsetOutOfRange { .. } => ErrorCode::OffsetOutOfRange,
            // Consumers retry a storage error silently and indefinitely.
            Self::Damaged { damage, .. } if damage.has_no_copy => ErrorCode::CorruptMessage,
            _ => ErrorCode::KafkaStorageError,
        }
    }

    /// Classifies the error as a disk fault.
    #[must_use]
    pub fn fault(&self) -> Fault {
        match self {
            Self::Io { source, .. } => Fault::of(source),
            Self::TextFile(error) => error.fault(),
            Self::Failed { .. } => Fault::Broken,
            Self::Closed { .. } => Fault::Process,
            Self::Corrupt { .. }
            | Self::Damaged { .. }
            | Self::LostBeginning { .. }
            | Self::OffsetOutOfRange { .. } => Fault::Other,
        }
    }

    /// Returns the file that is not as it was written, if that is the cause. Such an error lasts until the file is repaired.
    pub(crate) fn damaged_file(&self) -> Option<&Path> {
        use io::ErrorKind::{InvalidData, IsADirectory, NotFound, PermissionDenied, UnexpectedEof};
        match self {
            Self::Corrupt { path, .. } => Some(path),
            Self::Io { path, source } => matches!(
                source.kind(),
                NotFound | UnexpectedEof | InvalidData | PermissionDenied | IsADirectory
            )
            .then_some(path),
            _ => None,
        }
    }

    /// Returns whether the disk has failed or disappeared, which makes its directory unusable.
    #[must_use]
    pub fn is_disk_failure(&self) -> bool {
        self.fault() == Fault::Broken
    }

    /// Returns whether the disk is full, which does not take a directory offline.
    #[must_use]
    pub fn is_full_disk(&self) -> bool {
        self.fault() == Fault::NoSpace
    }
}
