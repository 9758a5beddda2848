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
/// Unused time that can be made up for later. Without it, the time of the I/O itself would add to the waits and lower the rate.
/// It covers an fsync of many megabytes.
const BURST: Duration = Duration::from_secs(1);

impl Throttle {
    /// Sets the limit. A change clears the debt accrued under the previous limit.
    pub(super) fn set_limit(&self, bytes_per_second: f64) {
        let bits = bytes_per_second.to_bits();
        if self.bytes_per_second.swap(bits, Ordering::Relaxed) != bits {
            *self.within_limit_at.lock() = None;
        }
    }

    /// Accounts for `bytes` and returns how long the caller must wait.
    fn take(&self, bytes: u64, now: Instant) -> Duration {
        let limit = f64::from_bits(self.bytes_per_second.load(Ordering::Relaxed));
        if limit > NO_LIMIT || limit <= 0.0 {
            return Duration::ZERO;
        }
        let cost = Duration::try_from_secs_f64(bytes as f64 / limit).unwrap_or(WAIT_MAX).min(WAIT_MAX);
        let earliest = now.checked_sub(BURST).unwrap_or(now);
        let mut within_limit_at = self.within_limit_at.lock();
        let paid = within_limit_at.map_or(now, |paid| paid.max(earliest)) + cost;
        *within_limit_at = Some(paid);
        paid.saturating_duration_since(now)
    }

    /// Accounts for `bytes` and blocks this thread for the resulting delay, or until `go_on` returns false.
    pub(super) fn pay(&self, bytes: u64, go_on: impl Fn() -> bool) {
        let began = Instant::now();
        let wait = self.take(bytes, began);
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
        let (throttle, now) = (Throttle::default(), Instant::now());
        throttle.set_limit(f64::MAX);
        assert_eq!(throttle.take(u64::MAX, now), Duration::ZERO);
        throttle.set_limit(1e6);
        assert_eq!([500_000; 2].map(|bytes| throttle.take(bytes, now).as_millis()), [500, 1_000]);
        assert_eq!(throttle.take(u64::MAX, now), WAIT_MAX + Duration::from_secs(1));
    }

    #[test]
    fn copy_reaches_the_limit_although_its_io_takes_time() {
        let (throttle, began) = (Throttle::default(), Instant::now());
        throttle.set_limit(50e6);
        let mut now = began;
        for megabyte in 1..=1_000 {
            // A write, and sometimes an fsync.
            now += Duration::from_millis(if megabyte % 64 == 0 { 400 } else { 6 });
            now += throttle.take(1_000_000, now);
            assert!(now - began >= Duration::from_millis(20 * megabyte), "too fast at {megabyte} MB");
        }
        assert!(now - began < Duration::from_millis(20_100), "too slow: {:?}", now - began);
    }

    #[test]
    fn idle_time_allows_only_a_short_burst() {
        let (throttle, now) = (Throttle::default(), Instant::now());
        throttle.set_limit(1e6);
        throttle.take(1, now);
        assert_eq!(throttle.take(5_000_000, now + Duration::from_secs(3_600)), Duration::from_secs(4));
    }
}
