//! The share partitions that this broker coordinates: the shards of `__share_group_state` whose partitions it leads.
//!
//! Follows the metadata image as the other coordinators do. Who asks goes by `share_states.rs`, which finds the broker that
//! coordinates a share partition.

mod pruning;

use std::sync::Arc;
use std::sync::atomic::{AtomicI32, Ordering};
use std::time::Duration;

use controller::NewTopic;
use coordinator::runtime::{Runtime, Submitted};
use coordinator::share::{
    ShareConfig, ShareHost, SharePartitionKey, ShareRequest, ShareResponse, ShareShard,
};
use metadata::{MetadataDelta, MetadataImage, TopicImage};
use model::{ApiError, BrokerId, Compression, Uuid};
use tokio::sync::Semaphore;

use super::controller_channel::ControllerChannel;
use super::live_configs::LiveConfigs;
use super::placement::partition_of;
use super::shards::{self, Places};
use super::topics::SHARE_GROUP_STATE;
use crate::clock;
use crate::config::{Config, keys};

/// The share coordinator of a broker.
#[derive(Debug)]
pub struct ShareCoordinator {
    places: Places,
    runtime: Arc<Runtime<ShareShard>>,
    shard_config: ShareConfig,
    live: Arc<LiveConfigs>,
    topic: StateTopicConfig,
    /// Partitions of the topic; before it exists, those that it will have.
    partition_count: AtomicI32,
    write_timeout_ms: u64,
    prune_interval: Duration,
    /// Held while the topic is created: a group that begins asks for many partitions at once.
    creating: Semaphore,
}

/// How `__share_group_state` is created.
#[derive(Clone, Copy, Debug)]
struct StateTopicConfig {
    partitions: i32,
    replication_factor: i16,
    min_insync_replicas: i32,
    segment_bytes: i32,
}

/// What the shards ask of the topics that share groups read.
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
    pub fn new(config: &Config, places: Places, live: Arc<LiveConfigs>) -> Self {
        let replication_factor = config.get_int(keys::SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR);
        let topic = StateTopicConfig {
            partitions: config.get_int(keys::SHARE_COORDINATOR_STATE_TOPIC_NUM_PARTITIONS),
            replication_factor: i16::try_from(replication_factor).unwrap_or(i16::MAX),
            min_insync_replicas: config.get_int(keys::SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR),
            segment_bytes: config.get_int(keys::SHARE_COORDINATOR_STATE_TOPIC_SEGMENT_BYTES),
        };
        // The configuration was checked: it names a codec.
        let codec = u8::try_from(config.get_int(keys::SHARE_COORDINATOR_STATE_TOPIC_COMPRESSION_CODEC)).ok();
        let codec = codec.and_then(Compression::from_id).unwrap_or_default();
        let ms = |key: &'static str| u64::try_from(config.get_int(key)).unwrap_or(0);
        Self {
            places,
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

    /// Asks the shard of a share partition, which `request` is about.
    #[must_use]
    pub fn submit(&self, key: &SharePartitionKey, request: ShareRequest) -> Submitted<ShareResponse> {
        self.runtime.submit(self.partition_for(key), clock::read(), request)
    }

    /// The partition of `__share_group_state` that a share partition belongs to.
    #[must_use]
    pub fn partition_for(&self, key: &SharePartitionKey) -> i32 {
        partition_of(&key.to_string(), self.partition_count.load(Ordering::Relaxed))
    }

    /// The broker that coordinates a share partition. None: there is none now.
    #[must_use]
    pub fn leader_for(&self, image: &MetadataImage, key: &SharePartitionKey) -> Option<BrokerId> {
        image.topic(SHARE_GROUP_STATE)?.partition(self.partition_for(key))?.leader
    }

    /// How long records wait for their replicas: `share.coordinator.write.timeout.ms`.
    #[must_use]
    pub fn write_timeout_ms(&self) -> u64 {
        self.write_timeout_ms
    }

    /// Creates `__share_group_state`. When this returns, a broker alone is the coordinator of every share partition. That the
    /// topic exists already is no error.
    ///
    /// # Errors
    /// The controller does not create it.
    pub async fn create_topic(&self, controller: &ControllerChannel) -> Result<(), ApiError> {
        let _one_at_a_time = self.creating.acquire().await;
        let image = self.live.image();
        if image.topic(SHARE_GROUP_STATE).is_some() {
            return Ok(());
        }
        shards::create(controller, self.new_topic(&image)).await
    }

    fn new_topic(&self, image: &MetadataImage) -> NewTopic {
        let replication_factor = shards::replication_factor(image, self.topic.replication_factor);
        let min_insync_replicas = self.topic.min_insync_replicas.min(replication_factor.into());
        let set = |name: &str, value: &dyn ToString| (name.to_owned(), Some(value.to_string()));
        NewTopic {
            partitions: self.topic.partitions,
            replication_factor,
            configs: vec![
                // The shards say what can be deleted; time and size do not.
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

    /// Tries again what could not be loaded: the disk may have been full. To be called now and then.
    pub fn retry_loads(&self, image: &MetadataImage) {
        if self.runtime.has_failed_loads() {
            self.elect(image);
        }
    }

    /// Follows a change of the metadata. The partitions have followed it before.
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

    /// Calls the shards when something of theirs is due, for ever.
    pub async fn run_timers(self: Arc<Self>) {
        self.runtime.run_timers(clock::read).await;
    }

    /// The broker stops: whoever waits is sent to the next coordinator.
    pub fn stop(&self) {
        self.runtime.unload_all();
    }

    fn follow(&self, topic: &TopicImage) {
        self.partition_count.store(count(topic), Ordering::Relaxed);
        let shard = |_| ShareShard::new(self.shard_config.clone(), Box::new(Topics(Arc::clone(&self.live))));
        self.places.follow(topic, &self.runtime, shard, |_| ());
    }

    /// The state of share groups in topics that were deleted goes when they cannot come back. Nobody waits for that. A shard that is still
    /// loading looks by itself.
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
    i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX)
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
