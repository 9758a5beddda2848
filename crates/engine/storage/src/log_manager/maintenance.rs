//! Periodic work on the open logs: checkpoints, syncs and producer expiry. Also keeps their files within the descriptor limit.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use model::{Millis, TopicPartition};
use timebase::Monotonic;

use super::log_dir::LogDir;
use super::managed_log::ManagedLog;
use super::{LogManager, State};
use crate::error::StorageError;
use crate::flush::FlushTarget;
use crate::fs::serving::{self, run_blocking};

/// Number of polls, four a second, after which a writer stops waiting for descriptors and tries its luck.
const RELEASE_POLLS_MAX: u32 = 40;

impl LogManager {
    /// Calls [`Self::write_checkpoints_of`] for every directory.
    pub fn write_checkpoints(&self) {
        self.dirs.iter().for_each(|dir| self.write_checkpoints_of(dir));
    }

    /// Writes the directory's changed checkpoints; a failure can take it offline. Then maintains each log that has changed:
    /// removes segments of deleted records, and flushes data that would make recovery slow. Call this every few seconds.
    pub fn write_checkpoints_of(&self, dir: &Arc<LogDir>) {
        if !dir.is_responsive() {
            return;
        }
        dir.flusher().resume();
        let logs = self.active_in(dir);
        if let Err(error) = dir.write_verified_checkpoints(&*self.fs, &logs) {
            return dir.failed(&error.into());
        }
        for log in &logs {
            log.set_checkpointed();
            self.has_flush_times.fetch_or(log.has_flush_time(), Ordering::Relaxed);
            if let Some(gone) = log.maintain() {
                self.remove_later(gone);
            }
        }
    }

    /// Includes a log in the next maintenance, if it is open.
    pub(crate) fn activate(&self, partition: &TopicPartition) {
        let Some(entry) = self.logs.lock().get(partition).cloned() else { return };
        if let Some(State::Open(log)) = entry.state.try_lock().as_deref() {
            log.activate();
        }
    }

    pub(super) fn active_in(&self, dir: &Arc<LogDir>) -> Vec<Arc<ManagedLog>> {
        let mut logs = self.active_logs.all();
        logs.retain(|log| Arc::ptr_eq(log.dir(), dir));
        logs
    }

    /// Adds a new log to the checkpoints, after [`Log::awaits_checkpoint`](crate::log::Log::awaits_checkpoint) returned true. Also
    /// adds all other new logs in its directory, since many may be waiting. Slow, but needed only once per log.
    ///
    /// # Errors
    /// The disk error. A disk failure takes the directory offline.
    pub fn note_in_checkpoints(&self, log: &Arc<ManagedLog>) -> Result<(), StorageError> {
        let _noting = log.dir().noting.lock();
        if log.lock().is_ok_and(|log| log.is_checkpointed()) {
            return Ok(());
        }
        let mut logs = self.active_in(log.dir());
        logs.retain(|other| !Arc::ptr_eq(other, log));
        logs.push(Arc::clone(log));
        let written = log.dir().write_verified_checkpoints(&*self.fs, &logs);
        written.map_err(StorageError::from).inspect_err(|error| log.dir().failed(error))?;
        logs.iter().for_each(|log| log.set_checkpointed());
        Ok(())
    }

    /// Requests a flush of the logs with records that have been unflushed for `flush.ms`. Call this about once a second.
    pub fn flush_overdue(&self, now: Monotonic) {
        if self.has_flush_times.load(Ordering::Relaxed) {
            self.active_logs
                .all()
                .iter()
                .filter(|log| log.responds())
                .for_each(|log| log.flush_if_overdue(now));
        }
    }

    /// Removes producers that have been idle for `producer.id.expiration.ms` from every open log.
    pub fn remove_expired_producers(&self, now: Millis) {
        for log in self.open_logs().iter().filter(|log| log.responds()) {
            if let Ok(mut log) = log.lock() {
                log.remove_expired_producers(now);
            }
        }
    }

    /// If descriptors are scarce, waits until the logs that keep unsynced files open are synced. Call this before anything that may
    /// add to those files, without holding a log's lock.
    #[inline]
    pub fn release_descriptors(&self) {
        if self.fs.file_cache().is_scarce() {
            run_blocking(|| self.sync_holders());
        }
    }

    fn sync_holders(&self) {
        let Some(_releasing) = serving::lock_unless(&self.releasing, || self.has_hung_dir()) else { return };
        for dir in self.dirs.iter().filter(|_| self.fs.file_cache().is_scarce()) {
            self.sync_active(dir, RELEASE_POLLS_MAX);
        }
    }

    /// Syncs the directory's logs that hold unsynced files, and waits for that unless the disk hangs or it takes `polls_max` polls.
    pub(super) fn sync_active(&self, dir: &Arc<LogDir>, polls_max: u32) {
        if !dir.is_responsive() {
            return;
        }
        let holders = self.active_in(dir).into_iter().filter(|log| log.may_hold_files());
        let mut polls = 0..polls_max;
        let gives_up = || dir.device().is_hung() || polls.next().is_none();
        dir.flusher().sync_and_wait(holders.map(|log| log as Arc<dyn FlushTarget>).collect(), gives_up);
    }
}
