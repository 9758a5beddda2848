//! Measures a request's quota usage and computes the client's throttle time.
//!
//! While no quota is set, a request has no [`Usage`] and nothing is measured.

use std::future::Future;
use std::pin::Pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll};
use std::time::Duration;

use diagnosis::clients::{Occurrence, Reason, Resource};
use network::api_id::ApiId;
use network::compute::Job;
use network::connection::Reply;
use protocol::ApiKey;
use tokio::time::Instant;

use super::RequestContext;
use crate::client_quotas::{Client, ClientQuotas, QuotaKind};

/// Inter-broker APIs, whose work is not charged to any quota.
const INTER_BROKER_APIS: [ApiKey; 6] = [
    ApiKey::WriteTxnMarkers,
    ApiKey::InitializeShareGroupState,
    ApiKey::ReadShareGroupState,
    ApiKey::WriteShareGroupState,
    ApiKey::DeleteShareGroupState,
    ApiKey::ReadShareGroupStateSummary,
];

/// The usage of one request that is subject to a quota.
#[derive(Debug)]
pub struct Usage {
    request_len: usize,
    received: Instant,
    /// Thread time spent on the request before the current poll, in nanoseconds.
    worked: AtomicU64,
    /// Start of the current poll, in nanoseconds since the request was received; 0 between polls.
    poll_start: AtomicU64,
    /// The part of the thread time that is already recorded in the quota, in nanoseconds.
    charged: AtomicU64,
    /// The throttle time for a produce request's bytes, once they are recorded in the quota.
    produce_throttle: OnceLock<Duration>,
    /// Whether any request time quota is set.
    is_timed: bool,
}

impl Usage {
    /// Returns `None` if no quota is set that could apply to this request.
    #[inline]
    pub fn of(
        quotas: &ClientQuotas,
        api_key: ApiId,
        request_len: usize,
        received: Instant,
    ) -> Option<Arc<Self>> {
        let counts = match api_key.kafka() {
            Some(ApiKey::Produce) => quotas.is_any_set(&[QuotaKind::Produce, QuotaKind::Request]),
            Some(ApiKey::Fetch | ApiKey::ShareFetch) => {
                quotas.is_any_set(&[QuotaKind::Fetch, QuotaKind::Request])
            }
            Some(key) if INTER_BROKER_APIS.contains(&key) => false,
            _ => quotas.is_any_set(&[QuotaKind::Request]),
        };
        counts.then(|| {
            Arc::new(Self {
                request_len,
                received,
                worked: AtomicU64::new(0),
                poll_start: AtomicU64::new(1),
                charged: AtomicU64::new(0),
                produce_throttle: OnceLock::new(),
                is_timed: quotas.is_any_set(&[QuotaKind::Request]),
            })
        })
    }

    /// Ends the timing of the first stage. From then on, polls count as work but waiting does not.
    pub(super) fn watch(self: &Arc<Self>, reply: Reply) -> Reply {
        if !self.is_timed {
            return reply;
        }
        self.end_poll();
        match reply {
            Reply::Overlapping { response, muted_for } => {
                Reply::Overlapping { response: self.timed(response), muted_for }
            }
            Reply::Exclusive(response) => Reply::Exclusive(self.timed(response)),
            Reply::Parked(response) => Reply::Parked(self.timed(response)),
            other => other,
        }
    }

    /// Wraps `response` so that its polls count as work.
    pub(super) fn timed<T: 'static>(self: &Arc<Self>, response: Job<T>) -> Job<T> {
        if self.is_timed { Box::pin(TimedResponse { usage: Arc::clone(self), response }) } else { response }
    }

    /// Times work that another thread does for the request.
    fn work<T>(&self, work: impl FnOnce() -> T) -> T {
        let began = Instant::now();
        let done = work();
        self.worked.fetch_add(nanos(began.elapsed()), Ordering::Relaxed);
        done
    }

    fn begin_poll(&self) {
        self.poll_start.store(nanos(self.received.elapsed()).max(1), Ordering::Relaxed);
    }

    fn end_poll(&self) {
        let poll_start = self.current_poll();
        self.worked.fetch_add(poll_start, Ordering::Relaxed);
        self.poll_start.store(0, Ordering::Relaxed);
    }

    fn current_poll(&self) -> u64 {
        match self.poll_start.load(Ordering::Relaxed) {
            0 => 0,
            began => nanos(self.received.elapsed()).saturating_sub(began),
        }
    }

    /// Returns the thread time spent since the last call.
    fn take_uncharged_work(&self) -> Duration {
        let worked = self.worked.load(Ordering::Relaxed) + self.current_poll();
        Duration::from_nanos(worked.saturating_sub(self.charged.fetch_max(worked, Ordering::Relaxed)))
    }
}

fn nanos(duration: Duration) -> u64 {
    u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX)
}

/// Times the polls of a pending response.
struct TimedResponse<T> {
    usage: Arc<Usage>,
    response: Job<T>,
}

impl<T> Future for TimedResponse<T> {
    type Output = T;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        self.usage.begin_poll();
        let response = self.response.as_mut().poll(context);
        self.usage.end_poll();
        response
    }
}

impl RequestContext {
    /// Returns the client's identity for quota purposes.
    pub fn client(&self) -> Client<'_> {
        Client { user: &self.principal.name, client_id: &self.client_id }
    }

    /// Records the request's usage, with a response of `response_len` bytes, and returns the throttle time.
    pub fn charge(&self, response_len: usize) -> Duration {
        let Some(usage) = &self.usage else { return Duration::ZERO };
        let quotas = &self.node.live.client_quotas;
        let (kind, wait) = match self.api_key.kafka() {
            Some(ApiKey::Produce) => (QuotaKind::Produce, self.charge_produced(usage)),
            Some(ApiKey::ShareFetch) => (QuotaKind::Fetch, quotas.fetched(self.client(), response_len)),
            _ => (QuotaKind::Request, Duration::ZERO),
        };
        self.longer(kind, wait, self.charge_work())
    }

    /// Like [`Self::charge`], for a produce request without a response. Its thread time is not charged, as in
    /// Kafka.
    pub fn charge_unanswered(&self) -> Duration {
        let Some(usage) = &self.usage else { return Duration::ZERO };
        self.longer(QuotaKind::Produce, self.charge_produced(usage), Duration::ZERO)
    }

    /// Records the usage of a produce request's first stage, and returns the throttle time. If this waited for the response, the client could
    /// start a full pipeline of requests beyond its quota. [`Self::charge`] later records only the rest.
    pub fn charge_appended(&self) -> Duration {
        let Some(usage) = &self.usage else { return Duration::ZERO };
        self.charge_produced(usage).max(self.charge_work())
    }

    /// Like [`Self::charge`], for a consumer's fetch that found `bytes` of records. The flag is true if the
    /// records must be withheld until after the throttle time; they are then not counted.
    pub fn charge_fetch(&self, bytes: usize) -> (Duration, bool) {
        if self.usage.is_none() {
            return (Duration::ZERO, false);
        }
        let (quotas, client) = (&self.node.live.client_quotas, self.client());
        let wait = quotas.fetched(client, bytes);
        let comes_later = !wait.is_zero() && quotas.unrecord_fetched(client, bytes);
        (self.longer(QuotaKind::Fetch, wait, self.charge_work()), comes_later)
    }

    fn charge_produced(&self, usage: &Usage) -> Duration {
        let quotas = &self.node.live.client_quotas;
        *usage.produce_throttle.get_or_init(|| quotas.produced(self.client(), usage.request_len))
    }

    fn charge_work(&self) -> Duration {
        match &self.usage {
            Some(usage) if usage.is_timed => {
                self.node.live.client_quotas.worked(self.client(), usage.take_uncharged_work())
            }
            _ => Duration::ZERO,
        }
    }

    fn longer(&self, kind: QuotaKind, wait: Duration, for_work: Duration) -> Duration {
        let (kind, wait) = if wait > for_work { (kind, wait) } else { (QuotaKind::Request, for_work) };
        if !wait.is_zero() {
            self.node.live.client_quotas.throttled(kind, self.client(), wait);
            self.note_trouble(
                Occurrence::new(Reason::Throttled, Resource::Cluster, &kind.key())
                    .with_amount(wait.as_millis()),
            );
        }
        wait
    }

    /// Runs `work`, which may block on the disk, and charges its time to the request.
    pub fn work<T>(&self, work: impl FnOnce() -> T) -> T {
        match &self.usage {
            Some(usage) if usage.is_timed => usage.work(work),
            _ => work(),
        }
    }
}
