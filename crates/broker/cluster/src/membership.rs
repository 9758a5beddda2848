//! Runs the tasks that keep a node in its cluster.

use std::sync::Arc;

use config::CONTROLLER;
use metadata::{MetadataDelta, MetadataImage};
use network::task;
use node::Node;
use node::api::Api;
use node::service::{Service, Tasks};

use crate::disk_usage::DiskUsage;
use crate::failure_detector::FailureDetector;
use crate::isr_updates::IsrUpdater;
use crate::lifecycle::Lifecycle;
use crate::voter_registration::VoterRegistration;
use crate::{Membership, handlers};

impl Membership {
    #[must_use]
    pub fn new(node: &Arc<Node>) -> Arc<Self> {
        let disk_usage = Arc::new(DiskUsage::new(node));
        Arc::new(Self {
            node: Arc::clone(node),
            lifecycle: Arc::new(Lifecycle::new(node, &disk_usage)),
            failure_detector: Arc::new(FailureDetector::new(node)),
            disk_usage,
        })
    }
}

impl Service for Membership {
    fn apis(self: Arc<Self>) -> Vec<Api> {
        handlers::membership_apis(&self)
    }

    fn runs_on_controllers(&self) -> bool {
        true
    }

    fn load(&self, image: &Arc<MetadataImage>) {
        self.lifecycle.follow_decommission(image);
    }

    fn apply(&self, image: &Arc<MetadataImage>, delta: &MetadataDelta) {
        self.lifecycle.apply(image, delta);
        if !delta.brokers_changed.is_empty() {
            self.failure_detector.note_brokers_changed();
        }
    }

    fn run(self: Arc<Self>, tasks: &Tasks) {
        let node = &self.node;
        if node.config.has_role(CONTROLLER) {
            tasks.spawn_control(Arc::clone(&self.failure_detector).fence_dead_brokers());
            let (duties, shutdown) = (Arc::clone(&node.controller).run_duties(), node.shutdown.clone());
            tasks.spawn_control(async move {
                shutdown.run_until_cancelled(duties).await;
            });
            let voter = VoterRegistration { node: Arc::clone(node) };
            tasks.spawn_control(async move {
                voter.node.shutdown.run_until_cancelled(voter.maintain_registration()).await;
            });
        }
        if node.is_broker() {
            let lifecycle = Arc::clone(&self.lifecycle);
            tasks.spawn_control(async move { lifecycle.send_heartbeats().await });
            let (lifecycle, shutdown) = (Arc::clone(&self.lifecycle), node.shutdown.clone());
            task::spawn(async move { shutdown.run_until_cancelled(lifecycle.report_log_ends()).await });
            task::spawn(Arc::new(IsrUpdater { node: Arc::clone(node) }).maintain_isrs());
            let (disk_usage, shutdown) = (Arc::clone(&self.disk_usage), node.shutdown.clone());
            task::spawn(async move { shutdown.run_until_cancelled(disk_usage.send_reports()).await });
        } else {
            let (detector, shutdown) = (Arc::clone(&self.failure_detector), node.shutdown.clone());
            tasks.spawn_control(async move {
                shutdown.run_until_cancelled(detector.reach_brokers()).await;
            });
        }
    }
}
