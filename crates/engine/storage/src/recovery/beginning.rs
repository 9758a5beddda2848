//! Checks the first segments before a log is scanned: they may be deleted ones, or the log's beginning may be
//! lost.

use model::Offset;

use super::files::Files;
use super::quarantine::quarantine;
use crate::error::StorageError;
use crate::location::LogLocation;
use crate::producer_snapshots::remove_snapshots;
use crate::recovery::OpenHint;
use crate::segment::Segment;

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
