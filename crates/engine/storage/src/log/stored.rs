//! The state of a log that has files on disk.

use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use model::{Millis, Offset};
use parking_lot::Mutex;

use super::zeros::Padding;
use crate::error::StorageError;
use crate::fs::File;
use crate::newest::NewestBatches;
use crate::reader::LogSlice;
use crate::recovery::LoadedFiles;
use crate::segment::Segment;
use crate::tombstones::Tombstones;
use crate::txn_index::AbortedTxn;

/// A log's segments and the state of their files.
#[derive(Debug)]
pub(crate) struct Stored {
    /// Sorted by base offset and never empty. The last one is the active segment.
    pub(crate) segments: Vec<Segment>,
    /// The active segment's file, kept open while it has bytes that await a sync. The sync then reports any
    /// write error that occurred since the file was opened.
    pub(crate) held: Option<Arc<dyn File>>,
    /// Upper bound on the length of the active segment's file, including the zeros after its batches.
    pub(crate) file_len: u64,
    pub(super) padding: Padding,
    pub(super) last_flush_bytes: u64,
    pub(crate) recent: RecentBatches,
    /// A copy of the last few of them, while the log is in use.
    pub(super) newest: Option<Arc<NewestBatches>>,
    /// Time of the last addition to `recent`.
    pub(super) appended: Option<Millis>,
    /// When the active segment was started, if that was because all earlier records were deleted.
    pub(super) purged_at: Option<Millis>,
    pub(crate) unsynced: Unsynced,
    /// A failed write left bytes after the active segment's last batch. See `catch_up.rs`.
    pub(super) has_torn_end: bool,
    /// Transactions aborted by markers in the active segment that could not be written to its transaction
    /// index yet.
    pub(super) unindexed: Vec<AbortedTxn>,
    /// The leader epochs in memory differ from the checkpoint file.
    pub(crate) epochs_changed: bool,
    /// Bytes written since the last flush.
    pub(crate) unflushed_bytes: u64,
    /// Bytes written since the last call of `take_tail`.
    pub(super) new_bytes: u64,
    /// The end of the batches that are durable or in a frame of the journal, if it is known. The next tail begins there.
    pub(super) tail_start: Option<LogPosition>,
    /// End of the range whose write-back has been started; see `take_write_back`.
    pub(super) written_back: (Offset, u64),
    /// The end of the batches that the direct sync in progress covers.
    pub(super) flushing_end: Mutex<Option<LogPosition>>,
    pub(crate) bytes_since_snapshot: u64,
    /// Offset of the last producer snapshot.
    pub(crate) snapshot_offset: Offset,
    /// Some segment has had unknown outcomes. Other logs are spared the search for them.
    pub(super) had_unknown_outcomes: bool,
    pub(super) tombstones: Tombstones,
    pub(super) hashed_aborts: Mutex<Option<HashedAborts>>,
}

/// The result of [`crate::summary::hash_aborts`] for a range of offsets, after a number of truncations.
#[derive(Clone, Copy, Debug)]
pub(super) struct HashedAborts {
    pub(super) from: Offset,
    pub(super) to: Offset,
    pub(super) truncations: u64,
    pub(super) hash: u64,
}

/// A boundary between two batches. Later ones compare as greater.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct LogPosition {
    /// The base offset of the segment.
    pub(super) segment: Offset,
    pub(super) position: u64,
    pub(super) offset: Offset,
}

impl Stored {
    pub(crate) fn new(segments: Vec<Segment>, file_len: u64) -> Self {
        Self {
            had_unknown_outcomes: segments.iter().any(|it| it.unknown_outcomes.is_some()),
            segments,
            held: None,
            file_len,
            padding: Padding::default(),
            last_flush_bytes: 0,
            recent: RecentBatches::default(),
            newest: None,
            appended: None,
            purged_at: None,
            unsynced: Unsynced::default(),
            has_torn_end: false,
            unindexed: Vec::new(),
            epochs_changed: false,
            unflushed_bytes: 0,
            new_bytes: 0,
            tail_start: None,
            written_back: (Offset::NONE, 0),
            flushing_end: Mutex::new(None),
            bytes_since_snapshot: 0,
            snapshot_offset: Offset::NONE,
            tombstones: Tombstones::default(),
            hashed_aborts: Mutex::new(None),
        }
    }

    /// Takes over the files of a recovered log that ends at `log_end_offset`.
    pub(super) fn recovered(files: LoadedFiles, log_end_offset: Offset) -> Self {
        let LoadedFiles { segments, snapshot_offset, epochs_changed, unsynced } = files;
        let file_len = segments.last().map_or(0, |active| active.size);
        let mut stored = Self { snapshot_offset, epochs_changed, ..Self::new(segments, file_len) };
        stored.tombstones = Tombstones::load(stored.active().location(), log_end_offset);
        if let Some(files) = unsynced {
            // Use the offset of the last record: it exists, so the next flush covers all these files.
            let needed_from = Offset(log_end_offset.0 - 1);
            files.into_iter().for_each(|file| stored.unsynced.file(needed_from, file));
            stored.unsynced.dir(needed_from);
            stored.unsynced.parent(needed_from);
        }
        stored
    }

    /// Returns the last segment.
    pub(crate) fn active(&self) -> &Segment {
        self.segments.last().unwrap_or_else(|| unreachable!("there is always a segment"))
    }

    pub(crate) fn active_mut(&mut self) -> &mut Segment {
        self.segments.last_mut().unwrap_or_else(|| unreachable!("there is always a segment"))
    }

    /// Returns `len` bytes of the active segment at `position`. It opens no second descriptor for a file that is held, but no longer cached.
    pub(super) fn active_slice(&self, position: u64, len: usize) -> Result<LogSlice, StorageError> {
        let file = self.held.clone().map_or_else(|| self.active().file(), Ok)?;
        Ok(LogSlice::new(file, position, len).with_copy(self.newest.as_ref()))
    }

    /// Forgets the recent batches, because the active segment is truncated or replaced.
    pub(super) fn forget_recent(&mut self) {
        self.recent.0.clear();
        self.newest = None;
    }

    /// Returns the index of the segment that holds `offset`, or of the last one before it.
    pub(crate) fn segment_of(&self, offset: Offset) -> usize {
        self.segments.partition_point(|segment| segment.base_offset <= offset).saturating_sub(1)
    }

    /// Returns a segment's end offset: the next segment's base offset, or the log end offset.
    pub(crate) fn end_of(&self, index: usize, log_end_offset: Offset) -> Offset {
        self.segments.get(index + 1).map_or(log_end_offset, |next| next.base_offset)
    }

    pub(crate) fn check(&self, log_end_offset: Offset) {
        let bases: Vec<Offset> = self.segments.iter().map(|segment| segment.base_offset).collect();
        assert!(!bases.is_empty() && bases.is_sorted_by(|a, b| a < b), "segments {bases:?}");
        assert!(bases.last() <= Some(&log_end_offset), "segments {bases:?}, end {log_end_offset}");
        assert!(self.active().size <= self.file_len, "{} of {}", self.active().size, self.file_len);
    }
}

/// The latest batches of the active segment, so that reads at the end of the log need no file access. Each
/// entry is the previous batch's end offset and this batch's position. An offset in a gap between two batches
/// resolves to the later one.
#[derive(Debug, Default)]
pub(crate) struct RecentBatches(VecDeque<(Offset, u64)>);

const RECENT_MAX: usize = 64;

impl RecentBatches {
    pub(crate) fn push(&mut self, from: Offset, position: u64) {
        if self.0.len() == RECENT_MAX {
            self.0.pop_front();
        }
        self.0.push_back((from, position));
    }

    /// Returns the batch that holds or follows `offset`, or `None` if that is not a recent batch.
    pub(crate) fn holding(&self, offset: Offset) -> Option<(Offset, u64)> {
        let behind = self.0.partition_point(|(from, _)| *from <= offset);
        self.0.get(behind.checked_sub(1)?).copied()
    }

    /// Returns the position of the last batch.
    pub(crate) fn last_position(&self) -> Option<u64> {
        self.0.back().map(|(_, position)| *position)
    }

    /// Returns whether the batch at `position` is a recent one.
    pub(crate) fn reach(&self, position: u64) -> bool {
        self.0.front().is_some_and(|(_, first)| *first <= position)
    }

    /// Returns the last batch that begins at or before `position`.
    pub(crate) fn before(&self, position: u64) -> Option<(Offset, u64)> {
        let behind = self.0.partition_point(|(_, start)| *start <= position);
        self.0.get(behind.checked_sub(1)?).copied()
    }

    /// Returns the batch after the one at `position`.
    pub(crate) fn after(&self, position: u64) -> Option<(Offset, u64)> {
        self.0.get(self.0.partition_point(|(_, start)| *start <= position)).copied()
    }
}

/// Files and directories that a flush must sync in addition to the active segment's file.
///
/// Each is tagged with the offset of the first record that needs it. A flush that ends past that offset began
/// after the record was appended, hence after the file was written, and so covers the file. When retention
/// rolls an idle log, no such record may ever come; [`Self::settled`] releases those files.
#[derive(Debug, Default)]
pub(crate) struct Unsynced {
    files: Vec<(Offset, Arc<dyn File>)>,
    /// The highest offset that cannot be durable until one of `files` is synced. The remaining files are
    /// indexes that grew. They only hold back the recovery point, since recovery rebuilds index entries after
    /// it.
    needed: Option<Offset>,
    dir: Option<Offset>,
    /// The parent of the partition's directory.
    parent: Option<Offset>,
    /// Whether the background sync in progress covers all of `files`.
    is_settling_all: AtomicBool,
}

impl Unsynced {
    pub(crate) fn file(&mut self, needed_from: Offset, file: Arc<dyn File>) {
        self.needed = self.needed.max(Some(needed_from));
        self.grown_index(needed_from, file);
    }

    /// Adds an offset index or time index of the active segment that has new entries.
    pub(crate) fn grown_index(&mut self, needed_from: Offset, file: Arc<dyn File>) {
        self.files.retain(|(_, other)| !Arc::ptr_eq(other, &file));
        self.files.push((needed_from, file));
        *self.is_settling_all.get_mut() = false;
    }

    pub(crate) fn dir(&mut self, needed_from: Offset) {
        self.dir = self.dir.max(Some(needed_from));
    }

    pub(crate) fn parent(&mut self, needed_from: Offset) {
        self.parent = self.parent.max(Some(needed_from));
    }

    /// Handles a truncation at `offset`. Syncs that the removed records needed are now needed by their
    /// replacements.
    pub(crate) fn truncate_to(&mut self, offset: Offset) {
        self.files.iter_mut().for_each(|(needed_from, _)| *needed_from = (*needed_from).min(offset));
        self.needed = self.needed.map(|needed_from| needed_from.min(offset));
        self.dir = self.dir.map(|needed_from| needed_from.min(offset));
        self.parent = self.parent.map(|needed_from| needed_from.min(offset));
    }

    pub(crate) fn flushed(&mut self, up_to: Offset) {
        self.files.retain(|(needed_from, _)| *needed_from >= up_to);
        self.needed = self.needed.filter(|needed_from| *needed_from >= up_to);
        self.dir = self.dir.filter(|needed_from| *needed_from >= up_to);
        self.parent = self.parent.filter(|needed_from| *needed_from >= up_to);
    }

    /// Records whether a background sync begins with all current files, or with none.
    pub(crate) fn begin_settling(&self, has_files: bool) {
        self.is_settling_all.store(has_files, Ordering::Relaxed);
    }

    /// Releases all files after a background sync, unless one was added meanwhile.
    pub(crate) fn settled(&mut self) {
        if std::mem::take(self.is_settling_all.get_mut()) {
            self.files.clear();
        }
    }

    /// Returns whether syncing the records' own bytes, in the segment or in the journal, is enough to make
    /// them durable.
    pub(crate) fn can_wait(&self) -> bool {
        self.needed.is_none() && self.dir.is_none() && self.parent.is_none()
    }

    pub(crate) fn files(&self) -> impl Iterator<Item = &Arc<dyn File>> {
        self.files.iter().map(|(_, file)| file)
    }

    /// Returns the directories to sync. `dir` is the partition's directory.
    pub(crate) fn dirs(&self, dir: &std::path::Path) -> Vec<PathBuf> {
        let own = self.dir.map(|_| dir.to_owned());
        let parent = self.parent.and_then(|_| dir.parent()).map(std::path::Path::to_owned);
        own.into_iter().chain(parent).collect()
    }
}
