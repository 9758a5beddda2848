//! The administrative APIs: topics, configuration, ACLs, roles, tenants, credentials, quotas, reassignments and features.
//!
//! Most handlers validate a request and turn it into a command for the controller. A broker forwards them
//! when the active controller is another node.

pub mod config_rules;
mod governance_reports;
mod handlers;
mod replica_reports;
mod restored_offsets;
mod setting_reports;
mod topic_description;

use std::sync::{Arc, Once};

use config::DynamicBrokerConfigs;
use findings::Finding;
use groups::Groups;
use groups::group_coordinator::GroupCoordinator;
use metadata::{MetadataDelta, MetadataImage};
use node::api::Api;
use node::context::ServiceContext;
use node::service::{Service, Tasks};
use node::{Node, clock};
use share::Share;
use tokio::sync::Notify;

type Context = ServiceContext<Admin>;

#[derive(Debug)]
pub struct Admin {
    node: Arc<Node>,
    groups: Arc<GroupCoordinator>,
    /// Deletes the partition states of a share group before the group itself is deleted.
    share: Arc<Share>,
    settings_at_start: DynamicBrokerConfigs,
    /// Completes when the metadata has shown whether this broker is restored.
    has_checked_restore: Once,
    metadata_changed: Notify,
}

impl Admin {
    #[must_use]
    pub fn new(node: &Arc<Node>, groups: &Groups, share: &Arc<Share>) -> Arc<Self> {
        Arc::new(Self {
            node: Arc::clone(node),
            groups: Arc::clone(&groups.coordinator),
            share: Arc::clone(share),
            settings_at_start: node.image().dynamic_broker_configs(node.node_id),
            has_checked_restore: Once::new(),
            metadata_changed: Notify::new(),
        })
    }
}

impl Service for Admin {
    fn apis(self: Arc<Self>) -> Vec<Api> {
        handlers::apis(&self)
    }

    fn load(&self, image: &Arc<MetadataImage>) {
        if self.node.knows_own_registration(image) {
            self.has_checked_restore.call_once(|| restored_offsets::close_partitions(&self.node, image));
        }
        self.metadata_changed.notify_one();
    }

    fn apply(&self, image: &Arc<MetadataImage>, _: &MetadataDelta) {
        self.load(image);
    }

    fn run(self: Arc<Self>, _: &Tasks) {
        if self.node.is_broker() {
            let work = self.node.shutdown.clone().run_until_cancelled_owned(restored_offsets::run(self));
            supervisor::Task::critical("restored-offsets").spawn(Box::pin(work));
        }
    }

    fn findings(&self) -> Vec<Finding> {
        [
            governance_reports::findings(&self.node),
            self.node.controller_channel.refused_topics.findings(&self.node.image(), clock::monotonic()),
            replica_reports::finding(&self.node).into_iter().collect(),
            setting_reports::findings(&self.node, &self.settings_at_start),
        ]
        .concat()
    }
}
