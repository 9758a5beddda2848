//! The group coordinator: one shard for each partition of `__consumer_offsets` that this broker leads.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};

use arc_swap::ArcSwap;
use config::{Config, keys};
use controller::NewTopic;
use coordinator::group::assignor::Assignor;
use coordinator::group::{
    Cluster, GroupConfig, GroupRequest, GroupResponse, GroupShard, GroupSnapshot, MigrationPolicy, Rebalances,
};
use coordinator::runtime::{Runtime, Submitted};
use metadata::{MetadataDelta, MetadataImage, TopicImage};
use model::{ApiError, Compression, ErrorCode, Millis, Offset, ProducerEpoch, ProducerId, clamp};
use network::connection::Reply;
use node::controller_channel::ControllerChannel;
use node::shards::{self, Shards, StateTopic};
use node::topics::{self, CONSUMER_OFFSETS};
use node::{Node, clock};
use parking_lot::Mutex;
use protocol::Str;

use crate::group_cluster as cluster;
use crate::handover::{Admission, Handover, Subscription};
use crate::orphans;

#[derive(Debug)]
pub struct GroupCoordinator {
    pub(crate) shards: Arc<Shards<GroupShard>>,
    config: Arc<Config>,
    /// The cluster view last sent to the shards.
    cluster: Arc<ArcSwap<Cluster>>,
    topic: OffsetsTopicConfig,
    commit_timeout_ms: u64,
    rebalances: Arc<Rebalances>,
    /// When each shard was last loaded.
    loaded_at: Arc<Mutex<HashMap<i32, Millis>>>,
    handover: OnceLock<Arc<dyn Handover>>,
}

/// Number of groups per snapshot request to a shard.
const SNAPSHOT_GROUPS: usize = 100;

/// Settings for creating `__consumer_offsets`.
#[derive(Clone, Copy, Debug)]
struct OffsetsTopicConfig {
    partitions: i32,
    replication_factor: i16,
    segment_bytes: i32,
}

impl GroupCoordinator {
    #[must_use]
    pub fn new(node: &Node) -> Self {
        let config = &node.config;
        let topic = OffsetsTopicConfig {
            partitions: config.get_int(keys::OFFSETS_TOPIC_NUM_PARTITIONS),
            replication_factor: config.get_short(keys::OFFSETS_TOPIC_REPLICATION_FACTOR),
            segment_bytes: config.get_int(keys::OFFSETS_TOPIC_SEGMENT_BYTES),
        };
        // Configuration validation guarantees a known codec.
        let codec = u8::try_from(config.get_int(keys::OFFSETS_TOPIC_COMPRESSION_CODEC)).ok();
        let codec = codec.and_then(Compression::from_id).unwrap_or_default();
        let state_topic =
            StateTopic { name: CONSUMER_OFFSETS, partitions: topic.partitions, compression: codec };
        let cluster = Arc::<ArcSwap<Cluster>>::default();
        let rebalances = Arc::<Rebalances>::default();
        let loaded_at = Arc::<Mutex<HashMap<_, _>>>::default();
        let new_shard = {
            let (config, cluster, rebalances) =
                (shard_config(config), Arc::clone(&cluster), Arc::clone(&rebalances));
            move |_| {
                let shard = GroupShard::new(config.clone(), rand::random).with_clock_steps(clock::steps());
                shard.within(Cluster::clone(&cluster.load())).counting(Arc::clone(&rebalances))
            }
        };
        let after_load = {
            let (cluster, live) = (Arc::clone(&cluster), Arc::clone(&node.live));
            let loaded_at = Arc::clone(&loaded_at);
            move |runtime: &Runtime<GroupShard>, partition| {
                loaded_at.lock().insert(partition, clock::now());
                // The cluster may have changed while the shard was loading.
                let changed = GroupRequest::ClusterChanged(Cluster::clone(&cluster.load()));
                drop(runtime.submit(partition, clock::read(), changed));
                orphans::remove(runtime, partition, &live);
            }
        };
        Self {
            shards: Shards::new(node, state_topic, new_shard, after_load),
            config: Arc::clone(config),
            cluster,
            topic,
            commit_timeout_ms: commit_timeout_ms(config),
            rebalances,
            loaded_at,
            handover: OnceLock::new(),
        }
    }

    /// Submits a request to the group's shard. A request with which a member can join must use [`Self::submit_join`].
    #[must_use]
    pub fn submit(&self, group_id: &str, request: GroupRequest) -> Submitted<GroupResponse> {
        self.shards.submit(self.partition_for(group_id), request)
    }

    /// Submits a request with which a member can join, unless its group must first leave a mirror's source. Passes the result to `reply`.
    pub fn submit_join(
        self: Arc<Self>,
        group_id: Str,
        request: GroupRequest,
        reply: impl FnOnce(Submitted<GroupResponse>) -> Reply + Send + 'static,
    ) -> Reply {
        match self.admission(&group_id, &request) {
            Admission::Granted => reply(self.submit(&group_id, request)),
            Admission::Refused => reply(Submitted::Done(Err(ErrorCode::CoordinatorLoadInProgress))),
            unlisted @ Admission::Unlisted(_) => Reply::Deferred(Box::pin(async move {
                reply(self.submit_if_admitted(unlisted, &group_id, request).await)
            })),
        }
    }

    /// Like [`Self::submit_join`], for workers that are not members.
    pub async fn submit_attendance(&self, group_id: &str, request: GroupRequest) -> Submitted<GroupResponse> {
        self.submit_if_admitted(self.admission(group_id, &request), group_id, request).await
    }

    async fn submit_if_admitted(
        &self,
        admission: Admission,
        group_id: &str,
        request: GroupRequest,
    ) -> Submitted<GroupResponse> {
        let is_refused = match admission {
            Admission::Granted => false,
            Admission::Refused => true,
            // The mirror's state may change during the lookup.
            Admission::Unlisted(is_in_source) => {
                is_in_source.await || matches!(self.admission(group_id, &request), Admission::Refused)
            }
        };
        if is_refused {
            Submitted::Done(Err(ErrorCode::CoordinatorLoadInProgress))
        } else {
            self.submit(group_id, request)
        }
    }

    /// Makes joins wait for `handover`.
    pub fn hand_over_with(&self, handover: Arc<dyn Handover>) {
        self.handover.get_or_init(|| handover);
    }

    fn admission(&self, group_id: &str, request: &GroupRequest) -> Admission {
        let Some(handover) = self.handover.get().filter(|handover| handover.is_active()) else {
            return Admission::Granted;
        };
        let Some(subscription) = Subscription::of_join(request) else { return Admission::Granted };
        // Without the shard, the join gets the shard's error.
        self.snapshot_of(group_id)
            .map_or(Admission::Granted, |local| handover.admission(group_id, &subscription, local.as_ref()))
    }

    /// Returns `None` if the group does not exist.
    ///
    /// # Errors
    /// The group's shard is not on this broker, or not loaded.
    pub fn snapshot_of(&self, group_id: &str) -> Result<Option<GroupSnapshot>, ErrorCode> {
        let request = GroupRequest::Snapshot { group_ids: vec![group_id.into()] };
        match self.shards.submit(self.partition_for(group_id), request) {
            Submitted::Done(Ok(GroupResponse::Snapshot(mut snapshot))) => Ok(snapshot.groups.pop()),
            Submitted::Done(Err(code)) => Err(code),
            _ => Err(ErrorCode::CoordinatorNotAvailable),
        }
    }

    /// Submits a request to the shard of one partition of `__consumer_offsets`.
    #[must_use]
    pub fn submit_to(&self, partition: i32, request: GroupRequest) -> Submitted<GroupResponse> {
        self.shards.submit(partition, request)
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
        self.shards.runtime.end_transaction(partition, clock::read(), producer, is_commit, append)
    }

    /// Submits a request to every shard on this broker, including those that are still loading.
    #[must_use]
    pub fn submit_to_all(&self, request: &GroupRequest) -> Vec<Submitted<GroupResponse>> {
        self.shards.submit_to_all(request)
    }

    /// Passes a snapshot of each of this broker's groups to `visit`, skipping shards that are still loading. Each
    /// shard is queried in chunks, so that it can serve members in between, and few offsets are copied at a time.
    pub(crate) fn visit_groups(&self, mut visit: impl FnMut(GroupSnapshot)) {
        for partition in self.shards.runtime.partitions() {
            let ask = |request| self.shards.submit(partition, request);
            let Submitted::Done(Ok(GroupResponse::GroupIds(group_ids))) = ask(GroupRequest::GroupIds) else {
                continue;
            };
            let mut left = &*group_ids;
            while !left.is_empty() {
                let group_ids = left.iter().take(SNAPSHOT_GROUPS).cloned().collect();
                match ask(GroupRequest::Snapshot { group_ids }) {
                    Submitted::Done(Ok(GroupResponse::Snapshot(snapshot))) if snapshot.answered > 0 => {
                        left = &left[snapshot.answered..];
                        snapshot.groups.into_iter().for_each(&mut visit);
                    }
                    // Leadership was lost.
                    _ => break,
                }
            }
        }
    }

    /// Returns the Unix time since which this broker has coordinated the group.
    pub(crate) fn loaded_at(&self, group_id: &str) -> Millis {
        self.loaded_at.lock().get(&self.partition_for(group_id)).copied().unwrap_or_else(clock::now)
    }

    #[must_use]
    pub fn rebalances(&self) -> &Rebalances {
        &self.rebalances
    }

    /// Returns the group's partition of `__consumer_offsets`.
    #[must_use]
    pub fn partition_for(&self, group_id: &str) -> i32 {
        self.shards.partition_for(group_id)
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
        self.shards.elect(image);
    }

    /// Retries shard loads that failed, for example on a full disk. Call this periodically.
    pub fn retry_loads(&self, image: &Arc<MetadataImage>) {
        if self.shards.runtime.has_failed_loads() {
            self.elect(image);
        }
    }

    /// Applies a metadata change. The replica manager has already applied it.
    pub fn apply(&self, image: &Arc<MetadataImage>, delta: &MetadataDelta) {
        if cluster::concerns_groups(delta, &self.cluster.load().image) {
            self.cluster_changed(image);
        }
        self.shards.apply(delta);
        self.forget_topics(&delta.topics_gone);
    }

    fn cluster_changed(&self, image: &Arc<MetadataImage>) {
        let cluster = cluster::cluster(&self.config, image);
        self.cluster.store(Arc::new(cluster.clone()));
        self.shards.submit_to_all(&GroupRequest::ClusterChanged(cluster));
    }

    /// Deletes the committed offsets of topics that can no longer be undeleted. Does not wait for the result. A shard
    /// that is still loading finds them as [`orphans`].
    fn forget_topics(&self, deleted: &[Arc<TopicImage>]) {
        let topics = deleted.iter().map(|topic| (Arc::clone(&topic.name), topic.id));
        let topics: Vec<_> = topics.filter(|(name, _)| &**name != CONSUMER_OFFSETS).collect();
        if !topics.is_empty() {
            self.shards.submit_to_all(&GroupRequest::TopicsDeleted { topics });
        }
    }
}

pub fn commit_timeout_ms(config: &Config) -> u64 {
    clamp::millis_u64(config.get_duration(keys::OFFSETS_COMMIT_TIMEOUT_MS))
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
        keeps_dormant_offsets: !config.is_set(keys::OFFSETS_RETENTION_MINUTES),
        offsets_retention_check_interval_ms: config.get_long(keys::OFFSETS_RETENTION_CHECK_INTERVAL_MS),
    }
}
