//! Checks the list of segments before a log is scanned: the first may be deleted ones, and any may be lost.

use std::sync::Arc;

use model::{Millis, Offset};

use super::files::Files;
use super::quarantine::quarantine;
use crate::error::StorageError;
use crate::fs::Open;
use crate::gap_limits::GapLimits;
use crate::location::{LOG_SUFFIX, LogLocation};
use crate::producer_snapshots::remove_snapshots;
use crate::recovery::OpenHint;
use crate::segment::Segment;
use crate::summary::Summary;

/// Puts an empty file in the place of each durable segment that has vanished before the last one, so that it is repaired like any other
/// damage. Its indexes reveal it, or else the log start offset. Removes all other indexes without a segment: a power loss may drop only the
/// `.log` file, and a later segment with that name must not inherit them.
pub(super) fn restore_lost(
    location: &Arc<LogLocation>,
    segments: &mut Vec<Segment>,
    files: &Files,
    (hint, summary): (OpenHint, Option<Summary>),
    is_compacted: bool,
    now: Millis,
) -> Result<(), StorageError> {
    let start = hint.log_start_offset.unwrap_or(Offset(i64::MAX));
    let is_durable =
        |next: &Segment| start < next.base_offset && Some(next.base_offset) <= hint.recovery_point;
    let restore = |segments: &mut Vec<Segment>, index: usize, segment: Segment| {
        let path = location.path(segment.base_offset, LOG_SUFFIX);
        location.fs.open(&path, Open::CreateNew).map_err(|error| StorageError::io(&path, error))?;
        segments.insert(index, segment);
        Ok::<_, StorageError>(())
    };
    for base_offset in &files.orphans {
        let orphan = Segment::existing(location, *base_offset, 0, now);
        let index = segments.partition_point(|segment| segment.base_offset < *base_offset);
        let previous = index.checked_sub(1).and_then(|index| segments.get(index));
        let is_uncovered = || previous.is_none_or(|it| matches!(it.find(*base_offset), Ok(None)));
        // Compaction leaves the indexes of merged segments only while a swap file exists, and the first segment keeps its name.
        let may_be_left_over = if is_compacted { files.had_swap && index > 0 } else { files.was_interrupted };
        if summary.is_some()
            && !may_be_left_over
            && segments.get(index).is_some_and(is_durable)
            && is_uncovered()
        {
            restore(segments, index, orphan)?;
        } else {
            orphan.remove()?;
        }
    }
    // A tiered log starts before its first segment.
    let local_start = summary.and_then(|it| it.digest).map_or(start, |it| it.start.max(start));
    let limits = summary.map_or(GapLimits::UNLIMITED, Summary::gap_limits).at_least(local_start);
    if segments
        .first()
        .is_some_and(|first| is_durable(first) && !limits.allows_hole_before(first.base_offset))
    {
        restore(segments, 0, Segment::existing(location, local_start, 0, now))?;
    }
    Ok(())
}

/// Returns whether nothing of the log was flushed and its first segment is missing although later ones exist.
/// A power loss can drop directory entries in any order, whereas retention removes segments only after the
/// checkpoint is updated. Proving this takes both checkpoints.
pub(super) fn lost_first_segment(segments: &[Segment], hint: OpenHint) -> bool {
    let (Some(recovery_point), Some(start)) = (hint.recovery_point, hint.log_start_offset) else {
        return false;
    };
    recovery_point <= start && segments.first().is_some_and(|first| first.base_offset > start)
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

/// Returns whether every segment that was not fully flushed still has its in-memory inode marker.
pub(super) fn has_inode_marker(segments: &[Segment], hint: OpenHint) -> Result<bool, StorageError> {
    let recovery_point = hint.recovery_point.unwrap_or(Offset(0));
    let first = segments.partition_point(|segment| segment.base_offset <= recovery_point).saturating_sub(1);
    for segment in segments.get(first..).unwrap_or_default() {
        if !segment.file()?.has_inode_marker() {
            return Ok(false);
        }
    }
    Ok(true)
}
