//! Runs the tasks that keep a node in its cluster.

use std::sync::Arc;

use config::CONTROLLER;
use controller::Controller;
use metadata::{MetadataDelta, MetadataImage};
use node::Node;
use node::api::Api;
use node::service::{Service, Tasks};
use supervisor::{Task, spawn_restarting};
use tokio::runtime::Handle;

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
        handlers::apis(&self)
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
        if node.is_broker() {
            node.spawn_until_shutdown(
                "log-end-reports",
                Arc::clone(&self.lifecycle),
                |lifecycle| async move {
                    lifecycle.report_log_ends().await;
                },
            );
            node.spawn_until_shutdown("drains", Arc::clone(&self.lifecycle), |lifecycle| async move {
                lifecycle.drain_on_request().await;
            });
            // A restart would lose the proposals in flight, and their partitions make no others until they have a response.
            Task::critical("isr-updates")
                .spawn(Arc::new(IsrUpdater { node: Arc::clone(node) }).maintain_isrs());
            node.spawn_until_shutdown("disk-usage", Arc::clone(&self.disk_usage), |usage| async move {
                usage.send_reports().await;
            });
        }
        let serving = Handle::current();
        // The other tasks keep the node in its cluster, so they must not wait behind clients.
        let _control = tasks.control.enter();
        if node.config.has_role(CONTROLLER) {
            let detector = Arc::clone(&self.failure_detector);
            spawn_restarting("failure-detector", detector, FailureDetector::fence_dead_brokers);
            node.spawn_until_shutdown(
                "controller-duties",
                Arc::clone(&node.controller),
                Controller::run_duties,
            );
            node.spawn_until_shutdown("voter-registration", Arc::clone(node), |node| async move {
                VoterRegistration { node }.maintain_registration().await;
            });
        }
        if node.is_broker() {
            spawn_restarting("heartbeats", Arc::clone(&self.lifecycle), |lifecycle| async move {
                lifecycle.send_heartbeats().await;
            });
            let watched = (Arc::clone(node), Arc::clone(&self.lifecycle), serving);
            spawn_restarting("disk-watch", watched, |(node, lifecycle, serving)| async move {
                crate::disk_watch::watch_disks(&node, &lifecycle, &serving).await;
            });
        } else {
            node.spawn_until_shutdown(
                "broker-probes",
                Arc::clone(&self.failure_detector),
                |detector| async move {
                    detector.reach_brokers().await;
                },
            );
        }
    }
}
