//! The state of a pipe.

use std::os::fd::AsFd;

/// Returns the number of bytes that a pipe's reader has yet to read, or 0 if the system does not report it to the writer.
#[must_use]
pub fn unread_bytes(pipe: impl AsFd) -> u64 {
    rustix::io::ioctl_fionread(pipe).unwrap_or(0)
}
