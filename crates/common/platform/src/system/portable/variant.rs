//! The calls outside POSIX, on systems other than macOS. `apple.rs` replaces this file there.

use std::io;
use std::os::fd::BorrowedFd;
use std::path::Path;

use rustix::io::Errno;

pub(super) const CLOCK_WITHOUT_SUSPEND: libc::clockid_t = libc::CLOCK_MONOTONIC;
pub(super) const DEVICE_ERRORS: &[Errno] = &[];

/// Available on Linux as it is on macOS, so that the features that need it are tested with the portable implementation.
#[cfg(target_os = "linux")]
pub(super) fn exchange(one: &Path, other: &Path) -> io::Result<()> {
    use rustix::fs::{CWD, RenameFlags, renameat_with};
    Ok(renameat_with(CWD, one, CWD, other, RenameFlags::EXCHANGE)?)
}

#[cfg(not(target_os = "linux"))]
pub(super) fn exchange(_: &Path, _: &Path) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

pub(super) fn unsent_bytes(_: BorrowedFd<'_>) -> Option<usize> {
    None
}

pub(super) fn descriptors_max() -> Option<u64> {
    None
}
