//! Queries the length of a socket's send queue.
#![allow(unsafe_code)]

use std::os::fd::AsFd;

use rustix::ioctl::{Getter, Opcode, ioctl};

const TIOCOUTQ: Opcode = libc::TIOCOUTQ as Opcode;

/// Returns the number of bytes written to the socket that the peer has not acknowledged, or 0 if the query
/// fails.
pub(super) fn unsent_bytes(socket: impl AsFd) -> usize {
    // SAFETY: the kernel answers TIOCOUTQ with one int.
    let answer = unsafe { ioctl(socket, Getter::<TIOCOUTQ, libc::c_int>::new()) };
    answer.ok().and_then(|bytes| usize::try_from(bytes).ok()).unwrap_or(0)
}
