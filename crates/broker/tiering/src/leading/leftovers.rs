//! Cleans up after interrupted copies and deletions in remote storage.

use std::sync::Arc;

use node::clock;
use remote_store::{RemoteLog, RemoteSegment, SegmentState};
use replication::PartitionOffsets;

use super::{Failure, LeaderPass, View, copied_up_to};
use crate::{key_of, ms_ago};

impl LeaderPass<'_> {
    /// Deletes the remains of interrupted copies and deletions, and duplicates of another leader's copies.
    pub(super) async fn delete_leftovers(&self, view: &View) -> Result<(), Failure> {
        let (image, now) = (self.node.image(), clock::now());
        let is_abandoned = |segment: &RemoteSegment| {
            let writer = segment.broker_id;
            writer == self.node.node_id
                || !image.broker(writer).is_some_and(|node| node.is_active())
                || ms_ago(now, segment.event_timestamp) > self.tiering.foreign_copy_grace_ms
        };
        let log = self.remote_log(&view.epochs);
        // A copy that looks unfinished may be the only one: its CopyFinished record may have been lost after
        // the local segment was deleted.
        let can_spare = |segment: &RemoteSegment| {
            segment.state != SegmentState::CopyStarted
                || segment.start_offset >= view.offsets.local_log_start_offset
                || is_covered_by_other_copies(segment, &log, view.offsets)
        };
        // This broker's unfinished copy of the next segment is kept, because it is retried under the same id.
        let next = copied_up_to(&log, view.offsets.local_log_start_offset, |_| true);
        let next = next.max(view.offsets.local_log_start_offset);
        let is_next = |segment: &RemoteSegment| {
            segment.state == SegmentState::CopyStarted
                && segment.broker_id == self.node.node_id
                && (segment.start_offset..=segment.last_offset).contains(&next)
        };
        let leftovers = self.tiering.remote_state.with(key_of(self.partition), |remote_state| {
            let mut found = remote_state.unfinished(|_| false);
            found.retain(|segment| can_spare(segment) && !is_next(segment));
            let superseded =
                remote_state.superseded(&log, &view.epochs, view.offsets.log_start_offset).into_iter();
            found
                .extend(superseded.filter(|segment| is_covered_by_other_copies(segment, &log, view.offsets)));
            found.retain(|segment| is_abandoned(segment));
            found
        });
        if !leftovers.is_empty() {
            // Some may be obsolete only because of the log start offset. Make it durable, so that a crash
            // cannot move it back.
            self.raise_start(view.offsets.log_start_offset).await?;
        }
        self.delete(&leftovers).await
    }

    /// Deletes segments one by one, rechecking each. This can be slow, and another broker may take over or
    /// delete them meanwhile.
    pub(super) async fn delete(&self, segments: &[Arc<RemoteSegment>]) -> Result<(), Failure> {
        for segment in segments {
            self.check()?;
            let is_as_it_was = self.tiering.remote_state.with(key_of(self.partition), |remote_state| {
                remote_state
                    .segment(segment.id)
                    .is_some_and(|remote_state| remote_state.state == segment.state)
            });
            if is_as_it_was {
                self.tiering.delete(&self.node, &self.id, std::slice::from_ref(segment)).await?;
            }
        }
        Ok(())
    }
}

/// Returns whether other copies hold all records of a segment. This leader's local log does not count,
/// because it may have lost records that were copied.
fn is_covered_by_other_copies(segment: &RemoteSegment, log: &RemoteLog, offsets: PartitionOffsets) -> bool {
    let mut at = segment.start_offset.max(offsets.log_start_offset);
    while at < segment.end_offset() {
        let Some(piece) = log.holding(at) else { return false };
        at = piece.end;
    }
    true
}
