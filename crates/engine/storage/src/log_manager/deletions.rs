//! Log deletion: a deleted log disappears from lookups at once, and from the disk shortly afterwards.
//!
//! Deletions come from metadata updates, which other work waits for. The log is therefore removed from the
//! table immediately, and its directory is renamed later by a thread that may block. Creating a new log with
//! the same name completes the rename first.

use std::collections::HashMap;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use model::{TopicPartition, Uuid};
use parking_lot::Mutex;

use super::deletion_queue::Step;
use super::{DELETE_SUFFIX, Entry, FutureLog, LogManager, State, dir_name};
use crate::fault::Fault;

/// Pending deletions by partition. A topic may be deleted more than once before its files are.
#[derive(Debug, Default)]
pub(super) struct Deletions(Mutex<HashMap<TopicPartition, Vec<Arc<Deletion>>>>);

#[derive(Debug)]
pub(super) struct Deletion {
    entry: Arc<Entry>,
    /// The log's future log, if it was moving to another directory.
    future: Mutex<Option<Arc<FutureLog>>>,
    /// The new path, until the first thread that has synced the rename lists it in [`LogManager::deleted`].
    renamed: Mutex<Option<PathBuf>>,
}

impl LogManager {
    /// Removes the log from the table without blocking. Its files remain until [`Self::finish_deletions`].
    /// After a crash before that, the next startup deletes or quarantines them. Returns false if there is no such log.
    pub fn delete_later(&self, partition: &TopicPartition) -> bool {
        let mut deletions = self.deletions.0.lock();
        let Some(entry) = self.logs.lock().remove(partition) else { return false };
        let future = Mutex::new(self.futures.lock().remove(partition));
        deletions.entry(partition.clone()).or_default().push(Arc::new(Deletion {
            entry,
            future,
            renamed: Mutex::default(),
        }));
        true
    }

    /// Closes the logs passed to [`Self::delete_later`] and renames their directories to end in `-delete`,
    /// with one sync per log directory. The deletions are durable on return.
    pub fn finish_deletions(&self) {
        let partitions: Vec<TopicPartition> = self.deletions.0.lock().keys().cloned().collect();
        self.finish_deletions_of(&partitions, None);
        self.persist_never_created();
    }

    /// Like [`Self::finish_deletions`], for these partitions only. `own` is the entry whose state the caller
    /// has locked; it is skipped, since it may have been deleted too.
    pub(super) fn finish_deletions_of(&self, partitions: &[TopicPartition], own: Option<&Arc<Entry>>) {
        let mut by_dir: HashMap<PathBuf, Vec<Arc<Deletion>>> = HashMap::new();
        let mut done = Vec::new();
        for partition in partitions {
            let found = self.rename_deleted(partition, own);
            for deletion in &found {
                by_dir.entry(deletion.entry.dir.path().to_owned()).or_default().push(Arc::clone(deletion));
            }
            done.push((partition, found));
        }
        for (dir, mut deletions) in by_dir {
            if let Err(error) = self.fs.sync_dir(&dir) {
                tracing::warn!(log_dir = %dir.display(), logs = deletions.len(), %error, "failed to sync a log directory; its deleted logs stay on disk for now");
                // An undelete must find those that are kept.
                let is_unkept = |it: &mut Arc<Deletion>| {
                    !it.renamed.lock().clone().is_some_and(|path| self.is_kept(&path))
                };
                let unsynced: Vec<_> = deletions.extract_if(.., is_unkept).collect();
                // Only a sync that never reached the disk can be repeated. Otherwise the next startup removes or quarantines the logs.
                if Fault::of(&error) == Fault::Process {
                    for path in unsynced.iter().filter_map(|it| it.renamed.lock().clone()) {
                        self.deleted.retry_later(path, Step::SyncRename, io::Error::other(error.to_string()));
                    }
                }
            }
            for deletion in &deletions {
                // Stays locked until the path is listed, so that an undelete finds it in one of the two places.
                let mut renamed = deletion.renamed.lock();
                renamed.take().into_iter().for_each(|path| self.deleted.add_log(path));
            }
        }
        // Forget the deletions only after the sync. A thread that creates a log with the same name meanwhile,
        // possibly in another directory, then syncs this directory first.
        done.iter().for_each(|(partition, done)| self.deletions.forget(partition, done));
    }

    /// Returns whether one of the partition's pending deletions may be of this topic. Blocks on disk I/O.
    pub(super) fn is_being_deleted(&self, partition: &TopicPartition, topic_id: Uuid) -> bool {
        let pending = self.deletions.0.lock().get(partition).cloned().unwrap_or_default();
        pending.iter().any(|deletion| {
            let state = deletion.entry.state.lock();
            let path = match &*state {
                State::Open(log) => return log.topic_id() == topic_id,
                State::New | State::Closed => Some(deletion.entry.dir.path().join(dir_name(partition))),
                State::Gone => deletion.renamed.lock().clone(),
            };
            path.is_some_and(|path| self.topic_id_in(&path).map_or(true, |id| id == Some(topic_id)))
        })
    }

    /// Renames the logs of the partition's pending deletions other than `own`, and returns those deletions.
    pub(super) fn rename_deleted(
        &self,
        partition: &TopicPartition,
        own: Option<&Arc<Entry>>,
    ) -> Vec<Arc<Deletion>> {
        let mut found = self.deletions.0.lock().get(partition).cloned().unwrap_or_default();
        found.retain(|deletion| own.is_none_or(|own| !Arc::ptr_eq(own, &deletion.entry)));
        found.iter().for_each(|deletion| self.rename_deleted_log(partition, deletion));
        found
    }

    /// Renames a deleted log's directory, without syncing.
    fn rename_deleted_log(&self, partition: &TopicPartition, deletion: &Deletion) {
        if let Some(future) = deletion.future.lock().take() {
            self.rename_future_for_deletion(&future);
        }
        // Another thread that is handling the same deletion holds this lock until it is done.
        let mut state = deletion.entry.state.lock();
        if matches!(*state, State::Gone) {
            return;
        }
        let rename_for_deletion =
            self.close_and_rename(&deletion.entry, &mut state, partition, Uuid::ZERO, DELETE_SUFFIX);
        match rename_for_deletion {
            Ok(renamed) => *deletion.renamed.lock() = renamed,
            Err(error) => tracing::warn!(%partition, %error, "failed to rename a log for deletion"),
        }
    }
}

impl Deletions {
    pub(super) fn is_empty(&self) -> bool {
        self.0.lock().is_empty()
    }

    fn forget(&self, partition: &TopicPartition, done: &[Arc<Deletion>]) {
        let mut deletions = self.0.lock();
        if let Some(left) = deletions.get_mut(partition) {
            left.retain(|deletion| !done.iter().any(|done| Arc::ptr_eq(done, deletion)));
            if left.is_empty() {
                deletions.remove(partition);
            }
        }
    }
}
