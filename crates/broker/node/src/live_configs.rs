//! Broker and topic configuration, including dynamic changes.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use config::keys::topic;
use config::{Config, DynamicBrokerConfigs, DynamicKey, Integer, TopicConfig, keys, topic_log_config};
use metadata::{ConfigImage, ConfigResource, MetadataImage, MirrorPhase, MirrorStep, PartitionImage};
use model::{BrokerEpoch, BrokerId, LeaderEpoch, Offset, Uuid};
use network::peer::{PeerPool, PeerPools};
use network::tls::{ClientTls, ServerTls};
use parking_lot::Mutex;
use replication::{Brokers, ThrottledReplicas, TopicConfigs, TopicThrottles};
use storage::log::{LogConfig, Writers};
use tokio::sync::Notify;

use crate::authorization::audit::AuditTrail;
use crate::client_quotas::ClientQuotas;
use crate::delegation_tokens::DelegationTokens;
use crate::internal_topics;
use crate::peers::Peers;
use crate::table_topics;
use crate::topics::{may_be_tiered, may_validate_schemas};

/// The configuration of this broker and of its topics, as of the current image.
#[derive(Debug)]
pub struct LiveConfigs {
    pub config: Arc<Config>,
    /// The newest image. It is stored before the partitions and services apply it, because they consult it.
    pub image: ArcSwap<MetadataImage>,
    /// The newest image that the partitions and services have applied.
    pub applied_image: ArcSwap<MetadataImage>,
    /// Notified when this broker's dynamic configuration changes.
    pub listeners_changed: Notify,
    /// TLS state of each listener that uses TLS.
    pub listener_tls: Mutex<Vec<Arc<ServerTls>>>,
    /// TLS state of the connections that the console and the HTTP API make to brokers, once they are in use.
    pub client_tls: Mutex<Vec<Arc<ClientTls>>>,
    /// Security settings for connections to other nodes.
    pub peers: Peers,
    pub(crate) pools: PeerPools,
    /// `None` if delegation tokens are disabled.
    pub delegation_tokens: Option<DelegationTokens>,
    /// `None` if `ottla.audit` is off.
    pub audit: Option<Arc<AuditTrail>>,
    pub client_quotas: ClientQuotas,
}

impl LiveConfigs {
    #[must_use]
    pub fn new(config: Arc<Config>, peers: Peers) -> Self {
        let delegation_tokens = DelegationTokens::new(&config);
        let audit = (config.get_str(keys::OTTLA_AUDIT) != "off").then(Arc::default);
        let image = ArcSwap::from_pointee(MetadataImage::default());
        let (client_quotas, listeners_changed) = (ClientQuotas::new(&config), Notify::new());
        let listener_tls = Mutex::default();
        Self {
            config,
            applied_image: ArcSwap::new(image.load_full()),
            image,
            listeners_changed,
            listener_tls,
            client_tls: Mutex::default(),
            peers,
            pools: PeerPools::default(),
            delegation_tokens,
            audit,
            client_quotas,
        }
    }

    #[must_use]
    pub fn image(&self) -> Arc<MetadataImage> {
        self.image.load_full()
    }

    /// Returns the image from which to tell clients about leaders and coordinators. If it names this broker,
    /// the broker has already taken on that role. [`Self::image`] may be ahead of it.
    #[must_use]
    pub fn applied_image(&self) -> Arc<MetadataImage> {
        self.applied_image.load_full()
    }

    /// Returns the configuration with the current dynamic listener settings applied.
    pub fn listeners_config(&self) -> Config {
        let dynamic = self.image.load().dynamic_broker_configs(BrokerId(self.config.node_id()));
        self.config.with_listeners_of(&dynamic)
    }

    /// Creates a pool of connections to other brokers. `timeout` is the request timeout.
    pub fn broker_pool(&self, client_id: &str, timeout: Duration) -> PeerPool {
        let mut listener_name = self.config.inter_broker_listener_name();
        if listener_name.is_empty() {
            // On a controller-only node. As in Kafka, the listener name defaults to the protocol name.
            self.config.get_str(keys::SECURITY_INTER_BROKER_PROTOCOL).clone_into(&mut listener_name);
        }
        let pool = PeerPool::new(&listener_name, client_id, timeout, self.peers.brokers.clone());
        self.pools.register(&pool);
        pool
    }

    /// Returns the current value of an integer broker setting.
    pub fn broker_number(&self, key: &DynamicKey<impl Integer>) -> i64 {
        let dynamic = self.image.load().dynamic_broker_configs(BrokerId(self.config.node_id()));
        self.config.get_dynamic_long(&dynamic, key)
    }

    /// Returns the current value of a setting that counts threads or tasks. It is at least 1.
    pub fn thread_count(&self, key: &DynamicKey<i32>) -> usize {
        model::clamp::limit(self.broker_number(key)).max(1)
    }

    /// Like [`Self::thread_count`], but while the setting is unset, its default is raised to `derived`.
    pub fn thread_count_or(&self, key: &DynamicKey<i32>, derived: usize) -> usize {
        let dynamic = self.image.load().dynamic_broker_configs(BrokerId(self.config.node_id()));
        self.thread_count(key).max(if self.config.is_set_anywhere(&dynamic, key) { 0 } else { derived })
    }
}

impl TopicConfigs for LiveConfigs {
    fn log_config(&self, topic: &str) -> LogConfig {
        let image = self.image.load();
        let none = ConfigImage::default();
        let overrides = image.configs(&ConfigResource::topic(topic)).unwrap_or(&none);
        let dynamic = image.dynamic_broker_configs(BrokerId(self.config.node_id()));
        let mut config = topic_log_config(&self.config, &dynamic, overrides);
        if overrides.get(topic::OTTLA_ERASE_LAST_TOMBSTONE).is_none() {
            config.erases_last_tombstone = image.erases_last_tombstone_by_default();
        }
        config.min_insync_replicas = image.min_isr(overrides, config.min_insync_replicas);
        config.tiered = config.tiered.filter(|_| may_be_tiered(topic));
        config.schema_validation =
            config.schema_validation.filter(|_| may_validate_schemas(&self.config, topic));
        internal_topics::force_log_config(&self.config, topic, &mut config);
        config.hold = table_topics::hold(&self.config, &image, topic);
        config.writers = writers(&image, topic);
        if matches!(config.writers, Writers::MirrorCopies | Writers::MirrorAborts) {
            // The source's log start offset decides what is deleted, so a copy outlasts the loss of its source.
            (config.retention_ms, config.retention_bytes, config.cleanup_policy.delete) = (-1, -1, true);
        }
        config
    }

    fn throttles(&self, topic: &str) -> TopicThrottles {
        let image = self.image.load();
        let Some(overrides) = image.configs(&ConfigResource::topic(topic)) else {
            return TopicThrottles::default();
        };
        let dynamic = DynamicBrokerConfigs::default();
        let config = TopicConfig::new(&self.config, &dynamic, overrides);
        let replicas = |key| ThrottledReplicas::parse(&config.list(key));
        TopicThrottles {
            leader: replicas(topic::LEADER_REPLICATION_THROTTLED_REPLICAS),
            follower: replicas(topic::FOLLOWER_REPLICATION_THROTTLED_REPLICAS),
        }
    }

    fn throttled_rates(&self) -> (i64, i64) {
        let rate = |key| self.broker_number(key);
        (rate(keys::LEADER_REPLICATION_THROTTLED_RATE), rate(keys::FOLLOWER_REPLICATION_THROTTLED_RATE))
    }

    fn truncation(&self, topic_id: Uuid, partition: i32) -> Option<(Offset, LeaderEpoch)> {
        match self.image.load().mirror_step(topic_id, partition)? {
            MirrorStep::Truncate { offset, leader_epoch } => {
                Some((Offset(offset), LeaderEpoch(leader_epoch)))
            }
            _ => None,
        }
    }
}

/// Returns who may append to a topic.
pub(crate) fn writers(image: &MetadataImage, topic: &str) -> Writers {
    match image.read_only_topic(topic).map(|state| state.phase) {
        None => Writers::Everyone,
        Some(MirrorPhase::Fenced { .. }) => Writers::Coordinators,
        Some(MirrorPhase::Stopping { .. }) => Writers::MirrorAborts,
        Some(_) => Writers::MirrorCopies,
    }
}

impl Brokers for LiveConfigs {
    fn is_eligible(&self, id: BrokerId, epoch: BrokerEpoch) -> bool {
        let image = self.image.load();
        let is_current = |registered: BrokerEpoch| epoch.0 < 0 || epoch == registered;
        image.broker(id).is_some_and(|broker| broker.is_active() && is_current(broker.epoch))
    }

    fn directory_bars_from_isr(
        &self,
        partition: &PartitionImage,
        id: BrokerId,
        min_isr: metadata::MinIsr,
    ) -> bool {
        self.image.load().directory_bars_from_isr(partition, id, min_isr)
    }

    fn yields_to(&self, partition: &PartitionImage, leader: BrokerId, successor: BrokerId) -> bool {
        let image = self.image.load();
        image.avoids_leadership(leader) && image.is_replica_fit(partition, successor)
    }
}
