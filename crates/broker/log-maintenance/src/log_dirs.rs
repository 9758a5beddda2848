//! Monitors the log directories. A failed directory takes only its own partitions offline; the broker stops
//! when all directories have failed, or the one with the metadata log. A log that cannot be opened takes only
//! that replica offline.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::path::PathBuf;
use std::sync::Arc;

use controller::DirectoryAssignment;
use membership::Lifecycle;
use model::{ApiError, ErrorCode, TopicPartition, Uuid};
use network::file_work;
use node::controller_channel::REQUEST_TIMEOUT;
use node::{Node, clock};
use protocol::messages::assign_replicas_to_dirs::{
    AssignReplicasToDirsRequest, RequestDirectoryData as DirectoryData,
    RequestPartitionData as PartitionData, RequestTopicData as TopicData,
};
use storage::log_manager::LogPlacement;
use supervisor::Task;

use crate::retention::known_log;

/// Tracks the directory state reported to the controller.
#[derive(Debug, Default)]
pub(super) struct LogDirWatch {
    offline: BTreeSet<PathBuf>,
    full: Vec<Uuid>,
    /// Logs whose directory has not been reported to the controller yet.
    placed: Vec<LogPlacement>,
}

impl LogDirWatch {
    /// Queues assignments. Only the latest one for each log is kept.
    fn note(&mut self, placed: &[LogPlacement]) {
        let newer: HashSet<&TopicPartition> = placed.iter().map(|placed| &placed.partition).collect();
        self.placed.retain(|older| !newer.contains(&older.partition));
        let mut seen = HashSet::new();
        let last: Vec<LogPlacement> =
            placed.iter().rev().filter(|placed| seen.insert(&placed.partition)).cloned().collect();
        self.placed.extend(last);
    }
}

/// Reports the state of the log directories to the controller.
#[derive(Debug)]
pub(crate) struct LogDirMonitor {
    pub node: Arc<Node>,
    pub lifecycle: Arc<Lifecycle>,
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
            let (log_manager, replicas) =
                (Arc::clone(&self.node.log_manager), Arc::clone(&self.node.replicas));
            let (live, me) = (Arc::clone(&self.node.live), self.node.node_id);
            let retry = move || {
                let known = |id: &TopicPartition| {
                    // Use the current image: a topic may have been undeleted since the last check.
                    let image = live.image();
                    let partition = image.topic(&id.topic)?.partition(id.partition)?;
                    known_log(&replicas, id).filter(|_| partition.replicas.contains(&me))
                };
                log_manager.retry_unreadable(&known, clock::now());
            };
            drop(file_work::begin(Task::restarted("unreadable-logs"), retry).await);
        }
        watch.note(&self.node.log_manager.take_placements());
        let image = self.node.image();
        // With a single directory, the controller already knows the assignment, unless the disk was replaced.
        watch.placed.retain(|placed| {
            let topic = image.topic_by_id(placed.topic_id);
            let partition = topic.and_then(|topic| topic.partition(placed.partition.partition));
            partition.and_then(|partition| partition.directory(self.node.node_id)) != Some(placed.dir)
        });
        if !watch.placed.is_empty() && self.report_assignments(&watch.placed).await {
            watch.placed.clear();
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

    async fn report_assignments(&self, placed: &[LogPlacement]) -> bool {
        let assignment = |placed: &LogPlacement| DirectoryAssignment {
            topic_id: placed.topic_id,
            partition: placed.partition.partition,
            directory: placed.dir,
        };
        let assignments: Vec<_> = placed.iter().map(assignment).collect();
        let reported = if self.node.controller.is_active() {
            self.node.controller.assign_replicas_to_dirs(self.node.node_id, &assignments).await
        } else {
            self.send_assignments(&assignments).await
        };
        if let Err(error) = &reported {
            tracing::warn!(%error, "failed to report log directory assignments to the controller");
        }
        reported.is_ok()
    }

    async fn send_assignments(&self, assignments: &[DirectoryAssignment]) -> Result<(), ApiError> {
        let mut directories: BTreeMap<_, BTreeMap<_, Vec<PartitionData>>> = BTreeMap::new();
        for assignment in assignments {
            let partition =
                PartitionData { partition_index: assignment.partition, ..PartitionData::default() };
            let topics = directories.entry(assignment.directory.0).or_default();
            topics.entry(assignment.topic_id.0).or_default().push(partition);
        }
        let topic = |(id, partitions)| TopicData { topic_id: Uuid(id), partitions, ..TopicData::default() };
        let directory = |(id, topics): (_, BTreeMap<_, _>)| DirectoryData {
            id: Uuid(id),
            topics: topics.into_iter().map(topic).collect(),
            ..DirectoryData::default()
        };
        let request = AssignReplicasToDirsRequest {
            broker_id: self.node.node_id.0,
            broker_epoch: self.node.broker_epoch().0,
            directories: directories.into_iter().map(directory).collect(),
            ..AssignReplicasToDirsRequest::default()
        };
        let response = self.node.controller_channel.send(REQUEST_TIMEOUT, 0, &request).await?;
        match ErrorCode::from_code(response.error_code) {
            ErrorCode::None => Ok(()),
            code => Err(code.into()),
        }
    }
}
