//! Tiered storage (KIP-405) for a partition: the operations for consumers, followers and the segment
//! uploader.
//!
//! ```text
//! read ─▶ not on this disk ─▶ RemoteRecords::read ── available ────▶ a slice, as for any other record
//!                                    └─ in flight ──▶ nothing yet ─▶ remote_records_came ─▶ the reader retries
//! ```
//!
//! Every read thus covers both tiers, and no serving thread waits for remote storage.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use model::{LeaderEpoch, Millis, Offset};
use storage::AbortedTxn;
use storage::epoch_cache::{EpochStart, LeaderEpochCache};
use storage::log::{LogSlice, TieredStart};

use super::open::Role;
use super::read::offsets;
use super::{FetchIsolation, Partition, PartitionError, PartitionRead, ReadRequest, failed};

/// Reads records that are no longer on a partition's local disk.
pub trait RemoteRecords: Send + Sync + fmt::Debug {
    /// Returns whole batches, starting with the one that holds the offset. Returns `None` while they are
    /// being fetched, and calls [`Partition::notify_remote_read`] when they arrive. Does not block. Called
    /// without the partition's lock.
    ///
    /// # Errors
    /// The record is not in remote storage.
    fn read(
        &self,
        partition: &Arc<Partition>,
        remote_request: RemoteReadRequest,
    ) -> Result<Option<RemoteBatches>, PartitionError>;

    /// Returns the highest timestamp of the remote segment that holds the offset. Does not block.
    fn max_timestamp(&self, partition: &Partition, offset: Offset) -> Option<i64>;

    /// Starts a follower whose next records the leader has only in remote storage. Looks up the leader's
    /// local log start offset and calls [`Partition::restart_after_remote_log`]. Does not block.
    fn begin_replica(&self, partition: &Arc<Partition>);
}

/// A request to read from remote storage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RemoteReadRequest {
    pub offset: Offset,
    pub max_bytes: usize,
    /// Whether the reader needs the aborted transactions.
    pub needs_aborted: bool,
}

/// The result of a read from remote storage.
#[derive(Clone, Debug)]
pub struct RemoteBatches {
    pub slice: LogSlice,
    pub aborted_transactions: Vec<AbortedTxn>,
}

impl Partition {
    /// Adds the remote records to `read`, if they have arrived.
    pub(super) fn with_remote_records(
        &self,
        read: PartitionRead,
        request: ReadRequest,
    ) -> Result<PartitionRead, PartitionError> {
        let max_bytes = request.max_bytes.max(usize::from(request.min_one_batch));
        // A reader at the log end isolation level is not a consumer, and only wants recently written records.
        if !read.is_remote || request.isolation == FetchIsolation::LogEnd || max_bytes == 0 {
            return Ok(read);
        }
        let (Some(remote), Some(this)) = (self.host.remote.get(), self.this.upgrade()) else {
            return Err(PartitionError::NoRemoteStorage);
        };
        let remote_request = RemoteReadRequest {
            offset: request.offset,
            max_bytes,
            needs_aborted: request.isolation == FetchIsolation::TxnCommitted,
        };
        Ok(match remote.read(&this, remote_request)? {
            Some(RemoteBatches { slice, .. })
                if slice.len() > request.max_bytes && !request.min_one_batch =>
            {
                PartitionRead { available_bytes: usize::MAX, ..read }
            }
            Some(RemoteBatches { slice, aborted_transactions }) => PartitionRead {
                available_bytes: slice.len(),
                slice: Some(slice),
                aborted_transactions,
                has_sparse_batches: true,
                ..read
            },
            None => read,
        })
    }

    /// Wakes the readers that wait at `offset`, after a pending [`RemoteRecords::read`] has completed or
    /// failed.
    pub fn notify_remote_read(&self, offset: Offset) {
        self.lock().waiters.watchers.wake_at(offset);
    }

    /// Records that all records below `offset` are in remote storage and may be deleted locally, on a leader
    /// or a follower. Does nothing if the log is not open.
    pub fn set_copied_up_to(&self, offset: Offset) {
        let state = self.lock();
        if let Some(mut log) = state.open.as_ref().and_then(|open| open.log.lock().ok()) {
            log.set_copied_up_to(offset);
        }
    }

    /// Durably checkpoints the current log start offset. Blocks on disk I/O.
    ///
    /// # Errors
    /// The log is not open, or the disk fails.
    pub fn store_offsets(&self) -> Result<(), PartitionError> {
        let log = self.lock().open.as_ref().map(|open| Arc::clone(&open.log));
        let log = log.ok_or(PartitionError::Offline)?;
        log.store_offsets().map_err(|error| failed(&log, error))
    }

    /// Returns the local log start offset and the leader epochs of the whole log, or `None` if the log is not
    /// open.
    #[must_use]
    pub fn local_start(&self) -> Option<(Offset, LeaderEpochCache)> {
        let state = self.lock();
        let log = state.open.as_ref()?.log.lock().ok()?;
        Some((log.log_start_offset(), log.epochs().clone()))
    }

    /// Returns the offsets of the remote-only records and the first known leader epoch, if that begins after some of them.
    #[must_use]
    pub fn records_without_epoch(&self) -> Option<(Range<Offset>, EpochStart)> {
        let state = self.lock();
        let log = state.open.as_ref()?.log.lock().ok()?;
        let (remote, first) =
            (log.earliest_offset()..log.log_start_offset(), *log.epochs().entries().first()?);
        (!remote.is_empty() && remote.start < first.start_offset).then_some((remote, first))
    }

    /// Adds the epochs before `first`, unless the log has since been restarted with another first epoch. Blocks on disk I/O.
    ///
    /// # Errors
    /// The log is not open, or the checkpoint cannot be written.
    pub fn restore_epochs(&self, first: EpochStart, earlier: &[EpochStart]) -> Result<(), PartitionError> {
        let managed = self.lock().open.as_ref().map(|open| Arc::clone(&open.log));
        let managed = managed.ok_or(PartitionError::Offline)?;
        let mut log = managed.lock()?;
        if log.epochs().entries().first() != Some(&first) {
            return Ok(());
        }
        log.restore_epochs(earlier).map_err(|error| failed(&managed, error))
    }

    /// Returns the size and number of the closed segments that have not been copied yet, or zeros if the log
    /// is not open.
    #[must_use]
    pub fn copy_lag(&self) -> (u64, u64) {
        let state = self.lock();
        let log = state.open.as_ref().and_then(|open| open.log.lock().ok());
        log.map_or((0, 0), |log| log.copy_lag())
    }

    /// Returns whether the whole log is in the active segment. Returns false if the log is not open, since
    /// that is then unknown.
    #[must_use]
    pub fn is_one_segment(&self) -> bool {
        let state = self.lock();
        let log = state.open.as_ref().and_then(|open| open.log.lock().ok());
        log.is_some_and(|log| log.segment_count() < 2 && log.earliest_offset() >= log.log_start_offset())
    }

    /// Returns a time that a record in remote storage is no newer than, without reading it.
    #[must_use]
    pub fn remote_timestamp(&self, offset: Offset) -> Option<i64> {
        self.host.remote.get()?.max_timestamp(self, offset)
    }

    /// Returns whether the record is only in remote storage.
    #[must_use]
    pub fn is_remote(&self, offset: Offset) -> bool {
        let state = self.lock();
        let log = state.open.as_ref().and_then(|open| open.log.lock().ok());
        log.is_some_and(|log| log.is_in_remote_storage(offset))
    }

    /// Returns the locally indexed transactions that began before `to` and were aborted at or after `from`; a
    /// marker may be local while its records are remote. Also returns the last stable offset, past which this
    /// replica cannot know the outcome.
    ///
    /// # Errors
    /// The log is not open, or the disk fails.
    pub fn local_aborted_transactions(
        &self,
        from: Offset,
        to: Offset,
    ) -> Result<(Vec<AbortedTxn>, Offset), PartitionError> {
        let state = self.lock();
        let open = state.open.as_ref().ok_or(PartitionError::Offline)?;
        let mut log = open.log.lock()?;
        let last_stable_offset = offsets(&mut log, open.high_watermark()).last_stable_offset;
        let aborted = log.aborted_transactions(from, to).map_err(|error| failed(&open.log, error))?;
        Ok((aborted, last_stable_offset))
    }

    /// Restarts this follower after the leader reported that its fetch offset is only in remote storage.
    pub(crate) fn restart_from_remote(&self) {
        if let (Some(remote), Some(this)) = (self.host.remote.get(), self.this.upgrade()) {
            remote.begin_replica(&this);
        }
    }

    /// Restarts a follower's log at the leader's local log start offset, since earlier records are only in
    /// remote storage. Does nothing if the log has reached that offset. Blocks on disk I/O.
    ///
    /// # Errors
    /// The leader epoch is stale, or the disk fails.
    pub fn restart_after_remote_log(
        &self,
        leader_epoch: LeaderEpoch,
        start: TieredStart,
        now: Millis,
    ) -> Result<(), PartitionError> {
        let mut state = self.following(leader_epoch, now)?;
        let open = self.open_mut(&mut state)?;
        let at = start.local_log_start_offset;
        let from = open.log.lock()?.log_end_offset();
        // A fetch that was sent before an earlier restart starts another. By then the follower may have joined the ISR.
        if from >= at {
            return Ok(());
        }
        tracing::info!(partition = %self.id, offset = %at, %from, "restarting a log at the leader's local log start offset; earlier records are in remote storage");
        open.log.restart_after_remote_log(start, now).map_err(|error| failed(&open.log, error))?;
        if let Role::Follower { high_watermark, flush_requested_at, .. } = &mut open.role {
            (*high_watermark, *flush_requested_at) = (at, at);
            open.log.set_high_watermark(at);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use storage::epoch_cache::LeaderEpochCache;
    use storage::producer_state::ProducerState;
    use storage::sim_fs::SimFs;

    use super::*;
    use crate::testing::{NOW, append, follower, tiered_config};

    #[test]
    fn a_late_restart_keeps_the_records_that_the_follower_has_fetched_meanwhile() {
        let partition = follower(&SimFs::new(), tiered_config());
        let (log, epoch) = (partition.open_local(NOW).unwrap(), partition.lock().leader_epoch());
        let restart_at = |offset| {
            let start = TieredStart {
                local_log_start_offset: Offset(offset),
                log_start_offset: Offset(0),
                epochs: LeaderEpochCache::default(),
                producers: ProducerState::default(),
            };
            partition.restart_after_remote_log(epoch, start, NOW).unwrap();
            let log = log.lock().unwrap();
            log.log_start_offset().0..log.log_end_offset().0
        };
        assert_eq!(restart_at(100), 100..100);
        append(&log, 100..110, LeaderEpoch(0));
        for offset in [100, 105, 110] {
            assert_eq!(restart_at(offset), 100..110);
        }
        assert_eq!(restart_at(111), 111..111);
    }
}
