//! A TLS connection. As with a plain socket, reads and writes take `&self`, so one task can read while
//! another writes.

use std::io::{self, Read, Write};
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use parking_lot::{Mutex, MutexGuard};
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, ClientConnection, Connection, IoState, ServerConfig, ServerConnection};
use tokio::net::TcpStream;

use super::describe::describe;

/// A connection whose handshake is done.
#[derive(Debug)]
pub struct TlsStream {
    socket: TcpStream,
    /// Locked only to encrypt or decrypt available data, never across an await.
    session: Mutex<Connection>,
}

/// The cause of a failed handshake.
#[derive(Debug, thiserror::Error)]
pub enum HandshakeError {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("{}", describe(.0))]
    Tls(rustls::Error),
}

// Not derived, because a report of the error's sources would then include the text of rustls.
impl From<rustls::Error> for HandshakeError {
    fn from(error: rustls::Error) -> Self {
        Self::Tls(error)
    }
}

/// Converts an error after the handshake. In TLS 1.3, this is when a client learns that its certificate was rejected.
fn invalid_data(error: &rustls::Error) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, describe(error))
}

/// Adapts a socket to rustls. Operations that would block return `WouldBlock`.
struct Direct<'a>(&'a TcpStream);

impl Read for Direct<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.try_read(buffer)
    }
}

impl Write for Direct<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.try_write(bytes)
    }

    fn write_vectored(&mut self, parts: &[io::IoSlice<'_>]) -> io::Result<usize> {
        self.0.try_write_vectored(parts)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl TlsStream {
    /// Performs the server side of a handshake.
    ///
    /// # Errors
    /// The client does not use TLS, lacks an acceptable certificate, or disconnects.
    pub async fn accept(socket: TcpStream, config: Arc<ServerConfig>) -> Result<Self, HandshakeError> {
        Self::handshake(socket, ServerConnection::new(config)?.into()).await
    }

    /// Performs the client side of a handshake.
    ///
    /// # Errors
    /// The server does not use TLS, is not trusted, or disconnects.
    pub async fn connect(
        socket: TcpStream,
        config: Arc<ClientConfig>,
        name: ServerName<'static>,
    ) -> Result<Self, HandshakeError> {
        Self::handshake(socket, ClientConnection::new(config, name)?.into()).await
    }

    async fn handshake(socket: TcpStream, session: Connection) -> Result<Self, HandshakeError> {
        let stream = Self { socket, session: Mutex::new(session) };
        loop {
            stream.flush(&|| {}).await?;
            if !stream.session.lock().is_handshaking() {
                return Ok(stream);
            }
            stream.socket.readable().await?;
            match stream.session.lock().read_tls(&mut Direct(&stream.socket)) {
                Ok(0) => return Err(io::Error::from(io::ErrorKind::UnexpectedEof).into()),
                Err(error) if error.kind() != io::ErrorKind::WouldBlock => return Err(error.into()),
                _ => {}
            }
            let processed = stream.session.lock().process_new_packets();
            if let Err(error) = processed {
                // Send the alert to the peer, if the socket accepts it now.
                drop(stream.session.lock().write_tls(&mut Direct(&stream.socket)));
                return Err(error.into());
            }
        }
    }

    #[must_use]
    pub fn socket(&self) -> &TcpStream {
        &self.socket
    }

    pub(super) fn socket_mut(&mut self) -> &mut TcpStream {
        &mut self.socket
    }

    /// Returns the certificate that the peer presented.
    #[must_use]
    pub fn peer_certificate(&self) -> Option<CertificateDer<'static>> {
        let session = self.session.lock();
        session.peer_certificates().and_then(|chain| chain.first()).map(|first| first.clone().into_owned())
    }

    /// Waits for data or end of stream.
    pub(crate) async fn readable(&self) -> io::Result<()> {
        match self.session.lock().process_new_packets() {
            Ok(state) if state.plaintext_bytes_to_read() == 0 && !state.peer_has_closed() => {}
            // The next read reports the error again.
            _ => return Ok(()),
        }
        self.socket.readable().await
    }

    /// Reads available plaintext. Returns 0 at end of stream, and `WouldBlock` if nothing has arrived.
    pub(crate) fn receive(&self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut session = self.session.lock();
        loop {
            match session.reader().read(buffer) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                // Many peers close without `close_notify`. Frames carry their length, so truncation is still
                // detected.
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(0),
                read => return read,
            }
            self.fetch(&mut session)?;
        }
    }

    /// Reads and decrypts the bytes available on the socket.
    fn fetch(&self, session: &mut MutexGuard<'_, Connection>) -> io::Result<IoState> {
        session.read_tls(&mut Direct(&self.socket))?;
        let state = session.process_new_packets().map_err(|error| invalid_data(&error));
        if session.wants_write() {
            // An alert, or the reply to a key update. Bytes that the socket does not accept now go out with
            // the next write.
            drop(session.write_tls(&mut Direct(&self.socket)));
        }
        state
    }

    /// Resolves when the peer disconnects. Never resolves if unread data is waiting.
    pub(crate) async fn closed(&self) -> io::Result<()> {
        loop {
            let state = self.session.lock().process_new_packets().map_err(|error| invalid_data(&error))?;
            if state.plaintext_bytes_to_read() > 0 {
                return std::future::pending().await;
            }
            if state.peer_has_closed() {
                return Ok(());
            }
            self.socket.readable().await?;
            if self.socket.peek(&mut [0]).await? == 0 {
                return Ok(());
            }
            match self.fetch(&mut self.session.lock()) {
                Err(error) if error.kind() != io::ErrorKind::WouldBlock => return Err(error),
                _ => {}
            }
        }
    }

    /// Encrypts and sends `bytes`. With `more`, some may stay buffered until the rest follows. Calls
    /// `progress` when a blocked socket becomes writable.
    pub async fn send(&self, mut bytes: &[u8], more: bool, progress: &impl Fn()) -> io::Result<()> {
        while !bytes.is_empty() {
            let taken = self.session.lock().writer().write(bytes)?;
            bytes = bytes.get(taken..).unwrap_or_default();
            if !bytes.is_empty() || !more {
                self.flush(progress).await?;
            }
        }
        Ok(())
    }

    /// Calls `write` with a writer that encrypts its input, to be sent by [`Self::flush`]. No ciphertext is sent
    /// until `write` returns.
    pub fn with_writer<T>(&self, write: impl FnOnce(&mut dyn Write) -> T) -> T {
        write(&mut self.session.lock().writer())
    }

    /// Sends `close_notify`. Without it, some libraries report a truncated connection.
    pub(crate) fn end(&self) {
        let mut session = self.session.lock();
        session.send_close_notify();
        drop(session.write_tls(&mut Direct(&self.socket)));
    }

    /// Encrypts a prefix of `bytes` for [`Self::poll_send`] to send, and returns its length.
    pub(super) fn encrypt(&self, bytes: &[u8]) -> io::Result<usize> {
        self.session.lock().writer().write(bytes)
    }

    /// The polling form of [`Self::flush`].
    pub(super) fn poll_send(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        loop {
            let written = {
                let mut session = self.session.lock();
                if !session.wants_write() {
                    return Poll::Ready(Ok(()));
                }
                session.write_tls(&mut Direct(&self.socket))
            };
            match written {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    ready!(self.socket.poll_write_ready(context))?;
                }
                written => drop(written?),
            }
        }
    }

    /// Sends all buffered ciphertext.
    pub async fn flush(&self, progress: &impl Fn()) -> io::Result<()> {
        loop {
            let written = {
                let mut session = self.session.lock();
                if !session.wants_write() {
                    return Ok(());
                }
                session.write_tls(&mut Direct(&self.socket))
            };
            match written {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    self.socket.writable().await?;
                    progress();
                }
                written => drop(written?),
            }
        }
    }
}
