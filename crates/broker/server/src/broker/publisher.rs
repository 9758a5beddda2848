//! Applies metadata changes to the broker's components.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use controller::ImagePublisher;
use metadata::{
    ConfigResourceKind, METADATA_VERSION, MetadataDelta, MetadataImage, MetadataVersion, TopicImage,
};
use model::BrokerId;
use network::{file_work, task};
use replication::ReplicaManager;
use storage::fs::serving::elsewhere;
use storage::log_manager::LogManager;
use tokio::runtime::Handle;

use super::connection_limits::{connection_limits, creation_limits};
use super::group_coordinator::GroupCoordinator;
use super::lifecycle::Lifecycle;
use super::live_configs::LiveConfigs;
use super::replica_fetchers::ReplicaFetchers;
use super::share_coordinator::ShareCoordinator;
use super::share_partitions::SharePartitions;
use super::topic_events;
use super::transaction_coordinator::TransactionCoordinator;
use crate::config::{CordonedLogDirs, DynamicBrokerConfigs, keys};
use crate::net::limits::ConnectionRegistry;

/// Applies each new image to the configuration and the partitions before the command that produced it is
/// answered.
#[derive(Debug)]
pub struct BrokerPublisher {
    pub live: Arc<LiveConfigs>,
    pub replicas: Arc<ReplicaManager>,
    pub log_manager: Arc<LogManager>,
    pub connections: Arc<ConnectionRegistry>,
    pub groups: Arc<GroupCoordinator>,
    pub lifecycle: Arc<Lifecycle>,
    pub fetchers: Arc<ReplicaFetchers>,
    pub transactions: Arc<TransactionCoordinator>,
    pub share_coordinator: Arc<ShareCoordinator>,
    pub share_partitions: Arc<SharePartitions>,
    pub is_loaded: AtomicBool,
    /// Delay before the files of a reassigned replica are removed. A deleted topic's files stay for as long
    /// as it can be undeleted.
    pub delete_delay: Duration,
    /// The serving runtime, which runs the tasks that a change starts.
    pub runtime: Handle,
}

impl ImagePublisher for BrokerPublisher {
    fn publish(&self, image: &Arc<MetadataImage>, delta: &MetadataDelta) {
        // The caller is the control runtime's only worker, and a change takes locks that client requests may hold.
        elsewhere(|| {
            let _serving = self.runtime.enter();
            self.apply(image, delta);
        });
    }
}

impl BrokerPublisher {
    fn apply(&self, image: &Arc<MetadataImage>, delta: &MetadataDelta) {
        let before = self.live.image.swap(Arc::clone(image));
        self.lifecycle.image_changed(image, delta);
        if !self.is_loaded.swap(true, Ordering::AcqRel) {
            image.deleted_topics().for_each(|deleted| self.log_manager.keep_deleted(deleted.topic.id));
            if self.replicas.load(image) {
                self.remove_deleted_later(self.delete_delay);
            }
            self.live.client_quotas.update(image);
            self.live.telemetry.update(image);
            self.update_connection_limits(image);
            self.update_cordons(image);
            self.warn_of_overridden_min_isr(image);
            return;
        }
        topic_events::log(&before, image, delta);
        let may_return = |topic: &&Arc<TopicImage>| image.deleted_topic(topic.id).is_some();
        let kept = delta.topics_deleted.iter().filter(may_return);
        kept.for_each(|topic| self.log_manager.keep_deleted(topic.id));
        if self.replicas.apply(delta) {
            self.remove_deleted_later(self.delete_delay);
        }
        let mut gone = delta.topics_gone.iter().filter(|topic| !may_return(topic)).peekable();
        if gone.peek().is_some() {
            gone.for_each(|topic| self.log_manager.release_deleted(topic.id));
            self.remove_deleted_later(Duration::ZERO);
        }
        self.fetchers.apply(delta);
        self.groups.apply(image, delta);
        self.transactions.apply(delta);
        self.share_coordinator.apply(delta);
        self.share_partitions.apply(delta);
        if delta.features_changed {
            self.update_cordons(image);
        }
        if delta.client_quotas_changed {
            self.live.client_quotas.update(image);
            self.update_connection_limits(image);
        }
        for resource in &delta.configs_changed {
            match resource.kind {
                ConfigResourceKind::Topic => self.replicas.update_config(&resource.name),
                ConfigResourceKind::Broker => {
                    self.live.listeners_changed.notify_one();
                    self.replicas.update_all_configs();
                    self.update_connection_limits(image);
                    self.update_cordons(image);
                }
                _ => {}
            }
        }
        // Once per delta: an update rebuilds every subscription.
        if delta.configs_changed.iter().any(|resource| resource.kind == ConfigResourceKind::ClientMetrics) {
            self.live.telemetry.update(image);
        }
    }

    fn update_connection_limits(&self, image: &MetadataImage) {
        let config = &self.live.config;
        let dynamic = DynamicBrokerConfigs::of(image, BrokerId(config.node_id()));
        self.connections.set_limits(connection_limits(config, &dynamic));
        self.connections.creation_rates.set(creation_limits(config, &dynamic, image));
    }

    fn update_cordons(&self, image: &MetadataImage) {
        let config = &self.live.config;
        let dynamic = DynamicBrokerConfigs::of(image, BrokerId(config.node_id()));
        let cordoned = CordonedLogDirs::of(config, &dynamic);
        let is_supported = image.feature_level(METADATA_VERSION) >= MetadataVersion::CORDONED_LOG_DIRS;
        let mut has_changed = false;
        for dir in self.log_manager.dirs() {
            has_changed |= dir.set_cordoned(is_supported && cordoned.contains(dir.path()));
        }
        if has_changed {
            self.lifecycle.ask();
        }
    }

    /// A cluster with eligible leader replicas stores `min.insync.replicas` at its first start, so later edits of the file are ignored.
    fn warn_of_overridden_min_isr(&self, image: &MetadataImage) {
        let config = &self.live.config;
        let configured = i64::from(config.get_int(keys::MIN_INSYNC_REPLICAS));
        let effective = self.live.broker_number(keys::MIN_INSYNC_REPLICAS).unwrap_or(configured);
        let is_set = config.static_value(keys::MIN_INSYNC_REPLICAS).is_some();
        if is_set
            && configured != effective
            && image.feature_level(metadata::ELIGIBLE_LEADER_REPLICAS_VERSION) > 0
        {
            tracing::warn!(
                configured,
                effective,
                "min.insync.replicas of this node is overridden by the cluster-wide value; change that with \
                 `ottla config set brokers min.insync.replicas={configured}`"
            );
        }
    }

    fn remove_deleted_later(&self, delay: Duration) {
        let log_manager = Arc::clone(&self.log_manager);
        task::spawn(async move {
            let renaming = Arc::clone(&log_manager);
            drop(file_work::begin(move || renaming.finish_deletions()).await);
            tokio::time::sleep(delay).await;
            // The result is ignored: the next start finds any leftovers.
            drop(file_work::begin(move || log_manager.remove_deleted()).await);
        });
    }
}
