//! Reads from a partition: isolation levels, and detection of a reader whose log has diverged.
//!
//! A read has two steps. *Locating* the records is cheap and can be repeated or abandoned. [`PartitionRead::verify`] may read
//! all their bytes, and is for records that will be used. The `read` functions do both.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use model::{BrokerId, LeaderEpoch, Millis, Offset};
use storage::log::{Log, LogSlice, StorageError};
use storage::scrub::{check_read, check_untrusted};
use storage::{AbortedTxn, Extent, ManagedLog, ReadBounds};

use super::{Partition, PartitionError, State, failed};
use crate::leader::{Event, Leader};
use crate::throttle::Throttled;

/// The offset up to which a reader sees records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FetchIsolation {
    LogEnd,
    HighWatermark,
    TxnCommitted,
}

/// The parameters of a read. Epochs are −1 if the client sends none.
#[derive(Clone, Copy, Debug)]
pub struct ReadRequest {
    pub offset: Offset,
    /// A read of the local log ends with the first batch that holds or follows this offset.
    pub last_wanted: Option<Offset>,
    pub max_bytes: usize,
    /// The first batch is returned even if it is larger than `max_bytes`.
    pub min_one_batch: bool,
    pub isolation: FetchIsolation,
    pub current_leader_epoch: LeaderEpoch,
    pub last_fetched_epoch: LeaderEpoch,
}

impl ReadRequest {
    /// Creates a request for the leader's own use, which reads up to the log end offset and returns at least
    /// one batch.
    #[must_use]
    pub fn by_leader(offset: Offset, max_bytes: usize) -> Self {
        Self {
            offset,
            last_wanted: None,
            max_bytes,
            min_one_batch: true,
            isolation: FetchIsolation::LogEnd,
            current_leader_epoch: LeaderEpoch::NONE,
            last_fetched_epoch: LeaderEpoch::NONE,
        }
    }
}

/// The result of a read. The slice only locates the bytes; they have not been read yet.
#[derive(Debug)]
pub struct PartitionRead {
    pub high_watermark: Offset,
    pub last_stable_offset: Offset,
    pub log_start_offset: Offset,
    pub log_end_offset: Offset,
    pub slice: Option<LogSlice>,
    /// The number of offsets from the requested one to the end of the slice. 0 for records from remote storage.
    pub offset_count: u64,
    /// See `LogRead::available_bytes` and [`Self::counted_bytes`].
    pub available_bytes: usize,
    /// There are records for this reader, even if they did not fit.
    pub has_more: bool,
    /// The records are only in remote storage. If there is no slice, they are still being fetched.
    pub is_remote: bool,
    /// For a read-committed consumer, the transactions whose records in the slice it must skip.
    pub aborted_transactions: Vec<AbortedTxn>,
    /// Another replica that is closer to the client and has the requested offset.
    pub preferred_read_replica: Option<BrokerId>,
    /// Set if the reader's log has diverged: the largest epoch that both may share, and its end offset here.
    pub diverging_epoch: Option<(LeaderEpoch, Offset)>,
    /// Set while a new leader's `high_watermark` may be too low, and can advance: the time since it began to lead.
    pub end_unknown_for: Option<Duration>,
    /// Set if the reader is a throttled follower.
    pub throttled: Option<Throttled>,
    /// Whether the reader is a follower in the ISR, and its position was accepted.
    pub is_in_sync: bool,
    /// See `LogRead::has_sparse_batches`.
    pub(super) has_sparse_batches: bool,
    /// Set unless the slice is among the log's latest batches, and can be sent without reading it.
    pub(super) old_read: Option<Box<OldRead>>,
}

/// A read whose batches may have to be verified.
#[derive(Debug)]
pub(super) struct OldRead {
    log: Arc<ManagedLog>,
    extent: Extent,
    offset: Offset,
    located_at: Millis,
    /// Whether some of the batches were neither written nor verified lately. See `Log::is_trusted`.
    pub(super) is_unverified: bool,
    /// Whether the reader needs them verified in any case.
    pub(super) is_critical: bool,
    /// Whether [`PartitionRead::verify`] has succeeded.
    is_ready: bool,
}

/// A snapshot of a partition's offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PartitionOffsets {
    pub log_start_offset: Offset,
    /// Offset of the first record on local disk. Earlier records are in remote storage.
    pub local_log_start_offset: Offset,
    pub last_stable_offset: Offset,
    pub high_watermark: Offset,
    pub log_end_offset: Offset,
    /// The log end offset when this broker became leader, or 0 on a follower.
    pub epoch_start: Offset,
}

impl PartitionOffsets {
    /// Returns the first offset that a reader with this isolation cannot see.
    #[must_use]
    pub fn upper_bound(&self, isolation: FetchIsolation) -> Offset {
        match isolation {
            FetchIsolation::LogEnd => self.log_end_offset,
            FetchIsolation::HighWatermark => self.high_watermark,
            FetchIsolation::TxnCommitted => self.last_stable_offset,
        }
    }

    /// Like [`Self::upper_bound`], but only if the result is safe to report to a client.
    ///
    /// # Errors
    /// `EndUnknown` while a new leader's high watermark is below the start of its epoch. The previous leader
    /// may have committed more, and a client would see the end offset go backwards.
    pub fn known_upper_bound(&self, isolation: FetchIsolation) -> Result<Offset, PartitionError> {
        if isolation != FetchIsolation::LogEnd && self.high_watermark < self.epoch_start {
            return Err(PartitionError::EndUnknown);
        }
        Ok(self.upper_bound(isolation))
    }
}

impl PartitionRead {
    /// Returns how much the partition counts towards a request's minimum size, given its own limit. As in Kafka, that is what is available
    /// rather than the whole batches that fit, and a reader that is behind the last segment has nothing to wait for.
    #[must_use]
    pub fn counted_bytes(&self, max_bytes: usize) -> usize {
        match self.available_bytes {
            available @ (0 | usize::MAX) => available,
            available => available.min(max_bytes).max(self.slice.as_ref().map_or(0, LogSlice::len)),
        }
    }

    /// Returns a result without records.
    #[must_use]
    pub fn empty(offsets: PartitionOffsets, diverging_epoch: Option<(LeaderEpoch, Offset)>) -> Self {
        Self {
            high_watermark: offsets.high_watermark,
            last_stable_offset: offsets.last_stable_offset,
            log_start_offset: offsets.log_start_offset,
            log_end_offset: offsets.log_end_offset,
            slice: None,
            offset_count: 0,
            available_bytes: 0,
            has_more: false,
            is_remote: false,
            aborted_transactions: Vec::new(),
            preferred_read_replica: None,
            diverging_epoch,
            end_unknown_for: None,
            throttled: None,
            is_in_sync: false,
            has_sparse_batches: false,
            old_read: None,
        }
    }

    /// Verifies the batches if they need it, which blocks on disk I/O. Call this before using the slice, without the partition's lock.
    ///
    /// # Errors
    /// The batches are damaged, or the disk fails.
    #[inline]
    pub fn verify(&mut self) -> Result<(), PartitionError> {
        let old = self.old_read.as_mut().filter(|old| !old.is_ready);
        let (Some(old), Some(slice)) = (old, &self.slice) else { return Ok(()) };
        let checked = if old.is_critical {
            check_read(&old.log, slice, &old.extent)
        } else if old.is_unverified {
            check_untrusted(&old.log, slice, &old.extent, old.located_at)
        } else {
            Ok(self.has_sparse_batches)
        };
        self.has_sparse_batches = checked.map_err(|error| failed(&old.log, error))?;
        old.log.note_old_read(old.offset, slice.len());
        old.is_ready = true;
        Ok(())
    }

    /// Runs `scan` on the slice. Returns `None` if there is no slice.
    ///
    /// # Errors
    /// A batch is damaged, or the disk fails. The slice must not be sent then.
    pub fn scan<T>(
        &self,
        scan: impl FnOnce(&LogSlice) -> io::Result<Option<T>>,
    ) -> Result<Option<T>, PartitionError> {
        let Some(slice) = &self.slice else { return Ok(None) };
        let source = match scan(slice) {
            Ok(found) => return Ok(found),
            Err(error) => error,
        };
        let Some(OldRead { log, extent, .. }) = self.old_read.as_deref() else {
            return Err(PartitionError::Storage(StorageError::Io { path: PathBuf::new(), source }));
        };
        if matches!(source.kind(), io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof) {
            // Tells damage, which must be repaired, from a truncation during the read.
            check_read(log, slice, extent).map_err(|error| failed(log, error))?;
        }
        let path = log.dir().path().join(log.partition().to_string());
        Err(failed(log, StorageError::Io { path, source }))
    }

    fn verified(mut self) -> Result<Self, PartitionError> {
        self.verify().map(|()| self)
    }
}

impl Partition {
    /// Locates and verifies the requested records.
    ///
    /// # Errors
    /// Same as [`Self::locate`] and [`PartitionRead::verify`].
    pub fn read(&self, request: ReadRequest, now: Millis) -> Result<PartitionRead, PartitionError> {
        self.locate(request, now)?.verified()
    }

    /// Like [`Self::read`], with [`Self::locate_local`].
    ///
    /// # Errors
    /// Same as those.
    pub fn read_local(&self, request: ReadRequest, now: Millis) -> Result<PartitionRead, PartitionError> {
        self.locate_local(request, now)?.verified()
    }

    /// Locates the requested records. Reads only a few batch headers.
    ///
    /// # Errors
    /// This broker is not the leader, the leader epoch does not match, the offset is out of range, or the
    /// disk fails.
    pub fn locate(&self, request: ReadRequest, now: Millis) -> Result<PartitionRead, PartitionError> {
        let mut state = self.leading(request.current_leader_epoch, now)?;
        let read = self.read_open(&mut state, request, now)?;
        drop(state);
        self.with_remote_records(read, request)
    }

    /// Like [`Self::locate`], but also works on a follower, up to the high watermark that it learned from the
    /// leader (KIP-392).
    ///
    /// # Errors
    /// Same as [`Self::locate`]; `NotLeader` if this broker has no replica, or one that is out of sync and ends before the offset.
    pub fn locate_local(&self, request: ReadRequest, now: Millis) -> Result<PartitionRead, PartitionError> {
        let leader = self.followed_leader();
        let Some((_, current)) = leader else { return self.locate(request, now) };
        let requested = request.current_leader_epoch;
        if requested != LeaderEpoch::NONE && requested < current {
            return Err(PartitionError::FencedLeaderEpoch { requested, current });
        }
        if requested > current {
            return Err(PartitionError::UnknownLeaderEpoch { requested, current });
        }
        match self.following(current, now) {
            Ok(mut state) => {
                let read = self.read_open(&mut state, request, now).map_err(|error| match error {
                    // Outside the ISR, the log may have been discarded. A consumer would reset its offset, and skip or repeat records.
                    PartitionError::OffsetOutOfRange { offset, log_end_offset, .. }
                        if offset > log_end_offset && !state.image.isr.contains(&self.host.node_id) =>
                    {
                        PartitionError::NotLeader { leader_id: state.image.leader, leader_epoch: current }
                    }
                    error => error,
                })?;
                drop(state);
                self.with_remote_records(read, request)
            }
            // This broker is no longer a follower in that epoch.
            Err(PartitionError::FencedLeaderEpoch { .. } | PartitionError::NotReplica(_)) => {
                self.locate(request, now)
            }
            Err(error) => Err(error),
        }
    }

    /// Like [`Self::read_local`], in any role and also while the partition has no leader. It ignores the request's
    /// leader epoch, and never creates a log.
    ///
    /// # Errors
    /// `NotReplica` if this broker has no log of the partition; the offset is out of range; the disk fails.
    pub fn read_replica(&self, request: ReadRequest, now: Millis) -> Result<PartitionRead, PartitionError> {
        let mut state = self.lock();
        if state.closed.is_some() || !state.image.replicas.contains(&self.host.node_id) {
            return Err(PartitionError::NotReplica(self.host.node_id));
        }
        if state.open.is_none() && !self.host.log_manager.has_log(&self.id) {
            return Err(PartitionError::NotReplica(self.host.node_id));
        }
        self.ensure_open(&mut state, now)?;
        let read = self.read_open(&mut state, request, now)?;
        drop(state);
        read.verified()
    }

    /// See [`ManagedLog::check_files`]. A log that is not open finds its removed files when it opens.
    #[must_use]
    pub fn check_files(&self) -> bool {
        let log = self.lock().open.as_ref().map(|open| Arc::clone(&open.log));
        log.is_none_or(|log| log.check_files())
    }

    /// If this broker leads and another replica that satisfies `is_near` has `offset`, returns that preferred
    /// read replica without records.
    #[must_use]
    pub fn redirect_to_read_replica(
        &self,
        offset: Offset,
        is_near: impl Fn(BrokerId) -> bool,
    ) -> Option<PartitionRead> {
        if is_near(self.host.node_id) {
            return None;
        }
        let state = self.lock();
        self.check_leading(&state).ok()?;
        let open = state.open.as_ref().filter(|open| self.end_unknown_for(open).is_none())?;
        let nearest = open.leader()?.isr().nearest(offset, is_near)?;
        let offsets = offsets(&mut *open.log.lock().ok()?, open.high_watermark());
        Some(PartitionRead { preferred_read_replica: Some(nearest), ..PartitionRead::empty(offsets, None) })
    }

    pub(super) fn read_open(
        &self,
        state: &mut State,
        request: ReadRequest,
        now: Millis,
    ) -> Result<PartitionRead, PartitionError> {
        let open = self.open_mut(state)?;
        let mut log = open.log.lock()?;
        let offsets = offsets(&mut log, open.high_watermark());
        let mut read = PartitionRead::empty(offsets, diverging_epoch(&log, request)?);
        // An ISR that is too small commits nothing, so there would be nothing to wait for.
        read.end_unknown_for =
            self.end_unknown_for(open).filter(|_| !open.leader().is_some_and(Leader::is_under_min_isr));
        if read.diverging_epoch.is_some() {
            return Ok(read);
        }
        if request.offset < offsets.log_start_offset || request.offset > offsets.log_end_offset {
            return Err(out_of_range(&log, request.offset));
        }
        if request.offset < offsets.local_log_start_offset {
            return Ok(PartitionRead { has_more: true, is_remote: true, ..read });
        }
        let upper_bound = offsets.upper_bound(request.isolation);
        if request.offset < upper_bound {
            read.has_more = true;
            let ReadRequest { offset: from, last_wanted, max_bytes, min_one_batch, .. } = request;
            let found =
                log.read_within(ReadBounds { from, last_wanted, upper_bound, max_bytes, min_one_batch });
            let found = found.map_err(|error| failed(&open.log, error))?;
            if request.isolation == FetchIsolation::TxnCommitted && found.slice.is_some() {
                let aborted = log.aborted_transactions(request.offset, found.next_offset);
                read.aborted_transactions = aborted.map_err(|error| failed(&open.log, error))?;
            }
            if found.slice.is_some() {
                read.offset_count = u64::try_from(found.next_offset.0 - request.offset.0).unwrap_or(0);
            }
            let is_recent = found.slice.as_ref().is_some_and(LogSlice::is_recent);
            let is_unverified = found.extent.as_ref().is_some_and(|extent| !log.is_trusted(extent, now));
            if let Some(extent) =
                found.extent.filter(|_| !is_recent || is_unverified || found.has_sparse_batches)
            {
                read.old_read = Some(Box::new(OldRead {
                    log: Arc::clone(&open.log),
                    offset: from,
                    located_at: now,
                    is_unverified,
                    // Coordinators and replicas build on what they read.
                    is_critical: !is_recent && request.isolation == FetchIsolation::LogEnd,
                    is_ready: false,
                    extent,
                }));
            }
            read.has_sparse_batches = found.has_sparse_batches;
            (read.slice, read.available_bytes) = (found.slice, found.available_bytes);
        } else if request.isolation != FetchIsolation::LogEnd {
            drop(log);
            let effects = open.step(Event::CommitAwaited);
            self.apply_effects(state, effects);
        }
        Ok(read)
    }
}

/// Validates a follower's fetch before it counts as an acknowledgement. A follower that is ahead of this log
/// and has no epochs to locate the divergence gets this log's end offset.
pub(super) fn check_replica(
    log: &mut Log,
    high_watermark: Offset,
    request: ReadRequest,
) -> Result<Option<PartitionRead>, PartitionError> {
    let offsets = offsets(log, high_watermark);
    let mut diverging = diverging_epoch(log, request)?;
    if request.offset < offsets.log_start_offset {
        return Err(out_of_range(log, request.offset));
    }
    if diverging.is_none() && request.offset < offsets.local_log_start_offset {
        return Err(PartitionError::MovedToTieredStorage { offset: request.offset });
    }
    if diverging.is_none() && request.offset > offsets.log_end_offset {
        diverging = Some((LeaderEpoch::NONE, offsets.log_end_offset));
    }
    Ok(diverging.map(|diverging| PartitionRead::empty(offsets, Some(diverging))))
}

/// Detects where the reader's log diverges, from the epoch of its last record (KIP-595).
fn diverging_epoch(log: &Log, request: ReadRequest) -> Result<Option<(LeaderEpoch, Offset)>, PartitionError> {
    if request.last_fetched_epoch.0 < 0 {
        return Ok(None);
    }
    let (epoch, end_offset) = log.end_offset_for_epoch(request.last_fetched_epoch);
    if epoch.0 < 0 || end_offset.0 < 0 {
        return Err(out_of_range(log, request.offset));
    }
    let diverges = epoch < request.last_fetched_epoch || end_offset < request.offset;
    Ok(diverges.then_some((epoch, end_offset)))
}

fn out_of_range(log: &Log, offset: Offset) -> PartitionError {
    let (log_start_offset, log_end_offset) = (log.earliest_offset(), log.log_end_offset());
    PartitionError::OffsetOutOfRange { offset, log_start_offset, log_end_offset }
}

#[test]
fn new_leader_withholds_the_end_offset_until_it_is_known() {
    let of = |high_watermark| PartitionOffsets {
        log_start_offset: Offset(0),
        local_log_start_offset: Offset(0),
        last_stable_offset: Offset(3),
        high_watermark: Offset(high_watermark),
        log_end_offset: Offset(9),
        epoch_start: Offset(7),
    };
    let known = |high_watermark, isolation| of(high_watermark).known_upper_bound(isolation).ok();
    assert_eq!(known(6, FetchIsolation::HighWatermark), None);
    assert_eq!(known(6, FetchIsolation::TxnCommitted), None);
    assert_eq!(known(6, FetchIsolation::LogEnd), Some(Offset(9)));
    assert_eq!(known(7, FetchIsolation::HighWatermark), Some(Offset(7)));
    assert_eq!(known(7, FetchIsolation::TxnCommitted), Some(Offset(3)));
}

pub(super) fn offsets(log: &mut Log, high_watermark: Offset) -> PartitionOffsets {
    let local_log_start_offset = log.log_start_offset();
    let high_watermark = high_watermark.max(local_log_start_offset);
    let last_stable_offset =
        log.first_unstable_offset(high_watermark).map_or(high_watermark, |first| first.min(high_watermark));
    PartitionOffsets {
        log_start_offset: log.earliest_offset(),
        local_log_start_offset,
        last_stable_offset,
        high_watermark,
        log_end_offset: log.log_end_offset(),
        epoch_start: Offset(0),
    }
}
