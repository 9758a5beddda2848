//! Operations on paths and mounted file systems.

use std::fs::File;
use std::io;
use std::os::fd::BorrowedFd;
use std::path::Path;

use rustix::fs::statvfs;

use crate::system::{Selected, System as _};

/// Whether a copy of a file usually has the creation time of its original.
pub const COPIES_KEEP_CREATION_TIME: bool = cfg!(target_vendor = "apple");

/// The size of a file system.
#[derive(Clone, Copy, Debug)]
pub struct Space {
    pub total_bytes: u64,
    /// Free bytes that an unprivileged process may use.
    pub available_bytes: u64,
}

/// Returns the size of the file system that holds `path`.
pub fn space(path: &Path) -> io::Result<Space> {
    let stat = statvfs(path)?;
    let bytes = |blocks: u64| blocks.saturating_mul(stat.f_frsize);
    Ok(Space { total_bytes: bytes(stat.f_blocks), available_bytes: bytes(stat.f_bavail) })
}

/// Makes the directory `path` durable, with everything in it and the directories that lead to it.
///
/// The portable implementation opens each file, so none may be locked by this process; see [`crate::file_lock`].
pub fn sync_tree(path: &Path) -> io::Result<()> {
    Selected::sync_tree(path)
}

/// Returns whether a direct write with `RWF_DSYNC` is known to be durable on the file system that holds `file`. Power cuts have proved
/// that for ext4 and XFS. FUSE, for example, completes such a write without a sync.
#[must_use]
pub fn has_durable_writes(file: &File) -> bool {
    Selected::has_durable_writes(file)
}

/// Returns whether the file system that holds `file` takes two disk writes for the appended bytes of a file, as XFS does.
#[must_use]
pub fn splits_appends(file: BorrowedFd<'_>) -> bool {
    Selected::splits_appends(file)
}

/// Returns whether [`sync`] is reliable for the file system that holds `file`.
#[must_use]
pub fn can_sync(file: &File) -> bool {
    Selected::can_sync_file_system(file)
}

/// Makes everything durable that was written to the file system that holds `file`.
///
/// # Errors
/// A write to any of its files has failed since `file` was opened or last passed to this function.
pub fn sync(file: &File) -> io::Result<()> {
    Selected::sync_file_system(file)
}

/// Atomically swaps the names of two files or directories.
///
/// # Errors
/// `Unsupported` or `InvalidInput` if the file system does not support it.
pub fn exchange(one: &Path, other: &Path) -> io::Result<()> {
    Selected::exchange(one, other)
}

/// Returns the source, such as `/dev/sdb1`, of the mount that holds `path`. The portable implementation returns `None`.
#[must_use]
pub fn mount_source(path: &Path) -> Option<String> {
    Selected::mount_source(path)
}
