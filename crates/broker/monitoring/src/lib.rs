//! Reports what a node does: metrics scrapes, the history for the console's charts, client telemetry, Cruise
//! Control's metrics topic and the audit log.
//!
//! A scrape sums the node's counters, reads the metadata image, the logs and the process's statistics, and
//! calls the collector of each service.

mod audit_log;
mod client_telemetry;
mod clients;
mod cruise_control;
mod handlers;
mod panics;
mod resources;
mod restored;
mod sampler;
mod scrape;
mod viewer;

use std::sync::Arc;

use findings::Finding;
use futures_util::future::BoxFuture;
use metadata::{ConfigResourceKind, MetadataDelta, MetadataImage};
use node::Node;
use node::api::Api;
use node::service::ServiceRegistry;
use node::service::{Service, Tasks, Tick};
use supervisor::spawn_restarting;

use audit_log::AuditLog;
pub use client_telemetry::ClientTelemetry;
pub use clients::clients;
pub use panics::panic_findings;
pub use sampler::Sampler;
pub use scrape::Scraper;
pub use viewer::Viewer;

#[derive(Debug)]
pub struct Monitoring {
    pub node: Arc<Node>,
    pub history: Arc<Sampler>,
    pub telemetry: Arc<ClientTelemetry>,
    services: Arc<ServiceRegistry>,
}

impl Monitoring {
    #[must_use]
    pub fn new(node: &Arc<Node>, services: &Arc<ServiceRegistry>) -> Arc<Self> {
        Arc::new(Self {
            node: Arc::clone(node),
            history: Sampler::new(),
            telemetry: Arc::new(ClientTelemetry::new(&node.config)),
            services: Arc::clone(services),
        })
    }

    #[must_use]
    pub fn resources(&self) -> diagnosis::resources::Resources {
        self.history.resources.report(&self.node)
    }
}

impl Service for Monitoring {
    fn apis(self: Arc<Self>) -> Vec<Api> {
        handlers::apis(&self.telemetry)
    }

    fn runs_on_controllers(&self) -> bool {
        true
    }

    fn load(&self, image: &Arc<MetadataImage>) {
        self.telemetry.update(image);
    }

    fn apply(&self, image: &Arc<MetadataImage>, delta: &MetadataDelta) {
        // Once per delta: an update rebuilds every subscription.
        if delta.configs_changed.iter().any(|resource| resource.kind == ConfigResourceKind::ClientMetrics) {
            self.telemetry.update(image);
        }
    }

    fn run(self: Arc<Self>, tasks: &Tasks) {
        let state = (Arc::clone(&self.node), tasks.tracker.token());
        spawn_restarting("audit-log", state, |(node, _)| AuditLog { node }.write_audit());
        if self.node.is_broker() {
            spawn_restarting("cruise-control", self, cruise_control::report);
        }
    }

    fn tick(&self, _: Tick) -> BoxFuture<'_, ()> {
        self.node.metrics.clients.advance(self.history.uptime_s());
        if self.node.is_broker() {
            self.history.tick(&self.node);
        }
        Box::pin(async {})
    }

    fn findings(&self) -> Vec<Finding> {
        let node = &self.node;
        let others =
            [restored::finding(node), restored::paused_retention(node), cruise_control::conflict(node)];
        panic_findings(node).into_iter().chain(others.into_iter().flatten()).collect()
    }
}
