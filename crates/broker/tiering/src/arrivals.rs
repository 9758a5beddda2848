//! Reads from remote storage on behalf of waiting readers.
//!
//! A reader's first attempt returns nothing, and it waits as it would for new records. The fetched records
//! are cached for a while, so that its next attempt finds them (`places.rs`). The records that follow are
//! prefetched.

mod places;

use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use model::Offset;
use network::task;
use node::clock;
use parking_lot::Mutex;
use remote::{ReadRequest, RemoteError};
use replication::{
    FetchIsolation, Partition, PartitionError, PartitionRead, RemoteBatches, RemoteReadRequest, RemoteRecords,
};
use storage::log::LogSlice;
use tokio::sync::{Notify, Semaphore};
use tokio::time::{Instant, timeout_at};

use crate::{Tiering, id_of, key_of};
use places::{Arrival, Failed, Found, Place, Places};

/// Delay before a failed read may be retried.
const FAILED: Duration = Duration::from_secs(1);
/// Bounds on the size of one remote read, whatever the reader requested.
const READ_BYTES_MIN: usize = 64 << 10;
const READ_BYTES_MAX: usize = 8 << 20;

#[derive(Debug)]
pub(super) struct Arrivals {
    places: Mutex<Places>,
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
        wish: RemoteReadRequest,
    ) -> Result<Option<RemoteBatches>, PartitionError> {
        let place = place_of(partition, wish);
        let found = self.0.arrivals.places.lock().look(&place, Instant::now());
        let (batches, next_offset) = match found {
            Found::Here { batches, next_offset } => (batches, next_offset),
            Found::OnTheWay => return Ok(None),
            Found::Failed(failed) => return Err(told(failed)),
            Found::Nothing => {
                if self.0.arrivals.places.lock().expect(place, Instant::now()) {
                    self.0.bring(partition, wish);
                }
                return Ok(None);
            }
        };
        self.0.arrivals.freed.notify_one();
        if batches.slice.is_empty() {
            return from_disk(partition, next_offset, wish);
        }
        if partition.is_remote(next_offset) {
            let wish = RemoteReadRequest { offset: next_offset, ..wish };
            let next = place_of(partition, wish);
            if self.0.arrivals.places.lock().expect_ahead(next, Instant::now()) {
                self.0.bring(partition, wish);
            }
        }
        Ok(Some(within(batches, wish.max_bytes)))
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
    wish: RemoteReadRequest,
) -> Result<Option<RemoteBatches>, PartitionError> {
    let isolation =
        if wish.needs_aborted { FetchIsolation::TxnCommitted } else { FetchIsolation::HighWatermark };
    let request = replication::ReadRequest {
        isolation,
        ..replication::ReadRequest::by_leader(next_offset, wish.max_bytes)
    };
    let PartitionRead { slice, aborted_transactions, .. } = partition.read_local(request, clock::now())?;
    Ok(slice.map(|slice| RemoteBatches { slice, aborted_transactions }))
}

/// Returns the error for a reader whose records will not arrive.
fn told(failed: Failed) -> PartitionError {
    match failed {
        Failed::Damaged => PartitionError::DamagedInRemoteStorage,
        Failed::Missing => PartitionError::MissingInRemoteStorage,
        Failed::ForNow | Failed::NoStore => PartitionError::NoRemoteStorage,
    }
}

fn place_of(partition: &Partition, wish: RemoteReadRequest) -> Place {
    (key_of(partition), wish.offset, wish.needs_aborted)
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

impl Default for Arrivals {
    fn default() -> Self {
        Self { places: Mutex::default(), turn: Semaphore::new(1), freed: Notify::new() }
    }
}

impl Arrivals {
    pub(super) fn forget_old(&self) {
        self.places.lock().forget_old(Instant::now());
    }

    /// Waits until `bytes` of cache space are reserved.
    async fn take_room(&self, bytes: usize) {
        let _turn = self.turn.acquire().await;
        loop {
            let freed = self.freed.notified();
            let Err(until) = self.places.lock().take_room(bytes, Instant::now()) else { return };
            drop(timeout_at(until, freed).await);
        }
    }
}

impl Tiering {
    /// Starts a remote read for a cache entry that is marked as expected. Waiting readers are woken when it
    /// completes.
    fn bring(self: &Arc<Self>, partition: &Arc<Partition>, wish: RemoteReadRequest) {
        let place = place_of(partition, wish);
        let Some(shutdown) = self.node.upgrade().map(|broker| broker.shutdown.clone()) else { return };
        let (this, partition) = (Arc::clone(self), Arc::clone(partition));
        let bring = async move {
            let reading = this.reading.acquire().await;
            let room = wish.max_bytes.clamp(READ_BYTES_MIN, READ_BYTES_MAX);
            this.arrivals.take_room(room).await;
            if let Some(wait) = this.fetch_quota.wait() {
                tokio::time::sleep(wait).await;
            }
            let mut read = this.read(&partition, wish, room).await;
            if matches!(read, Err(RemoteError::Damaged { .. })) {
                // Retry once: the corruption may have happened in transit, and consumers treat it as fatal.
                read = this.read(&partition, wish, room).await;
            }
            drop(reading);
            let arrival = read.unwrap_or_else(|error| {
                this.counters.fetch_errors.add(1);
                tracing::warn!(partition = %partition.id(), offset = %wish.offset, %error, "failed to read from remote storage");
                Arrival::Failed(match error {
                    RemoteError::Unavailable { .. } | RemoteError::OffsetOutOfRange { .. } => Failed::ForNow,
                    RemoteError::Damaged { .. } => Failed::Damaged,
                    RemoteError::Missing { .. } | RemoteError::Refused { .. } => Failed::Missing,
                    _ => Failed::NoStore,
                })
            });
            let has_failed = matches!(arrival, Arrival::Failed(_));
            this.arrivals.places.lock().arrived(place, room, arrival, Instant::now());
            // The read may have used less space than it reserved.
            this.arrivals.freed.notify_one();
            partition.notify_remote_read(wish.offset);
            if has_failed {
                tokio::time::sleep(FAILED).await;
                this.arrivals.places.lock().forget(&place);
                // Wake the remaining readers, which triggers a retry.
                partition.notify_remote_read(wish.offset);
            }
        };
        task::spawn(async move { shutdown.run_until_cancelled(bring).await });
    }

    async fn read(
        &self,
        partition: &Arc<Partition>,
        wish: RemoteReadRequest,
        max_bytes: usize,
    ) -> Result<Arrival, RemoteError> {
        let epochs = partition.local_start().map(|(_, epochs)| epochs).unwrap_or_default();
        let log = self.known.log(key_of(partition), &epochs);
        let request = ReadRequest { from: wish.offset, max_bytes, with_aborted: wish.needs_aborted };
        self.counters.fetch_requests.add(1);
        let mut read = self.store.read(&id_of(partition), &log, request).await?;
        self.counters.fetch_bytes.add(read.records.len() as u64);
        self.fetch_quota.record(read.records.len());
        if read.records.is_empty() {
            let is_on_disk = partition.local_start().is_some_and(|(start, _)| start <= read.next_offset);
            return Ok(if is_on_disk {
                Arrival::nothing(read.next_offset)
            } else {
                Arrival::Failed(Failed::ForNow)
            });
        }
        // Copy the records: they may be a small slice of a large download, and would keep all of it in
        // memory.
        let mut slice = LogSlice::of_bytes(Bytes::copy_from_slice(&read.records));
        let mut next_offset = read.next_offset;
        if wish.needs_aborted && !read.is_aborted_complete {
            let local = partition.local_aborted_transactions(wish.offset, read.next_offset);
            // Segments that were copied and deleted locally since the read began are in neither index.
            let is_complete =
                partition.local_start().is_some_and(|(start, _)| Some(start) <= log.end_offset());
            let Some((local, last_stable_offset)) = local.ok().filter(|_| is_complete) else {
                return Ok(Arrival::Failed(Failed::ForNow));
            };
            read.add_aborted(local);
            // A follower may not yet have the marker that decides a transaction in these records.
            (slice, next_offset) = before(&slice, last_stable_offset, next_offset);
            read.aborted.retain(|aborted| aborted.first_offset < next_offset);
        }
        if slice.is_empty() {
            return Ok(Arrival::Failed(Failed::ForNow));
        }
        let batches = RemoteBatches { slice, aborted_transactions: read.aborted };
        Ok(Arrival::Here { batches, next_offset })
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
