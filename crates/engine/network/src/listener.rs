//! Accepts connections on one listener.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener as StdListener};
use std::time::Duration;

use socket2::{Domain, Protocol, SockRef, Socket, Type};
use tokio::net::{TcpListener, TcpStream, lookup_host};
use tracing::{debug, warn};

use super::limits::{ConnectionSlot, Gate};

/// Pause after a failed accept (out of descriptors), so that the loop does not spin.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

/// The kernel's buffers of a connection. It sizes those that are `None` by itself.
#[derive(Clone, Copy, Debug)]
pub struct SocketBuffers {
    pub send_bytes: Option<usize>,
    pub receive_bytes: Option<usize>,
}

impl SocketBuffers {
    /// Applies to the connections that `listener` receives from now on.
    ///
    /// # Errors
    /// The operating system refuses a size.
    pub fn apply_to(self, listener: &StdListener) -> io::Result<()> {
        let socket = SockRef::from(listener);
        self.send_bytes.map_or(Ok(()), |bytes| socket.set_send_buffer_size(bytes))?;
        self.receive_bytes.map_or(Ok(()), |bytes| socket.set_recv_buffer_size(bytes))
    }
}

/// Binds `address` and starts queueing connections for [`accept_loop`]. Returns OS errors unchanged, most
/// often `AddrInUse`.
fn bind(address: SocketAddr, backlog: i32) -> io::Result<StdListener> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, Some(Protocol::TCP))?;
    if address.is_ipv6() && address.ip().is_unspecified() {
        socket.set_only_v6(false)?;
    }
    socket.set_reuse_address(true)?;
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    socket.listen(backlog)?;
    Ok(socket.into())
}

/// Listens on a configured address. An empty host means all IPv6 and IPv4 addresses of this machine.
///
/// # Errors
/// Returns the OS error, most often `AddrInUse`. Also fails if `host` does not resolve.
pub async fn open(host: &str, port: u16, backlog: i32) -> io::Result<StdListener> {
    if !host.is_empty() {
        return bind(resolve(host, port).await?, backlog);
    }
    match bind((Ipv6Addr::UNSPECIFIED, port).into(), backlog) {
        // Fall back to IPv4 on a machine without IPv6.
        Err(error) if !matches!(error.kind(), io::ErrorKind::AddrInUse | io::ErrorKind::PermissionDenied) => {
            bind((Ipv4Addr::UNSPECIFIED, port).into(), backlog)
        }
        opened => opened,
    }
}

/// Resolves the address to listen on. Prefers IPv4 if a name has both kinds of address: clients try IPv4 too,
/// and a second socket would need a second port.
async fn resolve(host: &str, port: u16) -> io::Result<SocketAddr> {
    let addresses = lookup_host((host, port)).await?;
    let preferred = addresses.min_by_key(SocketAddr::is_ipv6);
    preferred.ok_or_else(|| io::ErrorKind::AddrNotAvailable.into())
}

/// Passes each accepted connection and its slot to `serve`. Never returns.
pub async fn accept_loop(
    listener: TcpListener,
    gate: Gate,
    serve: impl Fn(TcpStream, SocketAddr, ConnectionSlot),
) {
    loop {
        let (stream, peer) = match listener.accept().await {
            Ok(accepted) => accepted,
            Err(error) => {
                warn!(%error, "accept failed");
                tokio::time::sleep(ACCEPT_BACKOFF).await;
                continue;
            }
        };
        let (rates, name, is_common) = gate.creation_rates();
        let wait = rates.wait(name, is_common);
        if !wait.is_zero() {
            tokio::time::sleep(wait).await;
        }
        let Some(slot) = gate.admit(peer.ip()).await else {
            let (client, listener) = (peer.ip().to_canonical(), gate.listener());
            warn!(%client, listener, "connection refused: max.connections.per.ip reached");
            gate.note_refusal(client, &"the address has reached max.connections.per.ip");
            continue;
        };
        if let Some(wait) = rates.refuse(peer.ip(), name, is_common) {
            let client = peer.ip().to_canonical();
            warn!(%client, listener = &**name, "connection refused: connection_creation_rate reached for this address");
            gate.note_refusal(client, &"the address has exceeded its connection_creation_rate quota");
            rates.close_after(wait, stream);
            continue;
        }
        if let Err(error) = transport::connect::prepare(&stream) {
            debug!(%peer, %error, "failed to set the options of a socket");
            continue;
        }
        serve(stream, peer, slot);
    }
}

#[test]
fn a_connection_gets_the_buffers_of_its_listener() {
    let listener = StdListener::bind("127.0.0.1:0").unwrap();
    SocketBuffers { send_bytes: Some(20_000), receive_bytes: Some(30_000) }.apply_to(&listener).unwrap();
    let _client = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    let socket = Socket::from(listener.accept().unwrap().0);
    // Linux doubles the sizes.
    assert!((20_000..=40_000).contains(&socket.send_buffer_size().unwrap()));
    assert!((30_000..=60_000).contains(&socket.recv_buffer_size().unwrap()));
}
