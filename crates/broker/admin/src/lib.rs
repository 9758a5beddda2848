//! The administrative APIs: topics, configuration, ACLs, roles, tenants, credentials, quotas, reassignments and features.
//!
//! Most handlers validate a request and turn it into a command for the controller. A broker forwards them
//! when the active controller is another node.

pub mod config_rules;
mod governance_reports;
mod handlers;
mod setting_reports;

use std::sync::Arc;

use config::DynamicBrokerConfigs;
use findings::Finding;
use groups::Groups;
use groups::group_coordinator::GroupCoordinator;
use node::Node;
use node::api::Api;
use node::context::ServiceContext;
use node::service::Service;
use share::Share;

type Context = ServiceContext<Admin>;

#[derive(Debug)]
pub struct Admin {
    node: Arc<Node>,
    groups: Arc<GroupCoordinator>,
    /// Deletes the partition states of a share group before the group itself is deleted.
    share: Arc<Share>,
    settings_at_start: DynamicBrokerConfigs,
}

impl Admin {
    #[must_use]
    pub fn new(node: &Arc<Node>, groups: &Groups, share: &Arc<Share>) -> Arc<Self> {
        Arc::new(Self {
            node: Arc::clone(node),
            groups: Arc::clone(&groups.coordinator),
            share: Arc::clone(share),
            settings_at_start: node.image().dynamic_broker_configs(node.node_id),
        })
    }
}

impl Service for Admin {
    fn apis(self: Arc<Self>) -> Vec<Api> {
        handlers::apis(&self)
    }

    fn findings(&self) -> Vec<Finding> {
        [
            governance_reports::findings(&self.node),
            setting_reports::findings(&self.node, &self.settings_at_start),
        ]
        .concat()
    }
}
