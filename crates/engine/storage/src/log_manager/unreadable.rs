//! Logs that cannot be opened although their disk works, because their files belong to another user or are
//! corrupt.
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

use model::{Millis, TopicPartition, Uuid};
use parking_lot::Mutex;

use super::recover::Known;
use super::{LogManager, LogManagerError, LogPlacement, RESTORED, dir_name};
use crate::checkpoint::TextFileError;
use crate::error::StorageError;
use crate::fault::Fault;

/// Minimum delay between attempts, since opening a corrupt log may read much of it.
const WAIT_MIN_MS: i64 = 5_000;
const WAIT_MAX_MS: i64 = 60_000;

/// The logs that could not be opened. Normally empty.
#[derive(Debug, Default)]
pub(super) struct Unreadable(Mutex<BTreeMap<TopicPartition, Attempt>>);

#[derive(Clone, Debug)]
struct Attempt {
    topic_id: Uuid,
    /// Empty if an earlier process failed to open the log and this one has not tried yet.
    reason: String,
    wait_ms: i64,
    next: Millis,
    /// Set if the log's files must first be restored from a deleted topic.
    search: Option<Search>,
}

/// The state of the search for a deleted log's files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Search {
    Due,
    NotFound,
}

impl Unreadable {
    /// See [`LogManager::schedule_restore`].
    pub(super) fn schedule_restore(&self, partitions: &[TopicPartition], topic_id: Uuid) {
        let reason = "still searching for the files of the deleted topic".to_owned();
        let attempt = Attempt { topic_id, reason, wait_ms: 0, next: Millis(0), search: Some(Search::Due) };
        // Insert all under one lock: the topic's search counts as finished when none is due.
        self.0.lock().extend(partitions.iter().map(|partition| (partition.clone(), attempt.clone())));
    }

    /// Records the result of a search. A log without files stays unreadable until `allow_empty_restart`. Returns true
    /// once all of the topic's logs have been searched for.
    pub(super) fn record_search(&self, partition: &TopicPartition, topic_id: Uuid, found: bool) -> bool {
        let mut attempts = self.0.lock();
        if found {
            attempts.remove(partition);
        } else if let Some(last) = attempts.get_mut(partition) {
            last.search = Some(Search::NotFound);
        }
        !attempts.values().any(|other| other.search == Some(Search::Due) && other.topic_id == topic_id)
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

    /// Records that an earlier process could not open the log. The next [`Self::retry_unreadable`] tries
    /// again.
    pub fn was_unreadable(&self, partition: &TopicPartition, topic_id: Uuid) {
        let attempt = Attempt { topic_id, reason: String::new(), wait_ms: 0, next: Millis(0), search: None };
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
        // The topic was deleted and restored while the log was being opened. Its files must still be searched for.
        if attempts.get(partition).is_some_and(|last| last.search.is_some() && last.topic_id == topic_id) {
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
        if before.is_none_or(|last| last.reason.is_empty()) {
            tracing::error!(%partition, %error, "failed to open a log, so its replica is offline; {}", self.remedy(partition, &error));
            self.placed.lock().push(LogPlacement {
                partition: partition.clone(),
                topic_id,
                dir: Uuid::LOST_DIR,
            });
        }
        let reason = error.to_string();
        let next = Millis(now.0.saturating_add(wait_ms));
        attempts.insert(
            partition.clone(),
            Attempt { topic_id, reason: reason.clone(), wait_ms, next, search: None },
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
        format!(
            "the replica refetches its data once another replica leads, if necessary after `ottla partition \
             elect --unclean`. Otherwise restore {} from a backup, or create the file {} and restart to keep only \
             the intact prefix",
            dir.display(),
            dir.with_file_name(RESTORED).display()
        )
    }

    /// Returns whether any log could not be opened.
    #[must_use]
    pub fn has_unreadable(&self) -> bool {
        !self.unreadable.0.lock().is_empty()
    }

    /// Retries the unreadable logs whose backoff has expired. Blocks on disk I/O. `known` is the same as for
    /// [`LogManager::recover`].
    pub fn retry_unreadable(&self, known: &Known<'_>, now: Millis) {
        let attempts = self.unreadable.0.lock();
        let partitions: Vec<(TopicPartition, Option<Search>)> =
            attempts.iter().map(|(partition, last)| (partition.clone(), last.search)).collect();
        drop(attempts);
        let has_searched = partitions.iter().any(|(_, search)| *search == Some(Search::Due));
        for (partition, search) in partitions {
            match known(&partition) {
                Some(_) if search == Some(Search::NotFound) => {}
                Some((topic_id, _))
                    if search.is_some() && !self.try_restore_deleted(&partition, topic_id) => {}
                // `get_or_create` records the result.
                Some((topic_id, config)) => drop(self.get_or_create(&partition, topic_id, config, now)),
                None => drop(self.unreadable.0.lock().remove(&partition)),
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
        | LogManagerError::Log { source: StorageError::Corrupt { .. }, .. }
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
        matches!(self, Self::Hung { .. } | Self::Closing)
            || io_error(self).is_some_and(|error| Fault::of(error).is_transient())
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
