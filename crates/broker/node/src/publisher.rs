//! Applies metadata changes to the node.
//!
//! ```text
//! new image ─▶ configuration ─▶ partitions ─▶ services ─▶ visible to clients ─▶ command answered
//! ```

mod topic_events;

use std::sync::Arc;

use config::{CordonedLogDirs, DynamicBrokerConfigs, keys};
use controller::ImagePublisher;
use metadata::{
    ConfigResourceKind, METADATA_VERSION, MetadataDelta, MetadataImage, MetadataVersion, Mirror, TableState,
    TopicImage,
};
use model::BrokerId;
use network::file_work;
use network::limits::ConnectionRegistry;
use parking_lot::Mutex;
use replication::ReplicaManager;
use storage::fs::serving::run_blocking;
use storage::log_manager::LogManager;
use supervisor::Task;
use tokio::runtime::Handle;

use crate::connection_limits::{connection_limits, creation_limits};
use crate::live_configs::{LiveConfigs, writers};
use crate::service::{Service, ServiceRegistry};

/// Applies each new image to the configuration and the partitions before the command that produced it is
/// answered.
#[derive(Debug)]
pub struct BrokerPublisher {
    pub live: Arc<LiveConfigs>,
    pub replicas: Arc<ReplicaManager>,
    pub log_manager: Arc<LogManager>,
    pub connections: Arc<ConnectionRegistry>,
    pub services: Arc<ServiceRegistry>,
    /// Whether the first image has been applied. The lock is held while an image is applied.
    pub is_loaded: Mutex<bool>,
    /// The serving runtime, which runs the tasks that a change starts.
    pub runtime: Handle,
}

impl ImagePublisher for BrokerPublisher {
    fn publish(&self, image: &Arc<MetadataImage>, delta: &MetadataDelta) {
        // The caller is the control runtime's only worker, and a change takes locks that client requests may hold.
        run_blocking(|| {
            let _serving = self.runtime.enter();
            let mut is_loaded = self.is_loaded.lock();
            let before = self.live.image.swap(Arc::clone(image));
            if std::mem::replace(&mut *is_loaded, true) {
                self.apply(&before, image, delta);
            } else {
                self.load(image);
            }
            self.live.applied_image.store(Arc::clone(image));
        });
    }
}

impl BrokerPublisher {
    /// Has the services load the current image, and passes every later change on to them.
    pub fn attach(&self, services: &Arc<[Arc<dyn Service>]>, is_broker: bool) {
        let is_loaded = self.is_loaded.lock();
        assert!(*is_loaded, "the first image is published before the services are attached");
        let image = self.live.image();
        for service in services.iter().filter(|service| is_broker || service.runs_on_controllers()) {
            service.load(&image);
        }
        self.services.set(services);
    }

    fn load(&self, image: &MetadataImage) {
        image.deleted_topics().for_each(|deleted| self.log_manager.keep_deleted(deleted.topic.id));
        if self.replicas.load(image) {
            self.finish_deletions();
        }
        self.live.client_quotas.update(image);
        self.update_connection_limits(image);
        self.update_cordons(image);
        self.warn_of_overridden_min_isr(image);
    }

    fn apply(&self, before: &MetadataImage, image: &Arc<MetadataImage>, delta: &MetadataDelta) {
        if !delta.revoked.is_empty()
            && let connections @ 1.. = self.connections.revoke(&delta.revoked)
        {
            tracing::info!(connections, "closing the connections of deleted users and delegation tokens");
        }
        topic_events::log(before, image, delta);
        let may_return = |topic: &&Arc<TopicImage>| image.deleted_topic(topic.id).is_some();
        let kept = delta.topics_deleted.iter().filter(may_return);
        kept.for_each(|topic| self.log_manager.keep_deleted(topic.id));
        self.update_configs(before, image, delta);
        if self.replicas.apply(image, delta) {
            self.finish_deletions();
        }
        let purged = delta.topics_gone.iter().filter(|topic| !may_return(topic));
        purged.for_each(|topic| self.log_manager.release_deleted(topic.id));
        let has_changed = |kind| delta.configs_changed.iter().any(|resource| resource.kind == kind);
        if delta.features_changed || has_changed(ConfigResourceKind::Broker) {
            self.update_cordons(image);
        }
        self.services.get().iter().for_each(|service| service.apply(image, delta));
        let is_live = |image: &MetadataImage, id| image.broker(id).is_some_and(|broker| !broker.fenced);
        let fenced = delta.brokers_changed.iter().filter(|id| is_live(before, **id) && !is_live(image, **id));
        fenced.for_each(|id| self.live.pools.disconnect(*id));
        if delta.client_quotas_changed {
            self.live.client_quotas.update(image);
            self.update_connection_limits(image);
        }
    }

    fn update_configs(&self, before: &MetadataImage, image: &MetadataImage, delta: &MetadataDelta) {
        if delta.configs_changed.iter().any(Mirror::is_stored_in) {
            self.update_writers(before, image);
        }
        for resource in &delta.configs_changed {
            match resource.kind {
                ConfigResourceKind::Topic => self.replicas.update_config(image, &resource.name),
                ConfigResourceKind::Broker
                    if Mirror::is_stored_in(resource) || metadata::holds_governance(resource) => {}
                ConfigResourceKind::Broker if let Some(name) = TableState::name_in(resource) => {
                    image.table(name).inspect(|state| self.replicas.update_config(image, &state.topic));
                }
                ConfigResourceKind::Broker => {
                    self.live.listeners_changed.notify_one();
                    self.replicas.update_all_configs(image);
                    self.update_connection_limits(image);
                }
                _ => {}
            }
        }
    }

    fn update_writers(&self, before: &MetadataImage, image: &MetadataImage) {
        for (id, _) in before.mirror_topic_states().chain(image.mirror_topic_states()) {
            if let Some(topic) = self.replicas.topic_by_id(id)
                && topic.config().writers != writers(image, &topic.name)
            {
                self.replicas.update_config(image, &topic.name);
            }
        }
    }

    fn update_connection_limits(&self, image: &MetadataImage) {
        let config = &self.live.config;
        let dynamic = image.dynamic_broker_configs(BrokerId(config.node_id()));
        self.connections.set_limits(connection_limits(config, &dynamic));
        self.connections.creation_rates.set(creation_limits(config, &dynamic, image));
    }

    fn update_cordons(&self, image: &MetadataImage) {
        let config = &self.live.config;
        let dynamic = image.dynamic_broker_configs(BrokerId(config.node_id()));
        let cordoned = CordonedLogDirs::of(config, &dynamic);
        let is_supported = image.feature_level(METADATA_VERSION) >= MetadataVersion::CORDONED_LOG_DIRS;
        for dir in self.log_manager.dirs() {
            dir.set_cordoned(is_supported && cordoned.contains(dir.path()));
        }
    }

    /// A cluster with eligible leader replicas stores `min.insync.replicas` at its first start, so later edits of the file are ignored.
    fn warn_of_overridden_min_isr(&self, image: &MetadataImage) {
        let config = &self.live.config;
        let configured = config.get_dynamic_long(&DynamicBrokerConfigs::default(), keys::MIN_INSYNC_REPLICAS);
        let effective = self.live.broker_number(keys::MIN_INSYNC_REPLICAS);
        let is_set = config.is_set(keys::MIN_INSYNC_REPLICAS);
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

    /// Renames the deleted logs in the background, which queues them for removal.
    fn finish_deletions(&self) {
        let log_manager = Arc::clone(&self.log_manager);
        file_work::begin(Task::isolated("log-deletion"), move || log_manager.finish_deletions());
    }
}
