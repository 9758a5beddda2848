//! The client of one node: opens its connection when it is needed, and again when it broke.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicI32, AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use config::listeners::host_and_port;
use parking_lot::Mutex;
use protocol::Request;
use protocol::header::{decode_response, encode_request};
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout_at};

use super::PeerError;
use super::connection::{Connection, Patience};
use super::options::PeerOptions;

/// After a connection could not be opened, requests fail at once for this long; doubled with every failure.
const BACKOFF_MIN: Duration = Duration::from_millis(50);
const BACKOFF_MAX: Duration = Duration::from_millis(500);
/// Bytes of a frame's size, which stands before it.
const FRAME_SIZE_LEN: usize = 4;
/// How long opening a connection may take.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// Makes a frame of a correlation id and the client's name.
pub type Encode<'a> = dyn Fn(i32, &str) -> protocol::wire::Result<Bytes> + Sync + 'a;

/// The frame of a response, without its size, once it is there.
pub type Exchanged<'a> = Pin<Box<dyn Future<Output = Result<Bytes, PeerError>> + Send + 'a>>;

/// Requests to one node, over one connection. Dropping it closes the connection.
#[derive(Debug)]
pub struct PeerClient {
    options: PeerOptions,
    address: String,
    state: Mutex<State>,
    /// Held while a connection is opened, so that one is.
    connecting: Semaphore,
    waiting: AtomicUsize,
    correlation_id: AtomicI32,
}

#[derive(Debug, Default)]
struct State {
    connection: Option<Arc<Connection>>,
    failures: u32,
    /// Until then nothing is tried, for this reason.
    backoff: Option<(Instant, String)>,
}

/// Counts a request as long as it waits.
struct Waiting<'a>(&'a AtomicUsize);

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

impl PeerClient {
    /// Opens nothing yet.
    #[must_use]
    pub fn new(options: PeerOptions) -> Self {
        Self {
            address: host_and_port(&options.host, options.port),
            options,
            state: Mutex::default(),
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

    /// Sends a request and waits for its response, as long as the options say.
    ///
    /// # Errors
    /// The node cannot be reached, or gives no answer that can be read.
    pub async fn send<Q: Request>(&self, version: i16, request: &Q) -> Result<Q::Response, PeerError> {
        self.send_within(self.options.request_timeout, version, request).await
    }

    /// As [`Self::send`], but gives up with `None` when `interrupted` comes before anything of the response.
    pub async fn send_until<Q: Request>(
        &self,
        interrupted: impl Future<Output = ()>,
        version: i16,
        request: &Q,
    ) -> Option<Result<Q::Response, PeerError>> {
        let sent = self.send(version, request);
        tokio::pin!(sent);
        tokio::select! {
            biased;
            response = sent.as_mut() => Some(response),
            () = interrupted => if self.is_receiving() { Some(sent.await) } else { None },
        }
    }

    /// Whether a part of a response has come, and the rest is on its way.
    fn is_receiving(&self) -> bool {
        self.state.lock().connection.as_ref().is_some_and(|connection| connection.is_receiving())
    }

    /// As [`Self::send`], with a time-out of its own, which begins anew with all that comes of a response. A node that does not
    /// answer in time loses the connection, and with it all that waits on it: it answers in order.
    ///
    /// # Errors
    /// As [`Self::send`].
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

    /// As [`Self::send_within`], of frames: `encode` makes one of a correlation id and the client's name. The future is in a box, so that all
    /// requests share its code.
    pub fn exchange<'a>(&'a self, timeout: Duration, encode: &'a Encode<'a>) -> Exchanged<'a> {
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
        let connection = match timeout_at(deadline, self.connection()).await {
            Ok(connection) => connection?,
            Err(_) => return Err(self.unreachable("it did not accept the connection in time".to_owned())),
        };
        let patience = Patience { deadline, silence: timeout };
        if let Some(traffic) = &self.options.traffic {
            traffic.sent(frame.len());
        }
        let exchange = connection.exchange(correlation_id, frame, patience);
        tokio::pin!(exchange);
        let answered = loop {
            let deadline = connection.deadline(patience);
            match timeout_at(deadline, exchange.as_mut()).await {
                Ok(answered) => break answered,
                Err(_) if connection.deadline(patience) > deadline => {}
                Err(_) => {
                    connection.close("a request timed out");
                    return Err(PeerError::TimedOut { address: self.address.clone(), timeout });
                }
            }
        };
        let frame =
            answered.map_err(|reason| PeerError::Disconnected { address: self.address.clone(), reason })?;
        if let Some(traffic) = &self.options.traffic {
            traffic.received(FRAME_SIZE_LEN + frame.len());
        }
        Ok(frame)
    }

    /// Closes a connection that has reached the wrong node, so that the next request resolves the name again. A connection
    /// that was just opened is kept for now, which limits the rate of reconnects.
    pub fn reconnect(&self) {
        let old = self.state.lock().connection.take_if(|connection| connection.age() >= BACKOFF_MAX);
        if let Some(connection) = old {
            connection.close("it has reached another node");
        }
    }

    fn unreachable(&self, reason: String) -> PeerError {
        PeerError::Unreachable { address: self.address.clone(), reason }
    }

    /// The connection, if there is one that works, or why there is none now.
    fn current(&self) -> Result<Option<Arc<Connection>>, PeerError> {
        let mut state = self.state.lock();
        state.connection.take_if(|connection| connection.is_closed() || connection.retires());
        if let Some(connection) = &state.connection {
            return Ok(Some(Arc::clone(connection)));
        }
        match &state.backoff {
            Some((until, reason)) if Instant::now() < *until => Err(self.unreachable(reason.clone())),
            _ => Ok(None),
        }
    }

    async fn open(&self) -> Result<Arc<Connection>, String> {
        // What is needed from somebody else may take longer.
        self.options.security.prepare().await.map_err(|error| error.to_string())?;
        match tokio::time::timeout(CONNECT_TIMEOUT, Connection::open(&self.options)).await {
            Ok(opened) => opened.map_err(|error| error.to_string()),
            Err(_) => Err("it did not accept the connection in time".to_owned()),
        }
    }

    async fn connection(&self) -> Result<Arc<Connection>, PeerError> {
        if let Some(connection) = self.current()? {
            return Ok(connection);
        }
        let _turn = self.connecting.acquire().await;
        if let Some(connection) = self.current()? {
            return Ok(connection);
        }
        let opened = self.open().await;
        let mut state = self.state.lock();
        match opened {
            Ok(connection) => {
                *state = State { connection: Some(Arc::clone(&connection)), failures: 0, backoff: None };
                Ok(connection)
            }
            Err(reason) => {
                let backoff = BACKOFF_MIN.saturating_mul(1 << state.failures.min(8)).min(BACKOFF_MAX);
                state.failures = state.failures.saturating_add(1);
                state.backoff = Some((Instant::now() + backoff, reason.clone()));
                Err(self.unreachable(reason))
            }
        }
    }
}

impl Drop for PeerClient {
    fn drop(&mut self) {
        if let Some(connection) = self.state.lock().connection.take() {
            connection.close("the client is gone");
        }
    }
}
