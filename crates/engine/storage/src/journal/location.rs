//! The directory of a journal's files: its log directory, or one on another device.
//!
//! After a power cut the journal may hold the only copy of acknowledged records. So a log directory names a foreign journal in a
//! file, durably and before its first use, and does not open without it.

use std::io;
use std::path::{Path, PathBuf};

use super::previous::remove;
use crate::checkpoint::{load_text, store_text};
use crate::fs::{Fs, remove_if_exists};

const LOCATION_FILE: &str = ".flush-journal-location";

/// The previous and the configured directory of a log directory's journal.
#[derive(Clone, Debug)]
pub(crate) struct Location {
    pub(crate) previous: PathBuf,
    pub(crate) current: PathBuf,
}

impl Location {
    pub(crate) fn within(log_dir: &Path) -> Self {
        Self { previous: log_dir.to_owned(), current: log_dir.to_owned() }
    }

    /// Reads the previous location. A copy of a log directory leaves the journal of its original alone.
    ///
    /// # Errors
    /// The journal `is_needed` and its directory is missing; or the OS error.
    pub(crate) fn load(
        fs: &dyn Fs,
        log_dir: &Path,
        current: PathBuf,
        (is_needed, is_copy): (bool, bool),
    ) -> io::Result<Self> {
        let file = log_dir.join(LOCATION_FILE);
        let named = load_text(fs, &file).map_err(io::Error::other)?.map(PathBuf::from);
        let previous =
            named.filter(|named| !is_copy || *named == current).unwrap_or_else(|| log_dir.to_owned());
        if is_needed && !is_copy && !fs.exists(&previous) {
            return Err(io::Error::other(format!(
                "the flush journal in {} is missing, and may hold acknowledged records; mount its disk, or create the file {} to start without them",
                previous.display(),
                log_dir.join(".restored").display()
            )));
        }
        Ok(Self { previous, current })
    }

    /// Removes the previous journal, which must hold nothing that is needed, and prepares the configured directory.
    pub(crate) fn switch(&self, fs: &dyn Fs, log_dir: &Path) -> io::Result<()> {
        remove(fs, &self.previous)?;
        let file = log_dir.join(LOCATION_FILE);
        if self.current != log_dir {
            fs.create_dir_all(&self.current)?;
            self.current.ancestors().skip(1).take(2).try_for_each(|parent| fs.sync_dir(parent))?;
        }
        remove(fs, &self.current)?;
        if self.current != log_dir {
            return store_text(fs, &file, &self.current.to_string_lossy()).map_err(io::Error::other);
        }
        if fs.exists(&file) {
            remove_if_exists(fs, &file)?;
            fs.sync_dir(log_dir)?;
        }
        Ok(())
    }
}
