//! Tiered logs that lack the producer snapshot at their first segment.
//!
//! The batches before that segment are only in remote storage, so the log cannot derive the snapshot. It keeps all its files, and the
//! operation that needs the snapshot fails with `LostBeginning`: opening the log, a truncation, a move or a repair. The tiering service
//! then fetches the producer state, and the operation's next attempt succeeds.

use std::ops::Range;
use std::sync::Arc;

use model::batch::BATCH_HEADER_LEN;
use model::{BatchHeader, LeaderEpoch, Offset, TopicPartition, Uuid};

use super::log_dir::LogDir;
use super::{LogManager, State, dir_name};
use crate::epoch_cache::LeaderEpochCache;
use crate::error::StorageError;
use crate::fs::{Open, read_exact_at};
use crate::location::{LOG_SUFFIX, LogLocation, SNAPSHOT_SUFFIX};
use crate::producer_snapshots::write_snapshot;
use crate::producer_state::ProducerState;
use crate::recovery::load_epochs;

/// A log that needs the producer state at its first segment.
#[derive(Clone, Debug)]
pub struct LostBeginning {
    pub partition: TopicPartition,
    pub topic_id: Uuid,
    /// From the log start offset to the first segment.
    pub remote_offsets: Range<Offset>,
    /// The leader epochs that are still known. They tell which remote segments belong to the log.
    pub epochs: LeaderEpochCache,
}

impl LogDir {
    /// Lists the log in [`LogManager::lost_beginnings`], if that is the cause of `error`.
    pub(super) fn note_lost_beginning(
        &self,
        partition: &TopicPartition,
        topic_id: Uuid,
        error: &StorageError,
    ) {
        if let StorageError::LostBeginning { offset, .. } = error {
            self.lost_beginnings.lock().insert(partition.clone(), (topic_id, *offset));
        }
    }
}

impl LogManager {
    /// Returns whether [`Self::lost_beginnings`] may have a result. Does not block.
    #[must_use]
    pub fn has_lost_beginnings(&self) -> bool {
        self.dirs.iter().any(|dir| !dir.lost_beginnings.lock().is_empty())
    }

    /// Returns the logs that wait for [`Self::restore_beginning`]. Blocks on disk I/O.
    #[must_use]
    pub fn lost_beginnings(&self) -> Vec<LostBeginning> {
        let mut found = Vec::new();
        for dir in self.dirs.iter().filter(|dir| dir.is_responsive()) {
            let noted = dir.lost_beginnings.lock().clone();
            for (partition, (topic_id, first)) in noted {
                match self.describe_beginning(dir, &partition, topic_id, first) {
                    Some(lost) => found.push(lost),
                    None => drop(dir.lost_beginnings.lock().remove(&partition)),
                }
            }
        }
        found
    }

    /// Returns `None` if the log has left `dir`, or no longer begins with the segment at `first`.
    fn describe_beginning(
        &self,
        dir: &Arc<LogDir>,
        partition: &TopicPartition,
        topic_id: Uuid,
        first: Offset,
    ) -> Option<LostBeginning> {
        let entry = self.logs.lock().get(partition).cloned().filter(|entry| Arc::ptr_eq(&entry.dir, dir))?;
        let (start, epochs) = match &*entry.state.lock() {
            State::Open(managed) if managed.topic_id() == topic_id => {
                let log = managed.lock().ok().filter(|log| log.first_segment_offset() == Some(first))?;
                (log.earliest_offset(), log.epochs().clone())
            }
            State::Closed => {
                let start = dir.log_start_offset(partition).unwrap_or_default();
                (start, stored_epochs(&location_of(dir, partition), first))
            }
            State::New | State::Open(_) | State::Gone => return None,
        };
        let remote_offsets = start.min(first)..first;
        Some(LostBeginning { partition: partition.clone(), topic_id, remote_offsets, epochs })
    }

    /// Durably stores the producer state at the end of `lost.remote_offsets`. Does nothing if the log no longer needs it. Blocks on disk I/O.
    ///
    /// # Errors
    /// `Io`.
    pub fn restore_beginning(
        &self,
        lost: &LostBeginning,
        producers: &ProducerState,
    ) -> Result<(), StorageError> {
        let LostBeginning { partition, topic_id, .. } = lost;
        let first = lost.remote_offsets.end;
        let Some(entry) = self.logs.lock().get(partition).cloned() else { return Ok(()) };
        let dir = &entry.dir;
        let store = || -> Result<(), StorageError> {
            if dir.lost_beginnings.lock().get(partition) != Some(&(*topic_id, first)) {
                return Ok(());
            }
            let location = location_of(dir, partition);
            let path = location.path(first, SNAPSHOT_SUFFIX);
            let file = write_snapshot(&location, first, producers)?;
            let synced = file.sync_data().and_then(|()| location.fs.sync_dir(&location.dir));
            synced.map_err(|error| StorageError::io(&path, error))?;
            dir.lost_beginnings.lock().remove(partition);
            dir.note_damage(
                &format_args!("{} was missing or damaged", path.display()),
                "restored it from remote storage",
            );
            Ok(())
        };
        let state = entry.state.lock();
        let stored = match &*state {
            State::Closed => store(),
            State::Open(managed) => {
                let managed = Arc::clone(managed);
                drop(state);
                // No truncation or restart may replace the first segment meanwhile.
                let _structure = managed.structure();
                let is_current = managed.lock().is_ok_and(|log| log.first_segment_offset() == Some(first));
                return if is_current { store().inspect_err(|error| dir.check_disk(error)) } else { Ok(()) };
            }
            State::New | State::Gone => Ok(()),
        };
        drop(state);
        self.unreadable.retry_soon(partition);
        stored.inspect_err(|error| dir.check_disk(error))
    }
}

fn location_of(dir: &LogDir, partition: &TopicPartition) -> LogLocation {
    LogLocation::new(dir.fs_of_log(partition), dir.path().join(dir_name(partition)))
}

/// Returns the leader epochs of a closed log. If their checkpoint is lost or contradicts the first batch, returns only that batch's epoch.
fn stored_epochs(location: &LogLocation, first: Offset) -> LeaderEpochCache {
    let mut epochs = load_epochs(location).ok().flatten().unwrap_or_default();
    if let Some(epoch) = first_epoch(location, first).filter(|it| epochs.epoch_for_offset(first) != Some(*it))
    {
        epochs.clear();
        epochs.assign(epoch, first);
    }
    epochs
}

fn first_epoch(location: &LogLocation, first: Offset) -> Option<LeaderEpoch> {
    let file = location.fs.open(&location.path(first, LOG_SUFFIX), Open::Read).ok()?;
    let mut bytes = [0; BATCH_HEADER_LEN];
    read_exact_at(&*file, &mut bytes, 0).ok()?;
    Some(BatchHeader::parse(&bytes).ok().filter(|header| header.base_offset == first)?.partition_leader_epoch)
}
