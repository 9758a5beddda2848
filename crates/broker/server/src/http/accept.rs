//! Accepts connections for the HTTP listeners, with a small connection limit and timeouts.

use std::io;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::Router;
use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use network::task;
use network::tls::{ServerTls, TlsStream};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::time::{Sleep, sleep, timeout};

/// Limit on concurrent connections, sized for scrapers and probes. Further ones wait in the accept queue.
const CONNECTIONS_MAX: usize = 64;
/// Timeout for receiving a request's headers, including on a keep-alive connection.
const HEAD_TIMEOUT: Duration = Duration::from_secs(30);
/// A peer that reads nothing of a response for this long is disconnected.
const WRITE_STALL: Duration = Duration::from_secs(60);
/// Pause after a failed accept (out of descriptors), so that the loop does not spin.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

/// First byte of a TLS connection: the handshake record type.
const HANDSHAKE_RECORD: u8 = 22;

/// The routers that serve a connection.
#[derive(Clone)]
pub(crate) struct Service {
    /// Serves plain HTTP.
    pub(crate) plain: Router,
    /// Serves TLS, if enabled.
    pub(crate) encrypted: Option<(Arc<ServerTls>, Router)>,
}

impl From<Router> for Service {
    fn from(plain: Router) -> Self {
        Self { plain, encrypted: None }
    }
}

/// Accepts connections for as long as the process runs. `service` is called for each one.
pub(crate) async fn accept_loop(listener: TcpListener, service: impl Fn(IpAddr) -> Service) {
    let slots = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    loop {
        let Ok(slot) = Arc::clone(&slots).acquire_owned().await else { return };
        match listener.accept().await {
            Ok((socket, peer)) => {
                let service = service(peer.ip());
                task::spawn(async move {
                    enter(socket, service).await;
                    drop(slot);
                });
            }
            Err(error) => {
                tracing::warn!(%error, "failed to accept an HTTP connection");
                tokio::time::sleep(ACCEPT_BACKOFF).await;
            }
        }
    }
}

async fn enter(socket: TcpStream, service: Service) {
    let Some((tls, router)) = service.encrypted else { return serve(socket, service.plain).await };
    let shaken = timeout(HEAD_TIMEOUT, async {
        let mut first = [0];
        if socket.peek(&mut first).await? > 0 && first != [HANDSHAKE_RECORD] {
            return Ok(Err(socket));
        }
        TlsStream::accept(socket, tls.current()).await.map(Ok)
    });
    match shaken.await {
        Ok(Ok(Ok(stream))) => serve(stream, router).await,
        Ok(Ok(Err(socket))) => serve(socket, service.plain).await,
        // This is routine: browsers disconnect on an unknown certificate, and reconnect once the user trusts
        // it.
        Ok(Err(error)) => tracing::debug!(%error, "TLS handshake failed on an HTTP connection"),
        Err(_) => tracing::debug!("TLS handshake timed out on an HTTP connection"),
    }
}

async fn serve(stream: impl AsyncRead + AsyncWrite + Unpin, router: Router) {
    let connection =
        http1::Builder::new().timer(TokioTimer::new()).header_read_timeout(HEAD_TIMEOUT).serve_connection(
            TokioIo::new(WriteTimeoutStream { stream, stall: None }),
            TowerToHyperService::new(router),
        );
    if let Err(error) = connection.await {
        tracing::debug!(%error, "HTTP connection ended");
    }
}

/// A stream that fails if its peer reads nothing for [`WRITE_STALL`]. There is no limit on a response's total
/// time.
struct WriteTimeoutStream<S> {
    stream: S,
    /// Timer that runs while writes are blocked.
    stall: Option<Pin<Box<Sleep>>>,
}

impl<S: Unpin> WriteTimeoutStream<S> {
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

    #[tokio::test(start_paused = true)]
    async fn slow_reader_receives_the_whole_response() {
        let (mut client, server) = duplex(1000);
        tokio::spawn(serve(server, router()));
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
        serve(server, router()).await;
        assert_eq!(started.elapsed().as_secs(), WRITE_STALL.as_secs());
    }
}
