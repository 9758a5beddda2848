//! Moves a log to another directory by building a second copy, the future log, which replaces the original
//! once it has caught up.
//!
//! ```text
//!                begin_move                       replace_by_future
//! a/orders-0 ─────────────────▶ a/orders-0  ─────────────────────────▶ a/orders-0.<32 hex digits>-delete
//!                               b/orders-0.<32 hex digits>-future ───▶ b/orders-0
//! ```
//!
//! The old directory is renamed first, to the future log's name with a different suffix. If startup finds
//! both names, it knows that a crash happened between the two renames and does the second. A copy interrupted
//! by a shutdown is resumed.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use log_config::LogConfig;
use model::{Millis, Offset, TopicPartition, Uuid};
use parking_lot::{MappedMutexGuard, Mutex, MutexGuard};

use super::future_dir::{parse_future_name, replaced_dir_name};
use super::log_dir::{LogDir, LogOffsets};
use super::logs::FILE_NAME_BYTES_MAX;
use super::managed_log::gone;
use super::{
    Entry, FUTURE_SUFFIX, LogGone, LogManager, LogManagerError, LogPlacement, ManagedLog, STRAY_SUFFIX,
    State, dir_name,
};
use crate::error::StorageError;
use crate::location::LogLocation;
use crate::log::{Log, OpenHint};
use crate::moved_dir::{remove_log_dir, rename_dir, rename_or_remove};
use crate::partition_metadata::{PARTITION_METADATA, load_topic_id};
use crate::recovery::{Facts, Stop};
use crate::shared_config::SharedConfig;

/// The copy of a log that is moving to another directory.
#[derive(Debug)]
pub struct FutureLog {
    partition: TopicPartition,
    dir: Arc<LogDir>,
    path: PathBuf,
    state: Mutex<FutureState>,
}

#[derive(Debug)]
enum FutureState {
    /// On disk but not opened yet, for example after a restart.
    Closed,
    Open(Box<Log>),
    /// The move was abandoned or has completed.
    Gone,
}

impl FutureLog {
    #[must_use]
    pub fn partition(&self) -> &TopicPartition {
        &self.partition
    }

    #[must_use]
    pub fn dir(&self) -> &Arc<LogDir> {
        &self.dir
    }

    /// Locks and returns the copy.
    ///
    /// # Errors
    /// The move has ended, or the copy has not been opened yet.
    pub fn lock(&self) -> Result<MappedMutexGuard<'_, Log>, LogGone> {
        MutexGuard::try_map(self.state.lock(), |state| match state {
            FutureState::Open(log) => Some(&mut **log),
            FutureState::Closed | FutureState::Gone => None,
        })
        .map_err(|_| LogGone)
    }

    /// Flushes the records copied so far, so that little is left to flush at the switch.
    ///
    /// # Errors
    /// The sync failed, which takes the directory offline, or the move has ended.
    pub fn flush(&self) -> Result<(), StorageError> {
        let (fs, handle) = {
            let log = self.lock().map_err(gone)?;
            (log.fs(), log.flush_handle())
        };
        let synced = handle.files.iter().try_for_each(|file| file.sync_data());
        let synced = synced.and_then(|()| handle.dirs.iter().try_for_each(|dir| fs.sync_dir(dir)));
        // If the move was abandoned meanwhile, the directory has been renamed and a sync error is not a disk
        // failure.
        let mut log = self.lock().map_err(gone)?;
        match synced {
            Ok(()) => {
                log.mark_flushed(handle.up_to);
                Ok(())
            }
            Err(error) => {
                self.dir.take_offline(&error);
                Err(StorageError::io(&self.path, error))
            }
        }
    }

    /// Like [`ManagedLog::check_disk`], for errors returned by the copy.
    pub fn check_disk(&self, error: &StorageError) {
        self.dir.check_disk(error);
    }
}

impl LogManager {
    /// Starts or resumes moving a log to the directory `to`, abandoning any move to a different directory.
    /// Returns false if the log is already there.
    ///
    /// # Errors
    /// There is no such log, `to` is offline, or the topic name is too long for the future log's directory
    /// name or conflicts with another one there.
    pub fn begin_move(&self, partition: &TopicPartition, to: &Arc<LogDir>) -> Result<bool, LogManagerError> {
        if to.is_offline() {
            return Err(LogManagerError::Offline { dir: to.path().to_owned() });
        }
        let unknown = || LogManagerError::Unknown { path: PathBuf::from(dir_name(partition)) };
        let current =
            self.logs.lock().get(partition).map(|entry| Arc::clone(&entry.dir)).ok_or_else(unknown)?;
        if let Some(future) = self.future(partition) {
            if Arc::ptr_eq(&future.dir, to) {
                return Ok(true);
            }
            self.discard_future(partition);
        }
        if Arc::ptr_eq(&current, to) {
            return Ok(false);
        }
        let path = self.future_path(partition, to)?;
        let failed = |source| LogManagerError::Io { path: path.clone(), source };
        to.add_log(partition)?;
        // Create the directory durably, so that the move survives a restart.
        let created = self.fs.create_dir_all(&path).and_then(|()| self.fs.sync_dir(to.path()));
        created.map_err(failed).inspect_err(|_| to.release_log(partition))?;
        self.futures.lock().insert(partition.clone(), future(partition, to, path));
        Ok(true)
    }

    /// Durably empties the future log, if there is one. A copy round in progress fails, as if the move had been replaced.
    ///
    /// # Errors
    /// The future log's disk fails.
    pub fn restart_move(&self, partition: &TopicPartition) -> Result<(), LogManagerError> {
        let Some(old) = self.future(partition) else { return Ok(()) };
        let mut state = old.state.lock();
        if matches!(*state, FutureState::Gone) {
            return Ok(());
        }
        *state = FutureState::Closed;
        let emptied = self.fs.remove_dir_all(&old.path).and_then(|()| self.fs.create_dir_all(&old.path));
        let synced = emptied.and_then(|()| self.fs.sync_dir(old.dir.path()));
        synced.map_err(|source| LogManagerError::Io { path: old.path.clone(), source })?;
        if let Some(listed) = self.futures.lock().get_mut(partition).filter(|it| Arc::ptr_eq(it, &old)) {
            (*listed, *state) = (future(partition, &old.dir, old.path.clone()), FutureState::Gone);
        }
        Ok(())
    }

    fn future_path(&self, partition: &TopicPartition, to: &LogDir) -> Result<PathBuf, LogManagerError> {
        let name = dir_name(partition);
        if name.len() + 1 + 32 + FUTURE_SUFFIX.len() > FILE_NAME_BYTES_MAX {
            let source = io::Error::new(
                io::ErrorKind::InvalidFilename,
                "the directory name is too long for the suffix of a future log",
            );
            return Err(LogManagerError::Io { path: to.path().join(name), source });
        }
        // No name is used twice. A power cut can bring back the `-delete` directory of an earlier move, and with the same id startup
        // would take this copy for complete.
        let mut id = self.next_move_id.lock();
        *id = id.wrapping_add(1);
        Ok(to.path().join(format!("{name}.{:032x}{FUTURE_SUFFIX}", *id)))
    }

    /// Returns the future log of a partition that is moving.
    #[must_use]
    pub fn future(&self, partition: &TopicPartition) -> Option<Arc<FutureLog>> {
        self.futures.lock().get(partition).cloned()
    }

    /// Returns the partitions whose logs are moving, in arbitrary order.
    #[must_use]
    pub fn moving(&self) -> Vec<TopicPartition> {
        self.futures.lock().keys().cloned().collect()
    }

    /// Opens and returns a partition's future log. If it cannot be opened, or belongs to an older topic with
    /// the same name, the copy starts over.
    ///
    /// # Errors
    /// The partition is not moving, the copy's directory is offline, or its disk fails.
    pub fn open_future(
        &self,
        partition: &TopicPartition,
        topic_id: Uuid,
        config: &LogConfig,
        now: Millis,
    ) -> Result<Arc<FutureLog>, LogManagerError> {
        let unknown = || LogManagerError::Unknown { path: PathBuf::from(dir_name(partition)) };
        let future = self.future(partition).ok_or_else(unknown)?;
        if future.dir.is_offline() {
            return Err(LogManagerError::Offline { dir: future.dir.path().to_owned() });
        }
        let mut state = future.state.lock();
        match &*state {
            FutureState::Open(_) => {}
            FutureState::Gone => return Err(unknown()),
            FutureState::Closed => {
                *state = FutureState::Open(Box::new(self.open_copy(&future, topic_id, config, now)?));
            }
        }
        drop(state);
        Ok(future)
    }

    fn open_copy(
        &self,
        future: &FutureLog,
        topic_id: Uuid,
        config: &LogConfig,
        now: Millis,
    ) -> Result<Log, LogManagerError> {
        // The copy is in no checkpoint, so every batch is verified. It is copied again from the first gap on,
        // whether compaction or a power loss caused it. It starts at the original's current or former log
        // start offset.
        let of_log = self.logs.lock().get(&future.partition).map(|entry| Arc::clone(&entry.dir));
        let log_start_offset = of_log.and_then(|dir| dir.log_start_offset(&future.partition));
        let log_start_offset = Some(log_start_offset.unwrap_or(Offset(0)));
        let hint = OpenHint { recovery_point: Some(Offset(0)), log_start_offset, clean_shutdown: false };
        let open = || -> Result<Log, StorageError> {
            let (path, id) = (future.path.clone(), future.partition.clone());
            let fs = future.dir.fs_of_log(&id);
            let mut copy = Log::open_copy(fs, path, id, topic_id, config.clone(), hint, now)?;
            // If every record was deleted, no append creates the files that identify the log.
            if copy.segment_count() == 0 && copy.log_end_offset() > Offset(0) {
                copy.truncate_fully_and_start_at(copy.log_end_offset(), now)?;
            }
            copy.restore_topic_id()?;
            Ok(copy)
        };
        let failed = |source| LogManagerError::Log { partition: future.partition.clone(), source };
        let found = load_topic_id(&*self.fs, &future.path.join(PARTITION_METADATA))?;
        let reason = match found.filter(|found| *found != topic_id) {
            Some(found) => format!("it belongs to topic id {found}"),
            None => match open() {
                Ok(log) => return Ok(log),
                Err(error) => error.to_string(),
            },
        };
        tracing::warn!(path = %future.path.display(), reason, "failed to reuse a future log; restarting the move between log directories");
        self.fs
            .remove_dir_all(&future.path)
            .and_then(|()| self.fs.create_dir_all(&future.path))
            .map_err(|source| LogManagerError::Io { path: future.path.clone(), source })?;
        open().map_err(failed)
    }

    /// Returns whether this future log's move is still in progress.
    #[must_use]
    pub fn is_moving(&self, future: &Arc<FutureLog>) -> bool {
        self.future(&future.partition).is_some_and(|current| Arc::ptr_eq(&current, future))
    }

    /// Abandons the move of a log. [`LogManager::remove_deleted`] removes the copy's files.
    pub fn discard_future(&self, partition: &TopicPartition) {
        let future = self.futures.lock().remove(partition);
        future.iter().for_each(|future| self.rename_future_for_deletion(future));
    }

    /// Closes a future log that was already removed from `futures`, and renames it for deletion.
    pub(super) fn rename_future_for_deletion(&self, future: &FutureLog) {
        *future.state.lock() = FutureState::Gone;
        future.dir.remove_log(&future.partition);
        self.delete_future_dir(&future.dir, &future.path);
    }

    fn delete_future_dir(&self, dir: &LogDir, path: &Path) {
        let Some(name) = replaced_dir_name(path) else { return };
        // This name does not signal a completed move: it would only do so in a different log directory.
        let deleted = dir.path().join(name);
        // Without its topic ID, no undelete takes the incomplete copy for the log.
        if self.fs.remove_file(&path.join(PARTITION_METADATA)).is_ok() {
            drop(self.fs.sync_dir(path));
        }
        match rename_or_remove(&*self.fs, path, &deleted) {
            Ok(true) => self.deleted.add_log(deleted),
            Ok(false) => {}
            Err(error) => tracing::warn!(path = %path.display(), %error, "failed to remove a future log"),
        }
    }

    /// Suspends the move of a log until the next startup, keeping the copy's files.
    pub fn abandon_future(&self, partition: &TopicPartition) {
        if let Some(future) = self.futures.lock().remove(partition) {
            *future.state.lock() = FutureState::Gone;
        }
    }

    /// Replaces the log with its future log, which must have caught up. Nothing may be appended meanwhile.
    /// Blocks on disk I/O. The old log is closed, and [`LogManager::remove_deleted`] removes its files.
    ///
    /// # Errors
    /// If the old log is still open, the only effect is that the move was abandoned. Otherwise one of the two
    /// directories is offline, and the next startup finds the log in one of them.
    pub fn replace_by_future(
        &self,
        partition: &TopicPartition,
        config: impl Into<SharedConfig>,
        now: Millis,
    ) -> Result<Arc<ManagedLog>, LogManagerError> {
        let unknown = || LogManagerError::Unknown { path: PathBuf::from(dir_name(partition)) };
        let future = self.future(partition).ok_or_else(unknown)?;
        let entry = self.logs.lock().get(partition).cloned().ok_or_else(unknown)?;
        let mut state = entry.state.lock();
        let State::Open(current) = &*state else { return Err(unknown()) };
        let current = Arc::clone(current);
        let facts = match self.complete(&future, &current) {
            Ok(facts) => facts,
            Err(error) => {
                self.discard_future(partition);
                return Err(error);
            }
        };
        let before = current.take();
        self.futures.lock().remove(partition);
        let opened = self.exchange(&entry, &future).and_then(|()| {
            let path = future.dir.path().join(dir_name(partition));
            let location = LogLocation::new(future.dir.fs_of_log(partition), path);
            let opened =
                Log::open_with(location, partition.clone(), current.topic_id(), config, facts, &[], now);
            opened.map_err(|source| {
                future.check_disk(&source);
                LogManagerError::Log { partition: partition.clone(), source }
            })
        });
        *state = State::Gone;
        entry.dir.remove_log(partition);
        let mut log = match opened {
            Ok((log, _)) => log,
            Err(error) => {
                // Keep an entry, so that no new log is created elsewhere.
                let dir = if entry.dir.is_offline() { &entry.dir } else { &future.dir };
                let closed = Entry::new(Arc::clone(dir), State::Closed);
                self.logs.lock().insert(partition.clone(), Arc::new(closed));
                return Err(error);
            }
        };
        if let Some(before) = before
            && let Err(error) = log.inherit_from(before)
        {
            tracing::warn!(%partition, %error, "failed to store the producer state of a moved log");
        }
        let high_watermark = current.high_watermark();
        let log = ManagedLog::new(log, Arc::clone(&future.dir), high_watermark, &self.active_logs);
        log.activate();
        let new = Entry::new(Arc::clone(&future.dir), State::Open(Arc::clone(&log)));
        self.logs.lock().insert(partition.clone(), Arc::new(new));
        let (partition, topic_id) = (partition.clone(), current.topic_id());
        self.placed.lock().push(LogPlacement { partition, topic_id, dir: future.dir.id() });
        Ok(log)
    }

    /// Closes the copy and writes the log's offsets to the checkpoints of the copy's directory.
    fn complete(&self, future: &FutureLog, current: &ManagedLog) -> Result<Facts, LogManagerError> {
        let failed = |source| LogManagerError::Log { partition: future.partition.clone(), source };
        let mut state = future.state.lock();
        let FutureState::Open(copy) = &mut *state else { return Err(failed(gone(LogGone))) };
        let (log_start_offset, log_end_offset) = {
            let log = current.lock().map_err(|error| failed(gone(error)))?;
            copy.adopt_history(&log);
            (log.earliest_offset(), log.log_end_offset())
        };
        if copy.log_end_offset() != log_end_offset {
            let reason = format!(
                "the future log ends at {}, but the current log ends at {log_end_offset}",
                copy.log_end_offset()
            );
            return Err(failed(StorageError::Corrupt { path: future.path.clone(), position: 0, reason }));
        }
        copy.close_clean().map_err(|error| {
            future.check_disk(&error);
            failed(error)
        })?;
        let summary = Some(copy.summary());
        let offsets = LogOffsets {
            recovery_point: log_end_offset,
            log_start_offset,
            high_watermark: current.high_watermark(),
            summary,
        };
        future.dir.forget_durably(&*self.fs, &future.partition)?;
        future.dir.store_offsets_of(&*self.fs, &future.partition, &offsets)?;
        *state = FutureState::Gone;
        let (recovery_point, log_start_offset) = (Some(log_end_offset), Some(log_start_offset));
        Ok(Facts {
            summary,
            ..Facts::of(OpenHint { recovery_point, log_start_offset, clean_shutdown: true }, Stop::Clean)
        })
    }

    /// Performs the two renames.
    fn exchange(&self, entry: &Entry, future: &FutureLog) -> Result<(), LogManagerError> {
        let old = entry.dir.path().join(dir_name(&future.partition));
        let new = future.dir.path().join(dir_name(&future.partition));
        if let Some(deleted) = replaced_dir_name(&future.path).filter(|_| self.fs.exists(&old)) {
            let deleted = entry.dir.path().join(deleted);
            let renamed = match self.fs.rename(&old, &deleted) {
                // The new name, even as an empty directory, tells the next startup that the copy replaces the
                // log.
                Err(error) if error.kind() == io::ErrorKind::CrossesDevices => self
                    .fs
                    .create_dir_all(&deleted)
                    .and_then(|()| self.fs.sync_dir(entry.dir.path()))
                    .and_then(|()| remove_log_dir(&*self.fs, &old)),
                renamed => renamed,
            };
            let renamed = renamed.and_then(|()| self.fs.sync_dir(entry.dir.path()));
            renamed.map_err(|error| offline(&entry.dir, old, &error))?;
            self.deleted.add_log(deleted);
        }
        let renamed =
            rename_dir(&*self.fs, &future.path, &new).and_then(|()| self.fs.sync_dir(future.dir.path()));
        renamed.map_err(|error| offline(&future.dir, future.path.clone(), &error))
    }

    /// Resumes the moves that the start finds. A future log without its log is left alone if a directory is offline. Otherwise it
    /// becomes a stray: it may be the only copy, as after a disk replacement or a restore.
    pub(super) fn find_futures(&self) {
        let is_whole = self.dirs.iter().all(|dir| !dir.is_offline());
        for dir in self.dirs.iter().filter(|dir| !dir.is_offline()) {
            for name in dir.names() {
                let Some(partition) = parse_future_name(name) else { continue };
                let path = dir.path().join(name);
                let current = self.logs.lock().get(&partition).map(|entry| Arc::clone(&entry.dir));
                let is_of_use = current.as_ref().is_some_and(|current| !Arc::ptr_eq(current, dir))
                    && !self.futures.lock().contains_key(&partition);
                if current.is_none() {
                    if is_whole {
                        self.quarantine_future(dir, &partition, &path);
                    }
                    continue;
                }
                // The directory's entries for the partition belong to the log itself, or to the other copy.
                if !is_of_use {
                    self.delete_future_dir(dir, &path);
                } else if let Err(error) = dir.add_log(&partition) {
                    tracing::warn!(path = %path.display(), %error, "failed to resume the move of a log");
                } else {
                    self.futures.lock().insert(partition.clone(), future(&partition, dir, path));
                }
            }
        }
    }

    fn quarantine_future(&self, dir: &LogDir, partition: &TopicPartition, path: &Path) {
        let kept_as = self.free_name(dir.path(), &dir_name(partition), Uuid::ZERO, STRAY_SUFFIX);
        match rename_dir(&*self.fs, path, &kept_as) {
            Ok(()) => {
                tracing::warn!(%partition, kept_as = %kept_as.display(), "future log has no current log; keeping it as a stray");
            }
            Err(error) => tracing::warn!(path = %path.display(), %error, "failed to rename a future log"),
        }
    }
}

fn offline(dir: &LogDir, path: PathBuf, error: &io::Error) -> LogManagerError {
    dir.take_offline(error);
    LogManagerError::Io { path, source: io::Error::new(error.kind(), error.to_string()) }
}

fn future(partition: &TopicPartition, dir: &Arc<LogDir>, path: PathBuf) -> Arc<FutureLog> {
    let state = Mutex::new(FutureState::Closed);
    Arc::new(FutureLog { partition: partition.clone(), dir: Arc::clone(dir), path, state })
}
