//! The share coordinator: one shard for each partition of `__share_group_state` that this broker leads.
//!
//! It follows the metadata image like the other coordinators. Callers go through `share_states.rs`, which
//! finds the broker that coordinates a share partition.

mod pruning;

use std::sync::Arc;
use std::sync::atomic::{AtomicI32, Ordering};
use std::time::Duration;

use config::{Config, keys};
use controller::NewTopic;
use coordinator::runtime::{Runtime, Submitted};
use coordinator::share::{
    ShareConfig, ShareHost, SharePartitionKey, ShareRequest, ShareResponse, ShareShard,
};
use metadata::{MetadataDelta, MetadataImage, TopicImage};
use model::{ApiError, BrokerId, Compression, Uuid};
use node::clock;
use node::controller_channel::ControllerChannel;
use node::live_configs::LiveConfigs;
use node::shards::placement::partition_of;
use node::shards::{self, ShardLoader};
use node::topics::{self, SHARE_GROUP_STATE};
use tokio::sync::Semaphore;

#[derive(Debug)]
pub struct ShareCoordinator {
    shard_loader: ShardLoader,
    runtime: Arc<Runtime<ShareShard>>,
    shard_config: ShareConfig,
    live: Arc<LiveConfigs>,
    topic: StateTopicConfig,
    /// Partition count of the topic, or the configured count before it exists.
    partition_count: AtomicI32,
    write_timeout_ms: u64,
    prune_interval: Duration,
    /// Held while the topic is created, because a new group initializes many partitions at once.
    creating: Semaphore,
}

/// Settings for creating `__share_group_state`.
#[derive(Clone, Copy, Debug)]
struct StateTopicConfig {
    partitions: i32,
    replication_factor: i16,
    min_insync_replicas: i32,
    segment_bytes: i32,
}

/// Gives the shards access to the metadata of the topics that share groups read.
#[derive(Debug)]
struct Topics(Arc<LiveConfigs>);

impl ShareHost for Topics {
    fn partitions(&self, topic_id: &Uuid) -> Option<i32> {
        let image = self.0.image();
        let deleted = || image.deleted_topic(*topic_id).map(|deleted| &deleted.topic);
        image.topic_by_id(*topic_id).or_else(deleted).map(|topic| count(topic))
    }
}

impl ShareCoordinator {
    #[must_use]
    pub fn new(config: &Config, shard_loader: ShardLoader, live: Arc<LiveConfigs>) -> Self {
        let replication_factor = config.get_int(keys::SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR);
        let topic = StateTopicConfig {
            partitions: config.get_int(keys::SHARE_COORDINATOR_STATE_TOPIC_NUM_PARTITIONS),
            replication_factor: i16::try_from(replication_factor).unwrap_or(i16::MAX),
            min_insync_replicas: config.get_int(keys::SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR),
            segment_bytes: config.get_int(keys::SHARE_COORDINATOR_STATE_TOPIC_SEGMENT_BYTES),
        };
        // Configuration validation guarantees a known codec.
        let codec = u8::try_from(config.get_int(keys::SHARE_COORDINATOR_STATE_TOPIC_COMPRESSION_CODEC)).ok();
        let codec = codec.and_then(Compression::from_id).unwrap_or_default();
        let ms = |key| u64::try_from(config.get_int(key)).unwrap_or(0);
        Self {
            shard_loader,
            runtime: Arc::new(Runtime::new(SHARE_GROUP_STATE, codec)),
            shard_config: shard_config(config),
            live,
            topic,
            partition_count: AtomicI32::new(topic.partitions),
            write_timeout_ms: ms(keys::SHARE_COORDINATOR_WRITE_TIMEOUT_MS),
            prune_interval: Duration::from_millis(ms(keys::SHARE_COORDINATOR_STATE_TOPIC_PRUNE_INTERVAL_MS)),
            creating: Semaphore::new(1),
        }
    }

    /// Submits a request about the share partition `key` to its shard.
    #[must_use]
    pub fn submit(&self, key: &SharePartitionKey, request: ShareRequest) -> Submitted<ShareResponse> {
        self.runtime.submit(self.partition_for(key), clock::read(), request)
    }

    /// Returns the share partition's partition of `__share_group_state`.
    #[must_use]
    pub fn partition_for(&self, key: &SharePartitionKey) -> i32 {
        partition_of(&key.to_string(), self.partition_count.load(Ordering::Relaxed))
    }

    /// Returns the broker that coordinates a share partition, or `None` if there currently is none.
    #[must_use]
    pub fn leader_for(&self, image: &MetadataImage, key: &SharePartitionKey) -> Option<BrokerId> {
        image.topic(SHARE_GROUP_STATE)?.partition(self.partition_for(key))?.leader
    }

    /// Returns `share.coordinator.write.timeout.ms`, the time for which a write waits for replication.
    #[must_use]
    pub fn write_timeout_ms(&self) -> u64 {
        self.write_timeout_ms
    }

    /// Creates `__share_group_state` unless it exists. In a single-broker cluster, the broker coordinates
    /// every share partition once this returns.
    ///
    /// # Errors
    /// The controller failed to create the topic.
    pub async fn create_topic(&self, controller: &ControllerChannel) -> Result<(), ApiError> {
        let _one_at_a_time = self.creating.acquire().await;
        let image = self.live.image();
        if image.topic(SHARE_GROUP_STATE).is_some() {
            return Ok(());
        }
        shards::create(controller, self.new_topic(&image)).await
    }

    fn new_topic(&self, image: &MetadataImage) -> NewTopic {
        let replication_factor = topics::replication_factor(image, self.topic.replication_factor);
        let min_insync_replicas = self.topic.min_insync_replicas.min(replication_factor.into());
        let set = |name: &str, value: &dyn ToString| (name.to_owned(), Some(value.to_string()));
        NewTopic {
            partitions: self.topic.partitions,
            replication_factor,
            configs: vec![
                // The shards decide what is deleted, so time and size retention are off.
                set(keys::topic::CLEANUP_POLICY, &"delete"),
                set(keys::topic::RETENTION_MS, &-1),
                set(keys::topic::RETENTION_BYTES, &-1),
                set(keys::topic::COMPRESSION_TYPE, &"producer"),
                set(keys::topic::MIN_INSYNC_REPLICAS, &min_insync_replicas),
                set(keys::topic::SEGMENT_BYTES, &self.topic.segment_bytes),
            ],
            ..NewTopic::with_defaults(SHARE_GROUP_STATE.into())
        }
    }

    /// Takes over the shards that this broker leads in `image`.
    pub fn elect(&self, image: &MetadataImage) {
        if let Some(topic) = image.topic(SHARE_GROUP_STATE) {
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
        let (is_deleted, changed) = shards::change_of(delta, SHARE_GROUP_STATE);
        if is_deleted {
            self.runtime.unload_all();
            self.partition_count.store(self.topic.partitions, Ordering::Relaxed);
        }
        if let Some(topic) = changed {
            self.follow(topic);
        }
        self.forget_topics(&delta.topics_gone);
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
        self.partition_count.store(count(topic), Ordering::Relaxed);
        let shard = |_| ShareShard::new(self.shard_config.clone(), Box::new(Topics(Arc::clone(&self.live))));
        self.shard_loader.follow(topic, &self.runtime, shard, |_| ());
    }

    /// Deletes the share state of topics that can no longer be undeleted. Does not wait for the result. A
    /// shard that is still loading checks for deleted topics itself.
    fn forget_topics(&self, deleted: &[Arc<TopicImage>]) {
        let topic_ids: Vec<Uuid> = deleted.iter().map(|topic| topic.id).collect();
        if topic_ids.is_empty() {
            return;
        }
        for partition in self.runtime.partitions() {
            let request = ShareRequest::TopicsDeleted(topic_ids.clone());
            drop(self.runtime.submit(partition, clock::read(), request));
        }
    }
}

fn count(topic: &TopicImage) -> i32 {
    topic.partition_count()
}

fn shard_config(config: &Config) -> ShareConfig {
    let updates = config.get_int(keys::SHARE_COORDINATOR_SNAPSHOT_UPDATE_RECORDS_PER_SNAPSHOT);
    ShareConfig {
        updates_per_snapshot: u32::try_from(updates).unwrap_or(0),
        cold_snapshot_interval_ms: config
            .get_int(keys::SHARE_COORDINATOR_COLD_PARTITION_SNAPSHOT_INTERVAL_MS)
            .into(),
    }
}
