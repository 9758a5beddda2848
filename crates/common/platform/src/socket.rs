//! Calls on a connected TCP socket. Each is one system call; on a non-blocking socket it may fail with `WouldBlock`.
#![allow(unsafe_code)]

use std::io;
use std::os::fd::AsFd;

use rustix::ioctl::{Getter, Opcode, ioctl};
use rustix::net::{RecvFlags, SendFlags, Shutdown};

/// Receives into `buffer`. Returns the number of bytes, which is 0 at the end of the stream.
#[inline]
pub fn receive(socket: impl AsFd, buffer: &mut [u8]) -> io::Result<usize> {
    Ok(rustix::net::recv(socket, buffer, RecvFlags::empty())?.1)
}

/// Sends a prefix of `bytes` and returns its length. Never raises SIGPIPE.
///
/// With `has_more` the kernel holds back a partial packet, so that the next send can fill it.
#[inline]
pub fn send(socket: impl AsFd, bytes: &[u8], has_more: bool) -> io::Result<usize> {
    let flags = SendFlags::NOSIGNAL | if has_more { SendFlags::MORE } else { SendFlags::empty() };
    Ok(rustix::net::send(socket, bytes, flags)?)
}

/// Sends up to `len` bytes of `file` from `position` without copying them through this process (`sendfile`). Returns the
/// number of bytes, which is 0 at the end of the file. Waits for the disk if they are not in the page cache.
#[inline]
pub fn send_file(socket: impl AsFd, file: impl AsFd, mut position: u64, len: usize) -> io::Result<usize> {
    Ok(rustix::fs::sendfile(socket, file, Some(&mut position), len)?)
}

/// Shuts down both directions.
pub fn shutdown(socket: impl AsFd) -> io::Result<()> {
    Ok(rustix::net::shutdown(socket, Shutdown::Both)?)
}

/// Returns the number of bytes written to the socket that the peer has not acknowledged, or 0 if the query fails.
pub fn unsent_bytes(socket: impl AsFd) -> usize {
    const TIOCOUTQ: Opcode = libc::TIOCOUTQ as Opcode;
    // SAFETY: the kernel answers TIOCOUTQ with one int.
    let answer = unsafe { ioctl(socket, Getter::<TIOCOUTQ, libc::c_int>::new()) };
    answer.ok().and_then(|bytes| usize::try_from(bytes).ok()).unwrap_or(0)
}
