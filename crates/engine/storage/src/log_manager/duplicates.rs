//! Partitions whose name is in several log directories at startup.
//!
//! A log in an offline directory cannot be deleted. If its topic is created again or its replica returns meanwhile, the new log
//! goes to another directory. Only the metadata tells which one is current, so the others wait here until it is loaded.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use model::{TopicPartition, Uuid};

use super::{Entry, LogManager, LogManagerError, dir_name};

/// All logs with each name, including the one in [`LogManager::logs`].
pub(super) type Duplicates = BTreeMap<TopicPartition, Vec<Arc<Entry>>>;

impl LogManager {
    /// Keeps the log with the highest rank for each name, and sets the others aside, the lowest first. `rank` gets the partition, and
    /// the IDs of a log's topic and directory. A tie is left for [`Self::check_duplicates`]. Call this before any log is opened.
    pub fn resolve_duplicates<R: Ord>(&self, rank: impl Fn(&TopicPartition, Option<Uuid>, Uuid) -> R) {
        let duplicates = self.duplicates.lock().clone();
        for (partition, entries) in duplicates {
            let ranked = entries.into_iter().map(|entry| {
                let topic_id = self.topic_id_in(&path_of(&entry, &partition)).ok()?;
                Some((rank(&partition, topic_id, entry.dir.id()), entry))
            });
            let Some(mut ranked) = ranked.collect::<Option<Vec<_>>>() else { continue };
            ranked.sort_by(|(one, _), (other, _)| one.cmp(other));
            let Some((highest, current)) = ranked.pop() else { continue };
            if ranked.iter().any(|(rank, _)| *rank == highest) {
                continue;
            }
            let current_path = path_of(&current, &partition);
            self.logs.lock().insert(partition.clone(), current);
            // It may be a copy of one of the others.
            self.discard_future(&partition);
            for (_, entry) in ranked {
                let (path, current) = (path_of(&entry, &partition), current_path.display());
                match self.set_aside(&entry, &mut entry.state.lock(), &partition, Uuid::ZERO) {
                    Ok(()) => {
                        tracing::warn!(path = %path.display(), %current, "set aside an obsolete log with the name of another");
                    }
                    Err(error) => tracing::warn!(%partition, %error, "failed to rename a stray log"),
                }
            }
            self.duplicates.lock().remove(&partition);
        }
    }

    /// Checks that [`Self::resolve_duplicates`] has left one log per partition. Otherwise the node must not serve.
    ///
    /// # Errors
    /// `DuplicatePartition`.
    pub fn check_duplicates(&self) -> Result<(), LogManagerError> {
        let duplicates = self.duplicates.lock();
        match duplicates.first_key_value().map(|(partition, entries)| (partition, entries.as_slice())) {
            Some((partition, [first, second, ..])) => Err(duplicate(partition, first, second)),
            _ => Ok(()),
        }
    }

    /// Refuses two logs of one topic if a directory is a restored backup, because the metadata may be as old as the backup.
    pub(super) fn refuse_restored_duplicates(&self) -> Result<(), LogManagerError> {
        if !self.is_restored() {
            return Ok(());
        }
        for (partition, entries) in &*self.duplicates.lock() {
            let mut seen = BTreeMap::new();
            for entry in entries {
                if let Some(first) = seen.insert(self.topic_id_in(&path_of(entry, partition))?, entry) {
                    return Err(duplicate(partition, first, entry));
                }
            }
        }
        Ok(())
    }
}

fn path_of(entry: &Entry, partition: &TopicPartition) -> PathBuf {
    entry.dir.path().join(dir_name(partition))
}

fn duplicate(partition: &TopicPartition, first: &Entry, second: &Entry) -> LogManagerError {
    LogManagerError::DuplicatePartition {
        first: path_of(first, partition),
        second: path_of(second, partition),
    }
}
