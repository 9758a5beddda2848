//! Looks up offsets by timestamp across remote storage and the local log.

use std::sync::Arc;

use model::{ErrorCode, LeaderEpoch, Offset};
use network::file_work;
use remote::RemoteError;
use replication::{FetchIsolation, Partition, PartitionError};
use storage::TimestampOffset;
use storage::log::Log;

use super::{Tiering, id_of, key_of};
use crate::clock;

#[derive(Debug, thiserror::Error)]
pub(crate) enum LookUpError {
    #[error(transparent)]
    Partition(#[from] PartitionError),
    #[error(transparent)]
    Remote(#[from] RemoteError),
}

impl LookUpError {
    pub(crate) fn error_code(&self) -> ErrorCode {
        match self {
            Self::Partition(error) => error.error_code(),
            Self::Remote(_) => ErrorCode::KafkaStorageError,
        }
    }
}

impl Tiering {
    /// Returns the first record, local or remote, whose timestamp is at least `timestamp`.
    ///
    /// The local log is searched first. A record that is deleted locally meanwhile has then been found, and
    /// one that was already deleted is in remote storage.
    ///
    /// # Errors
    /// This broker is not the leader, or remote storage is unavailable.
    pub(crate) async fn find_by_timestamp(
        &self,
        partition: &Arc<Partition>,
        timestamp: i64,
        isolation: FetchIsolation,
        leader_epoch: LeaderEpoch,
    ) -> Result<Option<TimestampOffset>, LookUpError> {
        let asked = Arc::clone(partition);
        let on_disk = move || {
            let mut local_start = Offset::ZERO;
            let find = |log: &mut Log, end| {
                local_start = log.log_start_offset();
                log.offset_for_timestamp(timestamp, end)
            };
            let found = asked.find_offset(find, isolation, leader_epoch, clock::now())?;
            Ok::<_, PartitionError>((local_start, found))
        };
        let (local_start, on_disk) = file_work::run(on_disk).await?;
        let start = partition.status().map_or(Offset::ZERO, |status| status.log_start_offset);
        if start >= local_start {
            return Ok(on_disk);
        }
        let epochs = partition.local_start().map(|(_, epochs)| epochs).unwrap_or_default();
        let log = self.known.log(key_of(partition), &epochs);
        if log.holding(start).is_none() {
            // An answer from the local log alone would make the reader skip earlier records.
            let unknown = RemoteError::Unavailable {
                action: "tell the times of",
                object: partition.id().to_string(),
                reason: format!("what it has from offset {start} on is not known yet"),
            };
            return Err(unknown.into());
        }
        let found = self.store.find_by_timestamp(&id_of(partition), &log, timestamp, start).await?;
        Ok(found.filter(|found| found.offset < local_start).or(on_disk))
    }
}
