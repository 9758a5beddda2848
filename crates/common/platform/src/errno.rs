//! Error numbers. Other crates name only those that POSIX defines.

pub use rustix::io::Errno;

use crate::system::{Selected, System as _};

/// Returns whether `errno` means that a disk, or the connection to network storage, has failed.
#[must_use]
pub fn is_storage_failure(errno: Errno) -> bool {
    let is_local =
        matches!(errno, Errno::IO | Errno::NODEV | Errno::NXIO) || Selected::DEVICE_ERRORS.contains(&errno);
    let is_remote = matches!(
        errno,
        Errno::STALE
            | Errno::NOTCONN
            | Errno::TIMEDOUT
            | Errno::CONNABORTED
            | Errno::CONNRESET
            | Errno::CONNREFUSED
            | Errno::HOSTDOWN
            | Errno::HOSTUNREACH
            | Errno::SHUTDOWN
            | Errno::NOLINK
    );
    is_local || is_remote
}
