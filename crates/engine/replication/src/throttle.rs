//! Replication throttles. They limit a broker's bytes per second, in each direction, for replicas that are not in sync.
//!
//! A replica's rate is that of the reassignment that adds it, or the broker's configured rate if its topic lists it (KIP-73),
//! whichever is lower. Replicas with the same rate share it.
//!
//! Bytes are charged after the transfer: a replica gets what it requests, and then nothing until enough time
//! has passed to cover it, but waits no longer than Kafka's quota window.
//!
//! Leader and follower both exempt a replica once a fetch has brought it up to the high watermark. It is about to join the ISR, so
//! producers wait for it.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use model::BrokerId;
use parking_lot::Mutex;
use tokio::time::Instant;

/// Kafka's quota window with the default `replication.quota.window.num` and `.size.seconds`.
const WINDOW: Duration = Duration::from_secs(10);
/// Unused time that can be made up for later. Without it, round trips and late timers would lower the rate.
const BURST: Duration = Duration::from_millis(100);

/// The two throttles of a broker.
#[derive(Debug, Default)]
pub struct ReplicationThrottles {
    /// Limits the bytes sent as a leader.
    pub leader: Throttle,
    /// Limits the bytes received as a follower.
    pub follower: Throttle,
}

/// A limit in bytes per second, at least 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Rate(i64);

/// The effect of the leader's throttle on a follower's read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Throttled {
    /// The records must be charged at this rate when they are sent.
    Limited(Rate),
    /// The records are withheld for this long.
    Paused(Duration),
}

/// The rate limits of one direction.
#[derive(Debug)]
pub struct Throttle {
    /// `leader.` or `follower.replication.throttled.rate`
    configured: AtomicI64,
    /// For each rate in use, the time at which all transferred bytes are paid off.
    paid_at: Mutex<BTreeMap<Rate, Instant>>,
}

impl Rate {
    /// Returns the limit for one response, which is small enough to keep a low rate even.
    pub(crate) fn response_bytes_max(self) -> usize {
        usize::try_from(self.0 / 4).unwrap_or(usize::MAX).max(1)
    }

    fn cost(self, bytes: usize) -> Duration {
        Duration::try_from_secs_f64(bytes as f64 / self.0 as f64).unwrap_or(WINDOW).min(WINDOW)
    }
}

impl Default for Throttle {
    fn default() -> Self {
        Self { configured: AtomicI64::new(i64::MAX), paid_at: Mutex::default() }
    }
}

impl Throttle {
    /// Sets the rate of the replicas that topics list; `i64::MAX` is no limit.
    pub fn set_limit(&self, bytes_per_second: i64) {
        self.configured.store(bytes_per_second, Ordering::Relaxed);
    }

    /// Charges `bytes` at the configured rate. Tiered storage's quotas have no other.
    pub fn record(&self, bytes: usize) {
        if let Some(rate) = self.rate(true, None) {
            self.charge(rate, bytes);
        }
    }

    /// Returns how long transfers at the configured rate must pause.
    #[must_use]
    pub fn wait(&self) -> Option<Duration> {
        self.pause(self.rate(true, None)?)
    }

    /// Returns the rate of an out-of-sync replica, or `None` if it has no limit.
    pub(crate) fn rate(&self, is_listed: bool, of_move: Option<i64>) -> Option<Rate> {
        let configured = if is_listed { self.configured.load(Ordering::Relaxed) } else { i64::MAX };
        let rate = configured.min(of_move.unwrap_or(i64::MAX));
        (rate != i64::MAX).then_some(Rate(rate.max(1)))
    }

    /// Charges bytes that were transferred.
    pub fn charge(&self, rate: Rate, bytes: usize) {
        if bytes == 0 {
            return;
        }
        let now = Instant::now();
        let earliest = now.checked_sub(BURST).unwrap_or(now);
        let mut paid_at = self.paid_at.lock();
        if !paid_at.contains_key(&rate) {
            paid_at.retain(|_, paid| *paid > earliest);
        }
        let paid = paid_at.entry(rate).or_insert(earliest);
        *paid = ((*paid).max(earliest) + rate.cost(bytes)).min(now + WINDOW);
    }

    /// Returns how long transfers at this rate must pause.
    pub(crate) fn pause(&self, rate: Rate) -> Option<Duration> {
        let paid = *self.paid_at.lock().get(&rate)?;
        Some(paid.saturating_duration_since(Instant::now())).filter(|pause| !pause.is_zero())
    }
}

/// The throttled replicas of a topic, from a `…replication.throttled.replicas` setting.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum ThrottledReplicas {
    #[default]
    None,
    All,
    /// Pairs of partition and broker, sorted.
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
        let mut pairs: Vec<_> = items.iter().filter_map(pair).collect();
        pairs.sort_unstable();
        if pairs.is_empty() { Self::None } else { Self::Of(pairs) }
    }

    pub(crate) fn contains(&self, partition: i32, replica: BrokerId) -> bool {
        match self {
            Self::None => false,
            Self::All => true,
            Self::Of(pairs) => pairs.binary_search(&(partition, replica)).is_ok(),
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

    #[test]
    fn lower_of_the_configured_rate_and_the_moves_applies() {
        let throttle = Throttle::default();
        assert_eq!([throttle.rate(true, None), throttle.rate(true, Some(5))], [None, Some(Rate(5))]);
        throttle.set_limit(7);
        let rates = [(false, None), (true, None), (true, Some(9)), (false, Some(9)), (false, Some(-3))];
        let rates = rates.map(|(is_listed, of_move)| throttle.rate(is_listed, of_move).map(|rate| rate.0));
        assert_eq!(rates, [None, Some(7), Some(7), Some(9), Some(1)]);
    }

    #[tokio::test(start_paused = true)]
    async fn pause_covers_the_bytes_and_is_capped_at_one_window() {
        let (throttle, rate) = (Throttle::default(), Rate(1_000));
        assert_eq!(throttle.pause(rate), None);
        throttle.charge(rate, 2_000);
        assert_eq!(throttle.pause(rate), Some(Duration::from_secs(2) - BURST));
        tokio::time::advance(Duration::from_millis(1_500)).await;
        throttle.charge(rate, 1_000);
        assert_eq!(throttle.pause(rate), Some(Duration::from_millis(1_500) - BURST));
        throttle.charge(rate, 1 << 30);
        assert_eq!(throttle.pause(rate), Some(WINDOW));
    }

    #[tokio::test(start_paused = true)]
    async fn slow_move_does_not_hold_up_one_with_another_rate() {
        let throttle = Throttle::default();
        throttle.charge(Rate(1), 1_000);
        assert_eq!(throttle.pause(Rate(1_000)), None);
        tokio::time::advance(WINDOW * 2).await;
        throttle.charge(Rate(1_000), 1);
        assert_eq!(throttle.paid_at.lock().len(), 1, "a rate that is out of use is forgotten");
    }

    #[test]
    fn replicas_are_named_by_partition_and_broker() {
        let parse = |items: &[&str]| {
            ThrottledReplicas::parse(&items.iter().map(ToString::to_string).collect::<Vec<_>>())
        };
        assert_eq!([parse(&[]), parse(&["x"])], [ThrottledReplicas::None, ThrottledReplicas::None]);
        let some = parse(&["2:3", "5:1", "0:1"]);
        assert!(some.contains(0, BrokerId(1)) && some.contains(2, BrokerId(3)));
        assert!(!some.contains(0, BrokerId(3)) && parse(&["*"]).contains(7, BrokerId(9)));
    }
}
