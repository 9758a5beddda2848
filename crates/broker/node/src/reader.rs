//! Reads a partition without regard to where its records are stored.
//!
//! Records come from [`Partition::read`], which never blocks on remote storage: it returns what is cached,
//! and wakes the partition's watchers when more has arrived. This module adds the operations that wait.

use std::fmt;
use std::ops::Range;
use std::sync::{Arc, OnceLock};

use futures_util::future::BoxFuture;
use metadata::TopicImage;
use model::{ApiError, ErrorCode, LeaderEpoch, Offset};
use network::file_work;
use replication::{FetchIsolation, Partition, PartitionError};
use storage::TimestampOffset;
use storage::log::{SegmentExtent, TimeLookup};

use crate::clock;

/// The records that are no longer on this broker's disk. Tiered storage implements it.
pub trait RemoteTier: fmt::Debug + Send + Sync {
    /// Returns the first record at or after `start` whose timestamp is at least `timestamp`, or the reason
    /// why remote storage cannot be searched.
    fn find_by_timestamp<'a>(
        &'a self,
        partition: &'a Partition,
        timestamp: i64,
        start: Offset,
    ) -> BoxFuture<'a, Result<Option<TimestampOffset>, String>>;

    /// Returns the leader epoch of the partition's newest record in remote storage and the offset after it, or `None` if there is no
    /// record. Needs neither the local log nor the store, but `__remote_log_metadata`.
    fn remote_end<'a>(
        &'a self,
        partition: &'a Partition,
    ) -> BoxFuture<'a, Result<Option<(LeaderEpoch, Offset)>, ApiError>>;

    /// Returns the remote segments that overlap `offsets`, or `None` if they are not known yet.
    fn segments(&self, partition: &Partition, offsets: Range<Offset>) -> Option<Vec<SegmentExtent>>;

    /// Fails if the topic still has segments from an earlier time when its remote storage was enabled.
    fn check_can_enable<'a>(&'a self, topic: &'a TopicImage) -> BoxFuture<'a, Result<(), ApiError>>;
}

#[derive(Debug, thiserror::Error)]
pub enum LookupError {
    #[error(transparent)]
    Partition(#[from] PartitionError),
    #[error("{0}")]
    Remote(String),
}

impl LookupError {
    #[must_use]
    pub fn error_code(&self) -> ErrorCode {
        match self {
            Self::Partition(error) => error.error_code(),
            Self::Remote(_) => ErrorCode::KafkaStorageError,
        }
    }
}

/// Searches the local log and, if there is one, the remote tier.
#[derive(Debug, Default)]
pub struct PartitionReader {
    remote: OnceLock<Arc<dyn RemoteTier>>,
}

impl PartitionReader {
    /// Adds the remote tier. Called at most once, before the node accepts clients.
    pub fn set_remote_tier(&self, remote: Arc<dyn RemoteTier>) {
        assert!(self.remote.set(remote).is_ok(), "a node has one remote tier");
    }

    #[must_use]
    pub fn remote_tier(&self) -> Option<&dyn RemoteTier> {
        self.remote.get().map(|remote| &**remote)
    }

    /// Returns the first record, local or remote, whose timestamp is at least `timestamp`.
    ///
    /// The local log is searched first. A record that is deleted locally afterwards has then been found, and
    /// one that was deleted earlier is in remote storage.
    ///
    /// # Errors
    /// This broker is not the leader, or remote storage is unavailable.
    pub async fn find_by_timestamp(
        &self,
        partition: &Arc<Partition>,
        timestamp: i64,
        isolation: FetchIsolation,
        leader_epoch: LeaderEpoch,
    ) -> Result<Option<TimestampOffset>, LookupError> {
        let searched = Arc::clone(partition);
        let search_disk = move || {
            let mut lookup = TimeLookup::at_or_after(timestamp);
            let found = searched.find_offset(&mut lookup, isolation, leader_epoch, clock::now())?;
            Ok::<_, PartitionError>((lookup.log_start_offset(), found))
        };
        let (local_start, on_disk) = file_work::run(search_disk).await?;
        let start = partition.status().map_or(Offset::ZERO, |status| status.log_start_offset);
        let Some(remote) = self.remote_tier().filter(|_| start < local_start) else { return Ok(on_disk) };
        let found =
            remote.find_by_timestamp(partition, timestamp, start).await.map_err(LookupError::Remote)?;
        Ok(found.filter(|found| found.offset < local_start).or(on_disk))
    }
}
