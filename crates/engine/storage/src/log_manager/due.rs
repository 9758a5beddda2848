//! Collects the cleanup that is due in the open logs. A closed log is opened by the work itself, once that is due.

use model::{Millis, Offset, TopicPartition};

use super::LogManager;
use crate::log::DueWork;

/// The cleanup of one log that is due.
#[derive(Clone, Debug)]
pub struct DueCleanup {
    pub partition: TopicPartition,
    pub retention: Option<DueWork>,
    pub compaction: Option<DueWork>,
    pub erasure: Option<DueWork>,
}

impl LogManager {
    /// Returns the logs with cleanup that is due. Retention counts only where this broker `leads`. Blocks on the disk.
    pub fn due_cleanup(&self, leads: &dyn Fn(&TopicPartition) -> bool, now: Millis) -> Vec<DueCleanup> {
        let mut found = Vec::new();
        for managed in self.open_logs().iter().filter(|log| !log.dir().is_offline() && log.responds()) {
            let partition = managed.partition();
            let is_leader = leads(partition);
            let cleaned_up_to = managed.dir().cleaned_up_to(partition).unwrap_or(Offset::ZERO);
            let committed = managed.high_watermark();
            let Ok(mut log) = managed.lock() else { continue };
            // The work itself reports a file that cannot be read.
            let retention = is_leader.then(|| log.due_retention(committed, now).ok()?).flatten();
            let compaction = log.due_compaction(cleaned_up_to, committed, now).ok().flatten();
            let erasure = log.due_erasure(cleaned_up_to, committed, now).ok().flatten();
            if retention.or(compaction).or(erasure).is_some() {
                found.push(DueCleanup { partition: partition.clone(), retention, compaction, erasure });
            }
        }
        found
    }
}
