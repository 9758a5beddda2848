//! The user and descriptors of this process, and termination signals.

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

/// Returns whether SIGHUP is ignored, as it is under `nohup`. Installing a handler would undo that.
#[must_use]
pub fn ignores_hangup() -> bool {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    // The lowest bit stands for signal 1.
    mask.and_then(|mask| u128::from_str_radix(mask.trim(), 16).ok()).is_some_and(|mask| mask & 1 == 1)
}

/// Sends SIGTERM to `child`.
pub fn terminate(child: &Child) -> io::Result<()> {
    Ok(kill_process(Pid::from_child(child), Signal::TERM)?)
}

/// Sends SIGTERM to this process.
pub fn terminate_self() -> io::Result<()> {
    Ok(kill_process(getpid(), Signal::TERM)?)
}
