//! Reports what a node does: metrics scrapes, client telemetry, Cruise Control's metrics topic and the audit
//! log.
//!
//! A scrape sums the node's counters, reads the metadata image, the logs and the process's statistics, and
//! calls the collector of each service.

mod audit_log;
mod clients;
mod cruise_control;
mod handlers;
mod scrape;

use std::sync::Arc;

use network::task;
use node::Node;
use node::api::Api;
use node::service::ServiceRegistry;
use node::service::{Service, Tasks};

use audit_log::AuditLog;
pub use clients::clients;
pub use scrape::Scraper;

#[derive(Debug)]
pub struct Monitoring {
    pub node: Arc<Node>,
    services: Arc<ServiceRegistry>,
}

impl Monitoring {
    #[must_use]
    pub fn new(node: &Arc<Node>, services: &Arc<ServiceRegistry>) -> Arc<Self> {
        Arc::new(Self { node: Arc::clone(node), services: Arc::clone(services) })
    }
}

impl Service for Monitoring {
    fn apis(self: Arc<Self>) -> Vec<Api> {
        handlers::apis()
    }

    fn runs_on_controllers(&self) -> bool {
        true
    }

    fn run(self: Arc<Self>, tasks: &Tasks) {
        tasks.spawn_tracked(AuditLog { node: Arc::clone(&self.node) }.write_audit());
        if self.node.is_broker() {
            task::spawn(cruise_control::report(self));
        }
    }
}
