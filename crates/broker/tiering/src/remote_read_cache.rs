//! Reads from remote storage on behalf of waiting readers.
//!
//! A reader's first attempt returns nothing, and it waits as it would for new records. The fetched records
//! are cached until it has read past them (`entries.rs`).

mod entries;

use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use model::Offset;
use node::clock;
use parking_lot::Mutex;
use remote_store::{ReadRequest, RemoteError};
use replication::{
    FetchIsolation, Partition, PartitionError, PartitionRead, RemoteBatches, RemoteReadRequest, RemoteRecords,
};
use storage::log::LogSlice;
use supervisor::Task;
use tokio::sync::{Notify, Semaphore, SemaphorePermit};
use tokio::time::{Instant, timeout_at};

use crate::concurrency_limit::ConcurrencyLimit;
use crate::{Tiering, id_of, key_of};
use entries::{CacheEntries, CacheKey, Failed, Found, ReadResult, Reservation};

/// Delay before a failed read may be retried.
const RETRY_DELAY: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(super) struct RemoteReadCache {
    entries: Mutex<CacheEntries>,
    /// Lets one read at a time wait for cache space.
    turn: Semaphore,
    /// Lets one slow reader at a time wait for a lease.
    lease_turn: Semaphore,
    /// Notified when cache space may have been freed.
    freed: Notify,
}

/// The interface through which partitions read remote storage.
#[derive(Debug)]
pub(super) struct Reader(pub(super) Arc<Tiering>);

impl RemoteRecords for Reader {
    fn read(
        &self,
        partition: &Arc<Partition>,
        remote_request: RemoteReadRequest,
    ) -> Result<Option<RemoteBatches>, PartitionError> {
        let cache_key = cache_key_of(partition, remote_request);
        let cache = &self.0.remote_read_cache;
        let (found, has_released) = cache.entries.lock().lookup(cache_key, Instant::now());
        if has_released {
            cache.freed.notify_waiters();
        }
        match found {
            Found::Cached { batches, next_offset } if batches.slice.is_empty() => {
                from_disk(partition, next_offset, remote_request)
            }
            Found::Cached { batches, .. } => Ok(Some(requested_part(batches, remote_request))),
            Found::Pending => Ok(None),
            Found::Failed(failed) => Err(read_error(failed)),
            Found::Nothing => {
                self.0.start_read(partition, cache_key, remote_request);
                Ok(None)
            }
        }
    }

    fn max_timestamp(&self, partition: &Partition, offset: Offset) -> Option<i64> {
        let (_, epochs) = partition.local_start()?;
        Some(self.0.remote_state.log(key_of(partition), &epochs).holding(offset)?.segment.max_timestamp)
    }

    fn begin_replica(&self, partition: &Arc<Partition>) {
        self.0.begin_replica(partition);
    }
}

/// Reads from the local log at `next_offset`, for a reader that found no more remote records. Compaction may
/// have left the last remote offsets empty.
fn from_disk(
    partition: &Partition,
    next_offset: Offset,
    remote_request: RemoteReadRequest,
) -> Result<Option<RemoteBatches>, PartitionError> {
    let isolation = if remote_request.needs_aborted {
        FetchIsolation::TxnCommitted
    } else {
        FetchIsolation::HighWatermark
    };
    let request = replication::ReadRequest {
        isolation,
        ..replication::ReadRequest::by_leader(next_offset, remote_request.max_bytes)
    };
    let PartitionRead { slice, aborted_transactions, .. } = partition.read_local(request, clock::now())?;
    Ok(slice.map(|slice| RemoteBatches { slice, aborted_transactions }))
}

/// Returns the error for a reader whose records will not arrive.
fn read_error(failed: Failed) -> PartitionError {
    match failed {
        Failed::Damaged => PartitionError::DamagedInRemoteStorage,
        Failed::Missing => PartitionError::MissingInRemoteStorage,
        Failed::Transient | Failed::NoStore => PartitionError::NoRemoteStorage,
    }
}

fn cache_key_of(partition: &Partition, remote_request: RemoteReadRequest) -> CacheKey {
    ((key_of(partition), partition.leader().1, remote_request.needs_aborted), remote_request.offset)
}

/// Returns the whole batches from the requested offset that fit the requested size, but at least one.
fn requested_part(mut batches: RemoteBatches, request: RemoteReadRequest) -> RemoteBatches {
    let mut part = 0..0;
    let visited = batches.slice.visit_headers(|position, header| {
        let next = position + header.size();
        if header.next_offset() <= request.offset {
            part.start = next;
        } else if !part.is_empty() && next - part.start > request.max_bytes {
            return ControlFlow::Break(());
        }
        part.end = next;
        ControlFlow::Continue(())
    });
    if visited.is_ok() {
        batches.slice = batches.slice.part(part);
        // A consumer that never sees a transaction's marker would skip the producer's later records too.
        batches.aborted_transactions.retain(|aborted| aborted.last_offset >= request.offset);
    }
    batches
}

impl RemoteReadCache {
    pub(super) fn new(bytes_max: usize) -> Self {
        Self {
            entries: Mutex::new(CacheEntries::new(bytes_max)),
            turn: Semaphore::new(1),
            lease_turn: Semaphore::new(1),
            freed: Notify::new(),
        }
    }
}

impl RemoteReadCache {
    pub(super) fn evict_expired(&self) {
        self.entries.lock().evict_expired(Instant::now());
    }

    /// Waits for a permit from `reading` and for cache space. A slow reader first waits for a lease, without delaying others.
    async fn reserve<'a>(
        &self,
        reading: &'a ConcurrencyLimit,
        cache_key: CacheKey,
        max_bytes: usize,
    ) -> (Option<SemaphorePermit<'a>>, Reservation) {
        let is_slow = self.entries.lock().is_slow(cache_key);
        let _lease_turn = if is_slow {
            let turn = self.lease_turn.acquire().await;
            self.retry(|entries, now| entries.check_lease(now)).await;
            turn.ok()
        } else {
            None
        };
        let permit = reading.acquire().await;
        let _turn = self.turn.acquire().await;
        let is_lease_awaited = || self.lease_turn.available_permits() == 0;
        (
            permit,
            self.retry(|entries, now| entries.reserve(cache_key, max_bytes, is_lease_awaited(), now)).await,
        )
    }

    /// Repeats `attempt` whenever space is freed, or at the time that it returns, until it succeeds.
    async fn retry<T>(&self, attempt: impl Fn(&mut CacheEntries, Instant) -> Result<T, Instant>) -> T {
        loop {
            let freed = self.freed.notified();
            let result = attempt(&mut self.entries.lock(), Instant::now());
            match result {
                Ok(value) => return value,
                Err(until) => drop(timeout_at(until, freed).await),
            }
        }
    }
}

impl Tiering {
    /// Starts a remote read for a cache entry that is awaited. Waiting readers are woken when it
    /// completes.
    fn start_read(
        self: &Arc<Self>,
        partition: &Arc<Partition>,
        cache_key: CacheKey,
        remote_request: RemoteReadRequest,
    ) {
        let Some(shutdown) = self.node.upgrade().map(|broker| broker.shutdown.clone()) else { return };
        let (this, partition) = (Arc::clone(self), Arc::clone(partition));
        let task = Task::isolated("remote-read");
        let start_read = async move {
            this.await_segment_metadata(&partition, remote_request.offset).await;
            let cache = &this.remote_read_cache;
            let (reading, reservation) =
                cache.reserve(&this.reading, cache_key, remote_request.max_bytes).await;
            if let Some(wait) = this.fetch_quota.wait() {
                tokio::time::sleep(wait).await;
            }
            let read = task.catch_async(async {
                match this.read(&partition, remote_request, reservation).await {
                    // Retry once: the corruption may have happened in transit, and consumers treat it as fatal.
                    Err(RemoteError::Damaged { .. }) => {
                        this.read(&partition, remote_request, reservation).await
                    }
                    read => read,
                }
            });
            // The readers wait for a result, even after a panic.
            let read = read.await.unwrap_or(Ok(ReadResult::Failed(Failed::Transient)));
            drop(reading);
            let read_result = read.unwrap_or_else(|error| {
                this.counters.fetch_errors.add(1);
                tracing::warn!(partition = %partition.id(), offset = %remote_request.offset, %error, "failed to read from remote storage");
                ReadResult::Failed(match error {
                    RemoteError::Unavailable { .. } | RemoteError::OffsetOutOfRange { .. } => Failed::Transient,
                    RemoteError::Damaged { .. } => Failed::Damaged,
                    RemoteError::Missing { .. } | RemoteError::Refused { .. } => Failed::Missing,
                    _ => Failed::NoStore,
                })
            });
            let has_failed = matches!(read_result, ReadResult::Failed(_));
            cache.entries.lock().complete_read(cache_key, read_result, Instant::now());
            // The read may have used less space than it reserved.
            cache.freed.notify_waiters();
            partition.notify_remote_read(remote_request.offset);
            if has_failed {
                tokio::time::sleep(RETRY_DELAY).await;
                cache.entries.lock().forget(cache_key);
                // Wake the remaining readers, which triggers a retry.
                partition.notify_remote_read(remote_request.offset);
            }
        };
        task.spawn(async move { shutdown.run_until_cancelled(start_read).await });
    }

    /// Waits for the replay of the partition's metadata if no known segment holds `offset`, as just after a start. The read would fail
    /// otherwise, and the partition would fall behind the others for [`RETRY_DELAY`].
    async fn await_segment_metadata(&self, partition: &Partition, offset: Offset) {
        let (Some(node), Some((_, epochs))) = (self.node.upgrade(), partition.local_start()) else { return };
        if self.remote_state.log(key_of(partition), &epochs).holding(offset).is_none() {
            // After a failure, the read reports what is missing.
            drop(self.catch_up(&node, &id_of(partition)).await);
        }
    }

    async fn read(
        &self,
        partition: &Arc<Partition>,
        remote_request: RemoteReadRequest,
        Reservation { max_bytes, read_ahead_among }: Reservation,
    ) -> Result<ReadResult, RemoteError> {
        let epochs = partition.local_start().map_or_default(|(_, epochs)| epochs);
        let log = self.remote_state.log(key_of(partition), &epochs);
        let request = ReadRequest {
            from: remote_request.offset,
            max_bytes,
            read_ahead_among,
            with_aborted: remote_request.needs_aborted,
        };
        self.counters.fetch_requests.add(1);
        let mut read = self.store.read(&id_of(partition), &log, request).await?;
        self.counters.fetch_bytes.add(read.records.len() as u64);
        self.fetch_quota.record(read.records.len());
        if read.records.is_empty() {
            let is_on_disk = partition.local_start().is_some_and(|(start, _)| start <= read.next_offset);
            return Ok(if is_on_disk {
                ReadResult::nothing(read.next_offset)
            } else {
                ReadResult::Failed(Failed::Transient)
            });
        }
        // Copy the records: they may be a small slice of a large download, and would keep all of it in
        // memory.
        let mut slice = LogSlice::of_bytes(Bytes::copy_from_slice(&read.records));
        let mut next_offset = read.next_offset;
        if remote_request.needs_aborted && !read.is_aborted_complete {
            let local = partition.local_aborted_transactions(remote_request.offset, read.next_offset);
            // Segments that were copied and deleted locally since the read began are in neither index.
            let is_complete =
                partition.local_start().is_some_and(|(start, _)| Some(start) <= log.end_offset());
            let Some((local, last_stable_offset)) = local.ok().filter(|_| is_complete) else {
                return Ok(ReadResult::Failed(Failed::Transient));
            };
            read.add_aborted(local);
            // A follower may not yet have the marker that decides a transaction in these records.
            (slice, next_offset) = before(&slice, last_stable_offset, next_offset);
            read.aborted.retain(|aborted| aborted.first_offset < next_offset);
        }
        if slice.is_empty() {
            return Ok(ReadResult::Failed(Failed::Transient));
        }
        let batches = RemoteBatches { slice, aborted_transactions: read.aborted };
        Ok(ReadResult::Cached { batches, next_offset, is_last: !partition.is_remote(next_offset) })
    }
}

/// Returns the batches that end at or before `end`, and the offset after them.
fn before(slice: &LogSlice, end: Offset, next_offset: Offset) -> (LogSlice, Offset) {
    if next_offset <= end {
        return (slice.clone(), next_offset);
    }
    let (mut bytes, mut next) = (0, Offset::ZERO);
    let visited = slice.visit_headers(|position, header| {
        if header.next_offset() > end {
            return ControlFlow::Break(());
        }
        (bytes, next) = (position + header.size(), header.next_offset());
        ControlFlow::Continue(())
    });
    (slice.part(0..if visited.is_ok() { bytes } else { 0 }), next)
}

#[test]
fn part_of_an_entry_omits_earlier_batches_and_their_aborted_transactions() {
    let batch = |offset: i64| {
        let mut batch = model::BatchBuilder::new();
        batch.push(0, None, Some(b"value"), &[] as &[(&str, Option<&[u8]>)]);
        [&offset.to_be_bytes()[..], &batch.build()[8..]].concat()
    };
    let aborted = |first, last| storage::AbortedTxn {
        producer_id: model::ProducerId(1),
        first_offset: Offset(first),
        last_offset: Offset(last),
        last_stable_offset: Offset(last + 1),
    };
    let slice = LogSlice::of_bytes((0..6).flat_map(batch).collect());
    let entry = RemoteBatches { slice, aborted_transactions: vec![aborted(0, 1), aborted(3, 4)] };
    for (max_bytes, end) in [(1, 3), (2 * batch(0).len(), 4), (usize::MAX, 6)] {
        let request = RemoteReadRequest { offset: Offset(2), max_bytes, needs_aborted: true };
        let part = requested_part(entry.clone(), request);
        assert_eq!(part.slice.in_memory(), Some((2..end).flat_map(batch).collect()));
        assert_eq!(part.aborted_transactions, [aborted(3, 4)]);
    }
}
