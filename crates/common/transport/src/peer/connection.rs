//! One connection to a node. Request frames are written one at a time, and responses are matched to them in
//! order.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use model::clamp;
use parking_lot::Mutex;
use supervisor::Task;
use tokio::net::TcpStream;
use tokio::sync::{Semaphore, oneshot};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::introduction::Introducer;
use super::options::{PeerOptions, SILENCE_TIMEOUT};
use super::verification::verify;
use crate::frame::{FrameLens, FrameReader};
use crate::stream::Stream;

/// A response frame starts with its correlation id. The frame reader requires eight bytes, which every
/// response between nodes has.
const CORRELATION_ID_LEN: usize = 4;
const SESSION_EXPIRING: &str = "the SASL session is about to expire";
/// Lifetime of a connection whose ticket was not accepted. Its replacement presents a new one.
const UNINTRODUCED_LIFETIME: Duration = Duration::from_secs(30);
/// Age at which a cancelled request without a response counts as timed out. A younger one says nothing about the connection.
const CANCELLED_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(super) struct Connection {
    stream: Stream,
    /// Held while a frame is written.
    writing: Semaphore,
    waiting: Mutex<Waiting>,
    closed: CancellationToken,
    opened: Instant,
    /// Time at which part of a response last arrived, in milliseconds since `opened`; 0 if none has.
    received_ms: AtomicU64,
    is_receiving: AtomicBool,
    /// Time at which a newly authenticated connection replaces this one.
    retires_at: Option<Instant>,
    is_retired: AtomicBool,
    /// The introducer whose ticket the peer did not accept.
    unaccepted: Option<Arc<dyn Introducer>>,
}

#[derive(Debug, Default)]
struct Waiting {
    /// Requests in flight, oldest first. Their callers may have cancelled.
    requests: VecDeque<Sent>,
    /// The reason the connection was closed.
    closed: Option<String>,
}

#[derive(Debug)]
struct Sent {
    correlation_id: i32,
    answer: oneshot::Sender<Bytes>,
    at: Instant,
    timeouts: ResponseTimeouts,
}

/// The time limits for one response.
#[derive(Clone, Copy, Debug)]
pub(super) struct ResponseTimeouts {
    /// The node must start responding by this time.
    pub(super) deadline: Instant,
    /// Maximum pause once the response has started. A large response has no overall limit.
    pub(super) silence: Duration,
}

impl Connection {
    /// Secures and verifies a new `socket`.
    pub(super) async fn open(socket: TcpStream, options: &PeerOptions) -> io::Result<Arc<Self>> {
        if options.expected.is_some()
            && let Err(error) = platform::socket::fail_when_silent(&socket, SILENCE_TIMEOUT)
        {
            tracing::debug!(%error, "failed to set the TCP timeout of a connection to another node");
        }
        let entered = options.security.secure(socket, &options.host, &options.client_id).await?;
        let (stream, mut reader, session, unaccepted) = entered;
        verify(options, &stream, &mut reader).await?;
        // Retire well before the peer ends the session.
        let lifetimes =
            [session.map(|session| session * 4 / 5), unaccepted.as_ref().map(|_| UNINTRODUCED_LIFETIME)];
        let connection = Arc::new(Self {
            stream,
            writing: Semaphore::new(1),
            waiting: Mutex::default(),
            closed: CancellationToken::new(),
            opened: Instant::now(),
            received_ms: AtomicU64::new(0),
            is_receiving: AtomicBool::new(false),
            retires_at: lifetimes.into_iter().flatten().min().map(|lifetime| Instant::now() + lifetime),
            is_retired: AtomicBool::new(false),
            unaccepted,
        });
        Task::isolated("peer-connection")
            .spawn(Arc::clone(&connection).read(reader, options.response_bytes_max));
        Ok(connection)
    }

    pub(super) fn age(&self) -> Duration {
        self.opened.elapsed()
    }

    pub(super) fn is_closed(&self) -> bool {
        self.closed.is_cancelled()
    }

    /// Returns whether the connection takes no new requests because its SASL session expires soon, or because
    /// it now needs an introduction. It closes once the requests in flight have been answered.
    pub(super) fn retires(&self) -> bool {
        let retires = self.retires_at.is_some_and(|at| at <= Instant::now())
            || self.unaccepted.as_ref().is_some_and(|introducer| introducer.is_required());
        if retires
            && !self.is_retired.swap(true, Ordering::Relaxed)
            && self.waiting.lock().requests.is_empty()
        {
            self.close(SESSION_EXPIRING);
        }
        retires
    }

    /// Closes the connection if the oldest request is overdue and no caller waits for any response. A caller with a timeout of its own
    /// cancels before the request's deadline, and its retry must not queue behind the request that got no response.
    pub(super) fn close_if_abandoned(&self) {
        let is_abandoned = {
            let requests = &self.waiting.lock().requests;
            requests.front().is_some_and(|oldest| oldest.at.elapsed() >= CANCELLED_TIMEOUT)
                && requests.iter().all(|sent| sent.answer.is_closed())
        };
        if is_abandoned {
            self.close("a cancelled request got no response");
        }
    }

    /// Returns the time at which the request times out unless more data arrives.
    pub(super) fn deadline(&self, timeouts: ResponseTimeouts) -> Instant {
        let received = Duration::from_millis(self.received_ms.load(Ordering::Relaxed));
        let is_answering = !received.is_zero();
        let silent_until = is_answering.then(|| self.opened + received + timeouts.silence);
        silent_until.map_or(timeouts.deadline, |until| until.max(timeouts.deadline))
    }

    fn note_progress(&self) {
        let now_ms = clamp::millis_u64(self.opened.elapsed());
        self.received_ms.store(now_ms.max(1), Ordering::Relaxed);
        self.is_receiving.store(true, Ordering::Relaxed);
    }

    pub(super) fn is_receiving(&self) -> bool {
        self.is_receiving.load(Ordering::Relaxed)
    }

    /// Fails all pending and future requests.
    pub(super) fn close(&self, reason: &str) {
        let mut waiting = self.waiting.lock();
        waiting.closed.get_or_insert_with(|| reason.to_owned());
        waiting.requests.clear();
        self.closed.cancel();
    }

    pub(super) async fn until_closed(&self) {
        self.closed.cancelled().await;
    }

    /// Writes a frame, and returns the argument for [`Self::receive`]. The error is the reason the connection closed.
    pub(super) async fn send(
        &self,
        correlation_id: i32,
        frame: Bytes,
        timeouts: ResponseTimeouts,
    ) -> Result<oneshot::Receiver<Bytes>, String> {
        let oldest = self.waiting.lock().requests.front().map(|sent| sent.timeouts);
        let is_stuck = oldest.is_some_and(|timeouts| self.deadline(timeouts) < Instant::now());
        if is_stuck {
            self.close("an earlier request timed out");
        }
        let (answer, answered) = oneshot::channel();
        self.write(&frame, Some(Sent { correlation_id, answer, at: Instant::now(), timeouts })).await?;
        Ok(answered)
    }

    /// Waits for a response. The error is the reason the connection closed.
    pub(super) async fn receive(&self, answered: oneshot::Receiver<Bytes>) -> Result<Bytes, String> {
        answered.await.map_err(|_| self.waiting.lock().closed.clone().unwrap_or_default())
    }

    /// Sends a frame that gets no response.
    pub(super) async fn send_one_way(&self, frame: &[u8]) -> Result<(), String> {
        self.write(frame, None).await
    }

    /// Writes a whole frame. Cancelling this midway closes the connection, because the peer would read the
    /// next frame as the rest of this one.
    async fn write(&self, frame: &[u8], sent: Option<Sent>) -> Result<(), String> {
        let turn = self.writing.acquire().await;
        let _turn = turn.map_err(|error| error.to_string())?;
        {
            let mut waiting = self.waiting.lock();
            if let Some(reason) = &waiting.closed {
                return Err(reason.clone());
            }
            waiting.requests.extend(sent);
        }
        let half = CloseUnlessDone { connection: self, done: false };
        let written = tokio::select! {
            written = self.stream.write_all(frame) => written,
            () = self.closed.cancelled() => Ok(()),
        };
        half.done(written);
        Ok(())
    }

    async fn read(self: Arc<Self>, mut reader: FrameReader, response_bytes_max: usize) {
        let _after_a_panic = CloseOnPanic(&self);
        let reason = loop {
            let frame = tokio::select! {
                frame = reader.next(&self.stream, FrameLens::up_to(response_bytes_max), || self.note_progress()) => frame,
                () = self.closed.cancelled() => return,
            };
            let frame = match frame {
                Ok(Some(frame)) => frame,
                Ok(None) => break "closed by the peer".to_owned(),
                Err(error) => break error.to_string(),
            };
            // A response that arrives in one piece also restarts the timeouts of the requests behind it.
            self.note_progress();
            self.is_receiving.store(false, Ordering::Relaxed);
            let Some(correlation_id) = frame.first_chunk::<CORRELATION_ID_LEN>() else { continue };
            let correlation_id = i32::from_be_bytes(*correlation_id);
            let (oldest_request, is_last) = {
                let mut waiting = self.waiting.lock();
                (waiting.requests.pop_front(), waiting.requests.is_empty())
            };
            match oldest_request {
                // The caller may have cancelled.
                Some(sent) if sent.correlation_id == correlation_id => drop(sent.answer.send(frame)),
                _ => break format!("received a response with unexpected correlation id {correlation_id}"),
            }
            if is_last && self.is_retired.load(Ordering::Relaxed) {
                break SESSION_EXPIRING.to_owned();
            }
        };
        self.close(&reason);
    }
}

/// Fails the pending requests if the task that reads their responses panics.
struct CloseOnPanic<'a>(&'a Connection);

impl Drop for CloseOnPanic<'_> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.0.close("internal error");
        }
    }
}

struct CloseUnlessDone<'a> {
    connection: &'a Connection,
    done: bool,
}

impl CloseUnlessDone<'_> {
    fn done(mut self, written: io::Result<()>) {
        self.done = true;
        if let Err(error) = written {
            self.connection.close(&error.to_string());
        }
    }
}

impl Drop for CloseUnlessDone<'_> {
    fn drop(&mut self) {
        if !self.done {
            self.connection.close("a request was cancelled while it was being sent");
        }
    }
}
