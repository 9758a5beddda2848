//! Runs tiered storage on the node.

use std::sync::Arc;
use std::time::Duration;

use health::{Finding, checks};
use metrics::Collector;
use node::clock;
use node::service::{RECENT, Service, Tasks};

use crate::collector::TieringCollector;
use crate::{Tiering, until_shutdown};

impl Service for Tiering {
    fn run(self: Arc<Self>, _: &Tasks) {
        let Some(node) = self.node.upgrade() else { return };
        until_shutdown(&node, Arc::clone(&self).follow_metadata_log());
        until_shutdown(&node, Arc::clone(&self).run_store_checks());
        until_shutdown(&node, Arc::clone(&self).follow_copies());
        if self.store.is_read_only() {
            tracing::warn!(
                "remote storage is read-only: no segment is uploaded, and none is deleted from it"
            );
        } else {
            until_shutdown(&node, Arc::clone(&self).run_deleted_topic_cleanup());
        }
        until_shutdown(&node, Arc::clone(&self).run_orphan_scans());
        until_shutdown(&node, self.run_partition_scans());
    }

    fn findings(&self) -> Vec<Finding> {
        let Some(node) = self.node.upgrade() else { return Vec::new() };
        let (id, mut findings) = (node.node_id, Vec::new());
        let subject = format!("broker {id}");
        let age_ms = self.counters.last_write_error.lock().map(|time| clock::monotonic().ms_since(time));
        if let Some(age) =
            age_ms.map(|ms| Duration::from_millis(ms.unsigned_abs())).filter(|age| *age < RECENT)
        {
            let message =
                format!("Broker {id} failed to upload or delete a remote segment {} s ago", age.as_secs());
            findings.push(checks::REMOTE_WRITES_FAIL.finding(&subject, message));
        }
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
