//! The object store as a broker uses it.

mod aborted;
mod clean_up;
mod copy;
mod inventory;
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
use crate::indexes::SegmentIndexes;
use crate::objects::{Credentials, Objects};
use aborted::PieceKey;
pub use inventory::ListedObject;

/// Segments in an object store. Cheap to clone; all clones share connections and caches. Calls need a Tokio runtime, and may be
/// dropped at any time: what is being read goes on into the cache, so that the next call finds it.
#[derive(Clone)]
pub struct RemoteStore {
    inner: Arc<Inner>,
}

struct Inner {
    objects: Objects,
    cluster_id: String,
    /// Of the store, as its marker said last.
    id: Mutex<Option<Uuid>>,
    copy_pace: Option<Pace>,
    /// For each part of a copy that is in memory.
    parts: Arc<Semaphore>,
    /// For each chunk that is being read.
    reads: Arc<Semaphore>,
    /// Chunks of segments, by segment and number.
    chunks: Arc<LoadingCache<(Uuid, u32), Bytes>>,
    indexes: Arc<LoadingCache<Uuid, Arc<SegmentIndexes>>>,
    /// Of segments, what readers before them need: see `aborted.rs`.
    reaching_back: Arc<LoadingCache<PieceKey, Arc<[AbortedTxn]>>>,
}

/// Parts of copies that are in memory at a time.
const PARTS_MAX: usize = 8;
/// Chunks that are read at a time.
const READS_MAX: usize = 16;
/// For aborted transactions that reach back: some ten thousand segments.
const REACHING_BACK_BYTES_MAX: usize = 4 << 20;

/// Where the store is, and how much memory it may take.
#[derive(Clone)]
pub struct StoreOptions {
    /// `s3://bucket/prefix?region=…&endpoint=…&allow_http=…` or `file:///dir`.
    pub url: String,
    /// The store has a marker with it; one with another cluster's is refused.
    pub cluster_id: String,
    pub credentials: Credentials,
    /// For what was read of segments; up to 16 MiB that are on their way come on top.
    pub data_cache_bytes: usize,
    /// For indexes (`remote.log.index.file.cache.total.size.bytes`).
    pub index_cache_bytes: usize,
    /// See [`Pace`]. `None`: as fast as the store takes it.
    pub copy_pace: Option<Pace>,
}

/// Asked before each part of a segment is read from the disk and sent, with its bytes: how long to wait first. For a quota on
/// copies, whose user it is that counts.
pub type Pace = Arc<dyn Fn(usize) -> Duration + Send + Sync>;

/// Why a store cannot be used as it is configured.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OpenError {
    #[error("the address of the remote store: {0}")]
    Address(#[from] AddressError),
    #[error("{address}: {reason}")]
    Store { address: String, reason: String },
}

/// What is copied of a segment, beside what [`RemoteSegment`](crate::RemoteSegment) says.
#[derive(Clone, Debug)]
pub struct SegmentFiles {
    /// The `.log`: `size_bytes` of it. Its batches are checked on the way, and indexes made from them.
    pub log: Arc<dyn File>,
    /// The entries of the `.txnindex`.
    pub aborted: Vec<AbortedTxn>,
    /// The `.snapshot` of the producers' state at the segment's end; may be empty.
    pub producer_snapshot: Bytes,
    /// All epochs of the log up to the segment's end, from the log's start on.
    pub leader_epochs: Vec<EpochStart>,
}

/// What a replica needs that begins its log behind a remote segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogState {
    pub leader_epochs: Vec<EpochStart>,
    pub producer_snapshot: Bytes,
}

/// What to read.
#[derive(Clone, Copy, Debug)]
pub struct ReadRequest {
    pub from: Offset,
    /// The first batch is returned even if it is longer.
    pub max_bytes: usize,
    /// For a reader of committed records, who needs to know the aborted transactions.
    pub with_aborted: bool,
}

/// Records of the remote tier.
#[derive(Clone, Debug, Default)]
pub struct RemoteRead {
    /// Whole batches, the first of which has the offset asked for or, if there is no such record, lies behind it.
    pub records: Bytes,
    /// The offset behind them: where to go on, in the remote log or the local one.
    pub next_offset: Offset,
    /// The aborted transactions between the offset asked for and `next_offset`, by their first offsets.
    pub aborted: Vec<AbortedTxn>,
    /// Whether those are all. Otherwise the transaction indexes of the local log may have more: see
    /// [`RemoteRead::add_aborted`].
    pub is_aborted_complete: bool,
}

/// What a clean-up removed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Removed {
    pub objects: usize,
    pub bytes: u64,
}

/// An object of a segment, which may be known or not.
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
    /// With the credentials of the environment, 64 MiB for data, 32 MiB for indexes, and no pace.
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
}

impl fmt::Debug for StoreOptions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // An address that is refused may have a password in it.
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
    /// Adds what [`storage::Log::aborted_transactions`] has for the same offsets; what both tiers know is kept once.
    pub fn add_aborted(&mut self, local: impl IntoIterator<Item = AbortedTxn>) {
        self.aborted.extend(local);
        self.aborted.sort_unstable_by_key(|it| (it.first_offset, it.last_offset));
        self.aborted.dedup();
        self.is_aborted_complete = true;
    }
}

impl RemoteStore {
    /// Reads the configuration. No request is made, so that a broker starts while its store is away; a folder has to be
    /// there.
    ///
    /// # Errors
    /// The address or a parameter of it is not right; the text says which, and what is.
    pub fn open(options: &StoreOptions) -> Result<Self, OpenError> {
        let address = Address::parse(&options.url)?;
        let objects = Objects::open(&address, &options.credentials)
            .map_err(|reason| OpenError::Store { address: address.to_string(), reason })?;
        Ok(Self::with_objects(objects.read_only(Address::is_read_only(&options.url)), options))
    }

    /// Uses `store` in place of that of the address: for tests, with a [`crate::FaultyStore`].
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
            parts: Arc::new(Semaphore::new(PARTS_MAX)),
            reads: Arc::new(Semaphore::new(READS_MAX)),
            chunks: LoadingCache::new(options.data_cache_bytes),
            indexes: LoadingCache::new(options.index_cache_bytes),
            reaching_back: LoadingCache::new(REACHING_BACK_BYTES_MAX),
        };
        Self { inner: Arc::new(inner) }
    }

    /// Returns whether the address has `read_only=true`. Every write and delete is refused then.
    #[must_use]
    pub fn is_read_only(&self) -> bool {
        self.inner.objects.is_read_only()
    }

    /// Gives back the memory of what was not read since the last call. To be called from time to time.
    pub fn trim(&self) {
        self.inner.chunks.trim();
        self.inner.indexes.trim();
        self.inner.reaching_back.trim();
    }
}

#[cfg(test)]
mod tests;
