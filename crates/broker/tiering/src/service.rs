//! Runs tiered storage on the node.

use std::sync::Arc;

use findings::{Finding, checks};
use metadata::{ConfigResourceKind, MetadataDelta, MetadataImage};
use metric_catalog::Collector;
use node::service::{Service, Tasks};

use crate::Tiering;
use crate::collector::TieringCollector;

impl Service for Tiering {
    fn load(&self, _: &Arc<MetadataImage>) {
        self.update_limits();
    }

    fn apply(&self, _: &Arc<MetadataImage>, delta: &MetadataDelta) {
        if delta.configs_changed.iter().any(|resource| resource.kind == ConfigResourceKind::Broker) {
            self.update_limits();
        }
    }

    fn run(self: Arc<Self>, _: &Tasks) {
        let Some(node) = self.node.upgrade() else { return };
        node.spawn_until_shutdown("tiering-metadata", Arc::clone(&self), Self::follow_metadata_log);
        node.spawn_until_shutdown("tiering-store-checks", Arc::clone(&self), Self::run_store_checks);
        node.spawn_until_shutdown("tiering-copies", Arc::clone(&self), Self::follow_copies);
        node.spawn_until_shutdown("tiering-beginnings", Arc::clone(&self), Self::restore_beginnings);
        if self.store.is_read_only() {
            tracing::warn!(
                "remote storage is read-only: no segment is uploaded, and none is deleted from it"
            );
        }
        node.spawn_until_shutdown(
            "tiering-deleted-topics",
            Arc::clone(&self),
            Self::run_deleted_topic_cleanup,
        );
        node.spawn_until_shutdown("tiering-orphans", Arc::clone(&self), Self::run_orphan_scans);
        node.spawn_until_shutdown("tiering-audits", Arc::clone(&self), Self::run_audits);
        node.spawn_until_shutdown("tiering-scans", self, Self::run_partition_scans);
    }

    fn findings(&self) -> Vec<Finding> {
        let Some(node) = self.node.upgrade() else { return Vec::new() };
        let (id, mut findings) = (node.node_id, Vec::new());
        let subject = format!("broker {id}");
        let unknown = self.unknown_objects();
        if unknown > 0 {
            let message =
                format!("Broker {id} found remote objects that the cluster does not know ({unknown})");
            findings.push(checks::UNKNOWN_REMOTE_OBJECTS.finding(&subject, message));
        }
        findings
    }

    fn collector(self: Arc<Self>) -> Option<Box<dyn Collector>> {
        Some(Box::new(TieringCollector(self)))
    }
}
