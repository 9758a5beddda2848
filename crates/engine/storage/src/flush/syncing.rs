//! Syncs the files of many logs together, for direct rounds and for the settler.
//!
//! The data of all files is written first, and then they are synced concurrently (`sync_pool.rs`), so that one commit of the file system's
//! journal covers them all. Very many files are synced with one call for their whole file system. Where each sync flushes the whole
//! drive, as on macOS, only the last file of a round does that.

use std::collections::{BTreeSet, HashSet};
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::sync_pool::SyncPool;
use super::{FlushHandle, Shared, offline, unless_deleted};
use crate::flush_target::WriteBack;
use crate::fs::File;

impl Shared {
    /// Makes the handles durable. From `file_system_from` files on, it syncs their file system. `meanwhile` runs exactly once, if possible
    /// while the data is being written.
    pub(super) fn sync_together(
        &self,
        pool: &SyncPool,
        handles: &[FlushHandle],
        file_system_from: usize,
        meanwhile: impl FnOnce(),
    ) -> io::Result<()> {
        let mut seen = HashSet::new();
        let files = handles.iter().flat_map(|handle| &handle.files);
        let files: Vec<Arc<dyn File>> =
            files.filter(|file| seen.insert(Arc::as_ptr(file).cast::<()>())).cloned().collect();
        let count = files.len();
        let file_system = self
            .file_system
            .get()
            .filter(|it| count >= file_system_from && files.iter().all(|file| it.holds(&**file)));
        // A sync of the file system would queue all their bytes at once.
        let is_paced = self.device.step_bytes().is_some();
        // Otherwise the first sync would begin a commit without the other files, which would have to wait for it and for their own.
        let writes_back = count > 1 && (file_system.is_none() || is_paced) && !self.is_offline();
        if writes_back {
            let whole = |file| WriteBack { file, from: 0, to: i64::MAX.unsigned_abs() };
            pool.begin_write_back(files.iter().cloned().map(whole).collect());
        }
        meanwhile();
        if self.is_offline() {
            return Err(offline());
        }
        if writes_back {
            files.iter().rev().try_for_each(|file| file.await_write_back())?;
        }
        let syncs_dirs = file_system.is_some() || share_drive_flush(&files);
        match (file_system, files.split_last()) {
            (Some(file_system), _) => file_system.sync()?,
            (None, Some((last, others))) if syncs_dirs => {
                pool.sync_to_drive(others)?;
                let with_files = handles.iter().filter(|handle| !handle.files.is_empty());
                let dirs: BTreeSet<&PathBuf> = with_files.flat_map(|handle| &handle.dirs).collect();
                dirs.into_iter().try_for_each(|dir| unless_deleted(self.fs.sync_dir_to_drive(dir)))?;
                last.sync_data()?;
            }
            (None, _) => pool.sync(files)?,
        }
        self.files_synced.fetch_add(count as u64, Ordering::Relaxed);
        // Only a log's files show which file system holds its directory.
        let remaining = handles.iter().filter(|handle| !syncs_dirs || handle.files.is_empty());
        let dirs: BTreeSet<&PathBuf> = remaining.flat_map(|handle| &handle.dirs).collect();
        dirs.into_iter().try_for_each(|dir| self.sync_dir(dir))?;
        if self.is_offline() { Err(offline()) } else { Ok(()) }
    }

    /// Returns the number of files from which a request waits less for a sync of their file system.
    pub(super) fn file_system_files_min(&self) -> usize {
        self.file_system.get().map_or(usize::MAX, |it| it.files_min)
    }
}

/// Returns whether the sync of one of the `files` flushes the drive that holds all of them.
fn share_drive_flush(files: &[Arc<dyn File>]) -> bool {
    let first = files.first().filter(|file| file.syncs_flush_drive());
    let id = first.and_then(|file| file.file_system_id());
    id.is_some() && files.iter().skip(1).all(|file| file.file_system_id() == id)
}
