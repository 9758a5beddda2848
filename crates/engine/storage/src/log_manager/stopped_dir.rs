//! Offline access to the log directory of a stopped node. The directory is locked so that no node starts on
//! it meanwhile, and the next startup finds it as the last shutdown left it.

mod copy;

use std::fs::TryLockError;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use platform::file_lock::try_lock;

use super::{BOOT_ID, CLEAN_SHUTDOWN, IDENTITY, LOCK_FILE, QUORUM_MEMBER, SCRUB_STATE};
use crate::checkpoint::{CLEANER_OFFSET_CHECKPOINT, TextFileError};
use crate::fs::{File, Fs, Open, remove_if_exists};
use crate::meta_properties::{META_PROPERTIES, MetaProperties};
use crate::reserve::RESERVE_FILE;

#[derive(Debug)]
pub struct StoppedDir {
    path: PathBuf,
    properties: MetaProperties,
    /// Keeps the directory's file lock.
    _lock: Arc<dyn File>,
}

#[derive(Debug, thiserror::Error)]
pub enum StoppedDirError {
    #[error("log directory {} is in use: stop the node first", .0.display())]
    InUse(PathBuf),
    #[error("log directory {} is not formatted: it has no {META_PROPERTIES}", .0.display())]
    NotFormatted(PathBuf),
    #[error("{}: {source}", path.display())]
    Io { path: PathBuf, source: io::Error },
    #[error(transparent)]
    TextFile(#[from] TextFileError),
}

impl StoppedDir {
    /// Locks the directory until the returned value is dropped.
    ///
    /// # Errors
    /// The directory is in use, is not formatted, or cannot be read.
    pub fn lock(fs: &dyn Fs, path: &Path) -> Result<Self, StoppedDirError> {
        let properties = MetaProperties::load(fs, &path.join(META_PROPERTIES))?;
        let properties = properties.ok_or_else(|| StoppedDirError::NotFormatted(path.to_owned()))?;
        let lock_path = path.join(LOCK_FILE);
        let opened = match fs.open(&lock_path, Open::Write) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => fs.open(&lock_path, Open::CreateNew),
            opened => opened,
        };
        let lock = opened.map_err(|source| StoppedDirError::Io { path: lock_path.clone(), source })?;
        match lock.as_fd().map_or(Ok(()), try_lock) {
            Ok(()) => Ok(Self { path: path.to_owned(), properties, _lock: lock }),
            Err(TryLockError::WouldBlock) => Err(StoppedDirError::InUse(path.to_owned())),
            Err(TryLockError::Error(source)) => Err(StoppedDirError::Io { path: lock_path, source }),
        }
    }

    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    #[must_use]
    pub fn properties(&self) -> &MetaProperties {
        &self.properties
    }

    /// Returns whether the node closed every log in this directory when it stopped.
    #[must_use]
    pub fn is_clean(&self, fs: &dyn Fs) -> bool {
        fs.exists(&self.path.join(CLEAN_SHUTDOWN))
    }

    /// Removes the optional files that only Ottla uses. The logs are not touched.
    ///
    /// The cleaner's checkpoint goes too. Kafka then compacts each log anew, which removes the empty batches that it would send to consumers.
    ///
    /// # Errors
    /// The OS error. Some of the files then remain.
    pub fn remove_own_files(&self, fs: &dyn Fs) -> io::Result<()> {
        [BOOT_ID, CLEANER_OFFSET_CHECKPOINT, IDENTITY, QUORUM_MEMBER, RESERVE_FILE, SCRUB_STATE]
            .iter()
            .try_for_each(|name| remove_if_exists(fs, &self.path.join(name)))?;
        fs.sync_dir(&self.path)
    }
}
