//! The transaction coordinator: one shard for each partition of `__transaction_state` that this broker leads.
//!
//! It follows the metadata image like the group coordinator. For each loaded shard, one task collects decided
//! transactions and writes their markers (`markers.rs`).

mod markers;
mod remote;
mod routing;
mod verify;

use std::sync::Arc;
use std::sync::atomic::{AtomicI32, Ordering};

use config::{Config, keys};
use controller::NewTopic;
use coordinator::runtime::{LoadTimes, Runtime, Submitted};
use coordinator::txn::{
    TransactionVersion, TxnConfig, TxnHost, TxnRequest, TxnResponse, TxnShard, TxnSummary,
};
use metadata::{MetadataDelta, MetadataImage, TRANSACTION_VERSION, TopicImage};
use model::{ApiError, Compression, ProducerId, Uuid};
use node::clock;
use node::controller_channel::ControllerChannel;
use node::live_configs::LiveConfigs;
use node::shards::placement::partition_of;
use node::shards::{self, ShardLoader};
use node::topics::{self, TRANSACTION_STATE};

use crate::producer_ids::ProducerIds;
use markers::LoadedPartitions;
use remote::Remote;

#[derive(Debug)]
pub struct TransactionCoordinator {
    shard_loader: ShardLoader,
    runtime: Arc<Runtime<TxnShard>>,
    shard_config: TxnConfig,
    host: ShardHost,
    topic: StateTopicConfig,
    /// Partition count of the topic, or the configured count before it exists.
    partition_count: AtomicI32,
    commit_timeout_ms: u64,
    loaded: Arc<LoadedPartitions>,
    remote: Remote,
}

/// Settings for creating `__transaction_state`.
#[derive(Clone, Copy, Debug)]
struct StateTopicConfig {
    partitions: i32,
    replication_factor: i16,
    min_insync_replicas: i32,
    segment_bytes: i32,
}

/// Gives the shards access to producer ids and the metadata.
#[derive(Clone, Debug)]
pub struct ShardHost {
    pub producer_ids: Arc<ProducerIds>,
    pub live: Arc<LiveConfigs>,
}

impl TxnHost for ShardHost {
    fn next_producer_id(&mut self) -> Option<ProducerId> {
        self.producer_ids.next_or_wanted().map(ProducerId)
    }

    fn transaction_version(&self) -> TransactionVersion {
        TransactionVersion::from_level(self.live.image().feature_level(TRANSACTION_VERSION))
    }

    fn topic_id(&self, name: &str) -> Option<Uuid> {
        self.live.image().topic(name).map(|topic| topic.id)
    }
}

impl TransactionCoordinator {
    #[must_use]
    pub fn new(config: &Config, shard_loader: ShardLoader, host: ShardHost) -> Self {
        let replication_factor = config.get_int(keys::TRANSACTION_STATE_LOG_REPLICATION_FACTOR);
        let topic = StateTopicConfig {
            partitions: config.get_int(keys::TRANSACTION_STATE_LOG_NUM_PARTITIONS),
            replication_factor: i16::try_from(replication_factor).unwrap_or(i16::MAX),
            min_insync_replicas: config.get_int(keys::TRANSACTION_STATE_LOG_MIN_ISR),
            segment_bytes: config.get_int(keys::TRANSACTION_STATE_LOG_SEGMENT_BYTES),
        };
        let remote = Remote::new(&host.live);
        Self {
            shard_loader,
            runtime: Arc::new(Runtime::new(TRANSACTION_STATE, Compression::None)),
            shard_config: shard_config(config),
            host,
            topic,
            partition_count: AtomicI32::new(topic.partitions),
            commit_timeout_ms: u64::try_from(config.get_int(keys::REQUEST_TIMEOUT_MS)).unwrap_or(0),
            loaded: Arc::default(),
            remote,
        }
    }

    /// Submits a request to the transactional id's shard.
    #[must_use]
    pub fn submit(&self, transactional_id: &str, request: TxnRequest) -> Submitted<TxnResponse> {
        self.runtime.submit(self.partition_for(transactional_id), clock::read(), request)
    }

    /// Submits a request to every shard on this broker, including those that are still loading.
    #[must_use]
    pub fn submit_to_all(&self, request: &TxnRequest) -> Vec<Submitted<TxnResponse>> {
        let now = clock::read();
        let partitions = self.runtime.partitions().into_iter();
        partitions.map(|partition| self.runtime.submit(partition, now, request.clone())).collect()
    }

    #[must_use]
    pub fn load_times(&self) -> &LoadTimes {
        &self.runtime.load_times
    }

    /// Returns a summary of this broker's transactions for metrics, skipping shards that are still loading.
    #[must_use]
    pub fn summary(&self) -> TxnSummary {
        let mut sum = TxnSummary::default();
        for answer in self.submit_to_all(&TxnRequest::Summary) {
            let Submitted::Done(Ok(TxnResponse::Summary(shard_summary))) = answer else { continue };
            sum.transactional_ids += shard_summary.transactional_ids;
            sum.oldest = sum.oldest.into_iter().chain(shard_summary.oldest).min();
            sum.timeouts += shard_summary.timeouts;
        }
        sum
    }

    /// Returns the transactional id's partition of `__transaction_state`.
    #[must_use]
    pub fn partition_for(&self, transactional_id: &str) -> i32 {
        partition_of(transactional_id, self.partition_count.load(Ordering::Relaxed))
    }

    /// Returns the time for which a write waits for replication.
    #[must_use]
    pub fn commit_timeout_ms(&self) -> u64 {
        self.commit_timeout_ms
    }

    /// Creates `__transaction_state` unless it exists. In a single-broker cluster, the broker coordinates
    /// every transactional id once this returns.
    ///
    /// # Errors
    /// The controller failed to create the topic.
    pub async fn create_topic(
        &self,
        controller: &ControllerChannel,
        image: &MetadataImage,
    ) -> Result<(), ApiError> {
        let replication_factor = topics::replication_factor(image, self.topic.replication_factor);
        let min_insync_replicas = self.topic.min_insync_replicas.min(replication_factor.into());
        let set = |name: &str, value: &dyn ToString| (name.to_owned(), Some(value.to_string()));
        let topic = NewTopic {
            partitions: self.topic.partitions,
            replication_factor,
            configs: vec![
                set(keys::topic::UNCLEAN_LEADER_ELECTION_ENABLE, &false),
                set(keys::topic::COMPRESSION_TYPE, &"uncompressed"),
                set(keys::topic::CLEANUP_POLICY, &"compact"),
                set(keys::topic::MIN_INSYNC_REPLICAS, &min_insync_replicas),
                set(keys::topic::SEGMENT_BYTES, &self.topic.segment_bytes),
            ],
            ..NewTopic::with_defaults(TRANSACTION_STATE.into())
        };
        shards::create(controller, topic).await
    }

    /// Takes over the shards that this broker leads in `image`.
    pub fn elect(&self, image: &MetadataImage) {
        if let Some(topic) = image.topic(TRANSACTION_STATE) {
            self.follow(topic);
        }
    }

    /// Retries shard loads that failed, for example on a full disk. Call this periodically.
    pub fn retry_loads(&self, image: &MetadataImage) {
        if self.runtime.has_failed_loads() {
            self.elect(image);
        }
    }

    /// Applies a metadata change. The replica manager has already applied it.
    pub fn apply(&self, delta: &MetadataDelta) {
        let (is_deleted, changed) = shards::change_of(delta, TRANSACTION_STATE);
        if is_deleted {
            self.runtime.unload_all();
            self.partition_count.store(self.topic.partitions, Ordering::Relaxed);
        }
        if let Some(topic) = changed {
            self.follow(topic);
        }
    }

    /// Runs the shards' timers. Never returns.
    pub async fn run_timers(self: Arc<Self>) {
        self.runtime.run_timers(clock::read).await;
    }

    /// Unloads all shards at shutdown. Waiting requests are redirected to the next coordinator.
    pub fn stop(&self) {
        self.runtime.unload_all();
    }

    fn follow(&self, topic: &TopicImage) {
        let count = topic.partition_count();
        self.partition_count.store(count, Ordering::Relaxed);
        let loaded = Arc::clone(&self.loaded);
        self.shard_loader.follow(
            topic,
            &self.runtime,
            |leader_epoch| {
                TxnShard::new(self.shard_config.clone(), leader_epoch.0, Box::new(self.host.clone()))
                    .with_clock_steps(clock::steps())
            },
            move |partition| loaded.add(partition),
        );
    }
}

fn shard_config(config: &Config) -> TxnConfig {
    let ms = |key| i64::from(config.get_int(key));
    TxnConfig {
        timeout_max_ms: config.get_int(keys::TRANSACTION_MAX_TIMEOUT_MS),
        id_expiration_ms: ms(keys::TRANSACTIONAL_ID_EXPIRATION_MS),
        timeout_check_interval_ms: ms(keys::TRANSACTION_ABORT_TIMED_OUT_TRANSACTION_CLEANUP_INTERVAL_MS),
        id_expiration_check_interval_ms: ms(keys::TRANSACTION_REMOVE_EXPIRED_TRANSACTION_CLEANUP_INTERVAL_MS),
    }
}
