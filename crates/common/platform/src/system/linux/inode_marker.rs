//! The inode marker is the per-inode write-life hint (`F_SET_RW_HINT`, Linux 4.13), which exists only in memory. The hint that
//! is used, "no particular lifetime", has no other effect.
#![allow(unsafe_code)]

use std::fs::File;
use std::os::fd::AsRawFd as _;

const F_GET_RW_HINT: libc::c_int = 1024 + 11;
const F_SET_RW_HINT: libc::c_int = 1024 + 12;
const RWH_WRITE_LIFE_NOT_SET: u64 = 0;
const RWH_WRITE_LIFE_NONE: u64 = 1;

pub(super) fn set(file: &File, is_set: bool) {
    let hint = if is_set { RWH_WRITE_LIFE_NONE } else { RWH_WRITE_LIFE_NOT_SET };
    let _unsupported = call(file, F_SET_RW_HINT, hint);
}

pub(super) fn is_set(file: &File) -> bool {
    call(file, F_GET_RW_HINT, 0).is_some_and(|hint| hint != RWH_WRITE_LIFE_NOT_SET)
}

fn call(file: &File, command: libc::c_int, mut hint: u64) -> Option<u64> {
    // SAFETY: the descriptor is open as long as `file` is borrowed. Both commands take a pointer to a 64-bit
    // value, and `hint` is valid for the duration of the call.
    let result = unsafe { libc::fcntl(file.as_raw_fd(), command, &raw mut hint) };
    (result == 0).then_some(hint)
}
