//! One client connection: frames in, responses out in the order of their requests.
//!
//! A request has two stages. Stage 1 runs here, in request order. Stage 2 is a future that waits for
//! replication, a flush or new records. Stage 2 of a produce request overlaps with stage 1 of the following
//! requests.
//!
//! An expensive stage 1 is deferred to the compute pool. The connection then reads no further request, which keeps the order, but continues to
//! answer earlier ones.
//!
//! Responses to requests that arrived together, or that waited for the same flush, share one send: for a
//! small request, the send costs more than everything else.
//!
//! A client that exceeds its quota gets its response at once, and its connection is then muted for a while
//! (KIP-219). The mute begins with the end of stage 1, so that requests queued behind that one do not start.

use std::collections::VecDeque;
use std::fmt;
use std::future::{Future, poll_fn};
use std::net::SocketAddr;
use std::ops::ControlFlow;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;

use bytes::Bytes;
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;
use tracing::{debug, warn};
use transport::frame::{FrameError, FrameLens, FrameReader};
use transport::stream::Stream;

use super::limits::{Activity, ConnectionEntry, ConnectionSlot};
use super::memory::{Account, Reservation};
use super::relay::{passing_on, relay};
use super::response::Response;
use super::watchdog;
use crate::counters::requests::RequestStamp;

/// Maximum number of requests in flight on one connection. At this limit, the connection stops reading.
const IN_FLIGHT_MAX: usize = 64;
/// Requests that have already arrived are started as one batch of up to this size, which delays the first by
/// a fraction of a millisecond.
const REQUEST_BATCH_BYTES_MAX: usize = 192 << 10;
/// After this much work in stage 1, a connection lets the worker's other tasks run.
const TIME_SLICE: Duration = Duration::from_millis(2);

/// The first bytes of a TLS connection: a handshake record of version 3.x. Read as a frame size, they mean
/// 369 MB.
const TLS_HANDSHAKE: i32 = 0x1603;
/// Sent to a client that starts a TLS handshake on a plaintext listener. Because it is not TLS, clients fail
/// at once: Java reports an unrecognized SSL message, librdkafka a wrong version number, and Go a first
/// record that does not look like TLS. A TLS alert would suggest a version or certificate mismatch, and after
/// a silent close Java retries until it times out.
const NO_TLS: &[u8] = b"This listener does not speak TLS: see security.protocol\n";

/// A pending response. `None` closes the connection.
pub type ResponseFuture = Pin<Box<dyn Future<Output = Option<Response>> + Send>>;

/// A first stage that has not finished yet.
pub type ReplyFuture = Pin<Box<dyn Future<Output = Reply> + Send>>;

/// The outcome of a request's first stage.
pub enum Reply {
    Now(Response),
    /// The first stage continues in this future. The next request starts after it.
    Deferred(ReplyFuture),
    /// The second stage of a produce request: later requests may start meanwhile. The frame no longer counts against the memory budget, so
    /// the future should not keep a slice of a large one.
    Overlapping {
        response: ResponseFuture,
        /// The throttle time that stage 1 has incurred, during which no request starts.
        muted_for: Duration,
    },
    /// The second stage of any other request. The next request starts after it, as clients expect.
    Exclusive(ResponseFuture),
    /// Like `Exclusive`, for a long wait that keeps no slice of the frame. The frame stops counting against the memory budget.
    Parked(ResponseFuture),
    /// The request has no response (produce with acks=0). The next request is not read for `muted_for`.
    Nothing {
        muted_for: Duration,
    },
    /// Closes the connection and logs the reason as a warning.
    Close(String),
    /// Like `Close`, without the warning: the handler has logged the reason, or it is not worth logging.
    CloseQuietly(String),
}

impl fmt::Debug for Reply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Now(_) => "Now",
            Self::Deferred(_) => "Deferred",
            Self::Overlapping { .. } => "Overlapping",
            Self::Exclusive(_) => "Exclusive",
            Self::Parked(_) => "Parked",
            Self::Nothing { .. } => "Nothing",
            Self::Close(_) => "Close",
            Self::CloseQuietly(_) => "CloseQuietly",
        })
    }
}

/// Handles the frames of one connection.
pub trait Service: Send {
    /// Returns the frame sizes that are currently acceptable.
    fn frame_lens(&self) -> FrameLens;
    /// Runs stage 1 of a request.
    fn call(&mut self, frame: Bytes) -> Reply;
    /// Called after a response of `len` bytes has been sent.
    fn answered(&mut self, stamp: Option<&RequestStamp>, len: usize);
    /// Called when the broker closes the connection because of a request or a limit, but not because it was idle.
    fn closed(&mut self, _cause: &str) {}
}

enum InFlight {
    /// `None` means that there is no response and the connection closes.
    Ready(Option<Response>),
    /// The pending response, and the time at which stage 1 ended.
    Waiting(ResponseFuture, Instant),
}

impl InFlight {
    fn poll(&mut self, context: &mut Context<'_>) -> Poll<()> {
        if let Self::Waiting(response, handled) = self {
            *self = answered(ready!(response.as_mut().poll(context)), *handled);
        }
        Poll::Ready(())
    }

    /// Whether the next request may start before anything is sent.
    fn lets_others_start(&self) -> bool {
        match self {
            Self::Ready(response) => response.as_ref().is_some_and(Response::can_coalesce),
            Self::Waiting(..) => true,
        }
    }
}

/// Serves one connection until it ends. Errors caused by the peer are logged here, once. When `shutdown` is
/// cancelled, the requests already read are answered and no more are read.
///
/// Returns `true` if the client attempted TLS on a plaintext listener and was sent a notice.
pub async fn serve(
    stream: Stream,
    peer: SocketAddr,
    slot: ConnectionSlot,
    shutdown: CancellationToken,
    mut service: impl Service,
) -> bool {
    let entry = Arc::clone(slot.entry());
    let mut connection = Connection {
        stream: &stream,
        entry: &entry,
        reader: FrameReader::metered(Arc::clone(entry.account())),
        in_flight: VecDeque::new(),
        deferred: None,
        frame_memory: None,
        worked: Duration::ZERO,
        exclusive: false,
        muted_until: None,
        // Checking a token takes its lock, so avoid the token that all connections share.
        shutdown: shutdown.child_token(),
    };
    let end = {
        let requests = pin!(connection.run(&mut service));
        tokio::select! {
            end = passing_on(requests) => end,
            () = entry.closed(|| platform::socket::unsent_bytes(stream.socket())) => Err(End::Closed),
        }
    };
    let end = end.map_err(|end| match end {
        End::Frame(error) if let Some(cause) = error.explain_proxy_header() => End::Refused(cause.to_owned()),
        end => end,
    });
    let is_tls = match (&end, &stream) {
        (Err(End::Frame(FrameError::Size { size, .. })), Stream::Plain(socket))
            if size >> 16 == TLS_HANDSHAKE =>
        {
            // The send buffer of a new socket has room for this.
            drop(socket.try_write(NO_TLS));
            true
        }
        _ => false,
    };
    match &end {
        Err(End::Refused(cause)) => service.closed(cause),
        // The first bytes of `GET /` or `POST /` are no size that a higher limit should admit.
        Err(End::Frame(FrameError::Size { size, .. }))
            if size.to_be_bytes()[..3].iter().all(u8::is_ascii_uppercase) =>
        {
            service.closed("it sent text, such as an HTTP request, to a Kafka listener");
        }
        Err(End::Frame(error @ FrameError::Size { .. })) if !is_tls => {
            service.closed(&format!("{error} (socket.request.max.bytes)"));
        }
        Err(End::Closed) => entry.close_cause().into_iter().for_each(|cause| service.closed(cause)),
        _ => {}
    }
    stream.end();
    match end {
        Ok(()) => {}
        Err(End::Frame(FrameError::Io(error)) | End::Write(error)) => {
            debug!(%peer, %error, "connection ended");
        }
        // A TLS attempt is logged separately, with advice on how to fix it.
        Err(reason @ (End::Refused(_) | End::Frame(_))) if !is_tls => {
            warn!(client = %peer.ip().to_canonical(), %reason, "connection closed: invalid or unsupported request");
        }
        Err(reason) => debug!(%peer, %reason, "connection closed"),
    }
    is_tls
}

#[derive(Debug, thiserror::Error)]
enum End {
    #[error(transparent)]
    Frame(#[from] FrameError),
    #[error("write failed: {0}")]
    Write(std::io::Error),
    #[error("{0}")]
    Refused(String),
    #[error("{0}")]
    ClosedByService(String),
    #[error("the request was handled by closing the connection without a response")]
    NoResponse,
    #[error("idle for too long, evicted at a limit, or still open at shutdown")]
    Closed,
}

struct Connection<'a> {
    stream: &'a Stream,
    entry: &'a ConnectionEntry,
    reader: FrameReader<Account>,
    in_flight: VecDeque<InFlight>,
    /// The unfinished first stage of the request after those in flight.
    deferred: Option<ReplyFuture>,
    /// Memory of the newest frame, while its request is deferred or exclusive.
    frame_memory: Option<Box<Reservation>>,
    /// Time spent in stage 1 since the connection last yielded.
    worked: Duration,
    /// The last request in flight must be answered before the next one starts.
    exclusive: bool,
    /// No request is read before this time.
    muted_until: Option<Instant>,
    shutdown: CancellationToken,
}

impl Connection<'_> {
    async fn run(&mut self, service: &mut impl Service) -> Result<(), End> {
        let mut stopping = pin!(self.shutdown.clone().cancelled_owned());
        let mut next = None;
        loop {
            let started = match next.take() {
                Some(frame) => relay(|| self.start_arrived(service, frame)),
                None if self.deferred.is_some() => poll_fn(|context| self.poll_deferred(context)).await,
                None => Ok(()),
            };
            while let Some(response) = self.take_ready() {
                if self.answer(service, response?).await?.is_break() {
                    return Ok(());
                }
            }
            started?;
            self.exclusive &= !self.in_flight.is_empty();
            self.muted_until = self.muted_until.filter(|until| *until > Instant::now());
            let reading = self.may_read();
            // Requests already read from the socket must be handled even if the peer has disconnected.
            let may_end = self.muted_until.is_none() || self.reader.is_idle();
            self.note_activity();
            if self.worked >= TIME_SLICE {
                self.worked = Duration::ZERO;
                tokio::task::yield_now().await;
            }
            match self.in_flight.front_mut() {
                // A producer with acks=0 may already have closed the connection, and its records must still be appended.
                _ if self.deferred.is_some() => {}
                None if self.muted_until.is_some() => tokio::select! {
                    () = unmuted(self.muted_until) => {}
                    () = &mut stopping => return Ok(()),
                    closed = self.stream.closed(), if may_end => return closed.map_err(End::Write),
                },
                None => {
                    let progress = || self.entry.note(Activity::Receiving);
                    let frame = tokio::select! {
                        biased;
                        frame = self.reader.next(self.stream, service.frame_lens(), progress) => frame?,
                        () = &mut stopping => None,
                    };
                    match frame {
                        Some(frame) => next = Some(frame),
                        None => return Ok(()),
                    }
                }
                Some(InFlight::Ready(_)) => {}
                Some(InFlight::Waiting(front, handled)) => {
                    tokio::select! {
                        biased;
                        response = front => {
                            let response = answered(response, *handled);
                            self.in_flight.pop_front();
                            self.in_flight.push_front(response);
                        }
                        frame = self.reader.next(self.stream, service.frame_lens(), || {}), if reading => {
                            match frame? {
                                Some(frame) => next = Some(frame),
                                None => return Ok(()),
                            }
                        }
                        () = unmuted(self.muted_until) => {}
                        closed = self.stream.closed(), if !reading && may_end => return closed.map_err(End::Write),
                    }
                }
            }
        }
    }

    fn may_read(&self) -> bool {
        !self.exclusive
            && self.deferred.is_none()
            && self.in_flight.len() < IN_FLIGHT_MAX
            && self.muted_until.is_none()
            && !self.shutdown.is_cancelled()
    }

    /// Starts `first` and the requests that have already arrived behind it, as long as the latest response
    /// may wait for theirs.
    fn start_arrived(&mut self, service: &mut impl Service, first: Bytes) -> Result<(), End> {
        watchdog::arm();
        let (mut bytes, began) = (first.len(), Instant::now());
        let mut worked = self.start(service, first)? - began;
        while bytes < REQUEST_BATCH_BYTES_MAX
            && worked < TIME_SLICE
            && self.in_flight.back().is_none_or(InFlight::lets_others_start)
            && !self.reader.is_idle()
            && self.may_read()
            && let Some(frame) = self.reader.next_arrived(self.stream, service.frame_lens())?
        {
            bytes += frame.len();
            worked = self.start(service, frame)? - began;
        }
        self.worked += worked;
        Ok(())
    }

    /// Resolves when the deferred first stage has finished, or the oldest response is ready.
    fn poll_deferred(&mut self, context: &mut Context<'_>) -> Poll<Result<(), End>> {
        if let Some(Poll::Ready(reply)) = self.deferred.as_mut().map(|reply| reply.as_mut().poll(context)) {
            self.deferred = None;
            return Poll::Ready(self.enqueue(reply, Instant::now()));
        }
        let Some(front) = self.in_flight.front_mut() else { return Poll::Pending };
        front.poll(context).map(Ok)
    }

    /// Takes the oldest response, if it is ready.
    fn take_ready(&mut self) -> Option<Result<Response, End>> {
        let InFlight::Ready(response) = self.in_flight.front_mut()? else { return None };
        let mut response = response.take();
        self.in_flight.pop_front();
        if self.exclusive && self.in_flight.is_empty() {
            self.frame_memory = None;
        }
        if let Some(stamp) = response.as_mut().and_then(|response| response.stamp.as_mut()) {
            stamp.start_sending();
        }
        Some(response.ok_or(End::NoResponse))
    }

    /// Sends `response` together with the following responses that are ready. Returns `Break` after the
    /// connection's last response.
    async fn answer(
        &mut self,
        service: &mut impl Service,
        mut response: Response,
    ) -> Result<ControlFlow<()>, End> {
        let (first, is_last) = ((response.stamp, response.len()), response.is_last);
        let mut others = Vec::new();
        while !is_last
            && self.is_next_ready()
            && let Some(Ok(next)) = self.take_ready()
        {
            others.push((next.stamp, next.len()));
            response.parts.extend(next.parts);
        }
        self.mute(response.muted_for);
        let progress = || self.entry.note(Activity::Sending);
        progress();
        let _memory = response.memory.take();
        response.send(self.stream, progress).await.map_err(End::Write)?;
        for (stamp, len) in [first].into_iter().chain(others) {
            service.answered(stamp.as_ref(), len);
        }
        Ok(if is_last { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    }

    /// Returns whether the next response can join this send, so that requests that waited for the same flush
    /// are answered together.
    fn is_next_ready(&mut self) -> bool {
        // An exclusive request may queue for something that others need, and must not do so while a slow client stalls the send.
        let is_exclusive = self.exclusive && self.in_flight.len() == 1;
        let Some(next) = self.in_flight.front_mut().filter(|_| !is_exclusive) else { return false };
        // A later poll registers the real waker.
        next.poll(&mut Context::from_waker(Waker::noop())).is_ready()
            && matches!(next, InFlight::Ready(Some(next)) if next.can_coalesce())
    }

    /// Runs stage 1 of a request. Returns the time at which it ended.
    fn start(&mut self, service: &mut impl Service, frame: Bytes) -> Result<Instant, End> {
        let memory = self.reader.take_reservation();
        let reply = service.call(frame);
        if matches!(reply, Reply::Deferred(_) | Reply::Exclusive(_)) {
            self.frame_memory = memory.map(Box::new);
        }
        let now = Instant::now();
        self.enqueue(reply, now).map(|()| now)
    }

    fn enqueue(&mut self, reply: Reply, now: Instant) -> Result<(), End> {
        if matches!(reply, Reply::Parked(_)) {
            self.frame_memory = None;
        }
        match reply {
            Reply::Now(mut response) => {
                if let Some(stamp) = &mut response.stamp {
                    stamp.answered_at_once(now, self.in_flight.is_empty());
                }
                self.mute(response.muted_for);
                self.in_flight.push_back(InFlight::Ready(Some(response)));
            }
            Reply::Deferred(future) => self.deferred = Some(future),
            Reply::Overlapping { response, muted_for } => {
                self.mute(muted_for);
                self.in_flight.push_back(InFlight::Waiting(response, now));
            }
            Reply::Exclusive(future) | Reply::Parked(future) => {
                self.in_flight.push_back(InFlight::Waiting(future, now));
                self.exclusive = true;
            }
            Reply::Nothing { muted_for } => self.mute(muted_for),
            Reply::Close(reason) => return Err(End::Refused(reason)),
            Reply::CloseQuietly(reason) => return Err(End::ClosedByService(reason)),
        }
        if self.deferred.is_none() && !self.exclusive {
            self.frame_memory = None;
        }
        Ok(())
    }

    fn mute(&mut self, muted_for: Duration) {
        if !muted_for.is_zero() {
            self.muted_until = self.muted_until.max(Instant::now().checked_add(muted_for));
        }
    }

    fn note_activity(&self) {
        self.entry.note(if !self.in_flight.is_empty() || self.deferred.is_some() {
            Activity::Working
        } else if self.reader.is_idle() || self.muted_until.is_some() {
            Activity::Idle
        } else {
            Activity::Receiving
        });
    }
}

/// Marks a response as ready and records how long it waited since stage 1 ended at `handled`.
fn answered(mut response: Option<Response>, handled: Instant) -> InFlight {
    if let Some(stamp) = response.as_mut().and_then(|response| response.stamp.as_mut()) {
        stamp.answered_later(handled, Instant::now());
    }
    InFlight::Ready(response)
}

/// Resolves when the mute expires. Never resolves if the connection is not muted.
async fn unmuted(muted_until: Option<Instant>) {
    match muted_until {
        // Boxed, so that connections that are never muted do not pay for the timer's size.
        Some(until) => Box::pin(sleep_until(until)).await,
        None => std::future::pending().await,
    }
}

#[cfg(test)]
mod tests;
