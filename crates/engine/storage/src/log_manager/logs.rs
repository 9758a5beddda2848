//! Operations on individual logs of the manager: open, create, delete and quarantine.

use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use model::{Millis, TopicPartition, Uuid};

use super::log_dir::LogDir;
use super::managed_log::ManagedLog;
use super::{DELETE_SUFFIX, Entry, LogManager, LogManagerError, LogPlacement, STRAY_SUFFIX, State, dir_name};
use crate::checkpoint::TextFileError;
use crate::fault::Fault;
use crate::fs::read_limit::Exemption;
use crate::fs::{Open, remove_if_exists, serving};
use crate::location::{LOG_SUFFIX, parse_file_name};
use crate::log::RecoveryReport;
use crate::moved_dir::{UNFINISHED_SUFFIX, rename_dir, rename_or_remove};
use crate::partition_metadata::{PARTITION_METADATA, load_topic_id};
use crate::reserve::{User, with_share_of};
use crate::shared_config::SharedConfig;

pub(super) const FILE_NAME_BYTES_MAX: usize = 255;
/// A log's name is at least this long if [`LogManager::free_name`] has shortened it.
pub(super) const SHORTENED_NAME_BYTES_MIN: usize = 200;
/// The batches that the flush journal held for a stray log.
pub(super) const JOURNALED: &str = "journaled.log.stray";

impl LogManager {
    /// Returns the log if it has been opened since startup. Waits if it is being opened, unless its disk hangs.
    #[must_use]
    pub fn get(&self, partition: &TopicPartition) -> Option<Arc<ManagedLog>> {
        let entry = self.logs.lock().get(partition).cloned()?;
        match &*serving::lock_unless(&entry.state, || entry.dir.device().is_hung())? {
            State::Open(log) => Some(Arc::clone(log)),
            State::New | State::Closed | State::Gone => None,
        }
    }

    /// Returns the log of `partition`, opening it from disk or creating it in the directory with the fewest
    /// logs if necessary. Files of an older topic with the same name are quarantined under a name that ends
    /// in `-stray`, unless that topic can be undeleted. Does not wait for other logs. Only the log's owner may call this.
    ///
    /// # Errors
    /// The log's directory is offline, or the log fails to open. `Unreadable` is also returned for a while
    /// after a failure.
    pub fn get_or_create(
        &self,
        partition: &TopicPartition,
        topic_id: Uuid,
        config: impl Into<SharedConfig>,
        now: Millis,
    ) -> Result<Arc<ManagedLog>, LogManagerError> {
        self.check_readable(partition, topic_id, now)?;
        self.release_descriptors();
        let log = Exemption::Opening.run(|| self.find_or_open(partition, topic_id, &config.into(), now));
        self.note_opening(partition, topic_id, log, now)
    }

    fn find_or_open(
        &self,
        partition: &TopicPartition,
        topic_id: Uuid,
        config: &SharedConfig,
        now: Millis,
    ) -> Result<Arc<ManagedLog>, LogManagerError> {
        loop {
            let entry = self.entry(partition)?;
            let is_hung = || entry.dir.device().is_hung();
            let state = serving::lock_unless(&entry.state, is_hung).filter(|_| !is_hung());
            let mut state =
                state.ok_or_else(|| LogManagerError::Hung { dir: entry.dir.path().to_owned() })?;
            if matches!(*state, State::New) {
                self.finish_deletions_of(std::slice::from_ref(partition), Some(&entry));
            }
            match &*state {
                State::Gone => continue,
                _ if entry.dir.is_offline() => {
                    return Err(LogManagerError::Offline { dir: entry.dir.path().to_owned() });
                }
                State::Open(log) if log.topic_id() == topic_id => return Ok(Arc::clone(log)),
                State::New if !self.has_stale_dir(&entry.dir, partition, topic_id)? => {}
                State::Closed if self.is_of(&entry.dir, partition, topic_id)? => {}
                State::New | State::Open(_) | State::Closed => {
                    self.set_aside(&entry, &mut state, partition, topic_id)?;
                    continue;
                }
            }
            return Ok(self.open_entry(&entry, &mut state, partition, topic_id, config, now)?.0);
        }
    }

    /// Returns the entry of `partition`, or creates one in the usable directory with the fewest logs. If all
    /// directories are cordoned, no new replicas are assigned to this broker, but one that was assigned
    /// earlier still gets a directory.
    fn entry(&self, partition: &TopicPartition) -> Result<Arc<Entry>, LogManagerError> {
        let mut logs = self.logs.lock();
        if let Some(entry) = logs.get(partition) {
            return Ok(Arc::clone(entry));
        }
        let preferred_dirs = self.preferred_dirs.lock().remove(partition).filter(|dir| !dir.is_offline());
        let online = self.dirs.iter().filter(|dir| !dir.is_offline());
        let emptiest = || {
            online
                .min_by_key(|dir| {
                    (dir.device().is_stalled(), dir.is_cordoned(), dir.refuses_records(), dir.log_count())
                })
                .cloned()
        };
        let dir = preferred_dirs.or_else(emptiest).ok_or(LogManagerError::NoneOnline)?;
        dir.add_log(partition)?;
        let entry = Arc::new(Entry::new(dir, State::New));
        logs.insert(partition.clone(), Arc::clone(&entry));
        Ok(entry)
    }

    /// Opens a log that is new or closed. If a new log cannot be created, its entry is removed.
    pub(super) fn open_entry(
        &self,
        entry: &Arc<Entry>,
        state: &mut State,
        partition: &TopicPartition,
        topic_id: Uuid,
        config: &SharedConfig,
        now: Millis,
    ) -> Result<(Arc<ManagedLog>, RecoveryReport), LogManagerError> {
        // Checked under the entry's lock, which `close` takes afterwards.
        if self.is_closing.load(Ordering::SeqCst) {
            return Err(LogManagerError::Closing);
        }
        let dir = &entry.dir;
        let is_new = matches!(state, State::New);
        let nothing_older = if is_new { dir.forget_durably(&*self.fs, partition) } else { Ok(()) };
        let opened = nothing_older.map_err(LogManagerError::from).and_then(|()| {
            let open = || self.open_log(entry, partition, topic_id, config, now);
            with_share_of(User::Coordinators, open)
        });
        match &opened {
            Ok((log, _)) => {
                dir.lost_beginnings.lock().remove(partition);
                log.activate();
                *state = State::Open(Arc::clone(log));
                let partition = partition.clone();
                self.placed.lock().push(LogPlacement { partition, topic_id, dir: dir.id() });
            }
            Err(error) => {
                if let LogManagerError::Log { source, .. } = error {
                    dir.check_disk(source);
                    dir.note_lost_beginning(partition, topic_id, source);
                }
                // Keep the entry if the directory has failed: it may hold more of the log than could be seen.
                if is_new && !dir.is_offline() {
                    self.forget(entry, state, partition);
                }
            }
        }
        opened
    }

    /// Returns whether the files of a closed log belong to `topic_id`. Files without an ID predate topic IDs,
    /// or belong to a log whose creation was interrupted by a crash.
    pub(super) fn is_of(
        &self,
        dir: &LogDir,
        partition: &TopicPartition,
        topic_id: Uuid,
    ) -> Result<bool, LogManagerError> {
        let found = self.checked_topic_id(dir, partition).inspect_err(|error| {
            if error.fault() == Fault::Broken {
                dir.take_offline(&io::Error::other(error.to_string()));
            }
        });
        // Nothing can tell whose they are, so they are quarantined once a leader can replace them.
        if matches!(found, Err(TextFileError::Malformed { .. }))
            && self.logs.lock().get(partition).is_some_and(|entry| entry.has_replacement())
        {
            return Ok(false);
        }
        Ok(found?.is_none_or(|found| found == topic_id))
    }

    /// Returns whether this partition has a log that belongs to `topic_id`, and not to another topic of the
    /// same name.
    #[must_use]
    pub fn has_log_of(&self, partition: &TopicPartition, topic_id: Uuid) -> bool {
        self.stored_topic_id(partition) == Some(topic_id)
    }

    /// Reads the topic id in the partition's directory. Returns `None` if there is none, or it cannot be read.
    #[must_use]
    pub fn stored_topic_id(&self, partition: &TopicPartition) -> Option<Uuid> {
        let dir = self.dir_of(partition)?;
        serving::run_blocking(|| load_topic_id(&*self.fs, &dir.join(PARTITION_METADATA))).ok()?
    }

    /// Returns whether a new log's directory already exists with another topic's records, because it could
    /// not be removed.
    fn has_stale_dir(
        &self,
        dir: &LogDir,
        partition: &TopicPartition,
        topic_id: Uuid,
    ) -> Result<bool, LogManagerError> {
        let path = dir.path().join(dir_name(partition));
        if !self.fs.exists(&path) {
            return Ok(false);
        }
        if let Some(found) = load_topic_id(&*self.fs, &path.join(PARTITION_METADATA))? {
            return Ok(found != topic_id);
        }
        let failed = |source| LogManagerError::Io { path: path.clone(), source };
        let names = self.fs.read_dir(&path).map_err(failed)?;
        Ok(names.iter().any(|name| parse_file_name(name).is_some_and(|(_, suffix)| suffix == LOG_SUFFIX)))
    }

    /// Closes a log that is not in the metadata and durably renames its directory to end in `-stray`. The
    /// files are kept for the operator to inspect. Those of a deleted topic that can be undeleted are kept for that instead.
    ///
    /// # Errors
    /// There is no such log, or its directory cannot be renamed. In the latter case the log is still closed.
    pub fn quarantine_stray(&self, partition: &TopicPartition) -> Result<(), LogManagerError> {
        serving::run_blocking(|| self.rename_stray(partition))
    }

    /// Sets the directory in which the partition's log will be created. Returns false if the log already
    /// exists.
    pub fn set_preferred_dir(&self, partition: &TopicPartition, dir: &Arc<LogDir>) -> bool {
        // Hold both locks, as `entry` does when it creates a log.
        let logs = self.logs.lock();
        let is_new = !logs.contains_key(partition);
        if is_new {
            self.preferred_dirs.lock().insert(partition.clone(), Arc::clone(dir));
        }
        is_new
    }

    fn rename_stray(&self, partition: &TopicPartition) -> Result<(), LogManagerError> {
        let unknown = || LogManagerError::Unknown { path: PathBuf::from(dir_name(partition)) };
        let entry = self.logs.lock().get(partition).cloned().ok_or_else(unknown)?;
        self.discard_future(partition);
        let mut state = entry.state.lock();
        if matches!(*state, State::Gone) {
            return Err(unknown());
        }
        self.set_aside(&entry, &mut state, partition, Uuid::ZERO)
    }

    /// Frees the log's name. Its files stay where an undelete of their topic finds them, or else become strays.
    pub(super) fn set_aside(
        &self,
        entry: &Arc<Entry>,
        state: &mut State,
        partition: &TopicPartition,
        salt: Uuid,
    ) -> Result<(), LogManagerError> {
        let is_kept = self.is_kept(&entry.dir.path().join(dir_name(partition)));
        let suffix = if is_kept { DELETE_SUFFIX } else { STRAY_SUFFIX };
        let renamed = self.close_and_rename(entry, state, partition, salt, suffix)?;
        if let Some(path) = renamed.filter(|_| is_kept) {
            self.deleted.add_log(path);
        }
        self.sync(&entry.dir)
    }

    /// Closes the log and renames its directory, if it has one, without syncing. Returns the new path.
    pub(super) fn close_and_rename(
        &self,
        entry: &Arc<Entry>,
        state: &mut State,
        partition: &TopicPartition,
        salt: Uuid,
        suffix: &str,
    ) -> Result<Option<PathBuf>, LogManagerError> {
        let (dir, name) = (entry.dir.path(), dir_name(partition));
        let from = dir.join(&name);
        if suffix == DELETE_SUFFIX {
            self.save_journaled(entry, state, partition);
        }
        // The log is closed first, so that compaction cannot leave gaps that the saved summary does not allow.
        let closed =
            if let State::Open(log) = &*state { log.take().map(|closed| (&**log, closed)) } else { None };
        if suffix == DELETE_SUFFIX {
            self.save_offsets(entry, closed, partition, &from);
        }
        if suffix == DELETE_SUFFIX && entry.dir.is_offline() && self.is_kept(&from) {
            // An undelete may need the log's checkpoints and journal entries, so the next start repeats the deletion.
            entry.dir.release_log(partition);
            self.unlist(entry, state, partition);
            return Err(LogManagerError::Offline { dir: dir.to_owned() });
        }
        let to = self.free_name(dir, &name, salt, suffix);
        let failed = |source| LogManagerError::Io { path: from.clone(), source };
        let renamed = if !self.fs.exists(&from) {
            Ok(None)
        } else if suffix == DELETE_SUFFIX {
            rename_or_remove(&*self.fs, &from, &to).map(|is_left| is_left.then_some(to))
        } else {
            self.keep_journaled(&entry.dir, partition, &from);
            rename_dir(&*self.fs, &from, &to).map(|()| Some(to))
        };
        // Remove the entry only after the rename: a new log with the same name must not find these files.
        self.forget(entry, state, partition);
        renamed.map_err(failed)
    }

    /// Saves a stray log's batches from the flush journal, which is about to forget them. After a power cut they may be the only copy.
    fn keep_journaled(&self, dir: &LogDir, partition: &TopicPartition, log_path: &Path) {
        let tails = dir.journaled(partition);
        if tails.is_empty() {
            return;
        }
        let path = log_path.join(JOURNALED);
        let batches: Vec<u8> = tails.iter().flat_map(|tail| tail.batches.iter().copied()).collect();
        let kept = remove_if_exists(&*self.fs, &path).and_then(|()| {
            let file = self.fs.open(&path, Open::CreateNew)?;
            file.write_at(&[IoSlice::new(&batches)], 0)?;
            file.sync_data()?;
            self.fs.sync_dir(log_path)
        });
        if let Err(error) = kept {
            tracing::warn!(path = %path.display(), %error, "failed to save the journaled batches of a stray log");
        }
    }

    fn sync(&self, dir: &LogDir) -> Result<(), LogManagerError> {
        let failed = |source| LogManagerError::Io { path: dir.path().to_owned(), source };
        self.fs.sync_dir(dir.path()).map_err(failed)
    }

    fn forget(&self, entry: &Arc<Entry>, state: &mut State, partition: &TopicPartition) {
        entry.dir.remove_log(partition);
        entry.dir.settle(&*self.fs, partition);
        self.missing.lock().remove(partition);
        self.unlist(entry, state, partition);
    }

    pub(super) fn unlist(&self, entry: &Arc<Entry>, state: &mut State, partition: &TopicPartition) {
        *state = State::Gone;
        let mut logs = self.logs.lock();
        if logs.get(partition).is_some_and(|known| Arc::ptr_eq(known, entry)) {
            logs.remove(partition);
        }
    }

    /// Returns an unused path named `<topic>-<partition>.<32 hex digits><suffix>`. A long topic name is
    /// truncated to fit the 255-byte limit on file names.
    pub(super) fn free_name(&self, dir: &Path, name: &str, salt: Uuid, suffix: &str) -> PathBuf {
        let room = FILE_NAME_BYTES_MAX - 33 - suffix.len() - UNFINISHED_SUFFIX.len();
        let name = name.get(..room.min(name.len())).unwrap_or(name);
        let mut unique = salt.as_u128();
        loop {
            let path = dir.join(format!("{name}.{unique:032x}{suffix}"));
            if !self.fs.exists(&path) {
                return path;
            }
            unique = unique.wrapping_add(1);
        }
    }
}
