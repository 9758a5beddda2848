//! The user and descriptors of this process, and termination signals.
#![allow(unsafe_code)]

use std::process::Child;
use std::{fs, io, mem, ptr};

use rustix::fs::Mode;
use rustix::process::{Pid, Signal, getegid, geteuid, getpid, kill_process, kill_process_group, umask};

use crate::system::{Selected, System as _};

/// Returns the effective user ID.
#[must_use]
pub fn user_id() -> u32 {
    geteuid().as_raw()
}

/// Returns the effective group ID.
#[must_use]
pub fn group_id() -> u32 {
    getegid().as_raw()
}

/// Changes the umask so that the group may write new files, if it may read them. Call this before any other thread starts.
pub fn unmask_group_write() {
    let mask = umask(Mode::RWXG | Mode::RWXO);
    umask(if mask.contains(Mode::RGRP) { mask } else { mask - Mode::WGRP });
}

/// Counts the open file descriptors. This takes time in proportion to their number.
pub fn open_descriptors() -> io::Result<u64> {
    Ok(fs::read_dir(Selected::DESCRIPTORS_PATH)?.count() as u64)
}

/// Returns whether a signal is ignored, like SIGHUP under `nohup` and SIGINT in a script's background job. Installing a handler
/// would undo that.
#[must_use]
pub fn ignores_signal(number: i32) -> bool {
    // SAFETY: all zeros is a valid `sigaction`. Without a new action, the call only reports the current one.
    unsafe {
        let mut action: libc::sigaction = mem::zeroed();
        libc::sigaction(number, ptr::null(), &raw mut action) == 0 && action.sa_sigaction == libc::SIG_IGN
    }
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

/// Sends SIGTERM to the process group that `child` leads.
pub fn terminate_group(child: &Child) -> io::Result<()> {
    Ok(kill_process_group(Pid::from_child(child), Signal::TERM)?)
}

/// Sends SIGKILL to the process group that `child` leads.
pub fn kill_group(child: &Child) -> io::Result<()> {
    Ok(kill_process_group(Pid::from_child(child), Signal::KILL)?)
}

/// Sends SIGTERM to this process.
pub fn terminate_self() -> io::Result<()> {
    Ok(kill_process(getpid(), Signal::TERM)?)
}

/// The portable `socket::send` relies on this.
#[test]
fn a_rust_program_ignores_sigpipe() {
    assert_eq!([libc::SIGPIPE, libc::SIGKILL, 0, -1].map(ignores_signal), [true, false, false, false]);
}
