//! Monitors the log directories. A failed directory takes only its own partitions offline; the broker stops
//! when all directories have failed, or the one with the metadata log. A log that cannot be opened takes only
//! that replica offline.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use membership::Lifecycle;
use model::Uuid;
use network::file_work;
use node::{Node, clock};
use supervisor::Task;

use crate::placements::Placements;

/// Longest delay of the other checks by a leader that does not answer.
const LEADER_TIMEOUT: Duration = Duration::from_secs(2);

/// Tracks the directory state reported to the controller.
#[derive(Debug, Default)]
pub(super) struct LogDirWatch {
    offline: BTreeSet<PathBuf>,
    full: Vec<Uuid>,
}

/// Reports the state of the log directories to the controller.
#[derive(Debug)]
pub(crate) struct LogDirMonitor {
    pub node: Arc<Node>,
    pub lifecycle: Arc<Lifecycle>,
    pub placements: Arc<Placements>,
}

impl LogDirMonitor {
    /// Checks the directories and reports changes to the controller. Call this periodically; a failed report
    /// is retried by the next call.
    pub(super) async fn check_log_dirs(&self, watch: &mut LogDirWatch) {
        if let Some(reason) = self.fatal_error().or_else(|| self.replaced()) {
            self.node.supervisor.fail(reason);
            return;
        }
        let dirs = self.node.log_manager.dirs().iter();
        let offline: BTreeSet<PathBuf> =
            dirs.filter(|dir| dir.is_offline()).map(|dir| dir.path().to_owned()).collect();
        if offline != watch.offline && self.report_offline().await {
            watch.offline = offline;
        }
        let full = self.lifecycle.full_log_dirs();
        if full != watch.full {
            watch.full = full;
            self.lifecycle.request_heartbeat();
        }
        if self.node.log_manager.has_unreadable() {
            self.find_replacements().await;
            let (log_manager, replicas) =
                (Arc::clone(&self.node.log_manager), Arc::clone(&self.node.replicas));
            let retry = move || log_manager.retry_unreadable(&*replicas, clock::now());
            drop(file_work::begin(Task::restarted("unreadable-logs"), retry).await);
        }
        self.placements.report_soon();
    }

    /// Lets the logs that only a leader can replace start over, if their leaders answer.
    async fn find_replacements(&self) {
        let awaiting = self.node.log_manager.logs_awaiting_replacement();
        if awaiting.is_empty() {
            return;
        }
        let ends = tokio::time::timeout(LEADER_TIMEOUT, self.node.end_offsets.get(awaiting)).await;
        for (partition, _) in ends.into_iter().flatten().filter(|(_, end)| end.is_ok()) {
            self.node.log_manager.allow_replacement(&partition);
        }
    }

    /// Returns a fatal error if another process has since registered with this broker's id. The controller
    /// accepts only that registration. It may be a delayed request from an earlier run, which a restart
    /// fixes.
    fn replaced(&self) -> Option<String> {
        let image = self.node.image();
        let registered = image.broker(self.node.node_id).filter(|_| self.node.is_registered())?;
        (registered.epoch > self.node.broker_epoch()).then(|| {
            format!(
                "another process has registered as broker {}; make sure that node.id is unique, then restart",
                self.node.node_id
            )
        })
    }

    fn fatal_error(&self) -> Option<String> {
        let metadata_dir = self.node.log_manager.metadata_dir().filter(|dir| dir.is_offline());
        if let Some(dir) = metadata_dir {
            return Some(format!(
                "log directory {}, which holds the metadata log, has failed",
                dir.path().display()
            ));
        }
        if self.node.log_manager.dirs().iter().all(|dir| dir.is_offline()) {
            return Some("all log directories have failed".to_owned());
        }
        self.node.controller.failure().map(|error| format!("the metadata log has failed: {error}"))
    }

    /// Closes the partitions in failed directories and asks the controller to move their leadership.
    async fn report_offline(&self) -> bool {
        let lost = self.node.replicas.close_offline();
        let lost: Vec<_> = lost.iter().map(|lost| (lost.topic_id(), lost.id().partition)).collect();
        let online = self.node.log_manager.dirs().iter().filter(|dir| !dir.is_offline());
        let online: Vec<_> = online.map(|dir| dir.id()).collect();
        let broker = (self.node.node_id, self.node.broker_epoch());
        if !self.node.controller.is_active() {
            // Heartbeats now report the directory, and the controller works out the partitions itself.
            return true;
        }
        match self.node.controller.log_dirs_offline(broker, &online, &lost).await {
            Ok(()) => {
                tracing::warn!(
                    partitions = lost.len(),
                    "partitions are offline because their log directory failed"
                );
                true
            }
            Err(error) => {
                tracing::warn!(%error, "failed to report an offline log directory to the controller");
                false
            }
        }
    }
}
