//! Calls on a connected TCP socket. On a non-blocking socket each may fail with `WouldBlock`.
//!
//! Sending to a closed connection can raise SIGPIPE, which Rust programs ignore.

use std::io;
use std::os::fd::AsFd;
use std::time::Duration;

use rustix::net::{RecvFlags, Shutdown, sockopt};

use crate::system::{Selected, System as _};

/// Receives into `buffer`. Returns the number of bytes, which is 0 at the end of the stream.
#[inline]
pub fn receive(socket: impl AsFd, buffer: &mut [u8]) -> io::Result<usize> {
    Ok(rustix::net::recv(socket, buffer, RecvFlags::empty())?.1)
}

/// Sends a prefix of `bytes` and returns its length.
///
/// With `has_more` Linux holds back a partial packet, so that the next send can fill it.
#[inline]
pub fn send(socket: impl AsFd, bytes: &[u8], has_more: bool) -> io::Result<usize> {
    Selected::send(socket.as_fd(), bytes, has_more)
}

/// Sends up to `len` bytes of `file` from `position`. Returns the number of bytes, which is 0 at the end of the file. Waits for
/// the disk if they are not in the page cache. Only the portable implementation copies them through this process.
#[inline]
pub fn send_file(socket: impl AsFd, file: impl AsFd, position: u64, len: usize) -> io::Result<usize> {
    Selected::send_file(socket.as_fd(), file.as_fd(), position, len)
}

/// Probes the connection whenever it has been idle for `idle_max`, or for the system's default time if that is shorter.
pub fn keep_alive(socket: impl AsFd, idle_max: Duration) -> io::Result<()> {
    if !sockopt::tcp_keepidle(&socket).is_ok_and(|idle| !idle.is_zero() && idle <= idle_max) {
        sockopt::set_tcp_keepidle(&socket, idle_max)?;
    }
    Ok(sockopt::set_socket_keepalive(socket, true)?)
}

/// Makes the connection fail once the peer's host has acknowledged nothing for `timeout`. An idle connection is probed.
/// Only Linux does this; elsewhere the call has no effect.
pub fn fail_when_silent(socket: impl AsFd, timeout: Duration) -> io::Result<()> {
    Selected::fail_when_silent(socket.as_fd(), timeout)
}

/// Shuts down both directions.
pub fn shutdown(socket: impl AsFd) -> io::Result<()> {
    Ok(rustix::net::shutdown(socket, Shutdown::Both)?)
}

/// Returns the number of bytes written to the socket that the peer has not acknowledged, or 0 if it is unknown.
pub fn unsent_bytes(socket: impl AsFd) -> usize {
    Selected::unsent_bytes(socket.as_fd()).unwrap_or(0)
}

#[test]
fn keepalive_shortens_the_idle_time_and_never_extends_it() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let socket = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    for seconds in [2, 60] {
        keep_alive(&socket, Duration::from_secs(seconds)).unwrap();
        assert_eq!(sockopt::tcp_keepidle(&socket), Ok(Duration::from_secs(2)));
    }
    assert_eq!(sockopt::socket_keepalive(&socket), Ok(true));
}
