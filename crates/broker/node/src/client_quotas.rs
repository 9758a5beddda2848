//! Tracks client usage against quotas. `security::quota` defines the quota semantics.
//!
//! While no quota is set, a request costs one flag check and nothing is measured.

use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::Duration;

use arc_swap::ArcSwap;
use config::{Config, keys};
use controller::{CLIENT_ID, USER};
use metadata::MetadataImage;
use model::clamp;
use parking_lot::Mutex;
use security::quota::{Limits, Meters, Samples, TokenBucket, Windows};
use timebase::Monotonic;

use crate::clock;

/// The resource that a quota limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum QuotaKind {
    Produce = 1,
    Fetch = 2,
    /// Thread time spent on a client's requests.
    Request = 4,
    ControllerMutation = 8,
}

/// A client's identity for quota purposes.
#[derive(Clone, Copy, Debug)]
pub struct Client<'a> {
    pub user: &'a str,
    pub client_id: &'a str,
}

/// The limits and measured usage for one kind of quota.
#[derive(Debug, Default)]
struct Quotas<M> {
    limits: ArcSwap<Limits>,
    meters: Mutex<Meters<M>>,
}

#[derive(Debug)]
pub struct ClientQuotas {
    /// Bit mask of the kinds for which any quota is set.
    set: AtomicU8,
    windows: Windows,
    mutation_windows: Windows,
    produce: Quotas<Samples>,
    fetch: Quotas<Samples>,
    request: Quotas<Samples>,
    mutation: Quotas<TokenBucket>,
}

/// Metric values for the clients that share one meter.
#[derive(Debug)]
pub struct Reading {
    pub user: String,
    pub client_id: String,
    /// The measured rate, or the remaining tokens.
    pub value: f64,
    /// Average throttle time in milliseconds.
    pub throttle_time: f64,
}

impl QuotaKind {
    pub const ALL: [Self; 4] = [Self::Produce, Self::Fetch, Self::Request, Self::ControllerMutation];

    pub(crate) fn key(self) -> &'static str {
        match self {
            Self::Produce => "producer_byte_rate",
            Self::Fetch => "consumer_byte_rate",
            Self::Request => "request_percentage",
            Self::ControllerMutation => "controller_mutation_rate",
        }
    }
}

impl ClientQuotas {
    #[must_use]
    pub fn new(config: &Config) -> Self {
        let windows = |count, seconds| Windows::new(config.get_int(count), config.get_int(seconds));
        Self {
            set: AtomicU8::new(0),
            windows: windows(keys::QUOTA_WINDOW_NUM, keys::QUOTA_WINDOW_SIZE_SECONDS),
            mutation_windows: windows(
                keys::CONTROLLER_QUOTA_WINDOW_NUM,
                keys::CONTROLLER_QUOTA_WINDOW_SIZE_SECONDS,
            ),
            produce: Quotas::default(),
            fetch: Quotas::default(),
            request: Quotas::default(),
            mutation: Quotas::default(),
        }
    }

    /// Loads the quotas from `image`. They apply from the next request on.
    pub fn update(&self, image: &MetadataImage) {
        let mut set = 0;
        for kind in QuotaKind::ALL {
            let limits = limits(image, kind);
            if !limits.is_empty() {
                set |= kind as u8;
            }
            let kind_quotas = match kind {
                QuotaKind::Produce => &self.produce.limits,
                QuotaKind::Fetch => &self.fetch.limits,
                QuotaKind::Request => &self.request.limits,
                QuotaKind::ControllerMutation => &self.mutation.limits,
            };
            kind_quotas.store(Arc::new(limits));
        }
        self.set.store(set, Ordering::Relaxed);
    }

    /// Returns whether any quota of these kinds is set.
    #[inline]
    pub fn is_any_set(&self, kinds: &[QuotaKind]) -> bool {
        let set = self.set.load(Ordering::Relaxed);
        set != 0 && kinds.iter().any(|kind| set & *kind as u8 != 0)
    }

    /// Counts the bytes of a produce request.
    pub(crate) fn produced(&self, client: Client<'_>, bytes: usize) -> Duration {
        self.used(QuotaKind::Produce, client, bytes as f64)
    }

    /// Counts the bytes of a fetch response that is about to be sent.
    pub fn fetched(&self, client: Client<'_>, bytes: usize) -> Duration {
        self.used(QuotaKind::Fetch, client, bytes as f64)
    }

    /// Returns the largest fetch size that can fit within the client's quota.
    pub fn fetch_bytes_max(&self, client: Client<'_>) -> usize {
        if !self.is_any_set(&[QuotaKind::Fetch]) {
            return usize::MAX;
        }
        let limits = self.fetch.limits.load();
        let bound = limits.bound(limits.measured(client.user, client.client_id));
        bound.map_or(usize::MAX, |bound| self.windows.max_burst(bound) as usize)
    }

    /// Reverts [`Self::fetched`] for a response that is sent without records. Returns `false` and keeps the
    /// usage if the client has used nothing else: otherwise it could never fetch a batch larger than the
    /// quota windows allow.
    pub(crate) fn unrecord_fetched(&self, client: Client<'_>, bytes: usize) -> bool {
        let (now, limits) = (clock::monotonic(), self.fetch.limits.load());
        let mut meters = self.fetch.meters.lock();
        let samples = meters.of(limits.measured(client.user, client.client_id), now);
        samples.record(self.windows, -(bytes as f64), now);
        let is_alone = samples.rate(self.windows, now) <= 0.0;
        if is_alone {
            samples.record(self.windows, bytes as f64, now);
        }
        !is_alone
    }

    /// Counts the thread time spent on a request.
    pub fn worked(&self, client: Client<'_>, time: Duration) -> Duration {
        // The unit is percent of one thread: one second of work per second is 100. The throttle time is
        // capped at one window.
        let wait = self.used(QuotaKind::Request, client, time.as_secs_f64() * 100.0);
        wait.min(duration(self.windows.len_ms))
    }

    /// Records the throttle time that a quota imposed on a client.
    pub fn throttled(&self, kind: QuotaKind, client: Client<'_>, wait: Duration) {
        let (now, wait_ms) = (clock::monotonic(), clamp::millis_i64(wait));
        match kind {
            QuotaKind::ControllerMutation => self.mutation.throttled(client, wait_ms, now),
            _ => self.rates(kind).throttled(client, wait_ms, now),
        }
    }

    /// Takes tokens for partition mutations, unless the client's bucket is overdrawn.
    ///
    /// # Errors
    /// The time for which the client must wait first.
    pub fn change(&self, client: Client<'_>, partitions: usize) -> Result<(), Duration> {
        self.mutation.tokens(client, |bucket, bound| {
            let (windows, now) = (self.mutation_windows, clock::monotonic());
            match bucket.throttle_ms(windows, bound, now) {
                0 => {
                    bucket.take(windows, bound, partitions as f64, now);
                    Ok(())
                }
                wait_ms => Err(duration(wait_ms)),
            }
        })
    }

    /// Takes tokens unconditionally and returns the resulting throttle time.
    pub fn record_mutations_unchecked(&self, client: Client<'_>, partitions: usize) -> Duration {
        let taken = self.mutation.tokens(client, |bucket, bound| {
            let (windows, now) = (self.mutation_windows, clock::monotonic());
            bucket.take(windows, bound, partitions as f64, now);
            match bucket.throttle_ms(windows, bound, now) {
                0 => Ok(()),
                wait_ms => Err(duration(wait_ms)),
            }
        });
        taken.err().unwrap_or_default()
    }

    /// Returns the readings of all clients measured in the last hour.
    pub fn readings(&self, kind: QuotaKind) -> Vec<Reading> {
        let now = clock::monotonic();
        if kind != QuotaKind::ControllerMutation {
            let windows = self.windows;
            return self.rates(kind).readings(now, |samples, _| samples.rate(windows, now));
        }
        let windows = self.mutation_windows;
        self.mutation
            .readings(now, |bucket, bound| bound.map_or(0.0, |bound| bucket.left(windows, bound, now)))
    }

    fn rates(&self, kind: QuotaKind) -> &Quotas<Samples> {
        match kind {
            QuotaKind::Produce => &self.produce,
            QuotaKind::Fetch => &self.fetch,
            QuotaKind::Request | QuotaKind::ControllerMutation => &self.request,
        }
    }

    /// Records usage and returns the resulting throttle time.
    fn used(&self, kind: QuotaKind, client: Client<'_>, value: f64) -> Duration {
        if !self.is_any_set(&[kind]) {
            return Duration::ZERO;
        }
        let (quotas, now) = (self.rates(kind), clock::monotonic());
        let limits = quotas.limits.load();
        let measured = limits.measured(client.user, client.client_id);
        let mut meters = quotas.meters.lock();
        let samples = meters.of(measured, now);
        samples.record(self.windows, value, now);
        let wait_ms = limits.bound(measured).map_or(0, |bound| samples.throttle_ms(self.windows, bound, now));
        duration(wait_ms)
    }
}

impl<M: Default> Quotas<M> {
    fn throttled(&self, client: Client<'_>, wait_ms: i64, now: Monotonic) {
        let limits = self.limits.load();
        self.meters.lock().throttled(limits.measured(client.user, client.client_id), wait_ms, now);
    }

    fn readings(&self, now: Monotonic, value: impl Fn(&mut M, Option<f64>) -> f64) -> Vec<Reading> {
        let limits = self.limits.load();
        let mut meters = self.meters.lock();
        let readings = meters.all(now).map(|(user, client_id, measure, throttle_time)| Reading {
            value: value(measure, limits.bound((user, client_id))),
            user: user.to_owned(),
            client_id: client_id.to_owned(),
            throttle_time,
        });
        readings.collect()
    }
}

impl Quotas<TokenBucket> {
    /// Calls `take` with the client's bucket and limit. Does nothing for a client without a quota.
    fn tokens(
        &self,
        client: Client<'_>,
        take: impl FnOnce(&mut TokenBucket, f64) -> Result<(), Duration>,
    ) -> Result<(), Duration> {
        let limits = self.limits.load();
        let measured = limits.measured(client.user, client.client_id);
        let Some(bound) = limits.bound(measured) else { return Ok(()) };
        take(self.meters.lock().of(measured, clock::monotonic()), bound)
    }
}

fn limits(image: &MetadataImage, kind: QuotaKind) -> Limits {
    let mut limits = Limits::default();
    for (entity, values) in image.client_quotas() {
        if let Some(bound) = values.get(kind.key()) {
            limits.set(entity.name(USER), entity.name(CLIENT_ID), *bound);
        }
    }
    limits
}

/// Converts a throttle time, clamped to the range of `throttle_time_ms`.
fn duration(wait_ms: i64) -> Duration {
    Duration::from_millis(wait_ms.clamp(0, i64::from(i32::MAX)).unsigned_abs())
}
