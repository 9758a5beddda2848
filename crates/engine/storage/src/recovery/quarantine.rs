//! Quarantines data that recovery removes from a log, in files next to it, for the operator to inspect.
//!
//! ```text
//! <base offset>.log.stray      a segment that does not fit into the log
//! <offset>.log.stray           the rest of a segment, where the log ended at that offset
//! <offset>.log.stray.1 …       when there is one of that name already
//! ```
//!
//! Startup never treats such a file as a segment. It is deleted with the partition's directory.

use std::path::{Path, PathBuf};

use model::batch::{BATCH_HEADER_LEN, BatchHeader, check_crc};
use model::{Offset, clamp};

use super::{Method, Recovery};
use crate::checkpoint::with_suffix;
use crate::error::StorageError;
use crate::fs::{File, Open, copy_range, read_exact_at};
use crate::location::{LOG_SUFFIX, LogLocation};
use crate::segment::Segment;

const STRAY_SUFFIX: &str = ".stray";
/// Size of one read.
const CHUNK_BYTES: usize = 1 << 20;
/// Position and value of the magic byte in a batch.
const MAGIC: (usize, u8) = (16, 2);

impl Recovery<'_> {
    /// Removes the segments from `index` on, because the log ends at `end`.
    pub(super) fn remove_from(
        &mut self,
        segments: &mut Vec<Segment>,
        index: usize,
        end: Offset,
    ) -> Result<(), StorageError> {
        let reason = format!("the log ends at {end}: later data was never flushed or is corrupt");
        let removed = segments.split_off(index);
        // Remove the last segment first, so that a crash midway leaves no gap.
        for segment in removed.iter().rev() {
            self.report.bytes_cut += segment.size;
            self.report.segments_removed += 1;
            quarantine(self.location, segment, &reason)?;
        }
        if removed.is_empty() {
            return Ok(());
        }
        // Sync before anything is appended. A power loss could otherwise bring back a segment that continues the new batches.
        let dir = &self.location.dir;
        self.location.fs.sync_dir(dir).map_err(|error| StorageError::io(dir, error))
    }

    /// Truncates a segment's file to its batches, which end at `end`. `defect` describes what follows them, unless that is zeros.
    /// Those bytes are kept if they were durable or include an intact batch.
    pub(super) fn cut_tail(
        &mut self,
        segment: &Segment,
        end: Offset,
        file_len: u64,
        defect: Option<String>,
    ) -> Result<(), StorageError> {
        let (file, path, tail) = (segment.file()?, segment.path(), (segment.size, file_len));
        let (position, bytes) = (segment.size, file_len - segment.size);
        // Skip reading a tail that is known to be preallocated space.
        if !self.location.is_future && (defect.is_some() || self.plan.recovery_point.is_none()) {
            let was_synced = self.plan.requires(end) && end < self.plan.synced_below();
            if was_synced || has_batch(&*file, &path, tail, end)? {
                let reason = defect.as_deref().unwrap_or("found zeros instead of a batch");
                quarantine_tail(self.location, &*file, &path, tail, end, reason)?;
            } else if let Some(reason) = defect {
                tracing::warn!(path = %path.display(), position, bytes, reason, "truncating a torn write at the end of a log");
            }
        }
        let mut cut = file.set_len(position);
        if matches!(self.plan.method, Method::VerifyTail | Method::Rebuild) {
            cut = cut.and_then(|()| file.sync_data());
        }
        self.report.bytes_cut += bytes;
        cut.map_err(|error| StorageError::io(&path, error))
    }
}

/// Removes a segment from the log and keeps its records under another name. Indexes, files without an intact
/// batch, and segments of a future log are not kept.
pub(super) fn quarantine(
    location: &LogLocation,
    segment: &Segment,
    reason: &str,
) -> Result<(), StorageError> {
    let path = segment.path();
    let file = segment.file()?;
    if location.is_future {
        tracing::info!(path = %path.display(), bytes = segment.size, reason, "removing an unusable segment from a future log");
    } else if has_batch(&*file, &path, (0, segment.size), segment.base_offset)? {
        let kept_as = free_name(location, segment.base_offset);
        location.fs.rename(&path, &kept_as).map_err(|error| StorageError::io(&path, error))?;
        let (path, kept_as) = (path.display(), kept_as.display());
        tracing::warn!(%path, %kept_as, bytes = segment.size, reason, "quarantined a segment");
    } else {
        tracing::info!(path = %path.display(), bytes = segment.size, reason, "removing a segment that has no records");
    }
    segment.remove()
}

/// Durably copies the part of a file that is about to be truncated.
fn quarantine_tail(
    location: &LogLocation,
    file: &dyn File,
    path: &Path,
    (from, to): (u64, u64),
    end: Offset,
    reason: &str,
) -> Result<(), StorageError> {
    let kept_as = free_name(location, end);
    let copied = (|| {
        let copy = location.fs.open(&kept_as, Open::CreateNew)?;
        copy_range(file, (from, to), &*copy, 0)?;
        copy.sync_data()?;
        location.fs.sync_dir(&location.dir)
    })();
    if let Err(error) = copied {
        // Otherwise each attempt would leave another file, and the disk may be full.
        drop(location.fs.remove_file(&kept_as));
        return Err(StorageError::io(&kept_as, error));
    }
    let (path, kept_as) = (path.display(), kept_as.display());
    tracing::warn!(%path, position = from, bytes = to - from, %kept_as, reason, "quarantined the corrupt tail of a log");
    Ok(())
}

fn free_name(location: &LogLocation, offset: Offset) -> PathBuf {
    let first = with_suffix(&location.path(offset, LOG_SUFFIX), STRAY_SUFFIX);
    let (mut name, mut number) = (first.clone(), 0u64);
    while location.fs.exists(&name) {
        number += 1;
        name = with_suffix(&first, &format!(".{number}"));
    }
    name
}

/// Returns whether a range of a file holds an intact batch at or after `from_offset`, starting at any byte
/// position.
fn has_batch(
    file: &dyn File,
    path: &Path,
    range: (u64, u64),
    from_offset: Offset,
) -> Result<bool, StorageError> {
    Ok(first_batch(file, path, range, from_offset)?.is_some())
}

/// Like [`has_batch`], but returns the base offset of the first such batch.
pub(super) fn first_batch(
    file: &dyn File,
    path: &Path,
    (from, to): (u64, u64),
    from_offset: Offset,
) -> Result<Option<Offset>, StorageError> {
    let failed = |error| StorageError::io(path, error);
    let mut window = Vec::new();
    let mut at = from;
    while at + BATCH_HEADER_LEN as u64 <= to {
        window.resize(clamp::size(to - at).min(CHUNK_BYTES), 0);
        read_exact_at(file, &mut window, at).map_err(failed)?;
        for (position, bytes) in (at..).zip(window.windows(BATCH_HEADER_LEN)) {
            if bytes.get(MAGIC.0) != Some(&MAGIC.1) {
                continue;
            }
            let Ok(header) = BatchHeader::parse(bytes) else { continue };
            // Only offsets within one segment's range are plausible; any other match is a coincidence.
            let distance = header.base_offset.0.checked_sub(from_offset.0).unwrap_or(-1);
            let fits = position + header.size() as u64 <= to && header.last_offset_delta >= 0;
            if !fits || !(0..=i64::from(i32::MAX)).contains(&distance) {
                continue;
            }
            let mut batch = vec![0; header.size()];
            read_exact_at(file, &mut batch, position).map_err(failed)?;
            if check_crc(&batch).is_ok() {
                return Ok(Some(header.base_offset));
            }
        }
        at += (window.len() + 1 - BATCH_HEADER_LEN) as u64;
    }
    Ok(None)
}
