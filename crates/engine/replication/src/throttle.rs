//! Replication throttles for replicas that are being moved or are far behind (KIP-73). They limit a broker's
//! bytes per second for the replicas listed in a topic's configuration, while those are not in sync.
//!
//! Bytes are charged after the transfer: a replica gets what it requests, and then nothing until enough time
//! has passed to cover it, but waits no longer than Kafka's quota window.

use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use model::BrokerId;
use parking_lot::Mutex;
use tokio::time::Instant;

/// Kafka's quota window with the default `replication.quota.window.num` and `.size.seconds`.
const WINDOW: Duration = Duration::from_secs(10);

/// The two throttles of a broker.
#[derive(Debug, Default)]
pub struct ReplicationThrottles {
    /// Limits the bytes sent as a leader.
    pub leader: Throttle,
    /// Limits the bytes received as a follower.
    pub follower: Throttle,
}

/// A byte rate limit.
#[derive(Debug)]
pub struct Throttle {
    bytes_per_second: AtomicI64,
    /// The time at which all transferred bytes are paid off.
    paid_at: Mutex<Option<Instant>>,
}

impl Default for Throttle {
    fn default() -> Self {
        Self { bytes_per_second: AtomicI64::new(i64::MAX), paid_at: Mutex::new(None) }
    }
}

impl Throttle {
    /// Sets the limit; `i64::MAX` disables it. Changing the limit clears any outstanding debt.
    pub fn set_limit(&self, bytes_per_second: i64) {
        if self.bytes_per_second.swap(bytes_per_second, Ordering::Relaxed) != bytes_per_second {
            *self.paid_at.lock() = None;
        }
    }

    pub fn record(&self, bytes: usize) {
        let limit = self.bytes_per_second.load(Ordering::Relaxed);
        if limit == i64::MAX || bytes == 0 {
            return;
        }
        let cost = bytes as f64 / limit.max(1) as f64;
        let cost = Duration::try_from_secs_f64(cost).unwrap_or(WINDOW).min(WINDOW);
        let now = Instant::now();
        let mut paid_at = self.paid_at.lock();
        *paid_at = Some((paid_at.map_or(now, |paid| paid.max(now)) + cost).min(now + WINDOW));
    }

    /// Returns how long transfers must pause.
    #[must_use]
    pub fn wait(&self) -> Option<Duration> {
        let paid = (*self.paid_at.lock())?;
        Some(paid.saturating_duration_since(Instant::now())).filter(|wait| !wait.is_zero())
    }
}

/// The throttled replicas of a topic, from a `…replication.throttled.replicas` setting.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum ThrottledReplicas {
    #[default]
    None,
    All,
    /// Pairs of partition and broker.
    Of(Vec<(i32, BrokerId)>),
}

impl ThrottledReplicas {
    /// Parses items of the form `partition:broker`, or a single `*`. Other items match no replica.
    #[must_use]
    pub fn parse(items: &[String]) -> Self {
        if items == ["*"] {
            return Self::All;
        }
        let pair = |item: &String| {
            let (partition, broker) = item.split_once(':')?;
            Some((partition.parse().ok()?, BrokerId(broker.parse().ok()?)))
        };
        let pairs: Vec<_> = items.iter().filter_map(pair).collect();
        if pairs.is_empty() { Self::None } else { Self::Of(pairs) }
    }

    pub(crate) fn contains(&self, partition: i32, replica: BrokerId) -> bool {
        match self {
            Self::None => false,
            Self::All => true,
            Self::Of(pairs) => pairs.contains(&(partition, replica)),
        }
    }
}

/// The replicas that a topic's throttles apply to.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TopicThrottles {
    /// `leader.replication.throttled.replicas`, matched against the leader's broker.
    pub leader: ThrottledReplicas,
    /// `follower.replication.throttled.replicas`
    pub follower: ThrottledReplicas,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn throttle_delay_is_capped_at_one_window() {
        let throttle = Throttle::default();
        throttle.record(1 << 30);
        assert_eq!(throttle.wait(), None, "there is no limit");
        throttle.set_limit(1_000);
        assert_eq!(throttle.wait(), None);
        throttle.record(2_000);
        assert_eq!(throttle.wait(), Some(Duration::from_secs(2)));
        tokio::time::advance(Duration::from_millis(1_500)).await;
        throttle.record(1_000);
        assert_eq!(throttle.wait(), Some(Duration::from_millis(1_500)));
        throttle.record(1 << 30);
        assert_eq!(throttle.wait(), Some(WINDOW));
        throttle.set_limit(1_000);
        assert!(throttle.wait().is_some());
        throttle.set_limit(i64::MAX);
        assert_eq!(throttle.wait(), None, "it was lifted");
    }

    #[test]
    fn replicas_are_named_by_partition_and_broker() {
        let parse = |items: &[&str]| {
            ThrottledReplicas::parse(&items.iter().map(ToString::to_string).collect::<Vec<_>>())
        };
        assert_eq!([parse(&[]), parse(&["x"])], [ThrottledReplicas::None, ThrottledReplicas::None]);
        let some = parse(&["0:1", "2:3"]);
        assert!(some.contains(0, BrokerId(1)) && some.contains(2, BrokerId(3)));
        assert!(!some.contains(0, BrokerId(3)) && parse(&["*"]).contains(7, BrokerId(9)));
    }
}
