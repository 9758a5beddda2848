//! A connection's byte stream, plaintext or TLS.

use std::io;

use tokio::io::Interest;
use tokio::net::TcpStream;

use crate::tls::TlsStream;

/// Both variants read and write through `&self`. On a plaintext stream, the kernel sends records straight
/// from the file to the socket.
#[derive(Debug)]
pub enum Stream {
    Plain(TcpStream),
    Tls(Box<TlsStream>),
}

impl Stream {
    #[must_use]
    pub fn socket(&self) -> &TcpStream {
        match self {
            Self::Plain(socket) => socket,
            Self::Tls(stream) => stream.socket(),
        }
    }

    /// Waits for data or end of stream.
    pub async fn readable(&self) -> io::Result<()> {
        match self {
            Self::Plain(socket) => socket.readable().await,
            Self::Tls(stream) => stream.readable().await,
        }
    }

    /// Reads available bytes into `buffer` without waiting. Returns 0 at end of stream.
    pub fn receive(&self, buffer: &mut [u8]) -> io::Result<usize> {
        match self {
            Self::Plain(socket) => receive(socket, buffer),
            Self::Tls(stream) => stream.receive(buffer),
        }
    }

    pub async fn write_all(&self, mut bytes: &[u8]) -> io::Result<()> {
        let socket = match self {
            Self::Plain(socket) => socket,
            Self::Tls(stream) => return stream.send(bytes, false, &|| {}).await,
        };
        while !bytes.is_empty() {
            socket.writable().await?;
            match socket.try_write(bytes) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(written) => bytes = bytes.get(written..).unwrap_or_default(),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Sends TLS `close_notify`, if the socket accepts it without blocking.
    pub fn end(&self) {
        if let Self::Tls(stream) = self {
            stream.end();
        }
    }

    /// Resolves when the peer disconnects. Never resolves if unread data is waiting.
    pub async fn closed(&self) -> io::Result<()> {
        match self {
            // `ready` would not work here: readiness may still be set from the read that delivered the
            // request.
            Self::Plain(socket) => match socket.peek(&mut [0]).await? {
                0 => Ok(()),
                _ => std::future::pending().await,
            },
            Self::Tls(stream) => stream.closed().await,
        }
    }
}

/// Reads from the socket. A short read means that the socket is drained, so the next read waits for readiness
/// instead of failing with `WouldBlock`. This saves one of the four system calls of a small request.
fn receive(stream: &TcpStream, buffer: &mut [u8]) -> io::Result<usize> {
    let mut received = 0;
    let is_drained = stream.try_io(Interest::READABLE, || {
        received = platform::socket::receive(stream, buffer)?;
        // `WouldBlock` makes the runtime clear readiness. At end of stream, the socket stays readable.
        if received == 0 || received == buffer.len() { Ok(()) } else { Err(io::ErrorKind::WouldBlock.into()) }
    });
    match is_drained {
        Err(error) if received == 0 => Err(error),
        _ => Ok(received),
    }
}
