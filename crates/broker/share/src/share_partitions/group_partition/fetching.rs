//! Acquires records for a member: reads the log at the group's position and locks the records that no other
//! member holds.

use std::io;
use std::ops::Range;
use std::sync::Arc;

use coordinator::share_partition::{AcquireOptions, Fetched};
use model::{ErrorCode, LeaderEpoch, Millis, Offset, clamp};
use node::clock;
use replication::{PartitionError, PartitionRead, ReadRequest};
use storage::fs::serving::{self, try_nonblocking};
use storage::log::LogSlice;
use tokio::time::Instant;

use super::delivery::Delivery;
use super::log_read::{Details, ScannedBatches};
use super::{GroupPartition, State};

/// Most log reads before a fetch yields to others. A read can be fruitless because another member was faster,
/// or because it held nothing deliverable.
const READS_MAX: u32 = 4;

/// A fetch's request for one partition.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AcquireRequest<'a> {
    pub member_id: &'a Arc<str>,
    pub acquire_options: AcquireOptions,
    pub bytes_max: usize,
    /// Whether the first batch is read even if it exceeds `bytes_max`.
    pub needs_one_batch: bool,
}

#[derive(Debug)]
pub(crate) enum Acquired {
    Records(Records),
    Nothing,
    /// The read would block on the disk.
    Cold,
    /// The share partition is closed. With `None`, the caller should reopen it.
    Closed(Option<ErrorCode>),
    Failed(ErrorCode),
}

/// Records that the member has acquired.
#[derive(Debug)]
pub(crate) struct Records {
    pub slice: LogSlice,
    pub delivery: Delivery,
    pub count: i64,
    pub load_id: u64,
    /// The wall-clock time at which the locks expire.
    pub expires_at: Millis,
}

impl GroupPartition {
    pub(crate) fn acquire(&self, now: Instant, requested: &AcquireRequest<'_>) -> Acquired {
        let mut last = None;
        for _ in 0..READS_MAX {
            let range = match self.next_read(now, requested.acquire_options.records_max) {
                Ok(Some(range)) if last.as_ref() != Some(&range) => range,
                Ok(_) => return Acquired::Nothing,
                Err(member_error) => return Acquired::Closed(member_error),
            };
            let Some(read) = try_nonblocking(|| self.read(&range, requested)) else { return Acquired::Cold };
            match read {
                Ok(Err(error)) => {
                    let (group, partition) = (&*self.group.id, self.partition.id());
                    tracing::error!(group, %partition, %error, "failed to read records for a share group");
                    return Acquired::Failed(ErrorCode::KafkaStorageError);
                }
                Ok(Ok(Some(found))) => {
                    if let Some(records) = self.take(now, requested, range.start, &found) {
                        return Acquired::Records(records);
                    }
                }
                Ok(Ok(None)) => return Acquired::Nothing,
                Err(failed) if self.is_behind(range.start, &failed) => {}
                // The offset is beyond the log end; records may arrive there later.
                Err(PartitionError::OffsetOutOfRange { .. }) => return Acquired::Nothing,
                Err(failed) => return Acquired::Failed(self.read_failed(&failed)),
            }
            last = Some(range);
        }
        // There may be more records further on.
        replication::WatchCallback::on_change(&*self.queue);
        Acquired::Nothing
    }

    /// Returns whether a fetch would probably acquire records. Reads nothing.
    ///
    /// # Errors
    /// The share partition is closed.
    pub(crate) fn has_jobs(&self, now: Instant) -> Result<bool, Option<ErrorCode>> {
        let Some(range) = self.next_read(now, 1)? else { return Ok(false) };
        // An unknown end counts as records, so that a fetch reports the error.
        Ok(range.start < self.seen().end)
    }

    /// Returns how much this partition counts towards a fetch's minimum size. Returns `None` if
    /// the records should be acquired now regardless of their size, or if the read would block on the disk.
    #[must_use]
    pub(crate) fn available_bytes(&self, now: Instant, requested: &AcquireRequest<'_>) -> Option<usize> {
        let Ok(Some(range)) = self.next_read(now, requested.acquire_options.records_max) else {
            return Some(0);
        };
        let read = try_nonblocking(|| self.locate(self.request(range.start, requested)))?;
        match read {
            // Records from remote storage are cached only briefly.
            Ok(PartitionRead { is_remote: true, slice: Some(_), .. }) => None,
            read => Some(read.map_or(0, |read| read.counted_bytes(requested.bytes_max))),
        }
    }

    fn next_read(&self, now: Instant, records_max: i32) -> Result<Option<Range<Offset>>, Option<ErrorCode>> {
        match &*serving::lock(&self.state) {
            State::Loading => Ok(None),
            State::Open(open) => Ok(open.core.next_read(now, records_max)),
            State::Closed(member_error) => Err(*member_error),
        }
    }

    fn request(&self, offset: Offset, requested: &AcquireRequest<'_>) -> ReadRequest {
        ReadRequest {
            offset,
            last_wanted: None,
            max_bytes: requested.bytes_max,
            min_one_batch: requested.needs_one_batch,
            isolation: self.group.settings().isolation,
            current_leader_epoch: LeaderEpoch::NONE,
            last_fetched_epoch: LeaderEpoch::NONE,
        }
    }

    /// Locates records. If they are still being fetched from remote storage, the queue is notified when
    /// they arrive.
    fn locate(&self, request: ReadRequest) -> Result<PartitionRead, PartitionError> {
        let read = self.partition.locate(request, clock::now())?;
        if !read.is_remote || read.slice.is_some() {
            return Ok(read);
        }
        self.watching.arm(request.offset, request.isolation);
        // They may have arrived before the watch was armed.
        self.partition.locate(request, clock::now())
    }

    /// Reads and scans the batches in `range`. Returns `None` if there are none yet.
    fn read(
        &self,
        range: &Range<Offset>,
        requested: &AcquireRequest<'_>,
    ) -> Result<io::Result<Option<ScannedBatches>>, PartitionError> {
        let last_wanted = Some(Offset(range.end.0 - 1));
        let mut read = self.locate(ReadRequest { last_wanted, ..self.request(range.start, requested) })?;
        read.verify()?;
        let settings = self.group.settings();
        let keys_from = settings.partition.is_ordered_by_key.then(|| match &*serving::lock(&self.state) {
            State::Open(open) => open.core.first_unknown_key(),
            _ => range.start,
        });
        let ages_at = settings.partition.needs_ages().then(clock::now);
        let details = Details { keys_from, hasher: &self.hasher, ages_at };
        Ok(ScannedBatches::scan(read, range.end, settings.isolation, &details))
    }

    fn take(
        &self,
        now: Instant,
        requested: &AcquireRequest<'_>,
        fetch_offset: Offset,
        found: &ScannedBatches,
    ) -> Option<Records> {
        let mut state = serving::lock(&self.state);
        let State::Open(open) = &mut *state else { return None };
        let fetched = Fetched { fetch_offset, batches: &found.batches };
        let before = found.batches.iter().any(|batch| batch.is_skipped).then(|| open.core.completed());
        // A delay must not count from a time before the ages were taken.
        let now = if found.has_ages { Instant::now() } else { now };
        let (acquired, expiry) =
            open.core.acquire(now, requested.member_id, &requested.acquire_options, &fetched);
        self.apply_effects(open, Vec::from_iter(expiry), None);
        if acquired.is_empty() {
            if before.is_some_and(|before| open.core.completed() > before) {
                let write = open.core.progress();
                self.persist(open, write, None);
            }
            return None;
        }
        let is_more_available = open.core.next_read(now, 1).is_some_and(|next| next.start < found.end);
        drop(state);
        if is_more_available {
            self.queue.wake_next();
        }
        let slice = found.slice_of(&acquired);
        let count = acquired.iter().map(|records| records.last_offset.0 - records.first_offset.0 + 1).sum();
        let delivery = Delivery::new(self.this.clone(), Arc::clone(requested.member_id), acquired);
        let left_ms =
            self.group.settings().partition.record_lock_duration_ms - clamp::millis_i64(now.elapsed());
        Some(Records {
            slice,
            delivery,
            count,
            load_id: self.load_id,
            expires_at: Millis(clock::now().0 + left_ms),
        })
    }

    /// Returns whether `offset` is below the log start offset, and if so advances the share partition to it.
    fn is_behind(&self, offset: Offset, failed: &PartitionError) -> bool {
        let PartitionError::OffsetOutOfRange { log_start_offset, .. } = failed else { return false };
        if offset < *log_start_offset
            && let State::Open(open) = &mut *serving::lock(&self.state)
        {
            open.core.log_start_moved(*log_start_offset);
            let write = open.core.redrive_progress();
            self.apply_effects(open, Vec::from_iter(write), None);
            return true;
        }
        false
    }

    /// Returns the error code for the member, and closes the share partition if this broker no longer leads
    /// the partition.
    fn read_failed(&self, failed: &PartitionError) -> ErrorCode {
        let error = failed.error_code();
        if matches!(error, ErrorCode::NotLeaderOrFollower | ErrorCode::UnknownTopicOrPartition) {
            self.close(Some(error));
        }
        error
    }
}
