//! The user and descriptors of this process, and termination signals.
#![allow(unsafe_code)]

use std::process::Child;
use std::{fs, io};

use rustix::process::{Pid, Signal, geteuid, getpid, kill_process};

/// Returns the effective user ID.
#[must_use]
pub fn user_id() -> u32 {
    geteuid().as_raw()
}

/// Counts the open file descriptors. This takes time in proportion to their number.
pub fn open_descriptors() -> io::Result<u64> {
    Ok(fs::read_dir("/proc/self/fd")?.count() as u64)
}

/// Returns whether a signal is ignored, like SIGHUP under `nohup` and SIGINT in a script's background job. Installing a handler
/// would undo that.
#[must_use]
pub fn ignores_signal(number: i32) -> bool {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let mask = mask.and_then(|mask| u128::from_str_radix(mask.trim(), 16).ok()).unwrap_or(0);
    // The lowest bit stands for signal 1.
    (1..=64).contains(&number) && (mask >> (number - 1)) & 1 == 1
}

/// Restores a signal's default action and raises it. Returns if that does not end the process, as for process 1 of a container.
pub fn raise_default(number: i32) {
    // SAFETY: neither call takes a pointer or installs a handler, and both only fail for an invalid number.
    unsafe {
        libc::signal(number, libc::SIG_DFL);
        libc::raise(number);
    }
}

/// Sends SIGTERM to `child`.
pub fn terminate(child: &Child) -> io::Result<()> {
    Ok(kill_process(Pid::from_child(child), Signal::TERM)?)
}

/// Sends SIGTERM to this process.
pub fn terminate_self() -> io::Result<()> {
    Ok(kill_process(getpid(), Signal::TERM)?)
}
