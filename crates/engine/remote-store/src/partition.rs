//! The remote segments of one partition, according to the records of `__remote_log_metadata`. Pure.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use model::{LeaderEpoch, Offset, Uuid};
use storage::epoch_cache::{EpochStart, LeaderEpochCache};

use crate::metadata_record::{PartitionDeleteState, RemoteEvent, SegmentUpdate};
use crate::remote_log::RemoteLog;
use crate::segment::{RemoteSegment, SegmentState};

/// All remote segments of a partition that are not deleted, in any state and from any leader.
#[derive(Clone, Debug, Default)]
pub struct RemotePartition {
    segments: HashMap<Uuid, Arc<RemoteSegment>>,
    deletion: Option<PartitionDeleteState>,
    deleted_up_to: Offset,
    /// Segments that were deleted before their upload finished. The uploader may still have written objects afterwards.
    abandoned: HashSet<Uuid>,
}

/// The reason a record had no effect. This is harmless: a deposed leader writes such records, and so does a
/// leader that repeats a step after a crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReplayError {
    #[error("segment {0} is unknown or deleted")]
    Unknown(Uuid),
    #[error("segment {id} cannot change state from {from:?} to {to:?}")]
    State { id: Uuid, from: SegmentState, to: SegmentState },
    #[error("segment {0} already exists")]
    Known(Uuid),
}

impl RemotePartition {
    /// Applies a record; this is the only mutator. Records must be replayed in order from the beginning of
    /// their partition.
    ///
    /// # Errors
    /// The record is inconsistent with the earlier ones and is skipped.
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

    /// Returns the readable segments as one log. `epochs` must cover the whole log, including the part that
    /// is only remote. Rebuild the result after each record or new epoch; it is cheap to share.
    #[must_use]
    pub fn log(&self, epochs: &LeaderEpochCache) -> RemoteLog {
        RemoteLog::new(self.finished(), epochs.entries())
    }

    /// Returns the finished copies, in no order.
    pub fn finished(&self) -> impl Iterator<Item = &Arc<RemoteSegment>> {
        self.segments.values().filter(|it| it.state == SegmentState::CopyFinished)
    }

    /// Returns the last leader epoch and the end offset of the finished copy with the newest records.
    #[must_use]
    pub fn newest_end(&self) -> Option<(LeaderEpoch, Offset)> {
        self.finished().filter_map(|it| Some((it.leader_epochs.last()?.epoch, it.end_offset()))).max()
    }

    /// Returns whether there is no segment in any state.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.segments.is_empty()
    }

    /// Returns the segments left by failed copies and deletions, which the leader deletes one by one.
    /// `is_copying` identifies the copies in progress, which do not include those of a deposed leader.
    #[must_use]
    pub fn unfinished(&self, is_copying: impl Fn(Uuid) -> bool) -> Vec<Arc<RemoteSegment>> {
        let is_left = |it: &&Arc<RemoteSegment>| match it.state {
            SegmentState::CopyStarted => !is_copying(it.id),
            SegmentState::DeleteStarted => true,
            SegmentState::CopyFinished | SegmentState::DeleteFinished => false,
        };
        self.sorted(is_left)
    }

    /// Returns the finished copies that `log`, built with `epochs`, does not read, because another leader copied the same records or
    /// they lie below `log_start_offset`. Only the leader may delete them, since another broker's epochs may be stale.
    ///
    /// A copy of records that the log has lost is not superseded by the records that reuse its offsets. It may be their only copy.
    #[must_use]
    pub fn superseded(
        &self,
        log: &RemoteLog,
        epochs: &LeaderEpochCache,
        log_start_offset: Offset,
    ) -> Vec<Arc<RemoteSegment>> {
        let Some(latest) = epochs.latest() else { return Vec::new() };
        // The usual case: each piece is of a different segment, so the log reads them all.
        if self.finished().count() == log.pieces().len() {
            return Vec::new();
        }
        let read: HashSet<Uuid> = log.pieces().iter().map(|piece| piece.segment.id).collect();
        // A segment from a later epoch means that this leader was deposed and does not know it yet.
        let is_older = |epochs: &[EpochStart]| epochs.last().is_some_and(|last| last.epoch <= latest);
        let is_abandoned = |it: &RemoteSegment| {
            it.end_offset() > log_start_offset
                && it.leader_epochs.last().map(|last| last.epoch) != epochs.epoch_for_offset(it.last_offset)
        };
        self.sorted(|it| {
            it.state == SegmentState::CopyFinished
                && is_older(&it.leader_epochs)
                && !read.contains(&it.id)
                && !is_abandoned(it)
        })
    }

    fn sorted(&self, filter: impl Fn(&&Arc<RemoteSegment>) -> bool) -> Vec<Arc<RemoteSegment>> {
        let mut found: Vec<_> = self.segments.values().filter(filter).cloned().collect();
        found.sort_unstable_by_key(|it| (it.start_offset, it.id));
        found
    }

    /// Returns every known segment, in any state, sorted by start offset.
    #[must_use]
    pub fn segments(&self) -> Vec<Arc<RemoteSegment>> {
        self.sorted(|_| true)
    }

    /// Returns the highest end offset among finished copies that were or are being deleted, or 0 if there are
    /// none.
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
    /// An unknown segment proves nothing: this node may have been restored from a backup that is older than
    /// the segment.
    #[must_use]
    pub fn is_abandoned(&self, segment_id: Uuid) -> bool {
        self.abandoned.contains(&segment_id) && !self.is_known(segment_id)
    }

    /// Returns the progress of the partition's deletion, if it is being deleted.
    #[must_use]
    pub fn deletion(&self) -> Option<PartitionDeleteState> {
        self.deletion
    }

    /// Returns the end of the copied records in the log's lineage, where the next copy begins, or `None` if
    /// nothing is remote.
    #[must_use]
    pub fn copied_end(&self, epochs: &LeaderEpochCache) -> Option<Offset> {
        self.log(epochs).end_offset()
    }
}

#[cfg(test)]
mod tests;
