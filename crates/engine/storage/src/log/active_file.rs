//! The file of a log's active segment, with what is known about its end.

mod padding;
mod recent;

use std::io::IoSlice;
use std::sync::Arc;

use model::{Millis, Offset};

use crate::error::StorageError;
use crate::fs::File;
use crate::fs::serving::run_blocking;
use crate::newest::NewestBatches;
use crate::reader::LogSlice;
use crate::segment::Segment;
pub(super) use padding::Load;
use padding::Padding;
use recent::RecentBatches;

/// The state of the active segment's file. Methods that need the segment take it as an argument.
#[derive(Debug, Default)]
pub(super) struct ActiveFile {
    /// The file, kept open while it has bytes that await a sync. The sync then reports any write error that occurred since the file
    /// was opened.
    held: Option<Arc<dyn File>>,
    /// Upper bound on its length, including the zeros after its batches.
    len: u64,
    padding: Padding,
    /// A failed write left bytes after the last batch. See `catch_up.rs`.
    has_torn_end: bool,
    recent: RecentBatches,
    /// A copy of the last few batches, while the log is in use.
    newest: Option<Arc<NewestBatches>>,
    /// Time of the last addition to `recent`.
    appended: Option<Millis>,
    /// When the segment was started, if that was because all earlier records were deleted.
    purged_at: Option<Millis>,
}

impl ActiveFile {
    pub(super) fn of_len(len: u64) -> Self {
        Self { len, ..Self::default() }
    }

    pub(super) fn held(&self) -> Option<&Arc<dyn File>> {
        self.held.as_ref()
    }

    pub(super) fn recent(&self) -> &RecentBatches {
        &self.recent
    }

    pub(super) fn appended(&self) -> Option<Millis> {
        self.appended
    }

    pub(super) fn purged_at(&self) -> Option<Millis> {
        self.purged_at
    }

    pub(super) fn has_torn_end(&self) -> bool {
        self.has_torn_end
    }

    /// Returns whether maintenance has nothing to free.
    pub(super) fn is_tidy(&self) -> bool {
        self.padding.end == 0 && self.newest.is_none()
    }

    /// Returns the file. It opens no second descriptor for one that is held, but no longer cached.
    pub(super) fn file(&self, segment: &Segment) -> Result<Arc<dyn File>, StorageError> {
        self.held.clone().map_or_else(|| segment.file(), Ok)
    }

    pub(super) fn slice(
        &self,
        segment: &Segment,
        position: u64,
        len: usize,
    ) -> Result<LogSlice, StorageError> {
        Ok(LogSlice::new(self.file(segment)?, position, len).with_copy(self.newest.as_ref()))
    }

    /// Keeps the file open until [`Self::release`].
    pub(super) fn hold(&mut self, segment: &Segment) -> Result<(), StorageError> {
        self.held = Some(self.file(segment)?);
        Ok(())
    }

    pub(super) fn release(&mut self) {
        self.held = None;
    }

    /// Writes `parts` after the segment's batches, and pads them if the `load` calls for it. With `holds`, the file stays open.
    ///
    /// # Errors
    /// The written bytes are cut off again, now or by [`Self::cut_torn_end`].
    pub(super) fn write(
        &mut self,
        segment: &Segment,
        parts: &[IoSlice<'_>],
        load: Option<Load<'_>>,
        holds: bool,
    ) -> Result<(), StorageError> {
        let file = self.file(segment)?;
        let position = segment.size;
        let bytes = parts.iter().map(|part| part.len() as u64).sum::<u64>();
        let padding = load.map_or([&[][..]; 2], |load| self.pad(&*file, position, bytes, load));
        let padding_bytes = padding.iter().map(|part| part.len() as u64).sum::<u64>();
        let written = match padding_bytes {
            0 => file.write_at(parts, position),
            _ => file.write_at(&[parts, &padding.map(IoSlice::new)].concat(), position),
        };
        if let Err(error) = written {
            self.end_at(position);
            self.has_torn_end = run_blocking(|| file.set_len(position)).is_err();
            return Err(StorageError::io(&segment.path(), error));
        }
        if holds && self.held.is_none() {
            self.held = Some(file);
        }
        self.len = self.len.max(position + bytes + padding_bytes);
        Ok(())
    }

    /// Keeps a copy of the `parts` that were just written, before the segment counts them. See [`NewestBatches::append`].
    pub(super) fn keep_copy(&mut self, segment: &Segment, parts: &[IoSlice<'_>], has_unsynced: bool) {
        let budget = &segment.location().fs.file_cache().newest_batches;
        NewestBatches::append(&mut self.newest, parts, segment.size, has_unsynced, budget);
    }

    /// Records a batch at `position`. `from` is the end offset of the one before it.
    pub(super) fn note_batch(&mut self, from: Offset, position: u64, now: Millis) {
        self.recent.push(from, position);
        self.appended = Some(now);
    }

    pub(super) fn cut_torn_end(&mut self, segment: &Segment) -> Result<(), StorageError> {
        if self.has_torn_end {
            let file = segment.file()?;
            run_blocking(|| file.set_len(segment.size))
                .map_err(|error| StorageError::io(&segment.path(), error))?;
            self.has_torn_end = false;
        }
        Ok(())
    }

    /// Cuts off everything after the batches, and returns the file, which is not synced.
    pub(super) fn trim(&mut self, segment: &Segment) -> Result<Arc<dyn File>, StorageError> {
        let file = segment.file()?;
        if self.len > segment.size {
            file.set_len(segment.size).map_err(|error| StorageError::io(&segment.path(), error))?;
        }
        self.end_at(segment.size);
        Ok(file)
    }

    /// Frees the copy of the newest batches.
    pub(super) fn forget_newest(&mut self) {
        self.newest = None;
    }

    /// Handles a truncation, which may have made another segment the active one.
    pub(super) fn truncate(&mut self, segment: &Segment) {
        self.restart(segment.size, self.purged_at);
    }

    /// Continues with another file, of length `len`.
    pub(super) fn restart(&mut self, len: u64, purged_at: Option<Millis>) {
        self.end_at(len);
        self.held = None;
        self.recent.clear();
        self.newest = None;
        self.purged_at = purged_at;
    }

    /// Handles the replacement of a removed file by an empty one. The segment's damage accounts for its batches.
    pub(super) fn replace_removed(&mut self, segment: &Segment) {
        self.end_at(segment.size);
        self.held = None;
    }

    fn end_at(&mut self, len: u64) {
        self.forget_zeros();
        self.len = len;
    }

    pub(super) fn check(&self, segment: &Segment) {
        assert!(segment.size <= self.len, "{} bytes of batches in a file of {}", segment.size, self.len);
        let last = self.recent.last_position();
        assert!(last < Some(segment.size), "a recent batch at {last:?} of {} bytes", segment.size);
    }
}
