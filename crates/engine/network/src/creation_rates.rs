//! Connection creation rate limits (KIP-612): per broker, per listener and per IP address.
//!
//! Above the broker or listener rate, clients wait to be accepted. A connection from an address that exceeds
//! its rate is accepted, ignored, and closed after a delay, because a client that is refused at once would
//! reconnect at once.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use model::clamp;
use parking_lot::Mutex;
use security::quota::{Meters, Samples, Windows};
use supervisor::Task;
use timebase::Monotonic;
use tokio::net::TcpStream;
use tokio::sync::Semaphore;
use tokio::time::Instant;

/// Maximum number of refused connections awaiting a delayed close. Further ones are closed at once.
const REFUSED_MAX: usize = 1000;

/// Limits in connections per second. A missing entry means unlimited.
#[derive(Clone, Debug)]
pub struct CreationLimits {
    /// Sampling windows for the rates. A delay lasts at most one window.
    pub windows: Windows,
    pub broker: Option<f64>,
    /// Keyed by upper-case listener name.
    pub per_listener: HashMap<String, f64>,
    /// Default for addresses that are not in `per_ip`.
    pub any_ip: Option<f64>,
    pub per_ip: HashMap<IpAddr, f64>,
}

#[derive(Debug)]
pub struct CreationRates {
    /// Whether any limit is set. If none is, nothing is counted.
    is_any_set: AtomicBool,
    started: Instant,
    counted: Mutex<Counted>,
    refused: Arc<Semaphore>,
}

#[derive(Debug)]
struct Counted {
    limits: CreationLimits,
    broker: Samples,
    listeners: HashMap<Arc<str>, Samples>,
    ips: Meters<Samples>,
}

impl Default for CreationLimits {
    fn default() -> Self {
        Self {
            windows: Windows::new(11, 1),
            broker: None,
            per_listener: HashMap::new(),
            any_ip: None,
            per_ip: HashMap::new(),
        }
    }
}

impl Default for CreationRates {
    fn default() -> Self {
        let counted = Counted {
            limits: CreationLimits::default(),
            broker: Samples::default(),
            listeners: HashMap::new(),
            ips: Meters::default(),
        };
        Self {
            is_any_set: AtomicBool::new(false),
            started: Instant::now(),
            counted: Mutex::new(counted),
            refused: Arc::new(Semaphore::new(REFUSED_MAX)),
        }
    }
}

impl CreationRates {
    /// Replaces the limits, with immediate effect.
    pub fn set(&self, limits: CreationLimits) {
        let is_any_set = limits.broker.is_some()
            || limits.any_ip.is_some()
            || !limits.per_listener.is_empty()
            || !limits.per_ip.is_empty();
        self.counted.lock().limits = limits;
        self.is_any_set.store(is_any_set, Ordering::Relaxed);
    }

    /// Counts a connection and returns how long to delay accepting it. `is_common` means that the broker-wide
    /// rate applies to its listener.
    pub(crate) fn wait(&self, listener: &Arc<str>, is_common: bool) -> Duration {
        if !self.is_any_set.load(Ordering::Relaxed) {
            return Duration::ZERO;
        }
        let now = self.now();
        let mut counted = self.counted.lock();
        let Counted { limits, broker, listeners, .. } = &mut *counted;
        let windows = limits.windows;
        let of_broker = if is_common { count(broker, windows, limits.broker, now) } else { Duration::ZERO };
        let of_listener = listeners.entry(Arc::clone(listener)).or_default();
        of_broker.max(count(of_listener, windows, limits.per_listener.get(&**listener).copied(), now))
    }

    /// Counts a connection from `ip`. Returns `None` if it is within the limit. Otherwise the connection is
    /// removed from the counts, and the result is the delay before closing it.
    pub(crate) fn refuse(&self, ip: IpAddr, listener: &Arc<str>, is_common: bool) -> Option<Duration> {
        if !self.is_any_set.load(Ordering::Relaxed) {
            return None;
        }
        let (ip, now) = (ip.to_canonical(), self.now());
        let mut counted = self.counted.lock();
        let Counted { limits, broker, listeners, ips } = &mut *counted;
        let bound = limits.per_ip.get(&ip).copied().or(limits.any_ip)?;
        let of_ip = ips.of(("", &ip.to_string()), now);
        let wait = count(of_ip, limits.windows, Some(bound), now);
        if wait.is_zero() {
            return None;
        }
        of_ip.record(limits.windows, -1.0, now);
        if is_common {
            broker.record(limits.windows, -1.0, now);
        }
        listeners.entry(Arc::clone(listener)).or_default().record(limits.windows, -1.0, now);
        Some(wait)
    }

    /// Closes a refused connection after `wait`.
    pub(crate) fn close_after(&self, wait: Duration, stream: TcpStream) {
        if let Ok(permit) = Arc::clone(&self.refused).try_acquire_owned() {
            Task::isolated("refused-connection").spawn(async move {
                tokio::time::sleep(wait).await;
                drop((stream, permit));
            });
        }
    }

    fn now(&self) -> Monotonic {
        Monotonic(clamp::millis_i64(self.started.elapsed()))
    }
}

/// Records a connection and returns its throttle time, which is at most one window.
fn count(samples: &mut Samples, windows: Windows, bound: Option<f64>, now: Monotonic) -> Duration {
    samples.record(windows, 1.0, now);
    let wait_ms = bound.map_or(0, |bound| samples.throttle_ms(windows, bound, now).min(windows.len_ms));
    Duration::from_millis(wait_ms.unsigned_abs())
}

#[cfg(test)]
mod tests {
    use super::*;

    const ONE: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(10, 0, 0, 1));
    const OTHER: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(10, 0, 0, 2));

    /// Returns how many of 100 simultaneous connections are accepted without delay.
    fn at_once(rates: &CreationRates, listener: &str, is_common: bool) -> usize {
        let listener = Arc::from(listener);
        (0..100).take_while(|_| rates.wait(&listener, is_common).is_zero()).count()
    }

    #[tokio::test(start_paused = true)]
    async fn connections_above_the_rate_are_delayed() {
        let rates = CreationRates::default();
        assert_eq!(at_once(&rates, "A", true), 100, "there is no limit");
        let limits = || CreationLimits {
            broker: Some(5.0),
            per_listener: HashMap::from([("B".to_owned(), 2.0)]),
            ..CreationLimits::default()
        };
        let rates = CreationRates::default();
        rates.set(limits());
        // The rate is computed as if the previous ten seconds had seen no connections.
        assert_eq!(at_once(&rates, "A", true), 50);
        assert_eq!(at_once(&rates, "C", false), 100, "the listener of brokers has its own limit only");
        let rates = CreationRates::default();
        rates.set(limits());
        assert_eq!(at_once(&rates, "B", false), 20);
        assert_eq!(rates.wait(&Arc::from("B"), false), Duration::from_secs(1), "one window at most");
    }

    #[tokio::test(start_paused = true)]
    async fn an_address_with_too_many_is_refused_and_others_are_not() {
        let (rates, listener) = (CreationRates::default(), Arc::from("A"));
        let per_ip = HashMap::from([(OTHER, 100.0)]);
        rates.set(CreationLimits { any_ip: Some(1.0), per_ip, ..CreationLimits::default() });
        let accepted = |ip| (0..100).take_while(|_| rates.refuse(ip, &listener, true).is_none()).count();
        assert_eq!(accepted(ONE), 10);
        assert_eq!(accepted(OTHER), 100);
        rates.set(CreationLimits { any_ip: Some(2.0), ..CreationLimits::default() });
        assert_eq!(accepted(ONE), 10, "those that were refused do not count");
    }
}
