//! Checkpoints a follower's log start offsets in the background. It may report only a checkpointed one, which takes several syncs.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::disk_work;
use super::endpoint::PartitionKey;
use super::mailbox::{Command, Mailbox};
use crate::partition::Partition;
use supervisor::Task;

/// One checkpoint runs at a time, and the next takes all partitions that have waited for it.
#[derive(Debug, Default)]
pub(super) struct LogStarts {
    pub(super) waiting: BTreeMap<PartitionKey, Arc<Partition>>,
    /// Cleared by [`Command::LogStartsStored`].
    pub(super) is_storing: bool,
}

impl LogStarts {
    pub(super) fn maybe_store(&mut self, mailbox: &Arc<Mailbox>) {
        let Some(first) = self.waiting.values().next().filter(|_| !self.is_storing) else { return };
        let (logs, mailbox) = (Arc::clone(first.log_manager()), Arc::clone(mailbox));
        let (keys, partitions): (Vec<_>, Vec<_>) = std::mem::take(&mut self.waiting).into_iter().unzip();
        self.is_storing = true;
        Task::critical("replica-fetcher").spawn(async move {
            let store = move || {
                Partition::store_log_starts(partitions.iter().filter(|it| it.has_unstored_log_start()))
            };
            let has_failed = !matches!(disk_work::run(&logs, store).await, Ok(Ok(())));
            mailbox.send(Command::LogStartsStored { keys, has_failed });
        });
    }
}
