//! Request metrics per API: counts by version, latency by stage, and error codes.

mod stamp;

use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use model::clamp;
use protocol::ApiKey;

use super::histogram::{Counted, Histogram};
use super::shards::Shards;
use crate::api_id::ApiId;

pub use stamp::RequestStamp;

/// Follower fetches are counted separately, at an index above all API keys.
const FETCH_FOLLOWER: u8 = 127;
const KINDS: usize = 128;
/// Higher than any API version in Kafka.
const VERSIONS: usize = 24;
/// Number of error codes tracked, starting at −1. Codes out of range count as −1, `UNKNOWN_SERVER_ERROR`.
const ERROR_CODES: usize = 160;

/// The request type by which metrics are labelled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct RequestKind(u8);

/// Request metrics of one broker.
#[derive(Debug)]
pub struct RequestMetrics {
    shards: Shards<Kinds>,
    /// Not sharded, because errors are rare.
    errors: Box<[OnceLock<Box<Errors>>]>,
}

type Errors = [AtomicU64; ERROR_CODES];

/// Counters per request kind, allocated when the first request of that kind is answered.
#[derive(Debug)]
struct Kinds(Box<[OnceLock<Box<KindCounters>>]>);

#[derive(Debug, Default)]
struct KindCounters {
    by_version: [AtomicU64; VERSIONS],
    times: Histogram,
    first_stages: Histogram,
    /// `waits` and `turns` only record requests that actually waited.
    waits: Histogram,
    turns: Histogram,
    sendings: Histogram,
}

/// A snapshot of the metrics of one request kind.
#[derive(Clone, Debug, Default)]
pub struct CountedRequests {
    pub by_version: [u64; VERSIONS],
    /// Total time from the request's arrival until its response was sent.
    pub times: Counted,
    /// Time spent in stage 1.
    pub first_stages: Counted,
    /// Time spent waiting for replicas, disks, records or other group members.
    pub waits: Counted,
    /// Time spent waiting for earlier responses to be sent.
    pub turns: Counted,
    pub sendings: Counted,
}

impl CountedRequests {
    /// Merges two snapshots.
    #[must_use]
    pub fn and(mut self, other: &Self) -> Self {
        for (sum, count) in self.by_version.iter_mut().zip(&other.by_version) {
            *sum += count;
        }
        Self {
            by_version: self.by_version,
            times: self.times.and(&other.times),
            first_stages: self.first_stages.and(&other.first_stages),
            waits: self.waits.and(&other.waits),
            turns: self.turns.and(&other.turns),
            sendings: self.sendings.and(&other.sendings),
        }
    }
}

impl RequestKind {
    /// Returns the kind for an API. For follower fetches, use [`RequestKind::fetch_of_follower`].
    #[must_use]
    pub fn of(api: impl Into<ApiId>) -> Self {
        Self(api.into().index())
    }

    #[must_use]
    pub fn fetch_of_follower() -> Self {
        Self(FETCH_FOLLOWER)
    }

    /// Returns the value of the `request` label.
    #[must_use]
    pub fn name(self) -> &'static str {
        match ApiId::all().find(|api| api.index() == self.0) {
            Some(ApiId::Kafka(ApiKey::Fetch)) => "FetchConsumer",
            Some(api) => api.name(),
            None => "FetchFollower",
        }
    }

    /// Returns whether this is a fetch, from either a consumer or a follower.
    #[must_use]
    pub fn is_fetch(self) -> bool {
        self == Self::of(ApiKey::Fetch) || self == Self::fetch_of_follower()
    }

    fn all() -> impl Iterator<Item = Self> {
        ApiId::all().map(Self::of).chain([Self(FETCH_FOLLOWER)])
    }

    fn index(self) -> usize {
        usize::from(self.0)
    }
}

impl Default for Kinds {
    fn default() -> Self {
        Self(std::iter::repeat_with(OnceLock::new).take(KINDS).collect())
    }
}

impl Default for RequestMetrics {
    fn default() -> Self {
        let errors = std::iter::repeat_with(OnceLock::new).take(KINDS).collect();
        Self { shards: Shards::default(), errors }
    }
}

impl RequestMetrics {
    /// Records a completed request: its response was sent, or it has none.
    #[inline]
    pub fn answered(&self, stamp: &RequestStamp) {
        let Some(slot) = self.shards.here().0.get(stamp.kind.index()) else { return };
        let of_kind = slot.get_or_init(Box::default);
        let version = clamp::limit(stamp.version).min(VERSIONS - 1);
        if let Some(count) = of_kind.by_version.get(version) {
            count.fetch_add(1, Ordering::Relaxed);
        }
        let took = stamp.received.elapsed();
        of_kind.times.record(took);
        let [first_stage, wait, turn] = stamp.parts();
        of_kind.first_stages.record(first_stage);
        of_kind.sendings.record(took.saturating_sub(first_stage + wait + turn));
        // Most requests do not wait. Their zeros are derived from the total when the metrics are read.
        for (histogram, waited) in [(&of_kind.waits, wait), (&of_kind.turns, turn)] {
            if waited > Duration::ZERO {
                histogram.record(waited);
            }
        }
    }

    /// Counts an error code in a response. Code 0 is ignored.
    #[inline]
    pub fn error(&self, kind: RequestKind, code: i16) {
        if code != 0 {
            self.count_error(kind, code);
        }
    }

    #[cold]
    fn count_error(&self, kind: RequestKind, code: i16) {
        let Some(slot) = self.errors.get(kind.index()) else { return };
        let errors = slot.get_or_init(|| Box::new(std::array::from_fn(|_| AtomicU64::new(0))));
        let index =
            usize::try_from(i32::from(code) + 1).ok().filter(|index| *index < ERROR_CODES).unwrap_or(0);
        if let Some(count) = errors.get(index) {
            count.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Returns a snapshot of the total times of one kind.
    #[must_use]
    pub fn times(&self, kind: RequestKind) -> Counted {
        let mut times = Counted::default();
        for of_kind in self.shards.iter().filter_map(|kinds| kinds.0.get(kind.index())?.get()) {
            of_kind.times.add_to(&mut times);
        }
        times
    }

    /// Returns a snapshot for each kind that has had requests.
    #[must_use]
    pub fn counted(&self) -> Vec<(RequestKind, CountedRequests)> {
        let mut all = Vec::new();
        for kind in RequestKind::all() {
            let mut counted = CountedRequests::default();
            let mut any = false;
            for of_kind in self.shards.iter().filter_map(|kinds| kinds.0.get(kind.index())?.get()) {
                any = true;
                for (sum, count) in counted.by_version.iter_mut().zip(&of_kind.by_version) {
                    *sum += count.load(Ordering::Relaxed);
                }
                of_kind.times.add_to(&mut counted.times);
                of_kind.first_stages.add_to(&mut counted.first_stages);
                of_kind.waits.add_to(&mut counted.waits);
                of_kind.turns.add_to(&mut counted.turns);
                of_kind.sendings.add_to(&mut counted.sendings);
            }
            if any {
                let count = counted.times.count();
                counted.waits = missing_as_zeros(counted.waits, count);
                counted.turns = missing_as_zeros(counted.turns, count);
                all.push((kind, counted));
            }
        }
        all
    }

    /// Returns `(kind, error code, count)` for each error that has occurred.
    #[must_use]
    pub fn errors(&self) -> Vec<(RequestKind, i16, u64)> {
        let mut all = Vec::new();
        for kind in RequestKind::all() {
            let Some(errors) = self.errors.get(kind.index()).and_then(|slot| slot.get()) else { continue };
            for (code, count) in (-1i16..).zip(errors.iter()) {
                let count = count.load(Ordering::Relaxed);
                if count > 0 {
                    all.push((kind, code, count));
                }
            }
        }
        all
    }
}

fn missing_as_zeros(counted: Counted, count: u64) -> Counted {
    let missing = count.saturating_sub(counted.count());
    counted.with_zeros(missing)
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::*;

    #[test]
    fn requests_and_errors_are_counted_by_kind_version_and_code() {
        let metrics = RequestMetrics::default();
        let stamp = |kind, version| RequestStamp::new(kind, version, Instant::now());
        metrics.answered(&stamp(RequestKind::of(ApiKey::Fetch), 12));
        metrics.answered(&stamp(RequestKind::of(ApiKey::Fetch), 13));
        metrics.answered(&stamp(RequestKind::of(ApiKey::Fetch), 13));
        metrics.answered(&stamp(RequestKind::fetch_of_follower(), 17));
        let counted: Vec<_> = metrics
            .counted()
            .into_iter()
            .map(|(kind, of_kind)| (kind.name(), of_kind.by_version[13], of_kind.times.count()))
            .collect();
        assert_eq!(counted, [("FetchConsumer", 2, 3), ("FetchFollower", 0, 1)]);
        let produce = RequestKind::of(ApiKey::Produce);
        [0, 6, 6, -1, 9999].into_iter().for_each(|code| metrics.error(produce, code));
        assert_eq!(metrics.errors(), [(produce, -1, 2), (produce, 6, 2)]);
    }

    #[test]
    fn every_api_and_version_has_a_counter() {
        assert!(ApiId::all().all(|api| api.index() < FETCH_FOLLOWER));
        assert!(ApiKey::ALL.iter().all(|api| usize::try_from(*api.versions().end()).unwrap() < VERSIONS));
    }
}
