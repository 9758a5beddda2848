//! Opens TCP connections, for nodes and clients alike.
//!
//! ```text
//! host name ── resolve ──▶ addresses ── connect: one more every 100 ms, the first to accept wins ──▶ prepare ──▶ socket
//! ```
//!
//! A look-up can take many seconds, so callers resolve before they start their timeout. HTTP clients use [`resolve`] too, but open
//! their own sockets.

mod resolver;

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, timeout, timeout_at};

pub use resolver::resolve;

/// Time limit for the TCP connection to one address.
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
pub(crate) const TIMED_OUT: &str = "timed out while connecting";
/// Head start of each address over the next (RFC 8305).
const ATTEMPT_DELAY: Duration = Duration::from_millis(100);
/// Time allowed for a host to accept or refuse a probe.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);
/// After one address has refused a probe, the others get its round trip and this much time to accept.
const REFUSAL_MARGIN: Duration = Duration::from_millis(50);
/// Idle time after which a connection is probed. Load balancers forget a connection after about four minutes.
const KEEPALIVE_IDLE: Duration = Duration::from_secs(60);

/// Resolves `host` and connects to it.
///
/// # Errors
/// The look-up or the connection failed. For a host name, the message has the cause for each of its addresses.
pub async fn connect(host: &str, port: u16) -> io::Result<TcpStream> {
    connect_to(host, &resolve(host, port).await?).await
}

/// Connects to the first of the `addresses` of `host` that accepts.
pub(crate) async fn connect_to(host: &str, addresses: &[SocketAddr]) -> io::Result<TcpStream> {
    let (socket, failures) = race(addresses, TcpStream::connect).await;
    let socket = socket.ok_or_else(|| describe(host, failures))?;
    prepare(&socket)?;
    Ok(socket)
}

/// Sets the options that every socket gets, whether it was opened or accepted.
///
/// # Errors
/// The connection has already been reset.
pub fn prepare(socket: &TcpStream) -> io::Result<()> {
    socket.set_nodelay(true)?;
    platform::socket::keep_alive(socket, KEEPALIVE_IDLE)
}

type Failures = Vec<(SocketAddr, io::Error)>;

/// Starts an `attempt` for each address, when the previous one has failed or had its head start.
async fn race<T, F>(addresses: &[SocketAddr], attempt: impl Fn(SocketAddr) -> F) -> (Option<T>, Failures)
where
    F: Future<Output = io::Result<T>>,
{
    let mut untried = addresses.iter().copied();
    let mut attempts = FuturesUnordered::new();
    let mut failures = Vec::new();
    loop {
        attempts.extend(untried.next().map(|address| {
            let attempt = timeout(CONNECT_TIMEOUT, attempt(address));
            async move { (address, attempt.await) }
        }));
        let ended = tokio::select! {
            biased;
            ended = attempts.next() => ended,
            () = sleep(ATTEMPT_DELAY), if untried.len() > 0 => continue,
        };
        match ended {
            Some((_, Ok(Ok(socket)))) => return (Some(socket), failures),
            Some((address, Ok(Err(error)))) => failures.push((address, error)),
            Some((address, Err(_))) => {
                failures.push((address, io::Error::new(io::ErrorKind::TimedOut, TIMED_OUT)));
            }
            None => return (None, failures),
        }
    }
}

/// Combines the errors of all addresses. The caller names the host, so a numeric address is not repeated.
fn describe(host: &str, mut failures: Failures) -> io::Error {
    if is_numeric(host)
        && let Some((_, error)) = failures.pop()
    {
        return error;
    }
    let kind = failures.first().map_or(io::ErrorKind::NotFound, |(_, error)| error.kind());
    let causes: Vec<_> =
        failures.iter().map(|(address, error)| format!("{}: {error}", address.ip())).collect();
    io::Error::new(kind, format!("failed to connect to {}", causes.join("; ")))
}

pub(crate) fn is_numeric(host: &str) -> bool {
    host.parse::<IpAddr>().is_ok()
}

/// Returns whether the host refuses connections to the port, which means that the process is gone. After a
/// timeout, it may still be alive.
pub async fn is_refused(host: &str, port: u16) -> bool {
    let Ok(Ok(addresses)) = timeout(PROBE_TIMEOUT, resolve(host, port)).await else { return false };
    refuses(&addresses, TcpStream::connect).await
}

/// Returns whether an address refuses and no other accepts. A silent address does not delay the verdict.
async fn refuses<T, F>(addresses: &[SocketAddr], attempt: impl Fn(SocketAddr) -> F) -> bool
where
    F: Future<Output = io::Result<T>>,
{
    let began = Instant::now();
    let mut attempts: FuturesUnordered<_> = addresses.iter().copied().map(attempt).collect();
    let mut deadline = began + PROBE_TIMEOUT;
    let mut has_refused = false;
    while let Ok(Some(ended)) = timeout_at(deadline, attempts.next()).await {
        match ended {
            Ok(_) => return false,
            Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => {
                has_refused = true;
                deadline = deadline.min(Instant::now() + began.elapsed() + REFUSAL_MARGIN);
            }
            Err(_) => {}
        }
    }
    has_refused
}

/// Returns whether the host accepts connections to the port.
pub async fn is_accepted(host: &str, port: u16) -> bool {
    let Ok(addresses) = resolve(host, port).await else { return false };
    matches!(timeout(PROBE_TIMEOUT, connect_to(host, &addresses)).await, Ok(Ok(_)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const ACCEPTS: u8 = 1;
    const REFUSES: u8 = 2;
    const IS_SILENT: u8 = 3;

    fn addresses(hosts: &[u8]) -> Vec<SocketAddr> {
        hosts.iter().map(|host| ([192, 0, 2, *host], u16::from(*host)).into()).collect()
    }

    async fn attempt(address: SocketAddr) -> io::Result<()> {
        sleep(Duration::from_millis(10)).await;
        match address.port() as u8 {
            ACCEPTS => Ok(()),
            REFUSES => Err(io::ErrorKind::ConnectionRefused.into()),
            _ => std::future::pending().await,
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_silent_address_delays_the_next_only_by_its_head_start() {
        for (hosts, ms) in [([ACCEPTS, IS_SILENT], 10), ([REFUSES, ACCEPTS], 20), ([IS_SILENT, ACCEPTS], 110)]
        {
            let began = Instant::now();
            assert_eq!(race(&addresses(&hosts), attempt).await.0, Some(()));
            assert_eq!(began.elapsed().as_millis(), ms);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_error_has_the_cause_for_each_address() {
        let (_, failures) = race(&addresses(&[IS_SILENT, REFUSES]), attempt).await;
        assert_eq!(
            describe("node", failures).to_string(),
            "failed to connect to 192.0.2.2: connection refused; 192.0.2.3: timed out while connecting"
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_refusal_counts_unless_another_address_accepts() {
        assert!(!refuses(&addresses(&[REFUSES, ACCEPTS]), attempt).await);
        assert!(!refuses(&addresses(&[IS_SILENT]), attempt).await);
        let began = Instant::now();
        assert!(refuses(&addresses(&[IS_SILENT, REFUSES]), attempt).await);
        assert_eq!(began.elapsed().as_millis(), 70);
    }
}
