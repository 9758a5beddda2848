//! Periodic log maintenance: retention, `flush.ms` flushes and removal of old files.

use std::sync::Arc;
use std::time::Duration;

use config::keys;
use model::{Offset, TopicPartition};
use network::file_work;
use node::{Node, clock};
use storage::log_manager::RetentionPass;
use supervisor::Task;
use tokio::task::JoinHandle;

/// Interval between retention passes while some logs are still unchecked.
const INCOMPLETE_PASS_INTERVAL: Duration = Duration::from_secs(1);
/// Longest interval between file maintenance runs.
const FILES_INTERVAL_MAX: Duration = Duration::from_secs(1);

/// Runs retention and file maintenance.
#[derive(Debug)]
pub(crate) struct Retention {
    pub(crate) node: Arc<Node>,
}

impl Retention {
    /// Deletes old segments every `log.retention.check.interval.ms`, until the broker stops.
    pub(crate) async fn enforce_retention(self: Arc<Self>) {
        let interval = self.duration(keys::LOG_RETENTION_CHECK_INTERVAL_MS);
        let mut wait = self.duration(keys::LOG_INITIAL_TASK_DELAY_MS);
        // The start has logged a jump since the last run.
        let mut was_held_back = self.node.retention_time.is_held_back();
        while self.sleep(wait).await {
            let now = self.node.retention_now();
            let is_held_back = self.node.retention_time.is_held_back();
            if is_held_back && !was_held_back {
                tracing::warn!(
                    "the system clock jumped forward; retention keeps using the earlier time for one hour"
                );
            }
            was_held_back = is_held_back;
            let this = Arc::clone(&self);
            let pass = move || {
                let node = &this.node;
                node.log_manager.enforce_retention(&*node.replicas, &|id| held_from(node, id), now)
            };
            let pass = file_work::begin(Task::restarted("retention"), pass).await.unwrap_or_default();
            self.node.metrics.retention.add(&pass.expired);
            wait = if pass.is_cut_short { INCOMPLETE_PASS_INTERVAL.min(interval) } else { interval };
            if pass != RetentionPass::default() {
                tracing::debug!(?pass, "retention");
            }
        }
    }

    /// Flushes logs whose `flush.ms` has expired, drains the deletion queue and records the time, until the broker stops.
    pub(crate) async fn maintain_files(self: Arc<Self>) {
        let wait = self.duration(keys::LOG_FLUSH_SCHEDULER_INTERVAL_MS).min(FILES_INTERVAL_MAX);
        let mut removal = None;
        let mut recording = None;
        while self.sleep(wait).await {
            self.node.log_manager.flush_overdue(clock::monotonic());
            // Removing a large log takes seconds, which must not delay the flushes.
            if self.node.log_manager.has_old_files() && removal.as_ref().is_none_or(JoinHandle::is_finished) {
                let log_manager = Arc::clone(&self.node.log_manager);
                let log_delay_ms = self.node.live.broker_number(keys::LOG_SEGMENT_DELETE_DELAY_MS);
                let failures = Arc::clone(&self.node.failures);
                let remove = move || {
                    log_manager.remove_old_files(clock::monotonic(), log_delay_ms);
                    failures.note("remove deleted files", log_manager.failed_removal());
                };
                removal = Some(file_work::begin(Task::restarted("log-files"), remove));
            }
            // The next run must know of a jump of the clock, even if it starts before the next retention pass.
            if recording.as_ref().is_none_or(JoinHandle::is_finished)
                && let Some(run) = self.node.retention_time.unrecorded_run()
            {
                let node = Arc::clone(&self.node);
                let record = move || node.retention_time.record(run, &node.log_manager);
                recording = Some(file_work::begin(Task::restarted("log-files"), record));
            }
        }
    }

    fn duration(&self, key: &config::Key<i64>) -> Duration {
        self.node.config.get_duration(key).max(Duration::from_millis(1))
    }

    /// Returns false if the broker stops meanwhile.
    async fn sleep(&self, wait: Duration) -> bool {
        tokio::select! {
            () = tokio::time::sleep(wait) => true,
            () = self.node.shutdown.cancelled() => false,
        }
    }
}

/// Returns the offset from which retention must keep a partition's records, or `None` unless this broker leads it.
pub(crate) fn held_from(node: &Node, id: &TopicPartition) -> Option<Offset> {
    leads(node, id).then(|| node.job_holds.held_from(&node.image(), id).unwrap_or(Offset(i64::MAX)))
}

fn leads(node: &Node, id: &TopicPartition) -> bool {
    let image = node.image();
    let partition = image.topic(&id.topic).and_then(|it| it.partition(id.partition));
    partition.is_some_and(|it| it.leader == Some(node.node_id))
}
