//! An inode marker that shows whether the kernel has kept a file in memory since the marker was set.
//!
//! Linux has a per-inode write-life hint (`F_SET_RW_HINT`, 4.13) that exists only in memory. It disappears
//! when the inode is evicted, at the latest when the file system is unmounted. A file that still has the hint
//! has therefore lost no writes. Knowing that the machine has not rebooted is weaker evidence: a disk can be
//! detached, restored and reattached without a reboot. The hint that is used, "no particular lifetime", has
//! no other effect.
#![allow(unsafe_code)]

use std::fs::File;
use std::os::fd::AsRawFd as _;

const F_GET_RW_HINT: libc::c_int = 1024 + 11;
const F_SET_RW_HINT: libc::c_int = 1024 + 12;
const RWH_WRITE_LIFE_NOT_SET: u64 = 0;
const RWH_WRITE_LIFE_NONE: u64 = 1;

/// Sets the marker. Where that is not supported, [`is_set`] keeps returning false.
pub fn set(file: &File) {
    let _unsupported = call(file, F_SET_RW_HINT, RWH_WRITE_LIFE_NONE);
}

pub fn clear(file: &File) {
    let _unsupported = call(file, F_SET_RW_HINT, RWH_WRITE_LIFE_NOT_SET);
}

/// Returns whether the marker, set by any process, is still present.
#[must_use]
pub fn is_set(file: &File) -> bool {
    call(file, F_GET_RW_HINT, 0).is_some_and(|hint| hint != RWH_WRITE_LIFE_NOT_SET)
}

fn call(file: &File, command: libc::c_int, mut hint: u64) -> Option<u64> {
    // SAFETY: the descriptor is open as long as `file` is borrowed. Both commands take a pointer to a 64-bit
    // value, and `hint` is valid for the duration of the call.
    let result = unsafe { libc::fcntl(file.as_raw_fd(), command, &raw mut hint) };
    (result == 0).then_some(hint)
}
