//! Parallel recovery of logs that were not closed cleanly.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::thread;

use log_config::LogConfig;
use model::{Millis, TopicPartition, Uuid};
use parking_lot::Mutex;
use supervisor::Task;

use super::log_dir::LogDir;
use super::{Entry, LogManager, LogManagerError, State};
use crate::log::RecoveryReport;

type Unrecovered = Vec<(TopicPartition, Arc<Entry>)>;
/// Looks up a partition's topic ID and configuration in the cluster metadata.
pub(crate) type Known<'a> = dyn Fn(&TopicPartition) -> Option<(Uuid, LogConfig)> + Sync + 'a;

impl LogManager {
    /// Opens and thereby recovers every `known` log in the directories that were not shut down cleanly, with
    /// `threads` threads per directory. A caller that needs a log meanwhile opens it itself, or waits only
    /// for that log. A log that cannot be opened is reported and left for its next user to retry.
    pub fn recover(
        &self,
        threads: usize,
        known: &Known<'_>,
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
                    let work = move || self.recover_some(&logs, known, now, reports);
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
        known: &Known<'_>,
        now: Millis,
        reports: &Mutex<Vec<(TopicPartition, RecoveryReport)>>,
    ) {
        while !self.is_closing.load(Ordering::Acquire) {
            let Some((partition, entry)) = logs.lock().pop() else { return };
            self.release_descriptors();
            match self.recover_one(&partition, &entry, known, now) {
                Ok(None) => {}
                Ok(Some(report)) => reports.lock().push((partition, report)),
                Err(LogManagerError::Unreadable { .. } | LogManagerError::Closing) => {}
                Err(error) => {
                    let (topic, partition) = (&partition.topic, partition.partition);
                    tracing::error!(%topic, partition, %error, "failed to recover a log");
                }
            }
        }
    }

    fn recover_one(
        &self,
        partition: &TopicPartition,
        entry: &Arc<Entry>,
        known: &Known<'_>,
        now: Millis,
    ) -> Result<Option<RecoveryReport>, LogManagerError> {
        // Call `known` before locking: it may wait for a thread that is waiting for this log.
        let Some((topic_id, config)) = known(partition) else { return Ok(None) };
        let mut state = entry.state.lock();
        if !matches!(*state, State::Closed) {
            return Ok(None);
        }
        let opened = self.is_of(&entry.dir, partition, topic_id).and_then(|is_its_own| {
            let open = || self.open_entry(entry, &mut state, partition, topic_id, &config, now);
            is_its_own.then(open).transpose()
        });
        Ok(self.note_opening(partition, topic_id, opened, now)?.map(|(_, report)| report))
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
