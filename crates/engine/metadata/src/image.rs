//! The cluster as of one offset of the metadata log.
//!
//! The image is built from persistent maps: cloning is cheap, an update costs in proportion to what it
//! changes, and existing clones are unaffected. Each kind of metadata has its own submodule.

pub(crate) mod acl;
pub(crate) mod broker;
pub(crate) mod client_quota;
pub(crate) mod cluster_defaults;
pub(crate) mod completeness;
pub(crate) mod delegation_token;
pub(crate) mod deleted_topic;
pub(crate) mod feature_level;
mod fitness;
pub(crate) mod governance;
mod isr_admission;
pub(crate) mod mirror;
pub(crate) mod move_terms;
pub(crate) mod node_state;
pub(crate) mod purged_topics;
pub(crate) mod records;
pub(crate) mod restored_brokers;
pub(crate) mod scram;
pub(crate) mod table;
pub(crate) mod topic;

use std::collections::BTreeMap;
use std::sync::Arc;

use balancer::ReplicaCounts;
use config_resource::{ConfigImage, ConfigResource, DynamicBrokerConfigs};
use model::{BrokerId, Offset, Uuid};
use rpds::{HashTrieMapSync, RedBlackTreeMapSync};
use security::acl::AclIndex;
use tenancy::Tenants;

use broker::BrokerImage;
use client_quota::{QuotaEntity, QuotaValues};
use delegation_token::DelegationToken;
use deleted_topic::DeletedTopic;
use node_state::NodeState;
use purged_topics::PurgedTopics;
use scram::ScramCredential;
use topic::TopicImage;

/// Producer ids are handed to brokers in blocks of this size.
pub const PRODUCER_ID_BLOCK_SIZE: i64 = 1000;
/// The feature whose level gates record versions and behaviour of the whole cluster.
pub const METADATA_VERSION: &str = "metadata.version";
/// The feature that gives each transaction its own producer epoch (KIP-890).
pub const TRANSACTION_VERSION: &str = "transaction.version";
/// The feature that enables broker-side assignment for consumer groups (KIP-848).
pub const GROUP_VERSION: &str = "group.version";
/// The feature that enables share groups (KIP-932) and, from level 2, their dead-letter queues.
pub const SHARE_VERSION: &str = "share.version";
/// The feature that enables broker-side task assignment for streams groups (KIP-1071).
pub const STREAMS_VERSION: &str = "streams.version";
/// The feature that tracks replicas which left the ISR but still have all committed records (KIP-966).
pub const ELIGIBLE_LEADER_REPLICAS_VERSION: &str = "eligible.leader.replicas.version";

/// The cluster's replicated metadata. Only [`MetadataImage::apply`] changes it.
#[derive(Clone, Debug, PartialEq)]
pub struct MetadataImage {
    pub(crate) cluster_id: Arc<str>,
    /// Offset of the last applied record; -1 before the first.
    pub(crate) offset: Offset,
    /// Holds the same topics as `topics_by_id`.
    pub(crate) topics_by_name: RedBlackTreeMapSync<Arc<str>, Arc<TopicImage>>,
    pub(crate) topics_by_id: HashTrieMapSync<Uuid, Arc<TopicImage>>,
    /// Kept deleted topics by id. None of them is in the maps above.
    pub(crate) deleted_topics: RedBlackTreeMapSync<Uuid, Arc<DeletedTopic>>,
    pub(crate) purged_topics: PurgedTopics,
    pub(crate) brokers: RedBlackTreeMapSync<BrokerId, Arc<BrokerImage>>,
    /// Resources with at least one config set.
    pub(crate) configs: RedBlackTreeMapSync<ConfigResource, ConfigImage>,
    /// The parsed configs of [`NodeState::resource`].
    pub(crate) node_states: RedBlackTreeMapSync<BrokerId, NodeState>,
    pub(crate) mirrors: mirror::MirrorIndex,
    /// Entities with at least one quota.
    pub(crate) client_quotas: RedBlackTreeMapSync<QuotaEntity, QuotaValues>,
    pub(crate) acls: AclIndex,
    /// Derived from `configs`, like the roles in `acls`.
    pub(crate) tenants: Tenants,
    /// Keyed by user name and Kafka's mechanism code.
    pub(crate) scram_credentials: RedBlackTreeMapSync<(Arc<str>, i8), ScramCredential>,
    /// Keyed by token id.
    pub(crate) delegation_tokens: RedBlackTreeMapSync<Arc<str>, DelegationToken>,
    /// Finalized feature levels above 0. There are only a few.
    pub(crate) features: Arc<BTreeMap<Arc<str>, i16>>,
    /// First id of the next producer id block.
    pub(crate) next_producer_id: i64,
    pub(crate) partition_count: usize,
    /// Derived from the topics.
    pub(crate) replica_counts: Arc<ReplicaCounts>,
}

impl Default for MetadataImage {
    fn default() -> Self {
        Self {
            cluster_id: Arc::default(),
            offset: Offset::NONE,
            topics_by_name: RedBlackTreeMapSync::default(),
            topics_by_id: HashTrieMapSync::default(),
            deleted_topics: RedBlackTreeMapSync::default(),
            purged_topics: PurgedTopics::default(),
            brokers: RedBlackTreeMapSync::default(),
            configs: RedBlackTreeMapSync::default(),
            node_states: RedBlackTreeMapSync::default(),
            mirrors: mirror::MirrorIndex::default(),
            client_quotas: RedBlackTreeMapSync::default(),
            acls: AclIndex::default(),
            tenants: Tenants::default(),
            scram_credentials: RedBlackTreeMapSync::default(),
            delegation_tokens: RedBlackTreeMapSync::default(),
            features: Arc::default(),
            next_producer_id: 0,
            partition_count: 0,
            replica_counts: Arc::default(),
        }
    }
}

impl MetadataImage {
    /// Creates an empty image, to which no record has been applied.
    #[must_use]
    pub fn new(cluster_id: impl Into<Arc<str>>) -> Self {
        Self { cluster_id: cluster_id.into(), ..Self::default() }
    }

    #[must_use]
    pub fn cluster_id(&self) -> &Arc<str> {
        &self.cluster_id
    }

    #[must_use]
    pub fn purged_topics(&self) -> &PurgedTopics {
        &self.purged_topics
    }

    /// Returns the offset of the last applied record, or -1 before the first.
    #[must_use]
    pub fn offset(&self) -> Offset {
        self.offset
    }

    #[must_use]
    pub fn topic(&self, name: &str) -> Option<&Arc<TopicImage>> {
        self.topics_by_name.get(name)
    }

    #[must_use]
    pub fn topic_by_id(&self, id: Uuid) -> Option<&Arc<TopicImage>> {
        self.topics_by_id.get(&id)
    }

    /// Iterates over all topics in name order.
    pub fn topics(&self) -> impl Iterator<Item = &Arc<TopicImage>> {
        self.topics_by_name.values()
    }

    /// Iterates in name order over the topics that sort at or after `name`.
    pub fn topics_from(&self, name: &str) -> impl Iterator<Item = &Arc<TopicImage>> {
        let from = std::ops::Bound::Included(name);
        self.topics_by_name.range::<str, _>((from, std::ops::Bound::Unbounded)).map(|(_, topic)| topic)
    }

    #[must_use]
    pub fn topic_count(&self) -> usize {
        self.topics_by_name.size()
    }

    /// Returns the total number of partitions in all topics.
    #[must_use]
    pub fn partition_count(&self) -> usize {
        self.partition_count
    }

    /// Returns the brokers' replicas and preferred leaderships, once the running reassignments have ended.
    #[must_use]
    pub fn replica_counts(&self) -> &ReplicaCounts {
        &self.replica_counts
    }

    /// Returns a deleted topic that can still be undeleted.
    #[must_use]
    pub fn deleted_topic(&self, id: Uuid) -> Option<&Arc<DeletedTopic>> {
        self.deleted_topics.get(&id)
    }

    /// Iterates over the kept deleted topics, in no particular order.
    pub fn deleted_topics(&self) -> impl Iterator<Item = &Arc<DeletedTopic>> {
        self.deleted_topics.values()
    }

    #[must_use]
    pub fn deleted_topic_count(&self) -> usize {
        self.deleted_topics.size()
    }

    /// Returns a copy of the image without its kept deleted topics.
    #[must_use]
    pub fn without_deleted_topics(&self) -> Self {
        Self { deleted_topics: RedBlackTreeMapSync::default(), ..self.clone() }
    }

    #[must_use]
    pub fn broker(&self, id: BrokerId) -> Option<&Arc<BrokerImage>> {
        self.brokers.get(&id)
    }

    /// Registered brokers in id order, fenced ones included.
    pub fn brokers(&self) -> impl Iterator<Item = &Arc<BrokerImage>> {
        self.brokers.values()
    }

    /// Returns the configs set directly on the resource, or `None` if there are none.
    #[must_use]
    pub fn configs(&self, resource: &ConfigResource) -> Option<&ConfigImage> {
        self.configs.get(resource)
    }

    /// Returns the configs set on a broker, and those set for all brokers.
    #[must_use]
    pub fn dynamic_broker_configs(&self, id: BrokerId) -> DynamicBrokerConfigs {
        let configs = |resource| self.configs(&resource).cloned().unwrap_or_default();
        DynamicBrokerConfigs {
            broker: configs(ConfigResource::broker(id)),
            cluster_default: configs(ConfigResource::default_broker()),
        }
    }

    /// Iterates over the resources that have configs, ordered by kind and name.
    pub fn config_resources(&self) -> impl Iterator<Item = (&ConfigResource, &ConfigImage)> {
        self.configs.iter()
    }

    /// Returns the quotas set directly on the entity, or `None` if there are none.
    #[must_use]
    pub fn client_quotas_of(&self, entity: &QuotaEntity) -> Option<&QuotaValues> {
        self.client_quotas.get(entity)
    }

    /// Every entity with a quota.
    pub fn client_quotas(&self) -> impl Iterator<Item = (&QuotaEntity, &QuotaValues)> {
        self.client_quotas.iter()
    }

    #[must_use]
    pub fn acls(&self) -> &AclIndex {
        &self.acls
    }

    #[must_use]
    pub fn scram_credential(&self, user: &str, mechanism: i8) -> Option<&ScramCredential> {
        self.scram_credentials.get(&(Arc::from(user), mechanism))
    }

    /// Iterates over a user's mechanisms and credentials.
    pub fn scram_credentials_of(&self, user: &Arc<str>) -> impl Iterator<Item = (i8, &ScramCredential)> {
        let range = (Arc::clone(user), i8::MIN)..=(Arc::clone(user), i8::MAX);
        self.scram_credentials.range(range).map(|((_, mechanism), credential)| (*mechanism, credential))
    }

    /// Iterates over user, mechanism and credential, ordered by user.
    pub fn scram_credentials(&self) -> impl Iterator<Item = (&str, i8, &ScramCredential)> {
        self.scram_credentials.iter().map(|((user, mechanism), credential)| (&**user, *mechanism, credential))
    }

    #[must_use]
    pub fn delegation_token(&self, id: &str) -> Option<&DelegationToken> {
        self.delegation_tokens.get(id)
    }

    /// Iterates over all tokens with their ids, including expired tokens that have not been removed yet.
    pub fn delegation_tokens(&self) -> impl Iterator<Item = (&Arc<str>, &DelegationToken)> {
        self.delegation_tokens.iter()
    }

    /// The finalized level of a feature; 0 when it is off.
    #[must_use]
    pub fn feature_level(&self, name: &str) -> i16 {
        self.features.get(name).copied().unwrap_or(0)
    }

    /// Finalized features in name order.
    pub fn features(&self) -> impl Iterator<Item = (&str, i16)> {
        self.features.iter().map(|(name, level)| (&**name, *level))
    }

    /// Returns the first id of the next producer id block.
    #[must_use]
    pub fn next_producer_id(&self) -> i64 {
        self.next_producer_id
    }

    /// Asserts the image's invariants, for tests: the maps agree with each other and hold no dangling
    /// references.
    ///
    /// # Panics
    /// When an invariant is violated.
    pub fn check(&self) {
        assert_eq!(
            self.topics_by_name.size(),
            self.topics_by_id.size(),
            "the name and id indexes have the same size"
        );
        let mut partitions = 0;
        for (name, topic) in &self.topics_by_name {
            assert_eq!(name, &topic.name, "a topic is indexed by its name");
            let by_id = self.topics_by_id.get(&topic.id);
            assert!(by_id.is_some_and(|t| Arc::ptr_eq(t, topic)), "{name} is indexed by its id");
            topic.partitions.iter().for_each(|partition| partition.check());
            partitions += topic.partitions.len();
        }
        assert_eq!(partitions, self.partition_count, "the partition count matches the topics");
        let replicas = self.topics().flat_map(|topic| &topic.partitions).map(|it| it.target_replicas());
        assert_eq!(*self.replica_counts, replicas.collect(), "the replica counts match the topics");
        let mut deleted = self.deleted_topics.keys();
        assert!(
            deleted.all(|id| !self.topics_by_id.contains_key(id)),
            "a restored topic is not listed as deleted"
        );
        assert!(self.configs.values().all(|config| !config.is_empty()), "no empty config is kept");
        assert!(
            self.client_quotas.values().all(|values| !values.is_empty()),
            "no entity without quotas is kept"
        );
        assert!(self.features.values().all(|level| *level > 0), "no disabled feature is kept");
    }
}
