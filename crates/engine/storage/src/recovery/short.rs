//! Logs that end before their recovery point, as in a backup whose checkpoints were copied after its segments.
//!
//! A log is *short* if its last segment simply ends too early. Other damage below the recovery point is corruption.

use model::batch::{BATCH_HEADER_LEN, BatchHeader};
use model::{Offset, clamp};

use super::quarantine::has_batch;
use crate::error::StorageError;
use crate::fs::{File, Open, read_exact_at};
use crate::location::{LOG_SUFFIX, LogLocation, parse_file_name};
use crate::segment::is_padding;

const CHUNK_BYTES: usize = 1 << 20;

/// A range of offsets that a log once had and now lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MissingRecords {
    pub from: Offset,
    /// Exclusive. Records written after the last checkpoint may be missing too.
    pub to: Offset,
}

impl MissingRecords {
    /// Returns the offsets between the end of a log and the end that a checkpoint expects, if there are any.
    pub(crate) fn between(log_end_offset: Offset, expected: Option<Offset>) -> Option<Self> {
        expected.filter(|to| *to > log_end_offset).map(|to| Self { from: log_end_offset, to })
    }
}

/// Returns whether `error` only says that the last segment ends early: in nothing, in padding, or in an incomplete batch.
pub(super) fn is_cut_short(location: &LogLocation, error: &StorageError) -> Result<bool, StorageError> {
    let StorageError::Corrupt { path, position, .. } = error else { return Ok(false) };
    let failed = |error| StorageError::io(path, error);
    let names = location.fs.read_dir(&location.dir).map_err(failed)?;
    let files = names.iter().filter_map(|name| parse_file_name(name));
    let last = files.filter(|(_, suffix)| *suffix == LOG_SUFFIX).map(|(offset, _)| offset).max();
    let Some(base_offset) = last.filter(|last| location.path(*last, LOG_SUFFIX) == *path) else {
        return Ok(false);
    };
    let file = location.fs.open(path, Open::Read).map_err(failed)?;
    let len = file.len().map_err(failed)?;
    let mut header = [0; BATCH_HEADER_LEN];
    if file.read_at(&mut header, *position).map_err(failed)? < BATCH_HEADER_LEN {
        return Ok(true);
    }
    if is_padding(&header) {
        return is_zeroed(&*file, position + BATCH_HEADER_LEN as u64, len).map_err(failed);
    }
    let is_incomplete = BatchHeader::parse(&header).is_ok_and(|header| position + header.size() as u64 > len);
    // A corrupt length field looks the same, but other batches follow it.
    Ok(is_incomplete && !has_batch(&*file, path, (*position, len), base_offset)?)
}

fn is_zeroed(file: &dyn File, mut from: u64, to: u64) -> std::io::Result<bool> {
    let mut chunk = Vec::new();
    while from < to {
        chunk.resize(clamp::size(to - from).min(CHUNK_BYTES), 0);
        read_exact_at(file, &mut chunk, from)?;
        if chunk.iter().any(|byte| *byte != 0) {
            return Ok(false);
        }
        from += chunk.len() as u64;
    }
    Ok(true)
}
