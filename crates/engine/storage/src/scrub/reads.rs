//! Verifies the batches of a read before they are served.

use std::io;
use std::ops::ControlFlow;
use std::path::PathBuf;

use model::{Millis, Offset};

use crate::damage::Damage;
use crate::error::StorageError;
use crate::extent::Extent;
use crate::fs::serving::run_blocking_read;
use crate::location::LOG_SUFFIX;
use crate::log::LogSlice;
use crate::log_manager::ManagedLog;
use crate::sparse_batches::SparseBatches;
use crate::verify::verify_mapped;

/// Verifies all batches of a read, and returns their `LogRead::has_sparse_batches`. Call this without a lock. Blocks on disk I/O.
///
/// # Errors
/// `Corrupt`, which the caller must pass to [`ManagedLog::check_disk`]; `Io`.
pub fn check_read(log: &ManagedLog, slice: &LogSlice, extent: &Extent) -> Result<bool, StorageError> {
    let mut sparse = SparseBatches::default();
    blocking(extent, || check_batches(log, slice, extent, &mut sparse))?;
    Ok(sparse.affect(&extent.offsets, &extent.readable))
}

/// Like [`check_read`], but shares the work with other readers: it waits for those that are verifying the same batches, skips the
/// trusted ones at the start, and makes the rest trusted.
///
/// # Errors
/// Same as [`check_read`].
pub fn check_untrusted(
    log: &ManagedLog,
    slice: &LogSlice,
    extent: &Extent,
    now: Millis,
) -> Result<bool, StorageError> {
    let mut sparse = SparseBatches::default();
    blocking(extent, || {
        let _turn = log.verifying.wait_for_turn(&extent.offsets);
        let trusted_end = log.lock().map_or(extent.offsets.start, |it| it.trusted_end(slice, extent, now));
        let rest = skip_trusted(slice, extent, trusted_end, &mut sparse);
        if !rest.positions.is_empty() {
            check_batches(log, slice, &rest, &mut sparse)?;
            log.lock().into_iter().for_each(|mut log| log.trust(&rest, now));
        }
        Ok(())
    })?;
    Ok(sparse.affect(&extent.offsets, &extent.readable))
}

/// Returns the part of `extent` after its batches below `trusted_end`, of which it reads only the headers.
fn skip_trusted(
    slice: &LogSlice,
    extent: &Extent,
    trusted_end: Offset,
    sparse: &mut SparseBatches,
) -> Extent {
    let mut rest = extent.clone();
    if trusted_end <= extent.offsets.start {
        return rest;
    }
    let walked = slice.visit_headers(|_, header| {
        let next = rest.offsets.start;
        // Otherwise a damaged offset could pass a later batch off as a trusted one.
        let is_in_place = header.base_offset == next
            || header.base_offset > next && extent.check_base_offset(rest.positions.start, header).is_ok();
        if !is_in_place || header.next_offset() > trusted_end {
            return ControlFlow::Break(());
        }
        sparse.note(header);
        rest.positions.start += header.size() as u64;
        rest.offsets.start = header.next_offset();
        rest.readable.start = header.next_offset();
        ControlFlow::Continue(())
    });
    // The verification finds the cause of an error.
    if walked.is_ok() { rest } else { extent.clone() }
}

fn check_batches(
    log: &ManagedLog,
    slice: &LogSlice,
    extent: &Extent,
    sparse: &mut SparseBatches,
) -> Result<(), StorageError> {
    let found = find_damage(log, slice, extent, sparse);
    let Ok(mut locked) = log.lock() else { return check(extent, found) };
    let checked = check(extent, found).and_then(|()| locked.check_first_batch(extent));
    match &checked {
        Ok(()) => locked.add_sparse_batches(extent.segment, sparse),
        // Other readers must not get the batches until the scrubber has marked them.
        Err(StorageError::Corrupt { .. }) => locked.distrust(),
        Err(_) => {}
    }
    checked
}

fn find_damage(
    log: &ManagedLog,
    slice: &LogSlice,
    extent: &Extent,
    sparse: &mut SparseBatches,
) -> io::Result<Vec<Damage>> {
    let epochs = log.lock().map_or_default(|log| log.epochs().clone());
    let with_epochs = Extent { epochs, ..extent.clone() };
    let mut position = extent.positions.start;
    let mut found = verify_mapped(slice.source(), &with_epochs, &mut |header| {
        position += header.size() as u64;
        sparse.note(header);
    })?;
    // The search for the end of the read has skipped a batch whose offset is too low.
    if found.is_empty() && position < extent.positions.end {
        found.push(Damage::missing(extent.segment, extent.offsets.clone(), position));
    }
    match found {
        found if found.is_empty() || log.lock().is_ok_and(|log| !log.is_outdated(extent)) => Ok(found),
        _ => Err(io::Error::other("the log was truncated during the read")),
    }
}

/// Runs `work` where it may block.
fn blocking(extent: &Extent, work: impl FnOnce() -> Result<(), StorageError>) -> Result<(), StorageError> {
    run_blocking_read(|| Ok(work())).map_err(|error| StorageError::io(&file_name(extent), error))?
}

/// Turns the result of a verification into an error, unless it has found nothing.
pub(super) fn check(extent: &Extent, found: io::Result<Vec<Damage>>) -> Result<(), StorageError> {
    match found.map_err(|error| StorageError::io(&file_name(extent), error))?.pop() {
        Some(Damage { positions, reason, .. }) => {
            Err(StorageError::Corrupt { path: file_name(extent), position: positions.start, reason })
        }
        None => Ok(()),
    }
}

fn file_name(extent: &Extent) -> PathBuf {
    PathBuf::from(format!("{:020}{LOG_SUFFIX}", extent.segment.0))
}
