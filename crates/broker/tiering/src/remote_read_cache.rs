//! Reads from remote storage on behalf of waiting readers.
//!
//! A reader's first attempt returns nothing, and it waits as it would for new records. The fetched records
//! are cached for a while, so that its next attempt finds them (`entries.rs`). The records that follow are
//! prefetched.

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
use tokio::sync::{Notify, Semaphore};
use tokio::time::{Instant, timeout_at};

use crate::{Tiering, id_of, key_of};
use entries::{CacheEntries, CacheKey, Failed, Found, ReadResult};

/// Delay before a failed read may be retried.
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// Bounds on the size of one remote read, whatever the reader requested.
const READ_BYTES_MIN: usize = 64 << 10;
const READ_BYTES_MAX: usize = 8 << 20;

#[derive(Debug)]
pub(super) struct RemoteReadCache {
    entries: Mutex<CacheEntries>,
    /// Lets one read at a time wait for cache space.
    turn: Semaphore,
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
        let found = self.0.remote_read_cache.entries.lock().lookup_entry(&cache_key, Instant::now());
        let (batches, next_offset) = match found {
            Found::Cached { batches, next_offset } => (batches, next_offset),
            Found::InFlight => return Ok(None),
            Found::Failed(failed) => return Err(read_error(failed)),
            Found::Nothing => {
                if self.0.remote_read_cache.entries.lock().expect(cache_key, Instant::now()) {
                    self.0.start_read(partition, remote_request);
                }
                return Ok(None);
            }
        };
        self.0.remote_read_cache.freed.notify_one();
        if batches.slice.is_empty() {
            return from_disk(partition, next_offset, remote_request);
        }
        if partition.is_remote(next_offset) {
            let remote_request = RemoteReadRequest { offset: next_offset, ..remote_request };
            let next = cache_key_of(partition, remote_request);
            if self.0.remote_read_cache.entries.lock().begin_prefetch(next, Instant::now()) {
                self.0.start_read(partition, remote_request);
            }
        }
        Ok(Some(within(batches, remote_request.max_bytes)))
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
    ((key_of(partition), partition.leader().1), remote_request.offset, remote_request.needs_aborted)
}

/// Truncates to the whole batches that fit into `max_bytes`, but keeps at least one.
fn within(batches: RemoteBatches, max_bytes: usize) -> RemoteBatches {
    if batches.slice.len() <= max_bytes {
        return batches;
    }
    let mut end = 0;
    let visited = batches.slice.visit_headers(|position, header| {
        let next = position + header.size();
        if end > 0 && next > max_bytes {
            return ControlFlow::Break(());
        }
        end = next;
        ControlFlow::Continue(())
    });
    let end = if visited.is_ok() { end } else { batches.slice.len() };
    RemoteBatches { slice: batches.slice.part(0..end), ..batches }
}

impl Default for RemoteReadCache {
    fn default() -> Self {
        Self { entries: Mutex::default(), turn: Semaphore::new(1), freed: Notify::new() }
    }
}

impl RemoteReadCache {
    pub(super) fn evict_expired(&self) {
        self.entries.lock().evict_expired(Instant::now());
    }

    /// Waits until `bytes` of cache space are reserved.
    async fn reserve(&self, bytes: usize) {
        let _turn = self.turn.acquire().await;
        loop {
            let freed = self.freed.notified();
            let Err(until) = self.entries.lock().reserve(bytes, Instant::now()) else { return };
            drop(timeout_at(until, freed).await);
        }
    }
}

impl Tiering {
    /// Starts a remote read for a cache entry that is marked as expected. Waiting readers are woken when it
    /// completes.
    fn start_read(self: &Arc<Self>, partition: &Arc<Partition>, remote_request: RemoteReadRequest) {
        let cache_key = cache_key_of(partition, remote_request);
        let Some(shutdown) = self.node.upgrade().map(|broker| broker.shutdown.clone()) else { return };
        let (this, partition) = (Arc::clone(self), Arc::clone(partition));
        let task = Task::isolated("remote-read");
        let start_read = async move {
            let reading = this.reading.acquire().await;
            let reserved_bytes = remote_request.max_bytes.clamp(READ_BYTES_MIN, READ_BYTES_MAX);
            this.remote_read_cache.reserve(reserved_bytes).await;
            if let Some(wait) = this.fetch_quota.wait() {
                tokio::time::sleep(wait).await;
            }
            let read = task.catch_async(async {
                match this.read(&partition, remote_request, reserved_bytes).await {
                    // Retry once: the corruption may have happened in transit, and consumers treat it as fatal.
                    Err(RemoteError::Damaged { .. }) => {
                        this.read(&partition, remote_request, reserved_bytes).await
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
            this.remote_read_cache.entries.lock().complete_read(
                cache_key,
                reserved_bytes,
                read_result,
                Instant::now(),
            );
            // The read may have used less space than it reserved.
            this.remote_read_cache.freed.notify_one();
            partition.notify_remote_read(remote_request.offset);
            if has_failed {
                tokio::time::sleep(RETRY_DELAY).await;
                this.remote_read_cache.entries.lock().forget(&cache_key);
                // Wake the remaining readers, which triggers a retry.
                partition.notify_remote_read(remote_request.offset);
            }
        };
        task.spawn(async move { shutdown.run_until_cancelled(start_read).await });
    }

    async fn read(
        &self,
        partition: &Arc<Partition>,
        remote_request: RemoteReadRequest,
        max_bytes: usize,
    ) -> Result<ReadResult, RemoteError> {
        let epochs = partition.local_start().map(|(_, epochs)| epochs).unwrap_or_default();
        let log = self.remote_state.log(key_of(partition), &epochs);
        let request = ReadRequest {
            from: remote_request.offset,
            max_bytes,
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
        Ok(ReadResult::Cached { batches, next_offset })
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
