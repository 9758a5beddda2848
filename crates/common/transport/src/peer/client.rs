//! A client for one node. It connects on demand and reconnects after a failure.

use std::io;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::atomic::{AtomicI32, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use backoff::Backoff;
use bytes::Bytes;
use config::listeners::host_and_port;
use parking_lot::Mutex;
use protocol::Request;
use protocol::header::{decode_response, encode_request};
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout_at};

use super::PeerError;
use super::connection::{Connection, ResponseTimeouts};
use super::options::PeerOptions;
use crate::connect::{TIMED_OUT, connect_to, is_numeric, resolve};

const BACKOFF_MAX: Duration = Duration::from_millis(500);
/// After a failed connection attempt, requests fail immediately for this long.
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(50), BACKOFF_MAX);
/// Length of the size field that precedes each frame.
const FRAME_SIZE_LEN: usize = 4;

/// Encodes a request frame, given the correlation id and the client id.
pub type Encode<'a> = dyn Fn(i32, &str) -> protocol::wire::Result<Bytes> + Sync + 'a;

/// A future for a response frame, without its size field.
pub type ResponseFuture<'a> = Pin<Box<dyn Future<Output = Result<Bytes, PeerError>> + Send + 'a>>;

/// Sends requests to one node over one connection. Dropping it closes the connection.
#[derive(Debug)]
pub struct PeerClient {
    options: PeerOptions,
    address: String,
    state: Mutex<State>,
    /// The last connection that was replaced. It may still have requests in flight.
    retired: Mutex<Weak<Connection>>,
    /// Held while connecting, so that only one connection is opened.
    connecting: Semaphore,
    waiting: AtomicUsize,
    correlation_id: AtomicI32,
}

#[derive(Debug, Default)]
struct State {
    connection: Option<Arc<Connection>>,
    failures: u32,
    /// The end of the backoff, and the error that requests fail with until then.
    backoff: Option<(Instant, String)>,
    step: Step,
}

/// How far the latest attempt to connect has got.
#[derive(Debug, Default)]
enum Step {
    #[default]
    Credentials,
    LookUp,
    Connect(Vec<SocketAddr>),
    Handshake(SocketAddr),
}

/// Counts a request as in flight until dropped.
struct Waiting<'a>(&'a AtomicUsize);

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

impl PeerClient {
    /// Creates a client without connecting.
    #[must_use]
    pub fn new(options: PeerOptions) -> Self {
        Self {
            address: host_and_port(&options.host, options.port),
            options,
            state: Mutex::default(),
            retired: Mutex::default(),
            connecting: Semaphore::new(1),
            waiting: AtomicUsize::new(0),
            correlation_id: AtomicI32::new(0),
        }
    }

    #[must_use]
    pub fn address(&self) -> &str {
        &self.address
    }

    #[must_use]
    pub fn options(&self) -> &PeerOptions {
        &self.options
    }

    /// Sends a request and waits up to `request_timeout` for its response.
    ///
    /// # Errors
    /// The node is unreachable, or sends no valid response.
    pub async fn send<Q: Request>(&self, version: i16, request: &Q) -> Result<Q::Response, PeerError> {
        self.send_within(self.options.request_timeout, version, request).await
    }

    /// Like [`Self::send_within`], but returns `None` if `interrupted` resolves before any part of the response has
    /// arrived.
    pub async fn send_until<Q: Request>(
        &self,
        interrupted: impl Future<Output = ()>,
        timeout: Duration,
        version: i16,
        request: &Q,
    ) -> Option<Result<Q::Response, PeerError>> {
        let sent = self.send_within(timeout, version, request);
        tokio::pin!(sent);
        tokio::select! {
            biased;
            response = sent.as_mut() => Some(response),
            () = interrupted => if self.is_receiving() { Some(sent.await) } else { None },
        }
    }

    /// Sends a request that the node does not answer, on the connection of the requests in flight. Opens no connection.
    ///
    /// # Errors
    /// There is no connection, or the request cannot be encoded. Success does not prove that the node received it.
    pub async fn send_one_way<Q: Request>(&self, version: i16, request: &Q) -> Result<(), PeerError> {
        let (connection, _, frame) = self.encode_for_connection(version, request)?;
        let sent = connection.send_one_way(&frame).await;
        sent.map_err(|reason| PeerError::Disconnected { address: self.address.clone(), reason })
    }

    /// Like [`Self::send_one_way`], but returns the future of a response. The timeout restarts with each earlier response. The caller must
    /// limit the requests in flight, and check [`Self::is_connected`].
    ///
    /// # Errors
    /// There is no connection, or the request cannot be encoded or written.
    pub async fn send_pipelined<Q: Request>(
        &self,
        timeout: Duration,
        version: i16,
        request: &Q,
    ) -> Result<ResponseFuture<'static>, PeerError> {
        let (connection, correlation_id, frame) = self.encode_for_connection(version, request)?;
        self.write(connection, correlation_id, frame, timeout).await
    }

    /// Returns whether there is a connection that is not due to be replaced.
    #[must_use]
    pub fn is_connected(&self) -> bool {
        self.state.lock().connection.as_ref().is_some_and(|it| !it.is_closed() && !it.retires())
    }

    /// Returns the existing connection, a correlation id and the request's frame.
    fn encode_for_connection<Q: Request>(
        &self,
        version: i16,
        request: &Q,
    ) -> Result<(Arc<Connection>, i32, Bytes), PeerError> {
        let connection = self.state.lock().connection.clone();
        let connection = connection.ok_or_else(|| self.unreachable("not connected".to_owned()))?;
        let correlation_id = self.correlation_id.fetch_add(1, Ordering::Relaxed) & i32::MAX;
        let frame = encode_request(request, version, correlation_id, &self.options.client_id)?;
        if let Some(traffic) = &self.options.traffic {
            traffic.sent(frame.len());
        }
        Ok((connection, correlation_id, frame))
    }

    /// Returns whether a response has been partially received.
    fn is_receiving(&self) -> bool {
        self.state.lock().connection.as_ref().is_some_and(|connection| connection.is_receiving())
    }

    /// Like [`Self::send`], with an explicit timeout that restarts whenever part of a response arrives. A
    /// timeout closes the connection and fails all requests on it, because the node answers in order.
    ///
    /// # Errors
    /// Same as [`Self::send`].
    pub async fn send_within<Q: Request>(
        &self,
        timeout: Duration,
        version: i16,
        request: &Q,
    ) -> Result<Q::Response, PeerError> {
        let encode =
            |correlation_id, client_id: &str| encode_request(request, version, correlation_id, client_id);
        let frame = self.exchange(timeout, &encode).await?;
        Ok(decode_response::<Q>(frame, version)?)
    }

    /// Like [`Self::send_within`], for raw frames. The future is boxed so that all request types share its
    /// code.
    pub fn exchange<'a>(&'a self, timeout: Duration, encode: &'a Encode<'a>) -> ResponseFuture<'a> {
        Box::pin(self.exchange_frames(timeout, encode))
    }

    async fn exchange_frames(&self, timeout: Duration, encode: &Encode<'_>) -> Result<Bytes, PeerError> {
        let deadline = Instant::now() + timeout;
        let before = self.waiting.fetch_add(1, Ordering::Relaxed);
        let _waiting = Waiting(&self.waiting);
        if before >= self.options.in_flight_max {
            return Err(PeerError::Busy(before, self.address.clone()));
        }
        let correlation_id = self.correlation_id.fetch_add(1, Ordering::Relaxed) & i32::MAX;
        let frame = encode(correlation_id, &self.options.client_id)?;
        let connection = self.connection_by(deadline).await?;
        let timeouts = ResponseTimeouts { deadline, silence: timeout };
        if let Some(traffic) = &self.options.traffic {
            traffic.sent(frame.len());
        }
        let exchange =
            async { connection.receive(connection.send(correlation_id, frame, timeouts).await?).await };
        let frame = within(timeouts, &connection, &self.address, pin!(exchange)).await?;
        if let Some(traffic) = &self.options.traffic {
            traffic.received(FRAME_SIZE_LEN + frame.len());
        }
        Ok(frame)
    }

    /// Writes a request, and returns the future of its response. Unless that fails, the node handles the request before that of any later
    /// call. The caller must limit and count the requests in flight.
    ///
    /// # Errors
    /// The node is unreachable, or the request cannot be encoded or written.
    pub async fn send_in_order(&self, encode: &Encode<'_>) -> Result<ResponseFuture<'static>, PeerError> {
        let silence = self.options.request_timeout;
        let from_now = || ResponseTimeouts { deadline: Instant::now() + silence, silence };
        let correlation_id = self.correlation_id.fetch_add(1, Ordering::Relaxed) & i32::MAX;
        let frame = encode(correlation_id, &self.options.client_id)?;
        let connection = self.connection_by(from_now().deadline).await?;
        let retired = self.retired.lock().upgrade().filter(|retired| !Arc::ptr_eq(retired, &connection));
        if let Some(retired) = retired {
            // It closes after its last response.
            let drained = async {
                retired.until_closed().await;
                Ok(())
            };
            within(from_now(), &retired, &self.address, pin!(drained)).await?;
        }
        self.write(connection, correlation_id, frame, silence).await
    }

    async fn write(
        &self,
        connection: Arc<Connection>,
        correlation_id: i32,
        frame: Bytes,
        silence: Duration,
    ) -> Result<ResponseFuture<'static>, PeerError> {
        let (address, timeouts) =
            (self.address.clone(), ResponseTimeouts { deadline: Instant::now() + silence, silence });
        let answered =
            within(timeouts, &connection, &address, pin!(connection.send(correlation_id, frame, timeouts)))
                .await?;
        Ok(Box::pin(async move {
            within(timeouts, &connection, &address, pin!(connection.receive(answered))).await
        }))
    }

    /// Closes a connection that has reached the wrong node, so that the next request resolves the name again. A connection
    /// that was just opened is kept for now, which limits the rate of reconnects.
    pub fn reconnect(&self) {
        let old = self.state.lock().connection.take_if(|connection| connection.age() >= BACKOFF_MAX);
        if let Some(connection) = old {
            connection.close("connected to the wrong node");
        }
    }

    /// Closes the connection, which fails the requests in flight with `reason`. The next request opens a new one.
    pub fn disconnect(&self, reason: &str) {
        let connection = self.state.lock().connection.take();
        if let Some(connection) = connection {
            connection.close(reason);
        }
    }

    fn unreachable(&self, reason: String) -> PeerError {
        PeerError::Unreachable { address: self.address.clone(), reason }
    }

    /// Returns the current connection if it is usable, or the last error during a backoff.
    fn current(&self) -> Result<Option<Arc<Connection>>, PeerError> {
        let mut state = self.state.lock();
        let replaced = state.connection.take_if(|connection| {
            connection.close_if_abandoned();
            connection.is_closed() || connection.retires()
        });
        if let Some(retired) = replaced.filter(|connection| !connection.is_closed()) {
            *self.retired.lock() = Arc::downgrade(&retired);
        }
        if let Some(connection) = &state.connection {
            return Ok(Some(Arc::clone(connection)));
        }
        match &state.backoff {
            Some((until, reason)) if Instant::now() < *until => Err(self.unreachable(reason.clone())),
            _ => Ok(None),
        }
    }

    async fn open(&self) -> io::Result<Arc<Connection>> {
        let PeerOptions { host, port, security, setup_timeout, .. } = &self.options;
        let begin = |step| self.state.lock().step = step;
        // Fetching a token from an identity provider, or a ticket from a KDC, is not subject to the setup timeout.
        begin(Step::Credentials);
        security.prepare(host).await?;
        begin(Step::LookUp);
        let addresses = resolve(host, *port).await?;
        let set_up = async {
            begin(Step::Connect(addresses.clone()));
            let socket = connect_to(host, &addresses).await?;
            begin(Step::Handshake(socket.peer_addr()?));
            Connection::open(socket, &self.options).await
        };
        let opened = tokio::time::timeout(*setup_timeout, set_up).await;
        opened.unwrap_or_else(|_| Err(io::Error::other(self.describe_timeout())))
    }

    fn describe_timeout(&self) -> String {
        let host = &self.options.host;
        match &self.state.lock().step {
            Step::Credentials => "timed out while fetching credentials".to_owned(),
            Step::LookUp => format!("timed out while looking up {host}"),
            Step::Connect(_) if is_numeric(host) => TIMED_OUT.to_owned(),
            Step::Connect(addresses) => {
                let addresses: Vec<_> = addresses.iter().map(|address| address.ip().to_string()).collect();
                format!("{TIMED_OUT} to {}", addresses.join(" or "))
            }
            Step::Handshake(address) => {
                format!("{TIMED_OUT}: {} accepted the connection, but did not respond", address.ip())
            }
        }
    }

    async fn connection_by(&self, deadline: Instant) -> Result<Arc<Connection>, PeerError> {
        let connected = timeout_at(deadline, self.connection()).await;
        connected.map_err(|_| self.unreachable(self.describe_timeout()))?
    }

    async fn connection(&self) -> Result<Arc<Connection>, PeerError> {
        if let Some(connection) = self.current()? {
            return Ok(connection);
        }
        let _turn = self.connecting.acquire().await;
        if let Some(connection) = self.current()? {
            return Ok(connection);
        }
        let opened = self.open().await.map_err(|error| error.to_string());
        let mut state = self.state.lock();
        match opened {
            Ok(connection) => {
                (state.connection, state.failures, state.backoff) = (Some(Arc::clone(&connection)), 0, None);
                Ok(connection)
            }
            Err(reason) => {
                let backoff = BACKOFF.pause_after(state.failures);
                state.failures = state.failures.saturating_add(1);
                state.backoff = Some((Instant::now() + backoff, reason.clone()));
                Err(self.unreachable(reason))
            }
        }
    }
}

/// Runs `work` on a connection, which is closed if it stays silent beyond the timeouts.
async fn within<T>(
    timeouts: ResponseTimeouts,
    connection: &Connection,
    address: &str,
    mut work: Pin<&mut impl Future<Output = Result<T, String>>>,
) -> Result<T, PeerError> {
    loop {
        let deadline = connection.deadline(timeouts);
        match timeout_at(deadline, work.as_mut()).await {
            Ok(done) => {
                return done
                    .map_err(|reason| PeerError::Disconnected { address: address.to_owned(), reason });
            }
            Err(_) if connection.deadline(timeouts) > deadline => {}
            Err(_) => {
                connection.close("a request timed out");
                return Err(PeerError::TimedOut { address: address.to_owned(), timeout: timeouts.silence });
            }
        }
    }
}

impl Drop for PeerClient {
    fn drop(&mut self) {
        self.disconnect("the client was closed");
    }
}
