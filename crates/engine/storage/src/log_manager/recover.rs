//! Parallel recovery of logs that were not closed cleanly.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::thread;

use model::{Millis, TopicPartition, Uuid};
use parking_lot::Mutex;
use supervisor::Task;

use super::log_dir::LogDir;
use super::{Entry, LogManager, LogManagerError, LogOwners, State};
use crate::fs::serving;
use crate::log::RecoveryReport;
use crate::shared_config::SharedConfig;

type Unrecovered = Vec<(TopicPartition, Arc<Entry>)>;

impl LogManager {
    /// Opens and thereby recovers every owned log in the directories that were not shut down cleanly, with
    /// `threads` threads per directory. A caller that needs a log meanwhile opens it itself, or waits only
    /// for that log. A log that cannot be opened is reported and left for its next user to retry.
    pub fn recover(
        &self,
        threads: usize,
        owners: &dyn LogOwners,
        now: Millis,
    ) -> Vec<(TopicPartition, RecoveryReport)> {
        let reports = Mutex::new(Vec::new());
        thread::scope(|scope| {
            for dir in self.dirs.iter().filter(|dir| !dir.was_clean() && !dir.is_offline()) {
                let logs = self.logs_in(dir);
                let count = threads.clamp(1, logs.len().max(1));
                let logs = Arc::new(Mutex::new(logs));
                for _ in 0..count {
                    let (logs, reports) = (Arc::clone(&logs), &reports);
                    let work = move || self.recover_some(&logs, owners, now, reports);
                    let started = Task::isolated("recovery").spawn_scoped(scope, work);
                    if let Err(error) = started {
                        tracing::warn!(%error, "failed to start a recovery thread; recovery parallelism is reduced");
                    }
                }
            }
        });
        self.mark_recovered();
        reports.into_inner()
    }

    fn recover_some(
        &self,
        logs: &Mutex<Unrecovered>,
        owners: &dyn LogOwners,
        now: Millis,
        reports: &Mutex<Vec<(TopicPartition, RecoveryReport)>>,
    ) {
        while !self.is_closing.load(Ordering::Acquire) {
            let Some((partition, _)) = logs.lock().pop() else { return };
            let Some((topic_id, config)) = owners.topic_of(&partition) else { continue };
            if let Ok(report) = self.recover_one(&partition, topic_id, &config, now) {
                owners.open(self, &partition, topic_id, now);
                reports.lock().extend(report.map(|report| (partition, report)));
            }
        }
    }

    /// Recovers a log that is closed and belongs to this topic, and leaves any other alone. Its owner must open it next. Errors are logged.
    pub(super) fn recover_one(
        &self,
        partition: &TopicPartition,
        topic_id: Uuid,
        config: &SharedConfig,
        now: Millis,
    ) -> Result<Option<RecoveryReport>, LogManagerError> {
        let entry = self.logs.lock().get(partition).cloned();
        let Some(entry) = entry.filter(|entry| entry.dir.is_responsive()) else { return Ok(None) };
        self.release_descriptors();
        let state = serving::lock_unless(&entry.state, || entry.dir.device().is_hung());
        let Some(mut state) = state.filter(|state| matches!(**state, State::Closed)) else { return Ok(None) };
        let opened = self.is_of(&entry.dir, partition, topic_id).and_then(|is_its_own| {
            let open = || self.open_entry(&entry, &mut state, partition, topic_id, config, now);
            is_its_own.then(open).transpose()
        });
        let opened = self.note_opening(partition, topic_id, opened, now).inspect_err(|error| {
            if !matches!(error, LogManagerError::Unreadable { .. } | LogManagerError::Closing) {
                let (topic, partition) = (&partition.topic, partition.partition);
                tracing::error!(%topic, partition, %error, "failed to recover a log");
            }
        });
        Ok(opened?.map(|(_, report)| report))
    }

    /// Marks each directory whose logs are all recovered, so that the next startup need not verify them
    /// unless the machine reboots.
    pub(super) fn mark_recovered(&self) {
        for dir in self.dirs.iter().filter(|dir| !dir.is_same_boot()) {
            let is_closed = |(_, entry): &(_, Arc<Entry>)| matches!(*entry.state.lock(), State::Closed);
            if dir.was_clean() || !self.logs_in(dir).iter().any(is_closed) {
                dir.mark_recovered(&*self.fs);
            }
        }
    }

    pub(super) fn logs_in(&self, dir: &Arc<LogDir>) -> Vec<(TopicPartition, Arc<Entry>)> {
        let (duplicates, logs) = (self.duplicates.lock(), self.logs.lock());
        let single = logs.iter().filter(|(id, _)| !duplicates.contains_key(id));
        let others = duplicates.iter().flat_map(|(id, entries)| entries.iter().map(move |entry| (id, entry)));
        let of_dir = single.chain(others).filter(|(_, entry)| Arc::ptr_eq(&entry.dir, dir));
        of_dir.map(|(id, entry)| (id.clone(), Arc::clone(entry))).collect()
    }
}
