//! Checks the list of segments before a log is scanned: the first may be deleted ones, and any may be lost.

use model::Offset;

use super::Recovery;
use super::files::Files;
use super::quarantine::quarantine;
use crate::error::StorageError;
use crate::fs::Open;
use crate::location::LogLocation;
use crate::producer_snapshots::remove_snapshots;
use crate::segment::Segment;

impl Recovery<'_> {
    /// Creates an empty file for each lost durable segment before the last one, so that it is repaired like any other
    /// damage.
    ///
    /// A segment at 100 is known to be lost if its indexes remain between the segments at 0 and 200, or if the log
    /// start offset is 100 and the first segment begins at 200.
    ///
    /// Removes all other indexes without a segment: a power loss may drop only the `.log` file, and a later segment
    /// with that name must not inherit them.
    pub(super) fn restore_lost(
        &self,
        segments: &mut Vec<Segment>,
        files: &Files,
    ) -> Result<(), StorageError> {
        let start = self.local_start().unwrap_or(Offset(i64::MAX));
        let is_durable =
            |next: &Segment| start < next.base_offset && next.base_offset <= self.plan.synced_below();
        let restore = |segments: &mut Vec<Segment>, index: usize, segment: Segment| {
            let path = segment.path();
            self.location.fs.open(&path, Open::CreateNew).map_err(|error| StorageError::io(&path, error))?;
            segments.insert(index, segment);
            Ok::<_, StorageError>(())
        };
        for base_offset in &files.orphans {
            let orphan = Segment::existing(self.location, *base_offset, 0, self.now);
            let index = segments.partition_point(|segment| segment.base_offset < *base_offset);
            let previous = index.checked_sub(1).and_then(|index| segments.get(index));
            let is_uncovered = || previous.is_none_or(|it| matches!(it.find(*base_offset), Ok(None)));
            // Compaction leaves the indexes of merged segments only while a swap file exists, and the first segment keeps its name.
            let may_be_left_over = if self.config.cleanup_policy.compact {
                files.had_swap && index > 0
            } else {
                files.was_interrupted
            };
            if self.plan.summary.is_some()
                && !may_be_left_over
                && segments.get(index).is_some_and(is_durable)
                && is_uncovered()
            {
                restore(segments, index, orphan)?;
            } else {
                orphan.remove()?;
            }
        }
        match segments.first().and_then(|first| self.lost_beginning(first.base_offset)) {
            Some(base_offset) => {
                restore(segments, 0, Segment::existing(self.location, base_offset, 0, self.now))
            }
            None => Ok(()),
        }
    }

    /// A tiered log starts before its first segment, and only its summary tells where that should begin.
    fn local_start(&self) -> Option<Offset> {
        let start = self.plan.log_start_offset?;
        Some(self.plan.digest().map_or(start, |it| it.start.max(start)))
    }

    /// If durable records before the `first` segment are missing, returns the base offset of a segment that can hold them.
    fn lost_beginning(&self, first: Offset) -> Option<Offset> {
        let start = self.plan.log_start_offset?;
        let is_known = self.config.tiered.is_none() || self.plan.summary.is_some();
        let local_start = self.local_start()?;
        let is_lost = is_known
            && self.plan.requires(local_start)
            && !self.plan.limits.at_least(local_start).allows_hole_before(first);
        // DeleteRecords can put the start within a batch, which the segment must hold whole.
        let lowest = Offset((first.0 - i64::from(i32::MAX)).max(0)).min(start);
        is_lost.then_some(if local_start == start { lowest } else { local_start })
    }

    /// Empties a log that was never synced and has lost its first segment. A power loss can drop unsynced files in any
    /// order: it may keep the segment at 100 and drop the one at 0. Retention cannot be the cause, because it would
    /// have checkpointed a log start offset of 100 first.
    pub(super) fn remove_unacknowledged(
        &self,
        segments: &mut Vec<Segment>,
        files: &Files,
    ) -> Result<(), StorageError> {
        let lacks_beginning = match segments.first() {
            Some(first) => {
                self.plan.needs_first_segment && Some(first.base_offset) > self.plan.log_start_offset
            }
            None => !files.snapshots.is_empty(),
        };
        if lacks_beginning {
            remove_all(
                self.location,
                segments,
                files,
                "the preceding records were never flushed and are lost",
            )?;
        }
        Ok(())
    }
}

/// Removes the segments that lie entirely below the log start offset. They were deleted or about to be, but a
/// power loss may bring some back, with gaps between them.
pub(super) fn remove_deleted(
    segments: &mut Vec<Segment>,
    log_start_offset: Offset,
) -> Result<(), StorageError> {
    while segments.get(1).is_some_and(|next| next.base_offset <= log_start_offset) {
        let segment = segments.remove(0);
        tracing::info!(path = %segment.path().display(), %log_start_offset, "removing a segment below the log start offset");
        segment.remove()?;
    }
    Ok(())
}

pub(super) fn remove_all(
    location: &LogLocation,
    segments: &mut Vec<Segment>,
    files: &Files,
    reason: &str,
) -> Result<(), StorageError> {
    // Remove the last segment first, so that a crash midway leaves no gap.
    while let Some(last) = segments.pop() {
        quarantine(location, &last, reason)?;
    }
    let removed = remove_snapshots(location, &files.snapshots);
    // The log restarts empty. Sync, so that its old files cannot reappear under the new log's recovery point.
    removed
        .and_then(|()| location.fs.sync_dir(&location.dir))
        .map_err(|error| StorageError::io(&location.dir, error))
}

/// Returns whether every segment that was not fully flushed still has its [inode marker](crate::fs::File::set_inode_marker).
pub(super) fn has_inode_markers(
    segments: &[Segment],
    recovery_point: Option<Offset>,
) -> Result<bool, StorageError> {
    let recovery_point = recovery_point.unwrap_or_default();
    let first = segments.partition_point(|segment| segment.base_offset <= recovery_point).saturating_sub(1);
    for segment in segments.get(first..).unwrap_or_default() {
        if !segment.file()?.has_inode_marker() {
            return Ok(false);
        }
    }
    Ok(true)
}
