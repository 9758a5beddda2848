//! Replaces a group of segments with their compacted segment, such that a crash at any point leaves a
//! readable log.
//!
//! ```text
//! X.*.cleaned written, synced, their names synced; the checkpoint counts what they replace as durable,
//!                                                  and `tombstone-checkpoint` covers the tombstones that they lack
//!   ─▶ lock: renamed to X.*.swap, readers find it from here on ─▶ names synced     until here a crash undoes it,
//!   ─▶ old files renamed to *.deleted ─▶ names synced                              from here on it is completed
//!   ─▶ lock: X.*.swap renamed to X.* ─▶ names synced ─▶ *.deleted removed after file.delete.delay.ms
//! ```
//!
//! At startup, `.swap` files are deleted if there is a `.cleaned` file at or before their offset, because
//! then not all files were renamed. Otherwise every segment that begins within the new segment is deleted.
//! The new segment's last batch ends where the last replaced segment ended.
//!
//! `ManagedLog::structure` is held throughout, so nothing else can remove or truncate segments. The log's own
//! lock, which appends need, is held for a few renames at a time, never for a sync.

use std::path::PathBuf;
use std::sync::Arc;

use model::Offset;

use super::output::discard;
use super::{CleanError, Pace};
use crate::error::StorageError;
use crate::location::{LogLocation, SWAP_SUFFIX};
use crate::log::{CleaningChanged, LogConfig, SegmentShape};
use crate::log_manager::ManagedLog;
use crate::segment::Segment;

/// Replaces `old` with `new`, which lacks tombstones or markers only below `removed_below`.
/// `is_allowed` judges the log's settings at that moment. Returns the paths of the files to delete later.
pub(crate) fn swap(
    log: &ManagedLog,
    old: &[SegmentShape],
    new: &Segment,
    removed_below: Offset,
    is_allowed: impl FnOnce(&LogConfig) -> bool,
    pace: &dyn Pace,
) -> Result<Vec<PathBuf>, CleanError> {
    let _structure = log.structure();
    if let Err(error) = store_checkpoints(log, new, end_of(old), removed_below) {
        discard(new);
        return Err(error);
    }
    let location = Arc::clone(log.lock()?.location());
    sync_names(&location)?;
    let replaced = {
        let mut log = log.lock()?;
        // A copy that began during this run may have read a record whose tombstone `new` lacks.
        let is_held = log.tombstones_held_from(pace.monotonic()) < removed_below;
        if is_held || !is_allowed(log.config()) {
            Ok(Err(CleaningChanged))
        } else {
            log.replace_segments(old, new, removed_below)
        }
    };
    let replaced = match replaced {
        Ok(Ok(replaced)) => replaced,
        Ok(Err(changed)) => {
            discard(new);
            return Err(changed.into());
        }
        Err(error) => {
            // Some may have been renamed already.
            discard(&new.at(&location.staged(SWAP_SUFFIX)));
            discard(new);
            return Err(error.into());
        }
    };
    new.close_files();
    // The next swap would take the files of this one for those that it replaces.
    let pending_deletes =
        complete(log, &location, &replaced, new.base_offset).inspect_err(|error| log.fail_halfway(error))?;
    // The next checkpoint stores the new digest.
    log.activate();
    Ok(pending_deletes)
}

/// Gives the new segment at `base_offset`, which readers already use, the names of the `replaced` ones.
fn complete(
    log: &ManagedLog,
    location: &LogLocation,
    replaced: &[Segment],
    base_offset: Offset,
) -> Result<Vec<PathBuf>, StorageError> {
    sync_names(location)?;
    let pending_deletes = rename_for_deletion(replaced)?;
    sync_names(location)?;
    // The caller holds `structure`, so the log cannot have been closed.
    if let Ok(mut log) = log.lock() {
        log.finish_replacement(base_offset)?;
        log.remove_snapshots_at(replaced.iter().map(|old| old.base_offset).filter(|at| *at != base_offset));
    }
    sync_names(location)?;
    Ok(pending_deletes)
}

fn store_checkpoints(
    log: &ManagedLog,
    new: &Segment,
    end: Offset,
    removed_below: Offset,
) -> Result<(), CleanError> {
    // A repaired segment can end early. Suppose that it covers 100 to 199, and is copied from a replica whose segment
    // covers 100 to 299. Compaction keeps only the last batch of a segment for certain, so that replica may lack 199.
    if new.end_before(end)? < end {
        log.lock()?.gaps_mut().allow_holes(end);
    }
    log.store_recovery_point(end)?;
    let file = log.lock()?.prepare_tombstone_removal(removed_below)?;
    // A failed sync cannot be repeated, so no later swap would succeed.
    let synced =
        file.iter().try_for_each(|file| file.sync_data()).inspect_err(|error| log.dir().take_offline(error));
    Ok(synced.map_err(|error| StorageError::io(log.dir().path(), error))?)
}

fn sync_names(location: &LogLocation) -> Result<(), StorageError> {
    location.fs.sync_dir(&location.dir).map_err(|error| StorageError::io(&location.dir, error))
}

/// Renames the files of replaced segments, which readers can no longer find, for deletion.
fn rename_for_deletion(replaced: &[Segment]) -> Result<Vec<PathBuf>, StorageError> {
    let mut pending_deletes = Vec::new();
    for segment in replaced {
        pending_deletes.extend(segment.rename_for_deletion()?);
    }
    Ok(pending_deletes)
}

/// Returns the end offset of the last segment.
pub(crate) fn end_of(old: &[SegmentShape]) -> Offset {
    old.last().map_or(Offset(0), |last| last.end_offset)
}
