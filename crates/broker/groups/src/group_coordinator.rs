//! The group coordinator: one shard for each partition of `__consumer_offsets` that this broker leads.
//!
//! It follows the metadata image. A shard is loaded in the background when the broker becomes leader, and
//! dropped when it loses leadership. A partition that has no file yet is ready at once.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicI32, Ordering};

use arc_swap::ArcSwap;
use config::{Config, keys};
use controller::NewTopic;
use coordinator::group::assignor::Assignor;
use coordinator::group::{
    Cluster, GroupConfig, GroupRequest, GroupResponse, GroupShard, GroupSnapshot, MigrationPolicy, Rebalances,
};
use coordinator::runtime::{Runtime, Submitted};
use metadata::{MetadataDelta, MetadataImage, TopicImage};
use model::{ApiError, Compression, ErrorCode, Offset, ProducerEpoch, ProducerId, Uuid};
use node::clock;
use node::controller_channel::ControllerChannel;
use node::shards::placement::partition_of;
use node::shards::{self, ShardLoader};
use node::topics::{self, CONSUMER_OFFSETS};
use parking_lot::Mutex;

use crate::group_cluster as cluster;

#[derive(Debug)]
pub struct GroupCoordinator {
    shard_loader: ShardLoader,
    runtime: Arc<Runtime<GroupShard>>,
    config: Arc<Config>,
    shard_config: GroupConfig,
    /// The cluster view last sent to the shards.
    cluster: Arc<ArcSwap<Cluster>>,
    topic: OffsetsTopicConfig,
    /// Partition count of the topic, or the configured count before it exists.
    partition_count: AtomicI32,
    commit_timeout_ms: u64,
    deleted_while_loading: DeletedTopics,
    rebalances: Arc<Rebalances>,
}

/// Number of groups per snapshot request to a shard.
const SNAPSHOT_GROUPS: usize = 100;

/// Topics that were deleted while a shard was loading, by shard partition. The shard receives them once it is
/// loaded. The lock is held while shards are notified.
type DeletedTopics = Arc<Mutex<HashMap<i32, Vec<(Arc<str>, Uuid)>>>>;

/// Settings for creating `__consumer_offsets`.
#[derive(Clone, Copy, Debug)]
struct OffsetsTopicConfig {
    partitions: i32,
    replication_factor: i16,
    segment_bytes: i32,
}

impl GroupCoordinator {
    #[must_use]
    pub fn new(config: &Arc<Config>, shard_loader: ShardLoader) -> Self {
        let topic = OffsetsTopicConfig {
            partitions: config.get_int(keys::OFFSETS_TOPIC_NUM_PARTITIONS),
            replication_factor: i16::try_from(config.get_int(keys::OFFSETS_TOPIC_REPLICATION_FACTOR))
                .unwrap_or(i16::MAX),
            segment_bytes: config.get_int(keys::OFFSETS_TOPIC_SEGMENT_BYTES),
        };
        // Configuration validation guarantees a known codec.
        let codec = u8::try_from(config.get_int(keys::OFFSETS_TOPIC_COMPRESSION_CODEC)).ok();
        let codec = codec.and_then(Compression::from_id).unwrap_or_default();
        Self {
            shard_loader,
            runtime: Arc::new(Runtime::new(CONSUMER_OFFSETS, codec)),
            config: Arc::clone(config),
            shard_config: shard_config(config),
            cluster: Arc::default(),
            topic,
            partition_count: AtomicI32::new(topic.partitions),
            commit_timeout_ms: commit_timeout_ms(config),
            deleted_while_loading: DeletedTopics::default(),
            rebalances: Arc::default(),
        }
    }

    /// Submits a request to the group's shard.
    #[must_use]
    pub fn submit(&self, group_id: &str, request: GroupRequest) -> Submitted<GroupResponse> {
        self.runtime.submit(self.partition_for(group_id), clock::read(), request)
    }

    /// Ends a transaction in a partition of `__consumer_offsets`: its offset commits take effect or are
    /// discarded. `append` writes the marker and returns the offset after it.
    ///
    /// # Errors
    /// The shard is not on this broker or not loaded, or `append` failed.
    pub fn end_transaction(
        &self,
        partition: i32,
        producer: (ProducerId, ProducerEpoch),
        is_commit: bool,
        append: impl FnOnce() -> Result<Offset, ErrorCode>,
    ) -> Result<Offset, ErrorCode> {
        self.runtime.end_transaction((partition, clock::read()), producer, is_commit, append)
    }

    /// Submits a request to every shard on this broker, including those that are still loading.
    #[must_use]
    pub fn submit_to_all(&self, request: &GroupRequest) -> Vec<Submitted<GroupResponse>> {
        let now = clock::read();
        let partitions = self.runtime.partitions().into_iter();
        partitions.map(|partition| self.runtime.submit(partition, now, request.clone())).collect()
    }

    /// Returns a snapshot of this broker's groups for metrics, skipping shards that are still loading. Each
    /// shard is queried in chunks, so that it can serve members in between. No further chunk is read once the groups and
    /// their offsets number `entries_max`.
    #[must_use]
    pub fn snapshot(&self, entries_max: usize) -> Vec<GroupSnapshot> {
        let (mut groups, mut entries) = (Vec::new(), 0);
        for partition in self.runtime.partitions() {
            let ask = |request| self.runtime.submit(partition, clock::read(), request);
            let Submitted::Done(Ok(GroupResponse::GroupIds(mut left))) = ask(GroupRequest::GroupIds) else {
                continue;
            };
            while !left.is_empty() {
                if entries >= entries_max {
                    return groups;
                }
                let group_ids = left.iter().take(SNAPSHOT_GROUPS).cloned().collect();
                match ask(GroupRequest::Snapshot { group_ids }) {
                    Submitted::Done(Ok(GroupResponse::Snapshot(snapshot))) if snapshot.answered > 0 => {
                        left.drain(..snapshot.answered);
                        entries += snapshot.groups.iter().map(|group| 1 + group.offsets.len()).sum::<usize>();
                        groups.extend(snapshot.groups);
                    }
                    // Leadership was lost.
                    _ => break,
                }
            }
        }
        groups
    }

    #[must_use]
    pub fn rebalances(&self) -> &Rebalances {
        &self.rebalances
    }

    /// Returns the group's partition of `__consumer_offsets`.
    #[must_use]
    pub fn partition_for(&self, group_id: &str) -> i32 {
        partition_of(group_id, self.partition_count.load(Ordering::Relaxed))
    }

    /// Returns `offsets.commit.timeout.ms`, the time for which a write waits for replication.
    #[must_use]
    pub fn commit_timeout_ms(&self) -> u64 {
        self.commit_timeout_ms
    }

    /// Creates `__consumer_offsets` unless it exists. In a single-broker cluster, the broker coordinates
    /// every group once this returns.
    ///
    /// # Errors
    /// The controller failed to create the topic.
    pub async fn create_topic(
        &self,
        controller: &ControllerChannel,
        image: &MetadataImage,
    ) -> Result<(), ApiError> {
        let set = |name: &str, value: &dyn ToString| (name.to_owned(), Some(value.to_string()));
        let topic = NewTopic {
            partitions: self.topic.partitions,
            replication_factor: topics::replication_factor(image, self.topic.replication_factor),
            configs: vec![
                set(keys::topic::CLEANUP_POLICY, &"compact"),
                set(keys::topic::COMPRESSION_TYPE, &"producer"),
                set(keys::topic::SEGMENT_BYTES, &self.topic.segment_bytes),
            ],
            ..NewTopic::with_defaults(CONSUMER_OFFSETS.into())
        };
        shards::create(controller, topic).await
    }

    /// Takes over the shards that this broker leads in `image`.
    pub fn elect(&self, image: &Arc<MetadataImage>) {
        self.cluster_changed(image);
        if let Some(topic) = image.topic(CONSUMER_OFFSETS) {
            self.follow(topic);
        }
    }

    /// Retries shard loads that failed, for example on a full disk. Call this periodically.
    pub fn retry_loads(&self, image: &Arc<MetadataImage>) {
        if self.runtime.has_failed_loads() {
            self.elect(image);
        }
    }

    /// Applies a metadata change. The replica manager has already applied it.
    pub fn apply(&self, image: &Arc<MetadataImage>, delta: &MetadataDelta) {
        if cluster::concerns_groups(delta, &self.cluster.load().image) {
            self.cluster_changed(image);
        }
        let (is_deleted, changed) = shards::change_of(delta, CONSUMER_OFFSETS);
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
        let count = topic.partition_count();
        self.partition_count.store(count, Ordering::Relaxed);
        let within = Cluster::clone(&self.cluster.load());
        let shard = |_| {
            let shard =
                GroupShard::new(self.shard_config.clone(), rand::random).with_clock_steps(clock::steps());
            shard.within(within.clone()).counting(Arc::clone(&self.rebalances))
        };
        let (runtime, deleted) = (Arc::clone(&self.runtime), Arc::clone(&self.deleted_while_loading));
        let cluster = Arc::clone(&self.cluster);
        self.shard_loader.follow(topic, &self.runtime, shard, move |partition| {
            // The cluster may have changed while the shard was loading.
            let changed = GroupRequest::ClusterChanged(Cluster::clone(&cluster.load()));
            drop(runtime.submit(partition, clock::read(), changed));
            if let Some(topics) = deleted.lock().remove(&partition) {
                drop(runtime.submit(partition, clock::read(), GroupRequest::TopicsDeleted { topics }));
            }
        });
    }

    fn cluster_changed(&self, image: &Arc<MetadataImage>) {
        let cluster = cluster::cluster(&self.config, image);
        self.cluster.store(Arc::new(cluster.clone()));
        self.submit_to_all(&GroupRequest::ClusterChanged(cluster)).into_iter().for_each(drop);
    }

    /// Deletes the committed offsets of topics that can no longer be undeleted. Does not wait for the result.
    fn forget_topics(&self, deleted: &[Arc<TopicImage>]) {
        let topics = deleted.iter().map(|topic| (Arc::clone(&topic.name), topic.id));
        let topics: Vec<_> = topics.filter(|(name, _)| &**name != CONSUMER_OFFSETS).collect();
        if topics.is_empty() {
            return;
        }
        let mut deleted = self.deleted_while_loading.lock();
        for partition in self.runtime.partitions() {
            let request = GroupRequest::TopicsDeleted { topics: topics.clone() };
            let submitted = self.runtime.submit(partition, clock::read(), request);
            if matches!(submitted, Submitted::Done(Err(ErrorCode::CoordinatorLoadInProgress))) {
                deleted.entry(partition).or_default().extend(topics.iter().cloned());
            }
        }
    }
}

pub fn commit_timeout_ms(config: &Config) -> u64 {
    u64::try_from(config.get_int(keys::OFFSETS_COMMIT_TIMEOUT_MS)).unwrap_or(0)
}

fn shard_config(config: &Config) -> GroupConfig {
    const MINUTE_MS: i64 = 60 * 1000;
    let count = |key| config.get_size(key);
    let assignors = config.get_list(keys::GROUP_CONSUMER_ASSIGNORS);
    let policy = config.get_str(keys::GROUP_CONSUMER_MIGRATION_POLICY).to_lowercase();
    GroupConfig {
        consumer_max_size: count(keys::GROUP_CONSUMER_MAX_SIZE),
        share_max_size: count(keys::GROUP_SHARE_MAX_SIZE),
        share_initialize_retry_interval_ms: i64::from(
            config.get_int(keys::GROUP_SHARE_INITIALIZE_RETRY_INTERVAL_MS),
        ),
        streams_max_size: count(keys::GROUP_STREAMS_MAX_SIZE),
        consumer_assignors: assignors.iter().filter_map(|name| Assignor::named(name)).collect(),
        consumer_migration: MigrationPolicy {
            upgrades: matches!(&*policy, "bidirectional" | "upgrade"),
            downgrades: matches!(&*policy, "bidirectional" | "downgrade"),
        },
        min_session_timeout_ms: config.get_int(keys::GROUP_MIN_SESSION_TIMEOUT_MS),
        max_session_timeout_ms: config.get_int(keys::GROUP_MAX_SESSION_TIMEOUT_MS),
        initial_rebalance_delay_ms: config.get_int(keys::GROUP_INITIAL_REBALANCE_DELAY_MS),
        max_size: count(keys::GROUP_MAX_SIZE),
        offset_metadata_bytes_max: count(keys::OFFSET_METADATA_MAX_BYTES),
        offsets_retention_ms: i64::from(config.get_int(keys::OFFSETS_RETENTION_MINUTES)) * MINUTE_MS,
        offsets_retention_check_interval_ms: config.get_long(keys::OFFSETS_RETENTION_CHECK_INTERVAL_MS),
    }
}
