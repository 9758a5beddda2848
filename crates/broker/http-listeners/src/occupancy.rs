//! Limits the connections of an HTTP listener without making a new one wait.
//!
//! A connection is *idle* until a request's headers have arrived, then *busy* until the response is sent. Each
//! state has its own [`EvictionQueue`], so idle connections never close one that is being served, and slow
//! readers never keep a health probe out.

use std::net::IpAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use axum::body::{Body, Bytes, HttpBody};
use hyper::body::{Frame, SizeHint};
use network::eviction_queue::{EvictionQueue, QueueEntry};
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

/// Bounds of the limit on connections in each state. Between them, it follows the open file limit.
const CONNECTIONS_MIN: u64 = 32;
const IDLE_MAX: u64 = 256;
/// Lower than [`IDLE_MAX`], because each busy connection may hold a response of many megabytes.
const BUSY_MAX: u64 = 64;
/// Each state may use the open file limit divided by this.
const SHARE_OF_DESCRIPTORS: u64 = 32;

/// The connections of one listener.
#[derive(Clone)]
pub(super) struct Occupancy {
    idle: Arc<EvictionQueue>,
    busy: Arc<EvictionQueue>,
    /// Limit on connections in both states together.
    pub(super) connections_max: usize,
}

/// One connection.
pub(super) struct Occupant {
    occupancy: Occupancy,
    peer: IpAddr,
    /// Cancelled when the connection must close to make room.
    pub(super) evicted: CancellationToken,
    state: Mutex<State>,
}

struct State {
    entry: Option<QueueEntry>,
    /// Whether the response is complete, but may still be in the write buffer.
    is_flushing: bool,
}

impl Occupancy {
    /// Sizes the limits for a process that may open `descriptors` files.
    pub(super) fn new(descriptors: u64) -> Self {
        let limit = |max| (descriptors / SHARE_OF_DESCRIPTORS).clamp(CONNECTIONS_MIN, max) as usize;
        let (idle, busy) = (limit(IDLE_MAX), limit(BUSY_MAX));
        Self { idle: EvictionQueue::new(idle), busy: EvictionQueue::new(busy), connections_max: idle + busy }
    }

    pub(super) fn admit(&self, peer: IpAddr) -> Arc<Occupant> {
        let evicted = CancellationToken::new();
        let state = State { entry: Some(self.idle.admit(peer, evicted.clone())), is_flushing: false };
        Arc::new(Occupant { occupancy: self.clone(), peer, evicted, state: Mutex::new(state) })
    }
}

impl Occupant {
    pub(super) fn begin_request(&self) {
        self.move_to(&self.occupancy.busy);
    }

    /// Wraps a response body, so that its end is noticed.
    pub(super) fn watch(self: Arc<Self>, body: Body) -> WatchedBody {
        WatchedBody { body, occupant: self }
    }

    /// Records that the write buffer is empty.
    pub(super) fn flushed(&self) {
        let is_flushing = self.state.lock().is_flushing;
        if is_flushing {
            self.move_to(&self.occupancy.idle);
        }
    }

    fn move_to(&self, queue: &Arc<EvictionQueue>) {
        let mut state = self.state.lock();
        // Leave first, so that the connection does not count twice.
        drop(state.entry.take());
        *state = State { entry: Some(queue.admit(self.peer, self.evicted.clone())), is_flushing: false };
    }
}

/// A response body that reports its end. hyper drops it once the last byte is in the write buffer.
pub(super) struct WatchedBody {
    body: Body,
    occupant: Arc<Occupant>,
}

impl HttpBody for WatchedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        Pin::new(&mut self.body).poll_frame(context)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl Drop for WatchedBody {
    fn drop(&mut self) {
        self.occupant.state.lock().is_flushing = true;
    }
}
