//! Lists the files of a partition directory, after completing or discarding interrupted compactions and
//! deletions.
//!
//! ```text
//! <segment>.cleaned   compaction was writing it        thrown away
//! <segment>.deleted   it was about to be removed       removed
//! <segment>.swap      compaction's finished output     takes the place of the segments that it replaces,
//!                                                      unless a `.cleaned` one at or before its offset says that
//!                                                      not all files were renamed yet: then thrown away
//! <index>             without its log                  removed, unless it shows that a segment is lost
//! ```

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;

use model::{Millis, Offset};

use crate::error::StorageError;
use crate::fs::remove_if_exists;
use crate::location::{
    CLEANED_SUFFIX, DELETED_SUFFIX, INDEX_SUFFIX, LOG_SUFFIX, LogLocation, OPTIONAL_SUFFIXES,
    SEGMENT_SUFFIXES, SWAP_SUFFIX, TIME_INDEX_SUFFIX, TXN_INDEX_SUFFIX, parse_file_name,
};
use crate::producer_snapshots::snapshots;
use crate::reader::HeaderScan;
use crate::segment::Segment;

const UNFINISHED: [&str; 3] = [CLEANED_SUFFIX, DELETED_SUFFIX, ".tmp"];

/// The files in a partition directory.
pub(super) struct Files {
    logs: BTreeSet<Offset>,
    /// Segments that have both indexes.
    indexed: BTreeSet<Offset>,
    with_aborts: BTreeSet<Offset>,
    /// The base offsets of indexes without a segment.
    pub(super) orphans: BTreeSet<Offset>,
    /// A compaction or deletion was in progress, which explains such indexes.
    pub(super) was_interrupted: bool,
    /// A compaction was replacing segments.
    pub(super) had_swap: bool,
    /// Offsets of the producer snapshots, in ascending order.
    pub(super) snapshots: Vec<Offset>,
}

impl Files {
    pub(super) fn list(location: &LogLocation) -> Result<Self, StorageError> {
        let failed = |error| StorageError::io(&location.dir, error);
        let names = || match location.fs.read_dir(&location.dir) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
            names => names,
        };
        let mut found = names().map_err(failed)?;
        let had_swap = found.iter().any(|name| name.ends_with(SWAP_SUFFIX));
        let was_interrupted = resolve_interrupted(location, &found)?;
        if was_interrupted {
            found = names().map_err(failed)?;
        }
        let with = |wanted: &str| -> BTreeSet<Offset> {
            let parsed = found.iter().filter_map(|name| parse_file_name(name));
            parsed.filter(|(_, suffix)| *suffix == wanted).map(|(offset, _)| offset).collect()
        };
        let logs = with(LOG_SUFFIX);
        // A program that does not know these files leaves them behind, so they are no sign of a lost segment.
        for suffix in OPTIONAL_SUFFIXES {
            for offset in with(suffix).difference(&logs) {
                remove_if_exists(&*location.fs, &location.path(*offset, suffix)).map_err(failed)?;
            }
        }
        let indexes = [INDEX_SUFFIX, TIME_INDEX_SUFFIX, TXN_INDEX_SUFFIX].into_iter().flat_map(with);
        let orphans = indexes.filter(|offset| !logs.contains(offset)).collect();
        let indexed = with(INDEX_SUFFIX).intersection(&with(TIME_INDEX_SUFFIX)).copied().collect();
        Ok(Self {
            logs,
            indexed,
            with_aborts: with(TXN_INDEX_SUFFIX),
            orphans,
            was_interrupted,
            had_swap,
            snapshots: snapshots(&found),
        })
    }

    pub(super) fn segments(
        &self,
        location: &Arc<LogLocation>,
        now: Millis,
    ) -> Result<Vec<Segment>, StorageError> {
        // Collecting results would reserve room for four segments, and most logs of a large node have one.
        let mut segments = Vec::with_capacity(self.logs.len());
        for base_offset in &self.logs {
            let path = location.path(*base_offset, LOG_SUFFIX);
            let len = location.fs.file_len(&path).map_err(|error| StorageError::io(&path, error))?;
            let segment = Segment::existing(location, *base_offset, len, now);
            if !self.with_aborts.contains(base_offset) {
                segment.txn_index.mark_absent();
            }
            segments.push(segment);
        }
        Ok(segments)
    }

    pub(super) fn has_indexes(&self, segment: &Segment) -> bool {
        self.indexed.contains(&segment.base_offset)
    }
}

/// Completes or discards interrupted compactions and deletions. Returns whether anything changed.
fn resolve_interrupted(location: &LogLocation, names: &[String]) -> Result<bool, StorageError> {
    let mut changed = false;
    let cleaned = names.iter().filter_map(|name| parse_file_name(name));
    let cleaned = cleaned.filter(|(_, suffix)| suffix.ends_with(CLEANED_SUFFIX)).map(|(offset, _)| offset);
    let unfinished_from = cleaned.min();
    let is_unfinished_swap = |name: &&String| {
        parse_file_name(name).is_some_and(|(offset, suffix)| {
            suffix.ends_with(SWAP_SUFFIX) && unfinished_from.is_some_and(|from| offset >= from)
        })
    };
    // Remove the swap files first: as long as a `.cleaned` file exists, the next startup knows that they are
    // incomplete.
    for name in names.iter().filter(is_unfinished_swap) {
        let path = location.dir.join(name);
        remove_if_exists(&*location.fs, &path).map_err(|error| StorageError::io(&path, error))?;
        changed = true;
    }
    if changed {
        location.fs.sync_dir(&location.dir).map_err(|error| StorageError::io(&location.dir, error))?;
    }
    let names: Vec<String> = names.iter().filter(|name| !is_unfinished_swap(name)).cloned().collect();
    let names = &names[..];
    for name in names.iter().filter(|name| UNFINISHED.iter().any(|suffix| name.ends_with(suffix))) {
        if parse_file_name(name).is_some() {
            let path = location.dir.join(name);
            remove_if_exists(&*location.fs, &path).map_err(|error| StorageError::io(&path, error))?;
            changed = true;
        }
    }
    let logs: Vec<Offset> = parsed(names, LOG_SUFFIX);
    let swapped = parsed(names, &format!("{LOG_SUFFIX}{SWAP_SUFFIX}"));
    for offset in &swapped {
        remove_replaced(location, *offset, &logs)?;
    }
    if !swapped.is_empty() {
        // Otherwise a power loss now could leave a replaced segment next to its replacement.
        location.fs.sync_dir(&location.dir).map_err(|error| StorageError::io(&location.dir, error))?;
    }
    // An index may still be a swap file although its log file has already been renamed.
    for suffix in SEGMENT_SUFFIXES {
        for offset in parsed(names, &format!("{suffix}{SWAP_SUFFIX}")) {
            let (from, to) =
                (location.path(offset, &format!("{suffix}{SWAP_SUFFIX}")), location.path(offset, suffix));
            location.fs.rename(&from, &to).map_err(|error| StorageError::io(&from, error))?;
            changed = true;
        }
    }
    Ok(changed)
}

fn parsed(names: &[String], wanted: &str) -> Vec<Offset> {
    let found = names.iter().filter_map(|name| parse_file_name(name));
    found.filter(|(_, suffix)| *suffix == wanted).map(|(offset, _)| offset).collect()
}

/// Removes the segments that the compacted segment at `offset` replaces, which are those that begin before it
/// ends. The one at the same offset is replaced by the rename.
fn remove_replaced(location: &LogLocation, offset: Offset, logs: &[Offset]) -> Result<(), StorageError> {
    let path = location.path(offset, &format!("{LOG_SUFFIX}{SWAP_SUFFIX}"));
    let failed = |error| StorageError::io(&path, error);
    let file = location.fs.open(&path, crate::fs::Open::Read).map_err(failed)?;
    let mut end = Offset(offset.0 + 1);
    let mut scan = HeaderScan::new(&*file, &path, 0, file.len().map_err(failed)?);
    while let Some((_, header)) = scan.next()? {
        end = header.next_offset();
    }
    for replaced in logs.iter().filter(|base| **base > offset && **base < end) {
        for suffix in SEGMENT_SUFFIXES {
            remove_if_exists(&*location.fs, &location.path(*replaced, suffix)).map_err(failed)?;
        }
    }
    Ok(())
}
