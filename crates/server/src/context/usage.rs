//! What a request uses of its client's quotas, and how long the client has to wait for it.
//!
//! Where nobody has a quota a request has no [`Usage`], and nothing is measured.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use network::compute::Job;
use protocol::ApiKey;
use tokio::time::Instant;

use super::RequestContext;
use crate::broker::client_quotas::{Client, ClientQuotas, QuotaKind};
use crate::net::connection::Reply;

/// What only brokers ask of each other. Their work is nobody's.
const OF_BROKERS: [ApiKey; 6] = [
    ApiKey::WriteTxnMarkers,
    ApiKey::InitializeShareGroupState,
    ApiKey::ReadShareGroupState,
    ApiKey::WriteShareGroupState,
    ApiKey::DeleteShareGroupState,
    ApiKey::ReadShareGroupStateSummary,
];

/// Of one request that counts for a quota.
#[derive(Debug)]
pub(crate) struct Usage {
    request_len: usize,
    received: Instant,
    /// Nanoseconds that threads have worked for the request, before the present turn.
    worked: AtomicU64,
    /// When the present turn began, in nanoseconds since the request was received; 0 between turns.
    turn: AtomicU64,
    /// Whether somebody has a quota of time.
    is_timed: bool,
}

impl Usage {
    /// `None` if nobody has a quota that such a request counts for.
    #[inline]
    pub(crate) fn of(
        quotas: &ClientQuotas,
        api_key: ApiKey,
        request_len: usize,
        received: Instant,
    ) -> Option<Arc<Self>> {
        let counts = match api_key {
            ApiKey::Produce => quotas.is_any_set(&[QuotaKind::Produce, QuotaKind::Request]),
            ApiKey::Fetch | ApiKey::ShareFetch => quotas.is_any_set(&[QuotaKind::Fetch, QuotaKind::Request]),
            _ => quotas.is_any_set(&[QuotaKind::Request]) && !OF_BROKERS.contains(&api_key),
        };
        counts.then(|| {
            let is_timed = quotas.is_any_set(&[QuotaKind::Request]);
            let (worked, turn) = (AtomicU64::new(0), AtomicU64::new(1));
            Arc::new(Self { request_len, received, worked, turn, is_timed })
        })
    }

    /// The first stage is over. What the request waits for is no work, but what is done in between is.
    pub(super) fn watch(self: &Arc<Self>, reply: Reply) -> Reply {
        if !self.is_timed {
            return reply;
        }
        self.end_turn();
        match reply {
            Reply::Overlapping(response) => Reply::Overlapping(self.timed(response)),
            Reply::Exclusive(response) => Reply::Exclusive(self.timed(response)),
            other => other,
        }
    }

    /// Wraps `response` so that its polls count as work.
    pub(super) fn timed<T: 'static>(self: &Arc<Self>, response: Job<T>) -> Job<T> {
        if self.is_timed { Box::pin(Watched { usage: Arc::clone(self), response }) } else { response }
    }

    /// Work on another thread, for which the request waits.
    fn work<T>(&self, work: impl FnOnce() -> T) -> T {
        let began = Instant::now();
        let done = work();
        self.worked.fetch_add(nanos(began.elapsed()), Ordering::Relaxed);
        done
    }

    fn begin_turn(&self) {
        self.turn.store(nanos(self.received.elapsed()).max(1), Ordering::Relaxed);
    }

    fn end_turn(&self) {
        let turn = self.present_turn();
        self.worked.fetch_add(turn, Ordering::Relaxed);
        self.turn.store(0, Ordering::Relaxed);
    }

    fn present_turn(&self) -> u64 {
        match self.turn.load(Ordering::Relaxed) {
            0 => 0,
            began => nanos(self.received.elapsed()).saturating_sub(began),
        }
    }

    fn worked(&self) -> Duration {
        Duration::from_nanos(self.worked.load(Ordering::Relaxed) + self.present_turn())
    }
}

fn nanos(duration: Duration) -> u64 {
    u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX)
}

/// Measures the turns of a response that is waited for.
struct Watched<T> {
    usage: Arc<Usage>,
    response: Job<T>,
}

impl<T> Future for Watched<T> {
    type Output = T;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        self.usage.begin_turn();
        let response = self.response.as_mut().poll(context);
        self.usage.end_turn();
        response
    }
}

impl RequestContext {
    /// Who asks, as quotas see it.
    pub(crate) fn client(&self) -> Client<'_> {
        Client { user: &self.principal.name, client_id: &self.client_id }
    }

    /// Counts what the request has used. Gives how long the client has to wait behind the response, which has `response_len` bytes.
    pub(crate) fn charge(&self, response_len: usize) -> Duration {
        let Some(usage) = &self.usage else { return Duration::ZERO };
        let quotas = &self.broker.live.client_quotas;
        let (kind, wait) = match self.api_key {
            ApiKey::Produce => (QuotaKind::Produce, quotas.produced(self.client(), usage.request_len)),
            ApiKey::ShareFetch => (QuotaKind::Fetch, quotas.fetched(self.client(), response_len)),
            _ => (QuotaKind::Request, Duration::ZERO),
        };
        self.longer(kind, wait, self.charge_work())
    }

    /// As [`Self::charge`], for a produce request that has no response. Its work is free, as in Kafka.
    pub(crate) fn charge_unanswered(&self) -> Duration {
        let Some(usage) = &self.usage else { return Duration::ZERO };
        let wait = self.broker.live.client_quotas.produced(self.client(), usage.request_len);
        self.longer(QuotaKind::Produce, wait, Duration::ZERO)
    }

    /// As [`Self::charge`], for a consumer's fetch that has found so many bytes of records. `true`: the client is to have them only
    /// after it has waited, and they are not counted.
    pub(crate) fn charge_fetch(&self, bytes: usize) -> (Duration, bool) {
        if self.usage.is_none() {
            return (Duration::ZERO, false);
        }
        let (quotas, client) = (&self.broker.live.client_quotas, self.client());
        let wait = quotas.fetched(client, bytes);
        let comes_later = !wait.is_zero() && quotas.take_back_fetched(client, bytes);
        (self.longer(QuotaKind::Fetch, wait, self.charge_work()), comes_later)
    }

    fn charge_work(&self) -> Duration {
        match &self.usage {
            Some(usage) if usage.is_timed => {
                self.broker.live.client_quotas.worked(self.client(), usage.worked())
            }
            _ => Duration::ZERO,
        }
    }

    fn longer(&self, kind: QuotaKind, wait: Duration, for_work: Duration) -> Duration {
        let (kind, wait) = if wait > for_work { (kind, wait) } else { (QuotaKind::Request, for_work) };
        if !wait.is_zero() {
            self.broker.live.client_quotas.throttled(kind, self.client(), wait);
        }
        wait
    }

    /// What is done on a thread that may wait for a disk is work, too.
    pub(crate) fn work<T>(&self, work: impl FnOnce() -> T) -> T {
        match &self.usage {
            Some(usage) if usage.is_timed => usage.work(work),
            _ => work(),
        }
    }
}
