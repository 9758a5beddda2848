//! A request's use of the memory budget and the compute pool.

use std::future::Future;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, Waker};

use network::api_id::ApiId;
use network::compute::{Job, JobOptions, Lane, Tenant};
use network::connection::{Reply, ReplyFuture, ResponseFuture};
use network::memory::{Kind, Reservation};
use parking_lot::Mutex;
use protocol::ApiKey;

use super::{RequestContext, Usage};

/// Handler memory per byte of a decoded request: the request itself, working state, and a response entry for each of its entries.
pub const HANDLER_BYTES_PER_DECODED_BYTE: usize = 8;
/// Handler memory per byte of the frame, in addition: copies of its strings and records.
const HANDLER_BYTES_PER_ENCODED_BYTE: usize = 4;
/// Requests up to this size never wait for handler memory, so that heartbeats pass when the budget is exhausted.
pub const FREE_BYTES_MAX: usize = 512;
/// Bytes that [`RequestContext::reserve`] always grants, and the step in which it takes more from the budget.
const RESERVE_STEP_BYTES: usize = 64 << 10;
/// Encoded responses up to this size do not count against the budget.
const SMALL_RESPONSE_BYTES: usize = 16 << 10;
/// A produce or fetch request that holds less than this is assumed to have a small response.
const SMALL_HANDLER_BYTES: usize = 1 << 20;

/// The memory and pool state of one request. The memory is released when the last clone of its context is dropped.
#[derive(Debug)]
pub struct Resources {
    tenant: Arc<Tenant>,
    memory: Mutex<HandlerMemory>,
    is_offloaded: AtomicBool,
    /// The reason for the response's first UNKNOWN_SERVER_ERROR. It is here because all clones of a context share this.
    pub(super) unknown_error: OnceLock<Box<str>>,
}

#[derive(Debug, Default)]
struct HandlerMemory {
    /// Covers the decoded request and a response of proportional size.
    estimate: Option<Reservation>,
    /// The size of `estimate` before any shrinking. It still predicts the size of the response.
    estimated_bytes: usize,
    /// Covers what the handler asked for with [`RequestContext::reserve`].
    extra: Option<Reservation>,
    extra_used_bytes: usize,
}

impl Resources {
    pub fn new(tenant: &Arc<Tenant>) -> Arc<Self> {
        let (memory, is_offloaded) = (Mutex::default(), AtomicBool::new(false));
        Arc::new(Self { tenant: Arc::clone(tenant), memory, is_offloaded, unknown_error: OnceLock::new() })
    }

    /// Returns empty resources of the same connection, for work that outlives this request.
    pub fn detached(&self) -> Arc<Self> {
        Self::new(&self.tenant)
    }

    /// Sets the memory held for handling the request to `bytes`. Waits for it if none is held yet; otherwise it can only shrink, because
    /// waiting while holding some could deadlock.
    pub async fn hold(&self, bytes: usize) {
        if !self.try_hold(bytes) {
            let (mut reservation, bytes) = (self.reservation(Kind::Handlers), bytes.min(self.bytes_max()));
            reservation.grow(bytes, bytes).await;
            let mut memory = self.memory.lock();
            (memory.estimate, memory.estimated_bytes) = (Some(reservation), bytes);
        }
    }

    /// Like [`Self::hold`], but returns `false` instead of waiting.
    pub fn try_hold(&self, bytes: usize) -> bool {
        let mut memory = self.memory.lock();
        match &mut memory.estimate {
            Some(reservation) => reservation.shrink(bytes),
            None if bytes == 0 => {}
            None => {
                let mut reservation = self.reservation(Kind::Handlers);
                if !reservation.try_add(bytes.min(self.bytes_max())) {
                    return false;
                }
                memory.estimate = Some(reservation);
            }
        }
        memory.estimated_bytes = memory.estimate.as_ref().map_or(0, Reservation::bytes);
        true
    }

    /// Releases what is held for handling the request beyond `bytes`.
    pub fn shrink_to(&self, bytes: usize) {
        self.memory.lock().estimate.iter_mut().for_each(|reservation| reservation.shrink(bytes));
    }

    /// Releases what is held for handling the request, and waits for `bytes` instead.
    pub async fn hold_anew(&self, bytes: usize) {
        self.memory.lock().estimate = None;
        self.hold(bytes).await;
    }

    pub(super) fn fit_to_decoded(&self, encoded_bytes: usize, decoded_bytes: usize) {
        if encoded_bytes > FREE_BYTES_MAX {
            self.shrink_to(
                encoded_bytes * HANDLER_BYTES_PER_ENCODED_BYTE
                    + decoded_bytes * HANDLER_BYTES_PER_DECODED_BYTE,
            );
        }
    }

    /// Returns an empty reservation on the connection's account.
    pub fn reservation(&self, kind: Kind) -> Reservation {
        self.tenant.account().reservation(kind)
    }

    /// Records an encoded response of `len` bytes.
    pub(super) fn for_response(&self, len: usize) -> Option<Box<Reservation>> {
        (len > SMALL_RESPONSE_BYTES).then(|| Box::new(self.reservation(Kind::Responses).with_allocated(len)))
    }

    /// Returns whether some of the request has been handed to the compute pool.
    pub fn is_offloaded(&self) -> bool {
        self.is_offloaded.load(Ordering::Relaxed)
    }

    /// Runs `job` in the compute pool. Returns `None` if the broker is stopping.
    pub fn offload<T: Send + 'static>(
        &self,
        options: JobOptions,
        job: Job<T>,
    ) -> impl Future<Output = Option<T>> + Send + use<T> {
        self.is_offloaded.store(true, Ordering::Relaxed);
        Arc::clone(&self.tenant).run(options, job)
    }

    fn bytes_max(&self) -> usize {
        self.tenant.account().budget().reservation_bytes_max(Kind::Handlers)
    }
}

impl RequestContext {
    /// Reserves memory for a part of the response that is not proportional to the request. Returns `false` if the budget cannot cover it: the
    /// handler must then answer that part with an error.
    pub fn reserve(&self, bytes: usize) -> bool {
        let resources = &self.resources;
        let mut memory = resources.memory.lock();
        let used_bytes = memory.extra_used_bytes.saturating_add(bytes);
        let held_bytes = memory.extra.as_ref().map_or(0, Reservation::bytes);
        let missing_bytes = used_bytes.saturating_sub(RESERVE_STEP_BYTES + held_bytes);
        if missing_bytes > 0 {
            let extra = memory.extra.get_or_insert_with(|| resources.reservation(Kind::Handlers));
            if used_bytes > resources.bytes_max() || !extra.try_add(missing_bytes.max(RESERVE_STEP_BYTES)) {
                return false;
            }
        }
        memory.extra_used_bytes = used_bytes;
        true
    }

    /// Returns a scheduler for the request, which stays usable after this context has moved into its handler.
    pub fn scheduler(&self) -> Scheduler {
        Scheduler { api_key: self.api_key, usage: self.usage.clone(), resources: Arc::clone(&self.resources) }
    }
}

/// Moves the stages of one request to the compute pool, and charges their time to its quota.
#[derive(Clone, Debug)]
pub struct Scheduler {
    api_key: ApiId,
    usage: Option<Arc<Usage>>,
    resources: Arc<Resources>,
}

impl Scheduler {
    /// Runs the first stage on this thread for as long as it does not yield, and the rest in the compute pool.
    pub fn run_or_defer(&self, lane: Lane, mut stage: ReplyFuture) -> Reply {
        // No wake-up is lost: the pool polls the stage again with a waker of its own.
        match stage.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(reply) => reply,
            Poll::Pending => self.defer(lane, stage),
        }
    }

    /// Continues the first stage in the compute pool.
    pub fn defer(&self, lane: Lane, stage: ReplyFuture) -> Reply {
        let job = self.resources.offload(self.job_options(lane), self.timed(stage));
        Reply::Deferred(Box::pin(async move {
            job.await.unwrap_or_else(|| Reply::CloseQuietly("the request was abandoned".to_owned()))
        }))
    }

    /// Wraps a deferred first stage so that its polls count as work.
    pub fn timed(&self, stage: ReplyFuture) -> ReplyFuture {
        match &self.usage {
            Some(usage) => usage.timed(stage),
            None => stage,
        }
    }

    /// Prepares what follows the handler's `reply`. A request that has used the compute pool also has its second stage there.
    pub fn continue_after(&self, lane: Lane, reply: Reply) -> Reply {
        let reply = match &self.usage {
            Some(usage) => usage.watch(reply),
            None => reply,
        };
        let offloaded = |response| -> ResponseFuture {
            let job = self.resources.offload(self.job_options(lane), response);
            Box::pin(async move { job.await.flatten() })
        };
        match reply {
            Reply::Exclusive(response) if self.resources.is_offloaded() => {
                Reply::Exclusive(offloaded(response))
            }
            Reply::Parked(response) if self.resources.is_offloaded() => Reply::Parked(offloaded(response)),
            reply => reply,
        }
    }

    /// Ordinary produce and fetch requests continue while other clients leave their responses unread.
    fn job_options(&self, lane: Lane) -> JobOptions {
        let is_ordinary = matches!(self.api_key, ApiId::Kafka(ApiKey::Produce | ApiKey::Fetch))
            && self.resources.memory.lock().estimated_bytes < SMALL_HANDLER_BYTES;
        JobOptions { lane, needs_response_memory: !is_ordinary }
    }
}
