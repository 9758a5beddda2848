//! One connection within TLS. Reading and writing need no more than `&self`, as with a plain socket: two tasks may do one each.

use std::io::{self, Read, Write};
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use parking_lot::{Mutex, MutexGuard};
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, ClientConnection, Connection, IoState, ServerConfig, ServerConnection};
use storage::LogSlice;
use storage::fs::Viewed;
use tokio::net::TcpStream;

/// A connection whose handshake is done.
#[derive(Debug)]
pub struct TlsStream {
    socket: TcpStream,
    /// Held for as long as it takes to encrypt or decrypt what is at hand, never across a wait.
    session: Mutex<Connection>,
}

/// Why two sides do not come together.
#[derive(Debug, thiserror::Error)]
pub enum HandshakeError {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error(transparent)]
    Tls(#[from] rustls::Error),
}

/// A socket as rustls uses it: what would wait is an error.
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
    /// The server's side of a handshake.
    ///
    /// # Errors
    /// The client does not speak TLS, has no certificate that is wanted, or goes away.
    pub async fn accept(socket: TcpStream, config: Arc<ServerConfig>) -> Result<Self, HandshakeError> {
        Self::shake_hands(socket, ServerConnection::new(config)?.into()).await
    }

    /// The client's side.
    ///
    /// # Errors
    /// The server does not speak TLS, is not trusted, or goes away.
    pub async fn connect(
        socket: TcpStream,
        config: Arc<ClientConfig>,
        name: ServerName<'static>,
    ) -> Result<Self, HandshakeError> {
        Self::shake_hands(socket, ClientConnection::new(config, name)?.into()).await
    }

    async fn shake_hands(socket: TcpStream, session: Connection) -> Result<Self, HandshakeError> {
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
                // The other side hears why, if its socket takes it.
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

    /// The certificate that the other side has shown.
    #[must_use]
    pub fn peer_certificate(&self) -> Option<CertificateDer<'static>> {
        let session = self.session.lock();
        session.peer_certificates().and_then(|chain| chain.first()).map(|first| first.clone().into_owned())
    }

    /// Waits until there is something to read, or the end.
    pub(crate) async fn readable(&self) -> io::Result<()> {
        match self.session.lock().process_new_packets() {
            Ok(state) if state.plaintext_bytes_to_read() == 0 && !state.peer_has_closed() => {}
            // An error is found again by who reads.
            _ => return Ok(()),
        }
        self.socket.readable().await
    }

    /// What has come; 0 at the end. `WouldBlock` where nothing has.
    pub(crate) fn receive(&self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut session = self.session.lock();
        loop {
            match session.reader().read(buffer) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                // Many leave without a word of TLS. Frames know their length: nothing is cut short unnoticed.
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(0),
                read => return read,
            }
            self.fetch(&mut session)?;
        }
    }

    /// Decrypts what is in the socket.
    fn fetch(&self, session: &mut MutexGuard<'_, Connection>) -> io::Result<IoState> {
        session.read_tls(&mut Direct(&self.socket))?;
        let state =
            session.process_new_packets().map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error));
        if session.wants_write() {
            // An alert, or an answer to new keys. What the socket does not take now leaves with the next write.
            drop(session.write_tls(&mut Direct(&self.socket)));
        }
        state
    }

    /// Resolves when the other side has gone; never, if it has sent something instead.
    pub(crate) async fn closed(&self) -> io::Result<()> {
        loop {
            let state = self.session.lock().process_new_packets().map_err(io::Error::other)?;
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

    /// Encrypts and sends. With `more`, bytes may stay here until the rest comes. `progress` hears when the socket took some after it
    /// had no room.
    pub(crate) async fn send(&self, mut bytes: &[u8], more: bool, progress: &impl Fn()) -> io::Result<()> {
        while !bytes.is_empty() {
            let taken = self.session.lock().writer().write(bytes)?;
            bytes = bytes.get(taken..).unwrap_or_default();
            if !bytes.is_empty() || !more {
                self.flush(progress).await?;
            }
        }
        Ok(())
    }

    /// Encrypts the start of `slice` straight from its map, to be sent by [`Self::flush`]. Returns the number of bytes taken,
    /// or `None` if the slice has to be read instead.
    ///
    /// # Errors
    /// The segment became unreadable meanwhile. The socket is shut down then.
    pub(crate) fn encrypt_mapped(&self, slice: &LogSlice) -> io::Result<Option<usize>> {
        let mut session = self.session.lock();
        let mut taken = Ok(0);
        match slice.view(&mut |bytes| taken = session.writer().write(bytes)) {
            Viewed::Valid => taken.map(Some),
            Viewed::Unavailable => Ok(None),
            Viewed::Invalid => {
                // The session may now hold zeros in place of records. Shut down under its lock, so that they never leave.
                rustix::net::shutdown(&self.socket, rustix::net::Shutdown::Both)?;
                Err(io::Error::other("failed to read a mapped segment: it was truncated, or the disk failed"))
            }
        }
    }

    /// Without it some libraries complain of a connection that was cut.
    pub(crate) fn end(&self) {
        let mut session = self.session.lock();
        session.send_close_notify();
        drop(session.write_tls(&mut Direct(&self.socket)));
    }

    /// Takes some of the bytes, to be sent by [`Self::poll_send`].
    pub(super) fn encrypt(&self, bytes: &[u8]) -> io::Result<usize> {
        self.session.lock().writer().write(bytes)
    }

    /// As [`Self::flush`], for who is polled.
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

    /// Sends what was encrypted and is still here.
    pub(crate) async fn flush(&self, progress: &impl Fn()) -> io::Result<()> {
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
