//! The state of a log that has files on disk. Each of its parts handles a truncation itself, and a restart of the log replaces them all.

use model::Offset;

use super::active_file::ActiveFile;
use super::backlog::Backlog;
use super::derived::Derived;
use super::unsynced::Unsynced;
use crate::error::StorageError;
use crate::reader::LogSlice;
use crate::recovery::LoadedFiles;
use crate::segment::Segment;
use crate::tombstones::Tombstones;

/// A log's segments and the state of their files.
#[derive(Debug)]
pub(super) struct Stored {
    /// Sorted by base offset and never empty. The last one is the active segment.
    pub(super) segments: Vec<Segment>,
    pub(super) file: ActiveFile,
    pub(super) backlog: Backlog,
    pub(super) unsynced: Unsynced,
    pub(super) derived: Derived,
    pub(super) tombstones: Tombstones,
}

impl Stored {
    pub(super) fn new(segments: Vec<Segment>, file_len: u64) -> Self {
        Self {
            derived: Derived::new(segments.iter().any(|it| it.unknown_outcomes.is_some())),
            segments,
            file: ActiveFile::of_len(file_len),
            backlog: Backlog::new(),
            unsynced: Unsynced::default(),
            tombstones: Tombstones::default(),
        }
    }

    /// Takes over the files of a recovered log that ends at `log_end_offset`.
    pub(super) fn recovered(files: LoadedFiles, log_end_offset: Offset) -> Self {
        let LoadedFiles { segments, snapshot_offset, unsynced, .. } = files;
        let file_len = segments.last().map_or(0, |active| active.size);
        let mut stored = Self::new(segments, file_len);
        stored.derived.set_snapshot_offset(snapshot_offset);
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
    pub(super) fn active(&self) -> &Segment {
        self.segments.last().unwrap_or_else(|| unreachable!("there is always a segment"))
    }

    pub(super) fn active_mut(&mut self) -> &mut Segment {
        self.segments.last_mut().unwrap_or_else(|| unreachable!("there is always a segment"))
    }

    /// Returns the active segment's file, and that segment, which its methods take.
    pub(super) fn file_and_segment(&mut self) -> (&mut ActiveFile, &mut Segment) {
        (
            &mut self.file,
            self.segments.last_mut().unwrap_or_else(|| unreachable!("there is always a segment")),
        )
    }

    /// Returns `len` bytes of the active segment at `position`.
    pub(super) fn active_slice(&self, position: u64, len: usize) -> Result<LogSlice, StorageError> {
        self.file.slice(self.active(), position, len)
    }

    /// Returns the index of the segment that holds `offset`, or of the last one before it.
    pub(super) fn segment_of(&self, offset: Offset) -> usize {
        self.segments.partition_point(|segment| segment.base_offset <= offset).saturating_sub(1)
    }

    /// Returns a segment's end offset: the next segment's base offset, or the log end offset.
    pub(super) fn end_of(&self, index: usize, log_end_offset: Offset) -> Offset {
        self.segments.get(index + 1).map_or(log_end_offset, |next| next.base_offset)
    }

    /// Updates the state after the segments were truncated at `end`. The next flush syncs the changed files.
    pub(super) fn note_truncation(&mut self, end: Offset) -> Result<(), StorageError> {
        self.backlog.truncate();
        self.derived.truncate_to(end);
        self.unsynced.truncate_to(end);
        self.unsynced.dir(end);
        let (file, segment) = self.file_and_segment();
        file.truncate(segment);
        file.hold(segment)?;
        let file = segment.file()?;
        self.unsynced.file(end, file);
        self.active_mut().cut_files()?.into_iter().for_each(|file| self.unsynced.file(end, file));
        Ok(())
    }

    pub(super) fn check(&self, log_end_offset: Offset) {
        let bases: Vec<Offset> = self.segments.iter().map(|segment| segment.base_offset).collect();
        assert!(!bases.is_empty() && bases.is_sorted_by(|a, b| a < b), "segments {bases:?}");
        assert!(bases.last() <= Some(&log_end_offset), "segments {bases:?}, end {log_end_offset}");
        self.file.check(self.active());
        self.backlog.check(log_end_offset);
        self.derived.check(log_end_offset);
    }
}
