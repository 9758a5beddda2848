//! Closes all logs at a clean shutdown.
//!
//! A closed log has complete indexes and a producer snapshot. With many logs, their files are written by several threads and made
//! durable by one sync of the file system.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use model::TopicPartition;
use parking_lot::Mutex;
use supervisor::Task;

use super::log_dir::LogDir;
use super::{Entry, LogManager, State};
use crate::checkpoint::TextFileError;
use crate::flush::FileSystem;
use crate::fs::File;

const THREADS_MAX: usize = 8;
const LOGS_PER_THREAD_MIN: usize = 32;

impl LogManager {
    /// Closes every log, writes the checkpoints, and writes the clean shutdown marker in each directory whose
    /// logs all closed cleanly. Later appends fail.
    pub fn close(&self, broker_epoch: i64) {
        self.is_closing.store(true, Ordering::SeqCst);
        self.finish_deletions();
        for dir in self.dirs.iter().filter(|dir| dir.is_responsive()) {
            let is_clean = self.close_logs(dir);
            self.write_checkpoints_of(dir);
            if !is_clean || dir.is_offline() {
                continue;
            }
            // Every log is durable in its own files now.
            let journal_gone =
                dir.remove_journal(&*self.fs).map_err(|error| TextFileError::io(dir.path(), error));
            if let Err(error) = journal_gone.and_then(|()| dir.mark_clean(&*self.fs, broker_epoch)) {
                tracing::warn!(log_dir = %dir.path().display(), %error, "failed to write the clean shutdown marker");
            }
        }
    }

    /// Returns whether every log of the directory is closed and durable.
    fn close_logs(&self, dir: &Arc<LogDir>) -> bool {
        let entries = self.logs_in(dir);
        // A log has four files to sync.
        let file_system = dir.flusher().file_system().filter(|it| 4 * entries.len() >= it.files_min);
        if file_system.is_some() {
            self.sync_active(dir, u32::MAX);
        }
        let helpers = (entries.len() / LOGS_PER_THREAD_MIN).min(THREADS_MAX - 1);
        let (unclosed, entries) = (AtomicUsize::new(entries.len()), Mutex::new(entries));
        let close_some = || {
            for (partition, entry) in std::iter::from_fn(|| entries.lock().pop()) {
                unclosed
                    .fetch_sub(usize::from(close_log(&partition, &entry, file_system)), Ordering::Relaxed);
            }
        };
        thread::scope(|scope| {
            // A thread that fails to start leaves its logs to the others.
            (0..helpers).for_each(|_| drop(Task::isolated("close-logs").spawn_scoped(scope, close_some)));
            close_some();
        });
        if let Some(Err(error)) = file_system.map(FileSystem::sync) {
            dir.take_offline(&error);
        }
        unclosed.into_inner() == 0
    }
}

fn close_log(partition: &TopicPartition, entry: &Entry, file_system: Option<&FileSystem>) -> bool {
    let will_sync = |file: &dyn File| file_system.is_some_and(|file_system| file_system.holds(file));
    let error = match &*entry.state.lock() {
        State::Open(log) => log.close_clean(will_sync).err().map(|error| error.to_string()),
        State::Closed if !entry.dir.was_clean() => Some("the log was never recovered".to_owned()),
        State::New | State::Closed | State::Gone => None,
    };
    if let Some(error) = &error {
        tracing::warn!(topic = %partition.topic, partition = partition.partition, error, "failed to close a log cleanly");
    }
    error.is_none()
}
