//! Tiered storage (KIP-405): sealed segments are copied to remote storage, and read from there once they are
//! no longer on disk.
//!
//! ```text
//! leader      sealed segment ─▶ CopyStarted ─▶ objects written ─▶ CopyFinished
//!             ─▶ all replicas may delete the local segment
//! retention   log start raised ─▶ DeleteStarted ─▶ objects removed ─▶ DeleteFinished
//! ```
//!
//! `__remote_log_metadata` (`metadata_log.rs`) records the contents of remote storage, and each broker
//! replays the parts that it needs (`remote_state.rs`). For each partition that this broker leads, one task copies
//! and deletes segments (`leading.rs`). Only that task waits for remote storage, and it retries failures with
//! a growing backoff.
//!
//! Readers are served from a cache of fetched records (`remote_read_cache.rs`). A replica that starts after the copied
//! segments restores the earlier state from them (`replica_start.rs`), and so does one that has lost that state
//! (`lost_beginnings.rs`). Segments that topics leave behind are
//! deleted (`deleting.rs`).
//!
//! A local segment is deleted in favour of a remote copy only if that copy is in the store that this broker
//! has verified (`store_marker.rs`).
//!
//! None of this runs without `remote.log.storage.system.enable`.

mod audit;
mod collector;
mod concurrency_limit;
mod deleting;
mod earlier_epochs;
mod end_offset_batcher;
mod failure;
mod following;
mod lag_warning;
mod leading;
mod log_start;
mod lost_beginnings;
mod metadata_log;
pub mod metadata_topic;
mod orphans;
mod position;
mod reenabling;
mod remote_read_cache;
mod remote_state;
mod remote_tier;
mod replica_start;
mod service;
mod store_marker;
mod unverified_store;

use std::collections::{BTreeMap, HashSet};
use std::pin::pin;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Weak};
use std::time::Duration;

use config::{Config, keys};
use metadata::MetadataImage;
use model::{Millis, Uuid};
use node::Node;
use node::internal_topics::remote_log_metadata::tiered_topic;
use node::memory::BufferLimits;
use node::topic_writer::TopicWriter;
use parking_lot::Mutex;
use remote_store::{RemoteStore, StoreOptions, TopicIdPartition};
use replication::Partition;
use replication::counters::Counter;
use replication::throttle::Throttle;
use supervisor::Task;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

use audit::RemoteSizes;
use concurrency_limit::ConcurrencyLimit;
use end_offset_batcher::EndOffsetBatcher;
use failure::Failed;
use lag_warning::LagWarning;
use position::ReplayPositions;
use remote_read_cache::RemoteReadCache;
use remote_state::RemoteState;

/// Number of session timeouts after which an isolated broker is assumed to know that it has lost leadership.
const SESSIONS: i64 = 7;

/// A partition by topic id and index.
type Key = (Uuid, i32);

/// Number of partition tasks that may be starting at once. All partitions are scanned together, and their
/// tasks compete with readers for disk work slots.
const STARTING_TASKS_MAX: usize = 16;
/// A task that runs longer than this is copying or waiting, and lets the next one start.
const STARTING_PERIOD: Duration = Duration::from_millis(250);

/// A broker's tiered storage state.
#[derive(Debug)]
pub struct Tiering {
    node: Weak<Node>,
    store: RemoteStore,
    writer: TopicWriter,
    remote_state: RemoteState,
    position: ReplayPositions,
    end_offset_batcher: EndOffsetBatcher,
    remote_read_cache: RemoteReadCache,
    /// Partitions that have a running task.
    busy: Mutex<HashSet<Key>>,
    /// Limits starting tasks to [`STARTING_TASKS_MAX`].
    start_permits: Arc<Semaphore>,
    lag_warning: Mutex<LagWarning>,
    /// Set while the checks of the store keep failing.
    store_failure: Mutex<Option<Failed>>,
    /// The partitions of deleted topics, and of those without remote storage, whose segments could not be deleted.
    failed_leftovers: Mutex<BTreeMap<String, Failed>>,
    remote_sizes: Mutex<RemoteSizes>,
    /// Replicas whose logs are being restarted after the segments in remote storage.
    beginning: Mutex<HashSet<Key>>,
    /// `remote.log.manager.copier.thread.pool.size`
    copying: ConcurrencyLimit,
    /// `remote.log.reader.threads`
    reading: ConcurrencyLimit,
    /// The downloads for which the memory budget has room.
    reads_max: usize,
    copy_quota: Arc<Throttle>,
    fetch_quota: Throttle,
    interval: Duration,
    /// Time for which a copy started by another live broker may still be in progress. That broker may not
    /// know yet that it has lost leadership.
    foreign_copy_grace_ms: i64,
    /// The result of the last complete scan, see `orphans.rs`.
    unknown_objects: AtomicU64,
    pub counters: Counters,
}

/// Counters of remote storage operations.
#[derive(Debug, Default)]
pub struct Counters {
    pub copy_bytes: Counter,
    pub copy_requests: Counter,
    pub copy_errors: Counter,
    pub fetch_bytes: Counter,
    pub fetch_requests: Counter,
    pub fetch_errors: Counter,
    pub delete_requests: Counter,
    pub delete_errors: Counter,
}

/// Returns an error message if topics have records in remote storage but this node has it disabled.
fn disabled_tiering_error(config: &Config, image: &MetadataImage) -> Option<String> {
    if config.get_bool(keys::REMOTE_LOG_STORAGE_SYSTEM_ENABLE) {
        return None;
    }
    let tiered = tiered_topic(image)?;
    Some(format!(
        "topic {} has remote.storage.enable = true, but this node has no remote storage; set {} = true and \
         {} as on the other brokers, or delete the topic before you disable tiered storage",
        tiered.name,
        keys::REMOTE_LOG_STORAGE_SYSTEM_ENABLE,
        keys::OTTLA_REMOTE_STORAGE
    ))
}

impl Tiering {
    /// Opens the remote storage and makes it available to readers. Returns `None` if the node does not use it.
    ///
    /// # Errors
    /// The address is invalid, or topics need remote storage that this broker does not have. The message
    /// names the fix.
    pub fn open(node: &Arc<Node>) -> Result<Option<Arc<Self>>, String> {
        let config = &node.config;
        if !node.is_broker() {
            return Ok(None);
        }
        if let Some(problem) = disabled_tiering_error(config, &node.image()) {
            return Err(problem);
        }
        if !config.get_bool(keys::REMOTE_LOG_STORAGE_SYSTEM_ENABLE) {
            return Ok(None);
        }
        let copy_quota = Arc::new(Throttle::default());
        let pace = Arc::clone(&copy_quota);
        let url = config.get_optional_str(keys::OTTLA_REMOTE_STORAGE).unwrap_or_default();
        let cache_bytes = BufferLimits::of(config).remote_cache_bytes;
        let options = StoreOptions {
            data_cache_bytes: cache_bytes,
            index_cache_bytes: cache_bytes / 2,
            copy_pace: Some(Arc::new(move |bytes: usize| {
                let wait = pace.wait().unwrap_or_default();
                pace.record(bytes);
                wait
            })),
            ..StoreOptions::new(url, node.log_manager.cluster_id())
        };
        let store = RemoteStore::open(&options)
            .map_err(|error| format!("{}: {error}", keys::OTTLA_REMOTE_STORAGE))?;
        store.restrict_local_access();
        let (live, replicas) = (Arc::clone(&node.live), Arc::clone(&node.replicas));
        let interval = config.get_duration(keys::REMOTE_LOG_MANAGER_TASK_INTERVAL_MS);
        let tiering = Arc::new(Self {
            node: Arc::downgrade(node),
            store,
            writer: TopicWriter::new("tiering", live, replicas, Arc::clone(&node.controller_channel)),
            remote_state: RemoteState::default(),
            position: ReplayPositions::new(&node.live),
            end_offset_batcher: EndOffsetBatcher::default(),
            remote_read_cache: RemoteReadCache::new(cache_bytes),
            busy: Mutex::default(),
            start_permits: Arc::new(Semaphore::new(STARTING_TASKS_MAX)),
            lag_warning: Mutex::default(),
            store_failure: Mutex::default(),
            failed_leftovers: Mutex::default(),
            remote_sizes: Mutex::default(),
            beginning: Mutex::default(),
            copying: ConcurrencyLimit::default(),
            reading: ConcurrencyLimit::default(),
            reads_max: options.reads_max(),
            copy_quota,
            fetch_quota: Throttle::default(),
            interval: interval.max(Duration::from_millis(1)),
            foreign_copy_grace_ms: i64::from(config.get_int(keys::BROKER_SESSION_TIMEOUT_MS))
                .saturating_mul(SESSIONS),
            unknown_objects: AtomicU64::new(0),
            counters: Counters::default(),
        });
        let reader = remote_read_cache::Reader(Arc::clone(&tiering));
        // Set only once, because these replicas belong to a single broker.
        drop(node.replicas.host().remote.set(Arc::new(reader)));
        node.reader.set_remote_tier(Arc::clone(&tiering) as _);
        Ok(Some(tiering))
    }

    async fn run_partition_scans(self: Arc<Self>) {
        loop {
            let Some(node) = self.node.upgrade() else { return };
            self.remote_read_cache.evict_expired();
            self.store.trim();
            let mut led = tiered_partitions(&node);
            led.retain(|it| it.leader().0 == Some(node.node_id) && !self.is_idle(it));
            for partition in led {
                self.spawn_partition_task(&node, partition).await;
            }
            drop(node);
            tokio::time::sleep(self.interval).await;
        }
    }

    /// Returns whether this broker may upload to the store and delete from it.
    fn may_write(&self, node: &Node) -> bool {
        !self.store.is_read_only() && node.may_change_shared_state()
    }

    /// Returns whether the partition has nothing to copy and nothing in remote storage.
    fn is_idle(&self, partition: &Partition) -> bool {
        partition.is_one_segment()
            && self.remote_state.with(key_of(partition), |remote_state| remote_state.is_empty())
    }

    /// Returns the bytes and the number of closed segments that this broker has yet to copy.
    pub(crate) fn copy_lag(&self) -> (u64, u64) {
        let Some(node) = self.node.upgrade() else { return (0, 0) };
        let led = tiered_partitions(&node).into_iter();
        let led = led.filter(|partition| partition.leader().0 == Some(node.node_id));
        let lags = led.map(|partition| partition.copy_lag());
        lags.fold((0, 0), |sum, lag| (sum.0 + lag.0, sum.1 + lag.1))
    }

    /// Applies the current values of the dynamic settings.
    fn update_limits(&self) {
        let Some(node) = self.node.upgrade() else { return };
        self.copying.set(node.live.thread_count(keys::REMOTE_LOG_MANAGER_COPIER_THREAD_POOL_SIZE));
        self.reading.set(node.live.thread_count_or(keys::REMOTE_LOG_READER_THREADS, self.reads_max));
        let rate = |key| node.live.broker_number(key);
        self.copy_quota.set_limit(rate(keys::REMOTE_LOG_MANAGER_COPY_MAX_BYTES_PER_SECOND));
        self.fetch_quota.set_limit(rate(keys::REMOTE_LOG_MANAGER_FETCH_MAX_BYTES_PER_SECOND));
    }

    /// Starts a task for the partition unless it has one. The task runs at most as long as this broker leads.
    /// Waits for a start permit, so that of thousands of partitions only those that are starting or have work
    /// have a task.
    async fn spawn_partition_task(self: &Arc<Self>, node: &Node, partition: Arc<Partition>) {
        let key = key_of(&partition);
        if !self.busy.lock().insert(key) {
            return;
        }
        // The semaphore is never closed.
        let Ok(start_permit) = Arc::clone(&self.start_permits).acquire_owned().await else { return };
        let (this, shutdown) = (Arc::clone(self), node.shutdown.clone());
        // The next scan starts the task again.
        let task = Task::restarted("tiering-partition");
        task.spawn(async move {
            shutdown
                .run_until_cancelled(task.catch_async(this.run_partition_task(&partition, start_permit)))
                .await;
            this.lag_warning.lock().caught_up(&key);
            this.busy.lock().remove(&key);
        });
    }

    async fn run_partition_task(&self, partition: &Arc<Partition>, start_permit: OwnedSemaphorePermit) {
        let mut work = pin!(async {
            match self.store.id() {
                Some(_) => self.lead(partition).await,
                // A broker that has not verified the store must not copy or delete there.
                None => self.expire_without_store(partition).await,
            }
        });
        if timeout(STARTING_PERIOD, &mut work).await.is_err() {
            drop(start_permit);
            work.await;
        }
    }
}

/// Returns this broker's partitions that use remote storage.
fn tiered_partitions(node: &Node) -> Vec<Arc<Partition>> {
    let topics = node.replicas.topics();
    let tiered = topics.iter().filter(|topic| topic.config().tiered.is_some());
    tiered.flat_map(|topic| topic.partitions()).filter(|partition| is_hosted(node, partition)).collect()
}

fn is_hosted(node: &Node, partition: &Partition) -> bool {
    partition.leader().0 == Some(node.node_id) || partition.followed_leader().is_some()
}

fn key_of(partition: &Partition) -> Key {
    (partition.topic_id(), partition.id().partition)
}

fn id_of(partition: &Partition) -> TopicIdPartition {
    TopicIdPartition::new(partition.topic_id(), Arc::clone(&partition.id().topic), partition.id().partition)
}

fn ms_ago(now: Millis, then: Millis) -> i64 {
    now.0.saturating_sub(then.0)
}
