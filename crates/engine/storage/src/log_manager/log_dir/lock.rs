//! Log directory ownership: locked by this process, locked by another, or left behind by Apache Kafka.
//!
//! The lock on `.lock` also excludes Apache Kafka. No other code may open that file; see [`platform::file_lock`].

use std::fs::TryLockError;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use platform::file_lock::try_lock;

use super::LOCK_FILE;
use crate::checkpoint::TextFileError;
use crate::fs::{File, Fs, Open};
use crate::log_manager::{LogManagerError, METADATA_TOPIC};
use crate::meta_properties::{META_PROPERTIES, MetaProperties};

/// The empty snapshot that `kafka-storage.sh format` writes. Our snapshots have at least one entry.
const FIRST_SNAPSHOT: &str = "00000000000000000000-0000000000.checkpoint";

/// A directory that we have locked but not yet given an identity.
pub(super) struct Locked {
    pub(super) path: PathBuf,
    pub(super) lock: Arc<dyn File>,
    pub(super) properties: Option<MetaProperties>,
}

/// Locks a directory if it has a lock file, without modifying it. I/O errors are left for [`lock`] to report.
///
/// # Errors
/// `AlreadyLocked` by another process.
pub(super) fn lock_existing(fs: &dyn Fs, path: &Path) -> Result<Option<Arc<dyn File>>, LogManagerError> {
    let lock = fs.open(&path.join(LOCK_FILE), Open::Write).ok();
    let taken = lock.as_ref().and_then(|lock| lock.as_fd()).map_or(Ok(()), try_lock);
    if let Err(TryLockError::WouldBlock) = taken {
        return Err(LogManagerError::AlreadyLocked { dir: path.to_owned() });
    }
    Ok(lock.filter(|_| taken.is_ok()))
}

/// Creates the directory if necessary and locks it, unless `held` is already its lock.
pub(super) fn lock(fs: &dyn Fs, path: &Path, held: Option<Arc<dyn File>>) -> Result<Locked, LogManagerError> {
    let lock_path = path.join(LOCK_FILE);
    let failed = |source| LogManagerError::Io { path: lock_path.clone(), source };
    let lock = match held {
        Some(held) => held,
        None => {
            create_durably(fs, path).map_err(failed)?;
            let opened = match fs.open(&lock_path, Open::CreateNew) {
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                    fs.open(&lock_path, Open::Write)
                }
                created => created,
            };
            let lock = opened.map_err(failed)?;
            match lock.as_fd().map_or(Ok(()), try_lock) {
                Err(TryLockError::WouldBlock) => {
                    return Err(LogManagerError::AlreadyLocked { dir: path.to_owned() });
                }
                Err(TryLockError::Error(source)) => return Err(failed(source)),
                Ok(()) => {}
            }
            lock
        }
    };
    match MetaProperties::load(fs, &path.join(META_PROPERTIES)) {
        Ok(properties) => Ok(Locked { path: path.to_owned(), lock, properties }),
        Err(TextFileError::Io { path, source }) => Err(LogManagerError::Io { path, source }),
        Err(malformed) => Err(malformed.into()),
    }
}

/// Returns whether the metadata log in the log directory `dir` was written by Apache Kafka, whose
/// `quorum-state` is JSON, unlike ours. A directory that Kafka formatted but never used has an empty snapshot
/// instead.
#[must_use]
pub fn is_of_kafka(fs: &dyn Fs, dir: &Path) -> bool {
    match first_byte_of_quorum_state(fs, dir) {
        Ok(first) => first == b'{',
        Err(_) => fs.exists(&dir.join(format!("{METADATA_TOPIC}-0/{FIRST_SNAPSHOT}"))),
    }
}

/// Returns 0 if the file is empty or cannot be read, and an error if it cannot be opened.
pub(super) fn first_byte_of_quorum_state(fs: &dyn Fs, dir: &Path) -> io::Result<u8> {
    let (file, mut first) =
        (fs.open(&dir.join(format!("{METADATA_TOPIC}-0/quorum-state")), Open::Read)?, [0]);
    Ok(file.read_at(&mut first, 0).map_or(0, |_| first[0]))
}

/// Durably creates `path` and its missing parents.
fn create_durably(fs: &dyn Fs, path: &Path) -> io::Result<()> {
    let missing: Vec<&Path> = path.ancestors().take_while(|dir| !fs.exists(dir)).collect();
    fs.create_dir_all(path)?;
    missing.into_iter().filter_map(Path::parent).try_for_each(|parent| {
        // The topmost parent of a relative path is the empty path.
        fs.sync_dir(if parent.as_os_str().is_empty() { Path::new(".") } else { parent })
    })
}
