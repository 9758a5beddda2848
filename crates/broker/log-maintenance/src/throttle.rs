//! A rate limit for background I/O, in bytes per second.

use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// Interval at which a waiting thread checks whether the broker is stopping.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// A byte rate limit shared by several threads.
#[derive(Debug, Default)]
pub(super) struct Throttle {
    /// The bits of an `f64`.
    bytes_per_second: AtomicU64,
    /// Time at which all bytes taken so far are within the limit.
    within_limit_at: Mutex<Option<Instant>>,
}

/// Rates above this count as unlimited.
const NO_LIMIT: f64 = 1e15;
/// Longest wait charged for a single read.
const WAIT_MAX: Duration = Duration::from_secs(60);

impl Throttle {
    /// Sets the limit. A change clears the debt accrued under the previous limit.
    pub(super) fn set_limit(&self, bytes_per_second: f64) {
        let bits = bytes_per_second.to_bits();
        if self.bytes_per_second.swap(bits, Ordering::Relaxed) != bits {
            *self.within_limit_at.lock() = None;
        }
    }

    /// Accounts for `bytes` and returns how long the caller must wait.
    pub(super) fn take(&self, bytes: u64) -> Duration {
        let limit = f64::from_bits(self.bytes_per_second.load(Ordering::Relaxed));
        if limit > NO_LIMIT || limit <= 0.0 {
            return Duration::ZERO;
        }
        let cost = Duration::try_from_secs_f64(bytes as f64 / limit).unwrap_or(WAIT_MAX).min(WAIT_MAX);
        let now = Instant::now();
        let mut within_limit_at = self.within_limit_at.lock();
        let paid = within_limit_at.map_or(now, |paid| paid.max(now)) + cost;
        *within_limit_at = Some(paid);
        paid.saturating_duration_since(now)
    }

    /// Accounts for `bytes` and blocks this thread for the resulting delay, or until `go_on` returns false.
    pub(super) fn pay(&self, bytes: u64, go_on: impl Fn() -> bool) {
        let wait = self.take(bytes);
        let began = Instant::now();
        while go_on() {
            let left = wait.saturating_sub(began.elapsed());
            if left.is_zero() {
                return;
            }
            thread::sleep(left.min(POLL_INTERVAL));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn throttle_delays_in_proportion_to_bytes_taken() {
        let throttle = Throttle::default();
        throttle.set_limit(f64::MAX);
        assert_eq!(throttle.take(u64::MAX), Duration::ZERO);
        throttle.set_limit(1e6);
        let (first, second) = (throttle.take(500_000), throttle.take(500_000));
        assert!(first <= Duration::from_millis(500) && second > first, "{first:?}, {second:?}");
        assert!(second <= Duration::from_secs(1));
        assert!(throttle.take(u64::MAX) <= WAIT_MAX + Duration::from_secs(1));
    }
}
