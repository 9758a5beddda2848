//! The files and directories that a log's next sync must include.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use model::Offset;

use crate::fs::File;

/// Files and directories that a flush must sync in addition to the active segment's file.
///
/// Each is tagged with the offset of the first record that needs it. A flush that ends past that offset began
/// after the record was appended, hence after the file was written, and so covers the file. When retention
/// rolls an idle log, no such record may ever come; [`Self::settled`] releases those files.
#[derive(Debug, Default)]
pub(super) struct Unsynced {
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
    pub(super) fn file(&mut self, needed_from: Offset, file: Arc<dyn File>) {
        self.needed = self.needed.max(Some(needed_from));
        self.grown_index(needed_from, file);
    }

    /// Adds an offset index or time index of the active segment that has new entries.
    pub(super) fn grown_index(&mut self, needed_from: Offset, file: Arc<dyn File>) {
        self.files.retain(|(_, other)| !Arc::ptr_eq(other, &file));
        self.files.push((needed_from, file));
        *self.is_settling_all.get_mut() = false;
    }

    pub(super) fn dir(&mut self, needed_from: Offset) {
        self.dir = self.dir.max(Some(needed_from));
    }

    pub(super) fn parent(&mut self, needed_from: Offset) {
        self.parent = self.parent.max(Some(needed_from));
    }

    /// Handles a truncation at `offset`. Syncs that the removed records needed are now needed by their
    /// replacements.
    pub(super) fn truncate_to(&mut self, offset: Offset) {
        self.files.iter_mut().for_each(|(needed_from, _)| *needed_from = (*needed_from).min(offset));
        self.needed = self.needed.map(|needed_from| needed_from.min(offset));
        self.dir = self.dir.map(|needed_from| needed_from.min(offset));
        self.parent = self.parent.map(|needed_from| needed_from.min(offset));
    }

    pub(super) fn flushed(&mut self, up_to: Offset) {
        self.files.retain(|(needed_from, _)| *needed_from >= up_to);
        self.needed = self.needed.filter(|needed_from| *needed_from >= up_to);
        self.dir = self.dir.filter(|needed_from| *needed_from >= up_to);
        self.parent = self.parent.filter(|needed_from| *needed_from >= up_to);
    }

    /// Records whether a background sync begins with all current files, or with none.
    pub(super) fn begin_settling(&self, has_files: bool) {
        self.is_settling_all.store(has_files, Ordering::Relaxed);
    }

    /// Releases all files after a background sync, unless one was added meanwhile.
    pub(super) fn settled(&mut self) {
        if std::mem::take(self.is_settling_all.get_mut()) {
            self.files.clear();
        }
    }

    /// Returns whether syncing the records' own bytes, in the segment or in the journal, is enough to make
    /// them durable.
    pub(super) fn can_wait(&self) -> bool {
        self.needed.is_none() && self.dir.is_none() && self.parent.is_none()
    }

    pub(super) fn files(&self) -> impl Iterator<Item = &Arc<dyn File>> {
        self.files.iter().map(|(_, file)| file)
    }

    /// Returns the directories to sync. `dir` is the partition's directory.
    pub(super) fn dirs(&self, dir: &std::path::Path) -> Vec<PathBuf> {
        let own = self.dir.map(|_| dir.to_owned());
        let parent = self.parent.and_then(|_| dir.parent()).map(std::path::Path::to_owned);
        own.into_iter().chain(parent).collect()
    }
}
