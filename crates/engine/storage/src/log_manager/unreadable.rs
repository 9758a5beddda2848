//! Logs that cannot be opened although their disk works, because their files belong to another user or lack
//! their last records.
//!
//! ```text
//! not opened ─▶ logged once, with the remedy; placed in no directory, so that the controller treats the replica as offline
//!      ▲  │ wait, longer each time
//!      └──┘
//!      └─▶ opened ─▶ placed where it is
//! ```

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::atomic::Ordering;

use model::{Millis, TopicPartition, Uuid};
use parking_lot::Mutex;

use super::managed_log::ManagedLog;
use super::{LogManager, LogManagerError, LogOwners, LogPlacement, State, dir_name};
use crate::checkpoint::TextFileError;
use crate::error::StorageError;
use crate::fault::Fault;
use crate::recovery::Redundancy;

/// The directory that is reported for a short log. Unlike [`Uuid::LOST_DIR`], it tells the controller that the replica will not be complete
/// when it returns. It is not one of Kafka's reserved ids.
pub const INCOMPLETE_DIR: Uuid = Uuid::from_u128(100);

/// Minimum delay between attempts, since opening a short log may read much of it.
const WAIT_MIN_MS: i64 = 5_000;
const WAIT_MAX_MS: i64 = 60_000;

/// The logs that could not be opened. Normally empty.
#[derive(Debug, Default)]
pub(super) struct Unreadable(Mutex<BTreeMap<TopicPartition, Attempt>>);

/// A log that cannot be opened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OfflineLog {
    pub partition: TopicPartition,
    pub reason: String,
    /// The action that brings it back. Begins in lower case, and has no full stop.
    pub remedy: String,
}

#[derive(Clone, Debug, Default)]
struct Attempt {
    topic_id: Uuid,
    /// Empty unless this process has met an error that needs an operator.
    reason: String,
    remedy: String,
    /// The log's topic id is unreadable, so only a leader's log can take its place.
    needs_replacement: bool,
    wait_ms: i64,
    next: Millis,
    /// Set if the log's files must first be undeleted from a deleted topic.
    search: Option<Search>,
}

/// The state of the search for a deleted log's files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Search {
    /// The number tells it from the search for an earlier restore.
    Due(u64),
    NotFound,
}

impl Unreadable {
    /// See [`LogManager::schedule_undelete`].
    pub(super) fn schedule_undelete(&self, partitions: &[TopicPartition], topic_id: Uuid, search: Search) {
        let reason = "still searching for the files of the deleted topic".to_owned();
        let attempt = Attempt { topic_id, reason, search: Some(search), ..Attempt::default() };
        // Insert all under one lock: the topic's search counts as finished when none is due.
        self.0.lock().extend(partitions.iter().map(|partition| (partition.clone(), attempt.clone())));
    }

    /// Records the result of a search. A log without files stays unreadable until `allow_empty_restart`. Returns false
    /// if another search has been scheduled meanwhile.
    pub(super) fn record_search(&self, partition: &TopicPartition, search: Search, found: bool) -> bool {
        let mut attempts = self.0.lock();
        match attempts.get_mut(partition).filter(|last| last.search == Some(search)) {
            None => return false,
            Some(_) if found => drop(attempts.remove(partition)),
            Some(last) => {
                last.search = Some(Search::NotFound);
                "its files were not found when the topic was undeleted".clone_into(&mut last.reason);
                "the replica refetches its data once another replica leads".clone_into(&mut last.remedy);
            }
        }
        true
    }

    /// Returns whether one of the topic's logs has yet to be searched for.
    pub(super) fn is_searching(&self, topic_id: Uuid) -> bool {
        self.0.lock().values().any(|it| matches!(it.search, Some(Search::Due(_))) && it.topic_id == topic_id)
    }

    /// Drops the attempt of a topic that is gone, unless another search has been scheduled meanwhile.
    fn forget(&self, partition: &TopicPartition, attempt: &Attempt) {
        let mut attempts = self.0.lock();
        if attempts
            .get(partition)
            .is_some_and(|last| (last.topic_id, last.search) == (attempt.topic_id, attempt.search))
        {
            attempts.remove(partition);
        }
    }

    /// Ends the wait before the next attempt.
    pub(super) fn retry_soon(&self, partition: &TopicPartition) {
        self.0.lock().get_mut(partition).into_iter().for_each(|last| last.next = Millis(0));
    }

    pub(super) fn allow_empty_restart(&self, partition: &TopicPartition) {
        let mut attempts = self.0.lock();
        if attempts.get(partition).is_some_and(|last| last.search == Some(Search::NotFound)) {
            attempts.remove(partition);
        }
    }
}

impl LogManager {
    /// Refuses to open a log that recently failed to open, or whose files have been removed since. An
    /// operator who is replacing the files must not find a new log there.
    pub(super) fn check_readable(
        &self,
        partition: &TopicPartition,
        topic_id: Uuid,
        now: Millis,
    ) -> Result<(), LogManagerError> {
        let attempts = self.unreadable.0.lock();
        let last = attempts.get(partition);
        let Some(last) = last.filter(|last| last.topic_id == topic_id && !last.reason.is_empty()) else {
            return Ok(());
        };
        // A clock that was set back must not lengthen the wait.
        let is_early = now < last.next && last.next.0 - now.0 <= WAIT_MAX_MS;
        if last.search.is_some()
            || is_early
            || self.dir_of(partition).is_some_and(|dir| !self.fs.exists(&dir))
        {
            return Err(LogManagerError::Unreadable { reason: last.reason.clone() });
        }
        Ok(())
    }

    /// Returns the directory of a known log.
    pub(super) fn dir_of(&self, partition: &TopicPartition) -> Option<PathBuf> {
        self.logs.lock().get(partition).map(|entry| entry.dir.path().join(dir_name(partition)))
    }

    /// Records that the log could not be opened, typically by an earlier process. The next [`Self::retry_unreadable`] tries
    /// again.
    pub fn was_unreadable(&self, partition: &TopicPartition, topic_id: Uuid) {
        let attempt = Attempt { topic_id, ..Attempt::default() };
        self.unreadable.0.lock().entry(partition.clone()).or_insert(attempt);
    }

    /// Records the result of opening a log. An error that needs operator action becomes `Unreadable`.
    pub(super) fn note_opening<T>(
        &self,
        partition: &TopicPartition,
        topic_id: Uuid,
        opened: Result<T, LogManagerError>,
        now: Millis,
    ) -> Result<T, LogManagerError> {
        let mut attempts = self.unreadable.0.lock();
        // A topic of this name was undeleted while the log was being opened. Its files must still be searched for.
        if attempts.get(partition).is_some_and(|last| last.search.is_some()) {
            return opened;
        }
        let error = match opened {
            Ok(opened) => {
                if attempts.remove(partition).is_some() {
                    tracing::info!(%partition, "opened a log that previously failed to open");
                }
                return Ok(opened);
            }
            Err(error) if !is_permanent(&error) => return Err(error),
            Err(error) => error,
        };
        let before = attempts.get(partition).filter(|last| last.topic_id == topic_id);
        let wait_ms = before.map_or(0, |last| last.wait_ms * 2).clamp(WAIT_MIN_MS, WAIT_MAX_MS);
        let remedy = self.remedy(partition, &error);
        if before.is_none_or(|last| last.reason.is_empty()) {
            tracing::error!(%partition, %error, "failed to open a log, so its replica is offline; {remedy}");
            self.placed.lock().push(LogPlacement {
                partition: partition.clone(),
                topic_id,
                dir: if matches!(error, LogManagerError::Short { .. }) {
                    INCOMPLETE_DIR
                } else {
                    Uuid::LOST_DIR
                },
            });
        }
        let reason = error.to_string();
        let next = Millis(now.0.saturating_add(wait_ms));
        let needs_replacement = matches!(error, LogManagerError::TextFile(TextFileError::Malformed { .. }));
        attempts.insert(
            partition.clone(),
            Attempt {
                topic_id,
                reason: reason.clone(),
                remedy,
                needs_replacement,
                wait_ms,
                next,
                search: None,
            },
        );
        Err(LogManagerError::Unreadable { reason })
    }

    fn remedy(&self, partition: &TopicPartition, error: &LogManagerError) -> String {
        if matches!(error, LogManagerError::CaseConflict { .. }) {
            return "delete one of the two topics, or use a case-sensitive file system".to_owned();
        }
        let dir = self.dir_of(partition).unwrap_or_else(|| dir_name(partition).into());
        if io_error(error).is_some_and(|error| error.kind() == io::ErrorKind::PermissionDenied) {
            let user = platform::process::user_id();
            return format!(
                "make the broker's user the owner of its files: `chown -R {user} {}`",
                model::shell::quote(&dir.to_string_lossy())
            );
        }
        if matches!(error, LogManagerError::Log { source: StorageError::LostBeginning { .. }, .. }) {
            return "the broker fetches that file from remote storage. If that fails, make the store available, or restore the file from a backup"
                .to_owned();
        }
        if !matches!(error, LogManagerError::Short { .. }) {
            return format!("repair {}, or restore it from a backup", dir.display());
        }
        "the replica refetches its data once another replica leads. If none does, start all replicas, and if necessary run \
         `ottla partition elect --unclean`".to_owned()
    }

    /// Reports a damaged log like one that cannot be opened, so that its replica leaves the ISR and may discard it. With `false`, reports
    /// its directory again.
    pub fn condemn(&self, log: &ManagedLog, is_condemned: bool) {
        log.set_condemned(is_condemned);
        let dir = if is_condemned { Uuid::LOST_DIR } else { log.dir().id() };
        self.placed.lock().push(LogPlacement {
            partition: log.partition().clone(),
            topic_id: log.topic_id(),
            dir,
        });
    }

    /// Reports the directory of a log that the metadata shows as lost, if it is open and intact. The report of the loss may have
    /// overtaken the one that followed it.
    pub fn report_if_intact(&self, partition: &TopicPartition, topic_id: Uuid) {
        let Some(entry) = self.logs.lock().get(partition).cloned() else { return };
        // A log that is being opened reports by itself.
        let Some(state) = entry.state.try_lock() else { return };
        let State::Open(log) = &*state else { return };
        let is_readable = !self.unreadable.0.lock().contains_key(partition) && !log.dir().is_offline();
        let mut placed = self.placed.lock();
        if is_readable && log.topic_id() == topic_id && !log.is_condemned() {
            placed.push(LogPlacement { partition: partition.clone(), topic_id, dir: log.dir().id() });
        }
    }

    /// Returns the logs that this process has failed to open.
    #[must_use]
    pub fn offline_logs(&self) -> Vec<OfflineLog> {
        let attempts = self.unreadable.0.lock();
        let failed = attempts.iter().filter(|(_, last)| !last.remedy.is_empty());
        let describe = |(partition, last): (&TopicPartition, &Attempt)| OfflineLog {
            partition: partition.clone(),
            reason: last.reason.clone(),
            remedy: last.remedy.clone(),
        };
        failed.map(describe).collect()
    }

    /// Returns the logs that stay offline until [`Self::allow_replacement`] is called for them.
    #[must_use]
    pub fn logs_awaiting_replacement(&self) -> Vec<TopicPartition> {
        let attempts = self.unreadable.0.lock();
        attempts
            .iter()
            .filter(|(_, last)| last.needs_replacement)
            .map(|(partition, _)| partition.clone())
            .collect()
    }

    /// Lets an out-of-sync replica quarantine a log that it cannot open, and start an empty one. Call this only after the leader has
    /// answered that it has the records. The metadata alone proves nothing: the leader that it names may fail to open its log too.
    pub fn allow_replacement(&self, partition: &TopicPartition) {
        let Some(entry) = self.logs.lock().get(partition).cloned() else { return };
        let redundancy = entry.redundancy.lock();
        let is_out_of_sync = *redundancy == Redundancy::OutOfSync;
        entry.leader_has_answered.store(is_out_of_sync, Ordering::Relaxed);
        drop(redundancy);
        if is_out_of_sync {
            self.unreadable.retry_soon(partition);
        }
    }

    /// Returns whether any log could not be opened.
    #[must_use]
    pub fn has_unreadable(&self) -> bool {
        !self.unreadable.0.lock().is_empty()
    }

    /// Retries the unreadable logs whose backoff has expired. Blocks on disk I/O.
    pub fn retry_unreadable(&self, owners: &dyn LogOwners, now: Millis) {
        let attempts = self.unreadable.0.lock().clone();
        let has_searched = attempts.values().any(|last| matches!(last.search, Some(Search::Due(_))));
        for (partition, attempt) in attempts {
            let topic_id = attempt.topic_id;
            let topic = || owners.topic_of(&partition).filter(|(id, _)| *id == topic_id);
            let may_open = match attempt.search {
                _ if topic().is_none() => {
                    self.unreadable.forget(&partition, &attempt);
                    false
                }
                Some(Search::NotFound) => false,
                Some(search) => self.try_undelete(&partition, topic_id, search),
                None => true,
            };
            // The topic may have been deleted during the search.
            if may_open
                && let Some(topic) = topic()
                && self.open_by_owner(owners, &partition, &topic, now).is_none()
            {
                // Only an open log reports its directory, so a transient error must not end the attempts.
                self.was_unreadable(&partition, topic_id);
            }
        }
        if has_searched {
            // This also removes the list of never-written partitions, which would be wrong if the topic were
            // deleted again.
            self.remove_deleted();
        }
    }
}

/// Returns whether the error persists until an operator repairs the files. Failed or full disks and exhausted
/// system resources are handled elsewhere.
fn is_permanent(error: &LogManagerError) -> bool {
    match error {
        LogManagerError::Short { .. }
        | LogManagerError::CaseConflict { .. }
        | LogManagerError::Log {
            source: StorageError::Corrupt { .. } | StorageError::LostBeginning { .. },
            ..
        }
        | LogManagerError::Log { source: StorageError::TextFile(TextFileError::Malformed { .. }), .. }
        | LogManagerError::TextFile(TextFileError::Malformed { .. }) => true,
        error => io_error(error).is_some_and(|error| {
            use io::ErrorKind::{IsADirectory, NotADirectory, PermissionDenied};
            matches!(error.kind(), PermissionDenied | NotADirectory | IsADirectory)
        }),
    }
}

impl LogManagerError {
    /// Returns whether the error is transient: a retry may succeed without repairing the disk.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        matches!(self, Self::Hung { .. } | Self::Closing) || self.fault().is_transient()
    }

    pub(super) fn fault(&self) -> Fault {
        io_error(self).map_or(Fault::Other, Fault::of)
    }
}

fn io_error(error: &LogManagerError) -> Option<&io::Error> {
    match error {
        LogManagerError::Io { source, .. }
        | LogManagerError::TextFile(TextFileError::Io { source, .. })
        | LogManagerError::Log {
            source: StorageError::Io { source, .. } | StorageError::TextFile(TextFileError::Io { source, .. }),
            ..
        } => Some(source),
        _ => None,
    }
}
