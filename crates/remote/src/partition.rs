//! The remote segments of one partition, as the records of `__remote_log_metadata` say. Pure.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use model::{Offset, Uuid};
use storage::epoch_cache::{EpochStart, LeaderEpochCache};

use crate::metadata_record::{PartitionDeleteState, RemoteEvent, SegmentUpdate};
use crate::remote_log::RemoteLog;
use crate::segment::{RemoteSegment, SegmentState};

/// All remote segments of a partition that are not deleted, in whatever state, of whatever leader.
#[derive(Clone, Debug, Default)]
pub struct RemotePartition {
    segments: HashMap<Uuid, Arc<RemoteSegment>>,
    deletion: Option<PartitionDeleteState>,
    deleted_up_to: Offset,
    /// Segments that were deleted before their upload finished. The uploader may still have written objects afterwards.
    abandoned: HashSet<Uuid>,
}

/// Why a record changed nothing. No harm is done: a deposed leader writes such records, and so does one that begins a step
/// again after a crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReplayError {
    #[error("segment {0} is not known, or deleted")]
    Unknown(Uuid),
    #[error("segment {id} does not go from {from:?} to {to:?}")]
    State { id: Uuid, from: SegmentState, to: SegmentState },
    #[error("segment {0} is known already")]
    Known(Uuid),
}

impl RemotePartition {
    /// The only function that changes it. Records are replayed in the order of their partition, from its beginning.
    ///
    /// # Errors
    /// The record does not fit to those before it, and is passed over.
    pub fn replay(&mut self, event: &RemoteEvent) -> Result<(), ReplayError> {
        match event {
            RemoteEvent::Segment(segment) => self.replay_segment(segment),
            RemoteEvent::Update(update) => self.replay_update(update),
            RemoteEvent::PartitionDelete { state, .. } => {
                self.deletion = self.deletion.max(Some(*state));
                if *state == PartitionDeleteState::Finished {
                    let uploading =
                        self.segments.drain().filter(|(_, it)| it.state == SegmentState::CopyStarted);
                    self.abandoned.extend(uploading.map(|(id, _)| id));
                }
                Ok(())
            }
        }
    }

    fn replay_segment(&mut self, segment: &RemoteSegment) -> Result<(), ReplayError> {
        if self.segments.contains_key(&segment.id) {
            return Err(ReplayError::Known(segment.id));
        }
        if segment.state != SegmentState::DeleteFinished {
            self.segments.insert(segment.id, Arc::new(segment.clone()));
        }
        Ok(())
    }

    fn replay_update(&mut self, update: &SegmentUpdate) -> Result<(), ReplayError> {
        let id = update.segment_id;
        let segment = self.segments.get_mut(&id).ok_or(ReplayError::Unknown(id))?;
        if !segment.state.may_become(update.state) {
            return Err(ReplayError::State { id, from: segment.state, to: update.state });
        }
        if (segment.state, update.state) == (SegmentState::CopyStarted, SegmentState::DeleteStarted) {
            self.abandoned.insert(id);
        }
        if segment.state == SegmentState::CopyFinished {
            self.deleted_up_to = self.deleted_up_to.max(segment.end_offset());
        }
        if update.state == SegmentState::DeleteFinished {
            self.segments.remove(&id);
            return Ok(());
        }
        let segment = Arc::make_mut(segment);
        segment.state = update.state;
        segment.broker_id = update.broker_id;
        segment.event_timestamp = update.event_timestamp;
        if update.custom_metadata.is_some() {
            segment.custom_metadata.clone_from(&update.custom_metadata);
        }
        Ok(())
    }

    /// The segments that can be read, as one log, where the leader epochs of the log are `epochs`: from the start of the log, the
    /// part that is only remote included, to its end. To be made anew after a record or a new epoch; cheap to share.
    #[must_use]
    pub fn log(&self, epochs: &LeaderEpochCache) -> RemoteLog {
        let finished = self.segments.values().filter(|it| it.state == SegmentState::CopyFinished);
        RemoteLog::new(finished, epochs.entries())
    }

    /// What failed copies and deletions have left: to be deleted by the leader, one after the other. `is_copying` says which
    /// copies are under way; those of a leader that was deposed are not.
    #[must_use]
    pub fn unfinished(&self, is_copying: impl Fn(Uuid) -> bool) -> Vec<Arc<RemoteSegment>> {
        let is_left = |it: &&Arc<RemoteSegment>| match it.state {
            SegmentState::CopyStarted => !is_copying(it.id),
            SegmentState::DeleteStarted => true,
            SegmentState::CopyFinished | SegmentState::DeleteFinished => false,
        };
        self.sorted(is_left)
    }

    /// Copies that `log`, which was made with `epochs`, does not read: another leader copied the same, or what it copied is no
    /// longer part of the log. To be deleted by the leader, and by no other broker, whose epochs may be old.
    #[must_use]
    pub fn superseded(&self, log: &RemoteLog, epochs: &LeaderEpochCache) -> Vec<Arc<RemoteSegment>> {
        let Some(latest) = epochs.latest() else { return Vec::new() };
        // Of a later leader: this one was deposed and does not know it yet.
        let is_older = |epochs: &[EpochStart]| epochs.last().is_some_and(|last| last.epoch <= latest);
        self.sorted(|it| {
            it.state == SegmentState::CopyFinished
                && is_older(&it.leader_epochs)
                && !log.pieces().iter().any(|piece| piece.segment.id == it.id)
        })
    }

    fn sorted(&self, filter: impl Fn(&&Arc<RemoteSegment>) -> bool) -> Vec<Arc<RemoteSegment>> {
        let mut found: Vec<_> = self.segments.values().filter(filter).cloned().collect();
        found.sort_unstable_by_key(|it| (it.start_offset, it.id));
        found
    }

    /// Every segment that is known, in any state, by start offset.
    #[must_use]
    pub fn segments(&self) -> Vec<Arc<RemoteSegment>> {
        self.sorted(|_| true)
    }

    /// Where the last of the finished copies ended that were deleted, or are being deleted; 0: there is none.
    #[must_use]
    pub fn deleted_up_to(&self) -> Offset {
        self.deleted_up_to
    }

    #[must_use]
    pub fn segment(&self, segment_id: Uuid) -> Option<&Arc<RemoteSegment>> {
        self.segments.get(&segment_id)
    }

    #[must_use]
    pub fn is_known(&self, segment_id: Uuid) -> bool {
        self.segments.contains_key(&segment_id)
    }

    /// Returns whether the metadata proves that objects of this segment are garbage: its upload was started and then deleted.
    ///
    /// Not knowing a segment proves nothing. This node may have been restored from a backup that is older than the segment.
    #[must_use]
    pub fn is_abandoned(&self, segment_id: Uuid) -> bool {
        self.abandoned.contains(&segment_id) && !self.is_known(segment_id)
    }

    /// Whether the partition is being deleted, and how far that has come.
    #[must_use]
    pub fn deletion(&self) -> Option<PartitionDeleteState> {
        self.deletion
    }

    /// The end of what has been copied in the log's lineage: where the next copy begins. `None`: nothing is remote.
    #[must_use]
    pub fn copied_end(&self, epochs: &LeaderEpochCache) -> Option<Offset> {
        self.log(epochs).end_offset()
    }
}

#[cfg(test)]
mod tests;
