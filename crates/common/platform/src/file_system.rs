//! Operations on paths and mounted file systems.

use std::path::{Path, PathBuf};
use std::{fs, io};

use rustix::fs::{CWD, RenameFlags, renameat_with, statvfs, syncfs};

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

/// Makes everything durable that was written to the file system that holds `path`.
pub fn sync(path: &Path) -> io::Result<()> {
    Ok(syncfs(fs::File::open(path)?)?)
}

/// Atomically swaps the names of two files or directories.
///
/// # Errors
/// `Unsupported` or `InvalidInput` if the file system does not support it.
pub fn exchange(one: &Path, other: &Path) -> io::Result<()> {
    Ok(renameat_with(CWD, one, CWD, other, RenameFlags::EXCHANGE)?)
}

/// Returns the mount points that this process sees, or none if they cannot be read. White space in them stays escaped.
#[must_use]
pub fn mount_points() -> Vec<PathBuf> {
    let mounts = fs::read_to_string("/proc/self/mountinfo").unwrap_or_default();
    // The fields are: ID PARENT MAJOR:MINOR ROOT MOUNT_POINT …
    mounts.lines().filter_map(|mount| mount.split(' ').nth(4)).map(PathBuf::from).collect()
}
