//! The broker's interface to the object store.

mod aborted;
mod clean_up;
mod copy;
mod exact_read;
mod inventory;
mod local_access;
mod marker;
mod names;
mod read;
mod segment_reader;
mod timestamps;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use model::{Offset, Uuid};
use object_store::ObjectStore;
use parking_lot::Mutex;
use storage::AbortedTxn;
use storage::epoch_cache::EpochStart;
use storage::fs::File;
use tokio::sync::Semaphore;

use crate::address::{Address, AddressError};
use crate::cache::LoadingCache;
use crate::clients::Credentials;
use crate::indexes::SegmentIndexes;
use crate::objects::Objects;
use aborted::PieceKey;
use exact_read::IndexPart;
pub use inventory::ListedObject;

/// Segments in an object store. Clones are cheap and share connections and caches. Calls need a Tokio runtime
/// and may be cancelled at any time: chunk reads in progress continue into the cache for the next call.
#[derive(Clone)]
pub struct RemoteStore {
    inner: Arc<Inner>,
}

struct Inner {
    objects: Objects,
    cluster_id: String,
    /// The store ID last read from the marker.
    id: Mutex<Option<Uuid>>,
    copy_pace: Option<Pace>,
    /// One permit for each upload part in memory. They take no more than the data cache, except for the first.
    parts: Arc<Semaphore>,
    /// One permit for each chunk being read; see [`StoreOptions::reads_max`].
    reads: Arc<Semaphore>,
    /// Chunks of segments, by segment and number.
    chunks: Arc<LoadingCache<(Uuid, u32), Bytes>>,
    indexes: Arc<LoadingCache<Uuid, Arc<SegmentIndexes>>>,
    /// By segment and first offset.
    index_parts: Arc<LoadingCache<(Uuid, Offset), Arc<IndexPart>>>,
    /// For each piece, the aborted transactions that readers of earlier offsets need; see `aborted.rs`.
    spanning_aborts: Arc<LoadingCache<PieceKey, Arc<[AbortedTxn]>>>,
}

/// Size of the `spanning_aborts` cache, enough for roughly ten thousand segments.
const SPANNING_ABORTS_BYTES_MAX: usize = 4 << 20;

/// The store's address and memory limits.
#[derive(Clone)]
pub struct StoreOptions {
    /// `s3://bucket/prefix?region=…&endpoint=…&allow_http=…` or `file:///dir`.
    pub url: String,
    /// Checked against the store's marker. A store of another cluster is rejected.
    pub cluster_id: String,
    pub credentials: Credentials,
    /// Size of the segment data cache. It also limits the reads and uploads in flight.
    pub data_cache_bytes: usize,
    /// Size of the index cache (`remote.log.index.file.cache.total.size.bytes`).
    pub index_cache_bytes: usize,
    /// See [`Pace`]. With `None`, uploads are not throttled.
    pub copy_pace: Option<Pace>,
}

/// Throttles uploads. Called with the size of each segment part before it is read from disk and sent, and
/// returns how long to wait first. The caller does the quota accounting.
pub type Pace = Arc<dyn Fn(usize) -> Duration + Send + Sync>;

/// An error in the store's configuration.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OpenError {
    #[error("invalid remote storage address: {0}")]
    Address(#[from] AddressError),
    #[error("{address}: {reason}")]
    Store { address: String, reason: String },
}

/// The data uploaded for a segment, in addition to its [`RemoteSegment`](crate::RemoteSegment) metadata.
#[derive(Clone, Debug)]
pub struct SegmentFiles {
    /// The `.log` file, of which `size_bytes` are copied. Its batches are verified and indexed during the
    /// upload.
    pub log: Arc<dyn File>,
    /// The entries of the `.txnindex`.
    pub aborted: Vec<AbortedTxn>,
    /// The `.snapshot` of the producers' state at the segment's end; may be empty.
    pub producer_snapshot: Bytes,
    /// All leader epochs from the log's start to the segment's end.
    pub leader_epochs: Vec<EpochStart>,
}

/// The state that a replica needs to start its log after a remote segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogState {
    pub leader_epochs: Vec<EpochStart>,
    pub producer_snapshot: Bytes,
}

/// The parameters of a remote read.
#[derive(Clone, Copy, Debug)]
pub struct ReadRequest {
    pub from: Offset,
    /// The first batch is returned even if it is longer. Without read-ahead, so are those up to the next index entry.
    pub max_bytes: usize,
    /// The number of readers, including this one, that share the memory for read-ahead. `None` disables read-ahead.
    pub read_ahead_among: Option<usize>,
    /// Whether to return aborted transactions, which a read-committed consumer needs.
    pub with_aborted: bool,
}

/// Records read from the remote tier.
#[derive(Clone, Debug, Default)]
pub struct RemoteRead {
    /// Whole batches. The first holds the requested offset, or follows it if that record does not exist.
    pub records: Bytes,
    /// The offset after these batches, where the next read starts, in the remote or the local log.
    pub next_offset: Offset,
    /// The aborted transactions between the requested offset and `next_offset`, sorted by first offset.
    pub aborted: Vec<AbortedTxn>,
    /// Whether `aborted` is complete. If not, the local log's transaction indexes may have more; see
    /// [`RemoteRead::add_aborted`].
    pub is_aborted_complete: bool,
}

/// Totals of the objects that a clean-up removed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Removed {
    pub objects: usize,
    pub bytes: u64,
}

/// A stored object of a segment, which may or may not be in the metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StoredObject {
    pub segment_id: Uuid,
    pub start_offset: Offset,
}

/// A topic that has objects in the store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredTopic {
    pub topic_id: Uuid,
    pub topic: String,
}

impl StoreOptions {
    /// Creates options with credentials from the environment, 64 MiB for data, 32 MiB for indexes, and no
    /// throttle.
    #[must_use]
    pub fn new(url: impl Into<String>, cluster_id: impl Into<String>) -> Self {
        Self {
            url: url.into(),
            cluster_id: cluster_id.into(),
            credentials: Credentials::Environment,
            data_cache_bytes: 64 << 20,
            index_cache_bytes: 32 << 20,
            copy_pace: None,
        }
    }

    /// Returns the number of concurrent downloads. They take a quarter as much as the data cache, except for the first two.
    #[must_use]
    pub fn reads_max(&self) -> usize {
        (self.data_cache_bytes / segment_reader::CHUNK_BYTES as usize / 4).max(2)
    }
}

impl fmt::Debug for StoreOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // An invalid address may contain a password.
        let url = self.url.rsplit('@').next().and_then(|rest| rest.split('?').next());
        f.debug_struct("StoreOptions")
            .field("url", &url)
            .field("cluster_id", &self.cluster_id)
            .finish_non_exhaustive()
    }
}

impl fmt::Debug for RemoteStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("RemoteStore").field(&self.inner.objects).finish()
    }
}

impl RemoteRead {
    /// Merges in the result of [`storage::Log::aborted_transactions`] for the same offsets, dropping
    /// duplicates.
    pub fn add_aborted(&mut self, local: impl IntoIterator<Item = AbortedTxn>) {
        self.aborted.extend(local);
        self.aborted.sort_unstable_by_key(|it| (it.first_offset, it.last_offset));
        self.aborted.dedup();
        self.is_aborted_complete = true;
    }
}

impl RemoteStore {
    /// Creates the client without making a request, so that a broker can start while its store is
    /// unreachable. A directory must already exist.
    ///
    /// # Errors
    /// The address or one of its parameters is invalid. The message names it and the expected form.
    pub fn open(options: &StoreOptions) -> Result<Self, OpenError> {
        let address = Address::parse(&options.url)?;
        let objects = Objects::open(&address, &options.credentials)
            .map_err(|reason| OpenError::Store { address: address.to_string(), reason })?;
        Ok(Self::with_objects(objects.read_only(Address::is_read_only(&options.url)), options))
    }

    /// Uses `store` instead of the configured address. For tests, with a [`crate::FaultyStore`].
    #[must_use]
    pub fn over(store: Arc<dyn ObjectStore>, options: &StoreOptions) -> Self {
        Self::with_objects(Objects::over(store), options)
    }

    fn with_objects(objects: Objects, options: &StoreOptions) -> Self {
        let inner = Inner {
            objects,
            cluster_id: options.cluster_id.clone(),
            id: Mutex::default(),
            copy_pace: options.copy_pace.clone(),
            parts: Arc::new(Semaphore::new((options.data_cache_bytes / copy::PART_BYTES as usize).max(1))),
            reads: Arc::new(Semaphore::new(options.reads_max())),
            chunks: LoadingCache::new(options.data_cache_bytes),
            indexes: LoadingCache::new(options.index_cache_bytes / 4 * 3),
            index_parts: LoadingCache::new(options.index_cache_bytes / 4),
            spanning_aborts: LoadingCache::new(SPANNING_ABORTS_BYTES_MAX),
        };
        Self { inner: Arc::new(inner) }
    }

    /// Returns whether the address has `read_only=true`. Every write and delete is refused then.
    #[must_use]
    pub fn is_read_only(&self) -> bool {
        self.inner.objects.is_read_only()
    }

    /// Evicts cache entries that were not read since the last call. Call this periodically.
    pub fn trim(&self) {
        self.inner.chunks.trim();
        self.inner.indexes.trim();
        self.inner.index_parts.trim();
        self.inner.spanning_aborts.trim();
    }
}

#[cfg(test)]
mod tests;
