//! Accepts connections for the HTTP listeners, with connection limits and timeouts.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::{Extension, Router};
use futures_util::TryFutureExt as _;
use hyper::server::conn::http1;
use hyper::service::{Service as _, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use network::tls::{ServerTls, TlsStream};
use supervisor::Task;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::time::{Sleep, sleep, timeout};

use super::occupancy::{Occupancy, Occupant};

/// Limit on evicted connections that have not closed their sockets yet.
const CLOSING_MAX: usize = 8;
/// Size limit for a request's headers.
pub(crate) const HEAD_BYTES_MAX: usize = 128 << 10;
/// Timeout for receiving a request's headers, including on a keep-alive connection.
const HEAD_TIMEOUT: Duration = Duration::from_secs(30);
/// A peer that reads nothing of a response for this long is disconnected.
const WRITE_STALL: Duration = Duration::from_secs(60);
/// Pause after a failed accept (out of descriptors), so that the loop does not spin.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

/// First byte of a TLS connection: the handshake record type.
const HANDSHAKE_RECORD: u8 = 22;

/// The routers that serve a connection.
#[derive(Clone, Debug)]
pub struct Service {
    /// Serves plain HTTP.
    pub plain: Router,
    /// Serves TLS, if enabled.
    pub encrypted: Option<(Arc<ServerTls>, Router)>,
}

/// A request extension that describes the client's end of the connection.
#[derive(Clone, Debug)]
pub(crate) struct Peer {
    pub(crate) address: SocketAddr,
    pub(crate) is_encrypted: bool,
    /// The client's verified certificate, in DER.
    pub(crate) certificate: Option<Arc<[u8]>>,
}

/// Accepts connections for as long as the process runs. `service` is called for each one.
pub async fn accept_loop(listener: TcpListener, service: impl Fn(IpAddr) -> Service) {
    let occupancy = Occupancy::new(platform::limits::descriptors().unwrap_or(u64::MAX));
    let slots = Arc::new(Semaphore::new(occupancy.connections_max + CLOSING_MAX));
    loop {
        let Ok(slot) = Arc::clone(&slots).acquire_owned().await else { return };
        match listener.accept().await {
            Ok((socket, peer)) => {
                // If this fails, so does the first read.
                drop(network::connect::prepare(&socket));
                let service = service(peer.ip());
                let occupant = occupancy.admit(peer.ip());
                Task::isolated("http-connection").spawn(async move {
                    occupant.evicted.run_until_cancelled(enter(socket, peer, service, &occupant)).await;
                    drop(slot);
                });
                // Let the connection read its request before a flood of later ones can evict it.
                tokio::task::yield_now().await;
            }
            Err(error) => {
                tracing::warn!(%error, "failed to accept an HTTP connection");
                tokio::time::sleep(ACCEPT_BACKOFF).await;
            }
        }
    }
}

async fn enter(socket: TcpStream, address: SocketAddr, service: Service, occupant: &Arc<Occupant>) {
    let plain = service.plain.layer(Extension(Peer { address, is_encrypted: false, certificate: None }));
    let Some((tls, router)) = service.encrypted else { return serve(socket, plain, occupant).await };
    let shaken = timeout(HEAD_TIMEOUT, async {
        let mut first = [0];
        if socket.peek(&mut first).await? > 0 && first != [HANDSHAKE_RECORD] {
            return Ok(Err(socket));
        }
        TlsStream::accept(socket, tls.current()).await.map(Ok)
    });
    match shaken.await {
        Ok(Ok(Ok(stream))) => {
            let certificate = stream.peer_certificate().map(|it| Arc::from(&*it));
            let peer = Peer { address, is_encrypted: true, certificate };
            serve(stream, router.layer(Extension(peer)), occupant).await;
        }
        Ok(Ok(Err(socket))) => serve(socket, plain, occupant).await,
        // This is routine: browsers disconnect on an unknown certificate, and reconnect once the user trusts
        // it.
        Ok(Err(error)) => tracing::debug!(%error, "TLS handshake failed on an HTTP connection"),
        Err(_) => tracing::debug!("TLS handshake timed out on an HTTP connection"),
    }
}

async fn serve(stream: impl AsyncRead + AsyncWrite + Unpin, router: Router, occupant: &Arc<Occupant>) {
    let router = TowerToHyperService::new(router);
    let service = service_fn(|request: hyper::Request<hyper::body::Incoming>| {
        occupant.begin_request();
        let occupant = Arc::clone(occupant);
        router.call(request).map_ok(|response| response.map(|body| occupant.watch(body)))
    });
    let stream =
        TokioIo::new(WriteTimeoutStream { stream, stall: None, occupant: Some(Arc::clone(occupant)) });
    let connection = http1_builder(HEAD_BYTES_MAX).serve_connection(stream, service);
    if let Err(error) = connection.await {
        tracing::debug!(%error, "HTTP connection ended");
    }
}

/// Returns the protocol settings, with limits on the size and duration of a request's headers.
pub(crate) fn http1_builder(head_bytes_max: usize) -> http1::Builder {
    let mut builder = http1::Builder::new();
    builder.timer(TokioTimer::new()).header_read_timeout(HEAD_TIMEOUT).max_buf_size(head_bytes_max);
    builder
}

/// A stream that fails if its peer reads nothing for [`WRITE_STALL`]. There is no limit on a response's total
/// time.
pub(crate) struct WriteTimeoutStream<S> {
    stream: S,
    /// Timer that runs while writes are blocked.
    stall: Option<Pin<Box<Sleep>>>,
    /// Notified of each flush.
    occupant: Option<Arc<Occupant>>,
}

impl<S: Unpin> WriteTimeoutStream<S> {
    pub(crate) fn new(stream: S) -> Self {
        Self { stream, stall: None, occupant: None }
    }

    fn poll<T>(
        &mut self,
        context: &mut Context<'_>,
        write: impl FnOnce(Pin<&mut S>, &mut Context<'_>) -> Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        if let Poll::Ready(written) = write(Pin::new(&mut self.stream), context) {
            self.stall = None;
            return Poll::Ready(written);
        }
        let stall = self.stall.get_or_insert_with(|| Box::pin(sleep(WRITE_STALL)));
        ready!(stall.as_mut().poll(context));
        Poll::Ready(Err(io::ErrorKind::TimedOut.into()))
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for WriteTimeoutStream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for WriteTimeoutStream<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll(context, |stream, context| stream.poll_write(context, bytes))
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll(context, S::poll_flush)
            .map_ok(|()| self.occupant.iter().for_each(|occupant| occupant.flushed()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll(context, S::poll_shutdown)
    }
}

#[cfg(test)]
mod tests {
    use axum::routing::get;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, duplex};
    use tokio::time::Instant;

    use super::*;

    const ANSWER_LEN: usize = 20_000;

    fn router() -> Router {
        Router::new().route("/", get(|| async { "x".repeat(ANSWER_LEN) }))
    }

    const REQUEST: &[u8] = b"GET / HTTP/1.1\r\nHost: x\r\n\r\n";

    fn occupant(occupancy: &Occupancy) -> Arc<Occupant> {
        occupancy.admit(std::net::Ipv4Addr::LOCALHOST.into())
    }

    #[tokio::test(start_paused = true)]
    async fn idle_connections_evict_a_connection_only_between_its_requests() {
        let occupancy = Occupancy::new(0);
        let flood = || (0..occupancy.connections_max).map(|_| occupant(&occupancy)).collect::<Vec<_>>();
        let ((mut client, server), scraper) = (duplex(1000), occupant(&occupancy));
        let evicted = scraper.evicted.clone();
        tokio::spawn(async move { serve(server, router(), &scraper).await });
        client.write_all(REQUEST).await.unwrap();
        let mut answer = vec![client.read_u8().await.unwrap()];
        drop(flood());
        assert!(!evicted.is_cancelled());
        while !answer.ends_with("x".repeat(ANSWER_LEN).as_bytes()) {
            assert!(client.read_buf(&mut answer).await.unwrap() > 0);
        }
        sleep(Duration::from_secs(1)).await;
        drop(flood());
        assert!(evicted.is_cancelled());
    }

    #[tokio::test]
    async fn idle_and_slow_connections_do_not_keep_a_request_out() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let plain = router().route("/slow", get(std::future::pending::<()>));
        tokio::spawn(accept_loop(listener, move |_| Service { plain: plain.clone(), encrypted: None }));
        let mut others = Vec::new();
        for sent in ["", "GET / HTT", "GET /slow HTTP/1.1\r\nHost: x\r\n\r\n"].repeat(100) {
            let mut other = TcpStream::connect(address).await.unwrap();
            other.write_all(sent.as_bytes()).await.unwrap();
            others.push(other);
        }
        let mut probe = TcpStream::connect(address).await.unwrap();
        probe.write_all(REQUEST).await.unwrap();
        let mut status = [0; 12];
        // The slow requests never end, so only eviction can make room.
        timeout(2 * WRITE_STALL, probe.read_exact(&mut status)).await.unwrap().unwrap();
        assert_eq!(&status, b"HTTP/1.1 200");
    }

    #[tokio::test(start_paused = true)]
    async fn slow_reader_receives_the_whole_response() {
        let (mut client, server) = duplex(1000);
        tokio::spawn(async { serve(server, router(), &occupant(&Occupancy::new(0))).await });
        client.write_all(b"GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n").await.unwrap();
        let (started, mut answer) = (Instant::now(), Vec::new());
        while client.read_buf(&mut answer).await.unwrap() > 0 {
            sleep(WRITE_STALL * 5 / 6).await;
        }
        assert!(answer.ends_with("x".repeat(ANSWER_LEN).as_bytes()), "{} bytes", answer.len());
        assert!(started.elapsed() > Duration::from_secs(600));
    }

    #[tokio::test(start_paused = true)]
    async fn stalled_reader_is_disconnected() {
        let (mut client, server) = duplex(1000);
        client.write_all(b"GET / HTTP/1.1\r\nHost: x\r\n\r\n").await.unwrap();
        let started = Instant::now();
        serve(server, router(), &occupant(&Occupancy::new(0))).await;
        assert_eq!(started.elapsed().as_secs(), WRITE_STALL.as_secs());
    }
}
