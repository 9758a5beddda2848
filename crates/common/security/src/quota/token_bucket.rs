//! A token bucket that allows debt: a client with tokens left may take any number, and is then throttled
//! until the debt is repaid.

use timebase::Monotonic;

use super::samples::Windows;

/// A token bucket, initially full.
#[derive(Clone, Copy, Debug)]
pub struct TokenBucket {
    tokens: f64,
    filled: Monotonic,
}

impl Default for TokenBucket {
    fn default() -> Self {
        Self { tokens: f64::INFINITY, filled: Monotonic(0) }
    }
}

impl TokenBucket {
    /// Refills the bucket at `bound` tokens per second and returns the balance, which is negative when in
    /// debt. The capacity is the refill over all windows together.
    pub fn left(&mut self, windows: Windows, bound: f64, now: Monotonic) -> f64 {
        let new = bound * (now.0 - self.filled.0) as f64 / 1000.0;
        self.tokens = (self.tokens + new).min(bound * windows.seconds());
        self.filled = now;
        self.tokens
    }

    pub fn take(&mut self, windows: Windows, bound: f64, tokens: f64, now: Monotonic) {
        self.tokens = self.left(windows, bound, now) - tokens;
    }

    /// Returns the time in milliseconds until the debt is repaid.
    pub fn throttle_ms(&mut self, windows: Windows, bound: f64, now: Monotonic) -> i64 {
        let left = self.left(windows, bound, now);
        if left >= 0.0 { 0 } else { (-left / bound * 1000.0).round() as i64 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_are_those_that_apache_kafka_counts() {
        let windows = Windows::new(11, 1);
        let mut bucket = TokenBucket::default();
        let lines = include_str!("testdata/kafka.txt").lines().skip_while(|line| !line.starts_with("tokens"));
        for line in lines.skip(1) {
            let numbers: Vec<f64> = line.split(' ').map(|number| number.parse().unwrap()).collect();
            let [time, bound, before, taken, after] = numbers[..] else { panic!("{line}") };
            let now = Monotonic(time as i64);
            assert!((bucket.left(windows, bound, now) - before).abs() < 1e-6, "{line}: {bucket:?}");
            bucket.take(windows, bound, taken, now);
            assert!((bucket.left(windows, bound, now) - after).abs() < 1e-6, "{line}: {bucket:?}");
        }
    }

    #[test]
    fn a_debt_is_paid_by_waiting() {
        let windows = Windows::new(11, 1);
        let mut bucket = TokenBucket::default();
        bucket.take(windows, 2.0, 30.0, Monotonic(0));
        assert_eq!(bucket.throttle_ms(windows, 2.0, Monotonic(0)), 4000);
        assert_eq!(bucket.throttle_ms(windows, 2.0, Monotonic(4000)), 0);
    }
}
