//! The share coordinator: one shard for each partition of `__share_group_state` that this broker leads.
//!
//! Callers go through `share_states.rs`, which finds the broker that coordinates a share partition.

mod pruning;

use std::sync::Arc;
use std::time::Duration;

use config::{Config, keys};
use controller::NewTopic;
use coordinator::runtime::Submitted;
use coordinator::share::{
    ShareConfig, ShareHost, SharePartitionKey, ShareRequest, ShareResponse, ShareShard,
};
use metadata::{MetadataDelta, MetadataImage, TopicImage};
use model::{ApiError, BrokerId, Compression, Uuid, clamp};
use node::Node;
use node::controller_channel::ControllerChannel;
use node::live_configs::LiveConfigs;
use node::shards::{self, Shards, StateTopic};
use node::topics::{self, SHARE_GROUP_STATE};
use tokio::sync::Semaphore;

#[derive(Debug)]
pub struct ShareCoordinator {
    pub(crate) shards: Arc<Shards<ShareShard>>,
    live: Arc<LiveConfigs>,
    topic: StateTopicConfig,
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
        image.topic_by_id(*topic_id).or_else(deleted).map(|topic| topic.partition_count())
    }

    fn is_purged(&self, topic_id: &Uuid) -> bool {
        self.0.image().purged_topics().contains_id(*topic_id)
    }
}

impl ShareCoordinator {
    #[must_use]
    pub fn new(node: &Node) -> Self {
        let config = &node.config;
        let topic = StateTopicConfig {
            partitions: config.get_int(keys::SHARE_COORDINATOR_STATE_TOPIC_NUM_PARTITIONS),
            replication_factor: config.get_short(keys::SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR),
            min_insync_replicas: config.get_short(keys::SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR).into(),
            segment_bytes: config.get_int(keys::SHARE_COORDINATOR_STATE_TOPIC_SEGMENT_BYTES),
        };
        // Configuration validation guarantees a known codec.
        let codec = u8::try_from(config.get_int(keys::SHARE_COORDINATOR_STATE_TOPIC_COMPRESSION_CODEC)).ok();
        let codec = codec.and_then(Compression::from_id).unwrap_or_default();
        let state_topic =
            StateTopic { name: SHARE_GROUP_STATE, partitions: topic.partitions, compression: codec };
        let (shard_config, live) = (shard_config(config), Arc::clone(&node.live));
        let new_shard = move |_| ShareShard::new(shard_config.clone(), Box::new(Topics(Arc::clone(&live))));
        Self {
            shards: Shards::new(node, state_topic, new_shard, |_, _| ()),
            live: Arc::clone(&node.live),
            topic,
            write_timeout_ms: clamp::millis_u64(
                config.get_duration(keys::SHARE_COORDINATOR_WRITE_TIMEOUT_MS),
            ),
            prune_interval: config.get_duration(keys::SHARE_COORDINATOR_STATE_TOPIC_PRUNE_INTERVAL_MS),
            creating: Semaphore::new(1),
        }
    }

    /// Submits a request about the share partition `key` to its shard.
    #[must_use]
    pub fn submit(&self, key: &SharePartitionKey, request: ShareRequest) -> Submitted<ShareResponse> {
        self.shards.submit(self.partition_for(key), request)
    }

    /// Returns the share partition's partition of `__share_group_state`.
    #[must_use]
    pub fn partition_for(&self, key: &SharePartitionKey) -> i32 {
        self.shards.partition_for(&key.to_string())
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

    /// Applies a metadata change. The replica manager has already applied it.
    pub fn apply(&self, delta: &MetadataDelta) {
        self.shards.apply(delta);
        self.forget_topics(&delta.topics_gone);
    }

    /// Deletes the share state of topics that can no longer be undeleted. Does not wait for the result. A
    /// shard that is still loading checks for deleted topics itself.
    fn forget_topics(&self, deleted: &[Arc<TopicImage>]) {
        let topic_ids: Vec<Uuid> = deleted.iter().map(|topic| topic.id).collect();
        if topic_ids.is_empty() {
            return;
        }
        for partition in self.shards.runtime.partitions() {
            let request = ShareRequest::TopicsDeleted(topic_ids.clone());
            drop(self.shards.submit(partition, request));
        }
    }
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
