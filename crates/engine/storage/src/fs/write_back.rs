//! Starts asynchronous write-back of part of a file.
//!
//! This makes nothing durable and reports no errors. The later sync does both, and has less to write.
#![allow(unsafe_code)]

use std::fs::File;

#[cfg(target_os = "linux")]
pub(super) fn begin(file: &File, from: u64, to: u64) {
    use std::os::fd::AsRawFd as _;
    let (Ok(from), Ok(len)) = (i64::try_from(from), i64::try_from(to.saturating_sub(from))) else { return };
    if len > 0 {
        // SAFETY: the descriptor is open as long as `file` is borrowed; the call takes no pointer.
        let _hint =
            unsafe { libc::sync_file_range(file.as_raw_fd(), from, len, libc::SYNC_FILE_RANGE_WRITE) };
    }
}

#[cfg(not(target_os = "linux"))]
pub(super) fn begin(_: &File, _: u64, _: u64) {}
