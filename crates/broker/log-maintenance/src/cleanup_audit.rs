//! Reports the retention, compaction and erasure that are due. It runs apart from that work, so it also notices when none is done.

use std::sync::Arc;
use std::time::Duration;

use config::keys;
use model::{Offset, TopicPartition};
use network::file_work;
use node::duties::{Cause, Due, Duty};
use node::{Node, clock};
use storage::log::DueWork;
use storage::log_manager::DueCleanup;
use supervisor::Task;
use timebase::Now;

use crate::log_cleaner::LogCleaning;
use crate::retention::held_from;

/// Also the interval between scans of logs that are not open, whose settings may have changed.
const INTERVAL: Duration = Duration::from_secs(60);
/// The time that one compaction may take while other logs wait.
const COMPACTION_TIME: Duration = Duration::from_hours(1);
/// The same while a log waits for an erasure, which has a deadline.
const ERASURE_TIME: Duration = Duration::from_mins(10);

#[derive(Debug)]
pub(crate) struct CleanupAudit {
    pub(crate) node: Arc<Node>,
    pub(crate) log_cleaning: Arc<LogCleaning>,
}

impl CleanupAudit {
    /// Never returns.
    pub(crate) async fn run(self: Arc<Self>) {
        loop {
            let wall = self.node.retention_time.steady();
            let this = Arc::clone(&self);
            let audit = move || this.audit(Now { wall, monotonic: clock::monotonic() });
            drop(file_work::begin(Task::restarted("cleanup-audit"), audit).await);
            tokio::time::sleep(INTERVAL).await;
        }
    }

    fn audit(&self, now: Now) {
        let node = &self.node;
        self.log_cleaning.open_dirty_logs();
        // Retention that waits for failed jobs is not overdue.
        let is_expiring = |id: &TopicPartition| held_from(node, id) == Some(Offset(i64::MAX));
        let logs = node.log_manager.due_cleanup(&is_expiring, now.wall);
        let update = |duty, patience, work: fn(&DueCleanup) -> Option<DueWork>| {
            let due = |log: &DueCleanup| {
                Some(Due::of_log(&log.partition, work(log)?, self.cause(duty, &log.partition)))
            };
            node.duties.update(duty, logs.iter().filter_map(due).collect(), patience, now);
        };
        let interval = node.config.get_duration(keys::LOG_RETENTION_CHECK_INTERVAL_MS);
        let first_pass = node.config.get_duration(keys::LOG_INITIAL_TASK_DELAY_MS);
        let patience = interval.max(first_pass).saturating_add(2 * INTERVAL);
        if node.retention_pause_ms().is_some() {
            node.retention_time.set_spared_logs(logs.iter().filter(|log| log.retention.is_some()).count());
        } else {
            update(Duty::Retention, patience, |log| log.retention);
        }
        update(Duty::Compaction, COMPACTION_TIME, |log| log.compaction);
        update(Duty::Erasure, ERASURE_TIME, |log| log.erasure);
    }

    fn cause(&self, duty: Duty, partition: &TopicPartition) -> Cause {
        if duty == Duty::Retention { Cause::Unknown } else { self.log_cleaning.cause_of_delay(partition) }
    }
}
