//! Undeletes the logs of a deleted topic, whose files are kept in directories that end in `-delete`.
//!
//! ```text
//! keep_deleted ─▶ the log is deleted, and its directory gets a marker file ─┬─ release_deleted ───▶ the deletion queue removes it
//!                                                                           └─ schedule_undelete ─▶ retry_unreadable finds and opens it
//! ```
//!
//! The log cannot be opened until its files are found, or a new empty log would be mistaken for the complete
//! one.
//!
//! Logs are listed by name. While a search runs, its topic can be deleted again, and another one can get the name.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use log_config::LogConfig;
use model::{Millis, Offset, TopicPartition, Uuid};

use super::deletion_marker::{MARKER, Marker};
use super::log_dir::{LogDir, LogOffsets};
use super::unreadable::Search;
use super::{DELETE_SUFFIX, Entry, LogManager, LogManagerError, LogPlacement, ManagedLog, State, dir_name};
use crate::checkpoint::{TextFileError, load_text, unless_malformed};
use crate::error::StorageError;
use crate::fault::Fault;
use crate::fs::serving::run_blocking;
use crate::fs::{Open, remove_if_exists};
use crate::log::Log;
use crate::moved_dir::rename_dir;
use crate::partition_metadata::{PARTITION_METADATA, encode_topic_id, load_topic_id};
use crate::recovery::Origin;

/// File that lists the partitions of a deleted topic that had no files here because they were never written
/// to. It has its own directory.
const NEVER_CREATED: &str = "never-begun";

/// The log directory and the path of a deleted log, and its marker.
type DeletedLog = (Arc<LogDir>, PathBuf, Option<Marker>);

/// Deleted topics that can still be undeleted.
#[derive(Debug, Default)]
pub(super) struct KeptTopics {
    /// For each topic, the partitions that had no files here, or `None` if that is not known yet.
    topics: HashMap<Uuid, Option<BTreeSet<i32>>>,
    /// Partitions without files that are not yet recorded on disk.
    unpersisted: HashMap<Uuid, Vec<TopicPartition>>,
    /// The topics that are being undeleted, and have not been deleted again since.
    undeleting: HashSet<Uuid>,
    /// The number of undeletes that were scheduled.
    undeletes: u64,
    /// The highest sequence number among the marker files that this process has written or read.
    last_marker: u64,
    /// Whether all marker files of earlier processes have been read.
    has_read_markers: bool,
}

impl KeptTopics {
    /// Keeps only the topics that are being undeleted.
    pub(super) fn release_deleted(&mut self) {
        self.topics.retain(|id, _| self.undeleting.contains(id));
        self.unpersisted.retain(|id, _| self.undeleting.contains(id));
    }
}

impl LogManager {
    /// Keeps the files of this deleted topic so that it can be undeleted. They are still removed if the disk
    /// fills up.
    pub fn keep_deleted(&self, topic_id: Uuid) {
        let mut kept = self.kept.lock();
        kept.topics.entry(topic_id).or_default();
        kept.undeleting.remove(&topic_id);
    }

    /// Records that these partitions of a topic being deleted never had files here, so they are undeleted
    /// empty.
    pub fn never_created(&self, topic_id: Uuid, partitions: Vec<TopicPartition>) {
        let mut kept = self.kept.lock();
        // An offline directory might hold such a log after all.
        if let Some(known) = kept.topics.get_mut(&topic_id)
            && !self.dirs.iter().any(|dir| dir.is_offline())
        {
            known.get_or_insert_default().extend(partitions.iter().map(|id| id.partition));
            kept.unpersisted.entry(topic_id).or_default().extend(partitions);
        }
    }

    /// Persists [`Self::never_created`] for the next startup. The file is not synced: without it, those logs
    /// are reported as lost.
    pub(super) fn persist_never_created(&self) {
        let unpersisted = std::mem::take(&mut self.kept.lock().unpersisted);
        for (topic_id, partitions) in unpersisted {
            let dir = self.dirs.iter().find(|dir| !dir.is_offline());
            let Some((first, dir)) = partitions.first().zip(dir) else { continue };
            let path = self.free_name(dir.path(), &dir_name(first), Uuid::ZERO, DELETE_SUFFIX);
            let numbers: Vec<String> = partitions.iter().map(|id| id.partition.to_string()).collect();
            let write = |name: &str, text: &str| {
                self.fs.open(&path.join(name), Open::CreateNew)?.write_at(&[IoSlice::new(text.as_bytes())], 0)
            };
            let written = self.fs.create_dir_all(&path).and_then(|()| {
                write(PARTITION_METADATA, &encode_topic_id(topic_id))?;
                write(NEVER_CREATED, &numbers.join("\n"))
            });
            self.deleted.add_log(path);
            if let Err(error) = written {
                tracing::debug!(%topic_id, %error, "failed to record which partitions of a deleted topic were never written to");
            }
        }
    }

    fn was_never_created(&self, partition: &TopicPartition, topic_id: Uuid) -> bool {
        if let Some(Some(known)) = self.kept.lock().topics.get(&topic_id) {
            return known.contains(&partition.partition);
        }
        let deleted = self.deleted.logs.lock().clone();
        let markers = deleted.iter().filter_map(|path| {
            let marker = load_text(&*self.fs, &path.join(NEVER_CREATED)).ok()??;
            let id = load_topic_id(&*self.fs, &path.join(PARTITION_METADATA)).ok()?;
            (id == Some(topic_id)).then_some(marker)
        });
        let numbers: BTreeSet<i32> = markers
            .flat_map(|marker| marker.lines().filter_map(|line| line.parse().ok()).collect::<Vec<_>>())
            .collect();
        let is_one = numbers.contains(&partition.partition);
        self.kept.lock().topics.insert(topic_id, Some(numbers));
        is_one
    }

    /// Stops keeping the topic's files, once it can no longer be undeleted.
    pub fn release_deleted(&self, topic_id: Uuid) {
        self.kept.lock().topics.remove(&topic_id);
        self.deleted.add_released_logs();
    }

    /// Returns whether this directory of a deleted log must be kept. One that cannot be read may belong to any topic.
    pub(super) fn is_kept(&self, dir: &Path) -> bool {
        let kept = self.kept.lock();
        let is_kept = |id: Uuid| kept.topics.contains_key(&id);
        !kept.topics.is_empty() && self.topic_id_in(dir).map_or(true, |id| id.is_some_and(is_kept))
    }

    pub(super) fn topic_id_in(&self, dir: &Path) -> Result<Option<Uuid>, TextFileError> {
        unless_malformed(load_topic_id(&*self.fs, &dir.join(PARTITION_METADATA)))
    }

    /// Makes the records of a kept log durable in its own files, before the journal forgets them. That includes those that still
    /// await their flush, since a follower's high watermark may count them.
    pub(super) fn save_journaled(&self, entry: &Entry, state: &State, partition: &TopicPartition) {
        let is_kept = |topic_id: &Uuid| self.kept.lock().topics.contains_key(topic_id);
        let saved = match state {
            State::Open(log) if is_kept(&log.topic_id()) => {
                let log = log.lock().ok().filter(|log| log.recovery_point() < log.log_end_offset());
                let synced = log.map_or(Ok(()), |log| log.sync_files());
                synced.map_err(|source| LogManagerError::Log { partition: partition.clone(), source })
            }
            // The journal may also have records of other topics that had the name.
            State::Closed if !entry.dir.journaled(partition).is_empty() => {
                match self.topic_id_in(&entry.dir.path().join(dir_name(partition))) {
                    Ok(Some(topic_id)) if is_kept(&topic_id) => {
                        // Opening the log replays the journal. The topic's configuration is gone, and the replay does not depend on it.
                        self.open_log(entry, partition, topic_id, &LogConfig::default().into(), Millis(0))
                            .map(drop)
                    }
                    Ok(_) => return,
                    Err(error) => Err(error.into()),
                }
            }
            State::New | State::Closed | State::Open(_) | State::Gone => return,
        };
        let Err(error) = saved else { return };
        // A log that was not recovered may lack acknowledged records. In an offline directory, the journal keeps them for the next start.
        if error.fault() == Fault::Broken || error.fault() == Fault::Process && matches!(state, State::Closed)
        {
            entry.dir.take_offline(&io::Error::other(error.to_string()));
        } else {
            tracing::warn!(%partition, %error, "failed to sync a deleted log; its last records may be missing if the topic is restored");
        }
    }

    /// Saves the log's checkpointed offsets in its directory before the checkpoints drop them. The marker is synced, because
    /// it also tells this directory from older copies that a move or a backup has left behind. `closed` is the log, if it was open until now.
    pub(super) fn save_offsets(
        &self,
        entry: &Entry,
        closed: Option<(&ManagedLog, Log)>,
        partition: &TopicPartition,
        dir: &Path,
    ) {
        if self.kept.lock().topics.is_empty() {
            return;
        }
        // The first record creates the directory, so a log that was only read has none.
        if let Some((_, log)) = &closed
            && log.log_end_offset() == Offset(0)
            && !self.fs.exists(dir)
        {
            return self.never_created(log.topic_id(), vec![partition.clone()]);
        }
        let offsets = match closed {
            Some((managed, log)) => Some(managed.offsets_of(&log)),
            None => entry.dir.recovery_point(partition).map(|recovery_point| LogOffsets {
                recovery_point,
                log_start_offset: entry.dir.log_start_offset(partition).unwrap_or(Offset(0)),
                high_watermark: entry.dir.high_watermark(partition),
                summary: entry.dir.summary(partition).filter(|_| entry.dir.origin(partition) == Origin::Own),
            }),
        };
        // A deletion whose rename failed has written the marker, and dropped the checkpoints.
        if offsets.is_none() && (self.fs.exists(&dir.join(MARKER)) || !self.fs.exists(dir)) {
            return;
        }
        let path = dir.join(MARKER);
        let written = self.next_marker_number(partition).and_then(|number| {
            let marker = Marker { partition: partition.clone(), offsets, number }.format();
            // A power loss after an earlier undelete may have left its marker.
            remove_if_exists(&*self.fs, &path)?;
            let file = self.fs.open(&path, Open::CreateNew)?;
            file.write_at(&[IoSlice::new(marker.as_bytes())], 0)?;
            file.sync_data()?;
            self.fs.sync_dir(dir)
        });
        if let Err(error) = written {
            tracing::debug!(path = %path.display(), %error, "failed to record the state of a deleted log; it will be verified in full if the topic is restored");
            entry.dir.check_disk(&StorageError::io(&path, error));
        }
    }

    /// Fails if an earlier marker of the partition cannot be read, because a lower number would make an undelete prefer that log.
    fn next_marker_number(&self, partition: &TopicPartition) -> io::Result<u64> {
        let (mut earlier, mut has_read_all) = (0, true);
        if !self.kept.lock().has_read_markers {
            let deleted = self.deleted.logs.lock().clone();
            for path in deleted {
                match self.marker_in(&path) {
                    Ok(marker) => earlier = earlier.max(marker.map_or(0, |marker| marker.number)),
                    Err(TextFileError::Io { source, .. }) if may_be_of(&path, &dir_name(partition)) => {
                        return Err(source);
                    }
                    Err(_) => has_read_all = false,
                }
            }
        }
        let mut kept = self.kept.lock();
        kept.has_read_markers |= has_read_all;
        kept.last_marker = kept.last_marker.max(earlier).saturating_add(1);
        Ok(kept.last_marker)
    }

    fn marker_in(&self, dir: &Path) -> Result<Option<Marker>, TextFileError> {
        Ok(unless_malformed(load_text(&*self.fs, &dir.join(MARKER)))?.and_then(|text| Marker::parse(&text)))
    }

    /// Schedules the undelete of a topic; `partitions` must be all its partitions on this broker. The next
    /// [`Self::retry_unreadable`] searches for their files and places those without any in
    /// [`Uuid::LOST_DIR`]. The files are kept until then.
    pub fn schedule_undelete(&self, partitions: &[TopicPartition], topic_id: Uuid) {
        let mut kept = self.kept.lock();
        kept.topics.entry(topic_id).or_default();
        kept.undeleting.insert(topic_id);
        kept.undeletes += 1;
        self.unreadable.schedule_undelete(partitions, topic_id, Search::Due(kept.undeletes));
    }

    /// Returns whether the partition has no log here, but may have a deleted one of this topic.
    #[must_use]
    pub fn has_only_deleted_log(&self, partition: &TopicPartition, topic_id: Uuid) -> bool {
        let has_none = self.deletions.is_empty()
            && self.deleted.logs.lock().is_empty()
            && self.kept.lock().topics.is_empty();
        let is_of_topic = |dir: &Arc<LogDir>| {
            self.topic_id_in(&dir.path().join(dir_name(partition))).map_or(true, |id| id == Some(topic_id))
        };
        let search = || {
            self.is_being_deleted(partition, topic_id)
                || self.dir_of_unlisted(partition).is_some_and(is_of_topic)
                || !matches!(self.find_deleted(partition, topic_id), Ok(None))
        };
        !has_none && self.dir_of(partition).is_none() && run_blocking(search)
    }

    /// Lets a replica whose files were not found start empty and replicate from the leader. Call this only if
    /// another replica leads and nothing depends on this one.
    pub fn allow_empty_restart(&self, partition: &TopicPartition) {
        self.unreadable.allow_empty_restart(partition);
    }

    /// Finds a deleted log's files and undeletes the log. Returns false if there are none.
    ///
    /// # Errors
    /// The OS error, or a directory is offline. The call may be retried.
    pub(super) fn undelete_log(
        &self,
        partition: &TopicPartition,
        topic_id: Uuid,
    ) -> Result<bool, LogManagerError> {
        // It may have the only copy, or a newer one than the others.
        if let Some(dir) = self.dirs.iter().find(|dir| dir.is_offline()) {
            return Err(LogManagerError::Offline { dir: dir.path().to_owned() });
        }
        let is_undeleting = || self.kept.lock().undeleting.contains(&topic_id);
        if self.dir_of(partition).is_some_and(|dir| !self.fs.exists(&dir)) && is_undeleting() {
            // An earlier search opened this empty log just after the topic was deleted again.
            self.delete_later(partition);
        }
        self.finish_deletions_of(std::slice::from_ref(partition), None);
        self.set_aside_unlisted(partition, topic_id)?;
        let known = self.logs.lock().get(partition).cloned();
        if let Some(entry) = known {
            let mut state = entry.state.lock();
            if matches!(*state, State::Gone) {
                return Err(name_in_use());
            }
            // An earlier process ended after the rename, or this one has missed the deletion.
            if self.is_of(&entry.dir, partition, topic_id)? {
                if matches!(*state, State::Open(_)) {
                    let partition = partition.clone();
                    self.placed.lock().push(LogPlacement { partition, topic_id, dir: entry.dir.id() });
                }
                return Ok(true);
            }
            if !is_undeleting() {
                return Err(name_in_use());
            }
            self.set_aside(&entry, &mut state, partition, topic_id)?;
        }
        let Some(deleted) = self.find_deleted(partition, topic_id)? else {
            return Ok(self.was_never_created(partition, topic_id));
        };
        // The entry comes first, so that a deletion finds it, and nothing creates a log in its place.
        let entry = Arc::new(Entry::new(Arc::clone(&deleted.0), State::Closed));
        let mut state = entry.state.lock();
        self.list(&entry, partition)?;
        self.rename_back(partition, &deleted)
            .map(|()| true)
            .inspect_err(|_| self.unlist(&entry, &mut state, partition))
    }

    /// Completes a deletion whose rename has failed, or undoes an undelete that has failed after its rename. Either leaves files under
    /// the log's name, but no entry.
    fn set_aside_unlisted(&self, partition: &TopicPartition, salt: Uuid) -> Result<(), LogManagerError> {
        let Some(dir) = self.dir_of_unlisted(partition) else { return Ok(()) };
        let entry = Arc::new(Entry::new(Arc::clone(dir), State::Closed));
        let mut state = entry.state.lock();
        self.list(&entry, partition)?;
        dir.add_log(partition).inspect_err(|_| self.unlist(&entry, &mut state, partition))?;
        // The topic may have been deleted again just now.
        self.finish_deletions_of(std::slice::from_ref(partition), Some(&entry));
        self.set_aside(&entry, &mut state, partition, salt)
    }

    fn dir_of_unlisted(&self, partition: &TopicPartition) -> Option<&Arc<LogDir>> {
        let has_files = |dir: &&Arc<LogDir>| self.fs.exists(&dir.path().join(dir_name(partition)));
        if self.has_log(partition) { None } else { self.dirs.iter().find(has_files) }
    }

    /// Adds the entry to the table, unless the name is in use.
    fn list(&self, entry: &Arc<Entry>, partition: &TopicPartition) -> Result<(), LogManagerError> {
        let mut logs = self.logs.lock();
        let listed = logs.entry(partition.clone()).or_insert_with(|| Arc::clone(entry));
        if Arc::ptr_eq(listed, entry) { Ok(()) } else { Err(name_in_use()) }
    }

    fn rename_back(
        &self,
        partition: &TopicPartition,
        (dir, path, marker): &DeletedLog,
    ) -> Result<(), LogManagerError> {
        dir.forget_durably(&*self.fs, partition)?;
        dir.add_log(partition)?;
        if let Some(Marker { offsets: Some(offsets), .. }) = marker {
            dir.store_offsets_of(&*self.fs, partition, offsets)
                .inspect_err(|_| dir.release_log(partition))?;
        }
        let to = dir.path().join(dir_name(partition));
        let renamed = rename_dir(&*self.fs, path, &to)
            .and_then(|()| self.fs.sync_dir(dir.path()))
            .and_then(|()| remove_if_exists(&*self.fs, &to.join(MARKER)))
            .inspect_err(|_| dir.release_log(partition));
        renamed.map_err(|source| LogManagerError::Io { path: path.clone(), source })?;
        self.deleted.logs.lock().retain(|deleted| deleted != path);
        dir.mark_undeleted(partition);
        Ok(())
    }

    /// Returns this partition's most recently deleted log.
    fn find_deleted(
        &self,
        partition: &TopicPartition,
        topic_id: Uuid,
    ) -> Result<Option<DeletedLog>, TextFileError> {
        let name = dir_name(partition);
        let is_of_name = |path: &&PathBuf| may_be_of(path, &name);
        let mut candidates: Vec<PathBuf> =
            self.deleted.logs.lock().iter().filter(is_of_name).cloned().collect();
        candidates.retain(|path| !self.fs.exists(&path.join(NEVER_CREATED)));
        let mut found = Vec::new();
        for path in candidates {
            let Some(dir) = self.dirs.iter().find(|dir| Some(dir.path()) == path.parent()) else { continue };
            if self.topic_id_in(&path)? != Some(topic_id) {
                continue;
            }
            let marker = self.marker_in(&path)?;
            let is_its_own = match &marker {
                Some(marker) => marker.partition == *partition,
                None => path
                    .file_name()
                    .is_some_and(|found| found.to_string_lossy().starts_with(&format!("{name}."))),
            };
            found.extend(is_its_own.then(|| (Arc::clone(dir), path, marker)));
        }
        // A replica that moved away and back has left older directories too, as has a backup. Their offsets may be higher than
        // those that a crash has left in the checkpoints.
        Ok(found.into_iter().max_by_key(|(.., marker)| {
            marker.as_ref().map(|marker| {
                (marker.number, marker.offsets.map(|it| (it.high_watermark, it.recovery_point)))
            })
        }))
    }

    /// Tries to undelete a log and returns whether it succeeded. A log that was found is opened next; a
    /// missing one goes offline. After the topic's last log, its remaining deleted files may be removed.
    pub(super) fn try_undelete(&self, partition: &TopicPartition, topic_id: Uuid, search: Search) -> bool {
        let found = match self.undelete_log(partition, topic_id) {
            Ok(found) => found,
            Err(error) => {
                tracing::warn!(%partition, %error, "failed to restore a log of a deleted topic; will retry");
                return false;
            }
        };
        let mut kept = self.kept.lock();
        if !self.unreadable.record_search(partition, search, found) {
            return false;
        }
        if !self.unreadable.is_searching(topic_id) && kept.undeleting.remove(&topic_id) {
            kept.topics.remove(&topic_id);
        }
        drop(kept);
        if !found {
            tracing::error!(%partition, "failed to restore a log of a deleted topic: its files are no longer on this broker");
            self.placed.lock().push(LogPlacement {
                partition: partition.clone(),
                topic_id,
                dir: Uuid::LOST_DIR,
            });
        }
        found
    }
}

/// Returns whether a deleted log's directory may have had this name. A long name is truncated.
fn may_be_of(deleted: &Path, name: &str) -> bool {
    let found = deleted.file_name().and_then(|name| name.to_str()).and_then(|name| name.rsplit_once('.'));
    found.is_some_and(|(found, _)| name.starts_with(found))
}

fn name_in_use() -> LogManagerError {
    LogManagerError::Unreadable {
        reason: "the topic was deleted again, or another one has its name".to_owned(),
    }
}
