//! Usage samples over a sliding set of time windows, and the rate derived from them.

use model::clamp;
use timebase::Monotonic;

/// `quota.window.num` and `quota.window.size.seconds`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Windows {
    pub count: usize,
    pub len_ms: i64,
}

impl Windows {
    #[must_use]
    pub fn new(count: i32, seconds: i32) -> Self {
        Self { count: clamp::limit(count).max(1), len_ms: i64::from(seconds.max(1)) * 1000 }
    }

    /// Returns the total length of all windows in seconds.
    pub(super) fn seconds(self) -> f64 {
        self.count as f64 * self.len_ms as f64 / 1000.0
    }

    /// Returns the largest single use that fits a limit of `bound` per second. A larger one would keep the
    /// rate above the limit for as long as it stays in the windows.
    #[must_use]
    pub fn max_burst(self, bound: f64) -> f64 {
        bound * self.count.saturating_sub(1) as f64 * self.len_ms as f64 / 1000.0
    }
}

/// One window. It starts with the first use after the previous window has ended.
#[derive(Clone, Copy, Debug)]
struct Sample {
    began: Monotonic,
    last_use: Monotonic,
    sum: f64,
    uses: u32,
}

/// The recent windows and the current one: at most one more than [`Windows::count`].
#[derive(Clone, Debug, Default)]
pub struct Samples {
    /// A ring buffer, in which `current` is the window being filled.
    samples: Vec<Sample>,
    current: usize,
}

impl Sample {
    fn new(now: Monotonic) -> Self {
        Self { began: now, last_use: now, sum: 0.0, uses: 0 }
    }
}

impl Samples {
    /// Records usage. A negative value undoes usage recorded earlier.
    pub fn record(&mut self, windows: Windows, value: f64, now: Monotonic) {
        let is_over = |sample: &Sample| now.0 - sample.began.0 >= windows.len_ms;
        if self.samples.get(self.current).is_some_and(is_over) {
            self.current = (self.current + 1) % (windows.count + 1);
            if let Some(oldest) = self.samples.get_mut(self.current) {
                *oldest = Sample::new(now);
            }
        }
        if self.current >= self.samples.len() {
            self.current = self.samples.len();
            self.samples.push(Sample::new(now));
        }
        if let Some(sample) = self.samples.get_mut(self.current) {
            sample.sum += value;
            sample.uses = sample.uses.saturating_add(1);
            sample.last_use = now;
        }
    }

    /// Returns the usage per second.
    pub fn rate(&mut self, windows: Windows, now: Monotonic) -> f64 {
        let span_ms = self.span_ms(windows, now);
        self.sum() * 1000.0 / span_ms as f64
    }

    /// Returns the time in milliseconds until the rate falls to `bound`, or 0 if it does not exceed it.
    pub fn throttle_ms(&mut self, windows: Windows, bound: f64, now: Monotonic) -> i64 {
        let rate = self.rate(windows, now);
        if rate <= bound {
            return 0;
        }
        // The cast saturates at `i64::MAX`.
        ((rate - bound) / bound * self.span_ms(windows, now) as f64).round() as i64
    }

    /// Returns the mean of the recorded values, or `None` if there are none.
    pub fn mean(&mut self, windows: Windows, now: Monotonic) -> Option<f64> {
        self.forget_old(windows, now);
        let uses: u64 = self.samples.iter().map(|sample| u64::from(sample.uses)).sum();
        (uses > 0).then(|| self.sum() / uses as f64)
    }

    fn sum(&self) -> f64 {
        self.samples.iter().map(|sample| sample.sum).sum()
    }

    /// Returns the time span that the samples cover. A new client counts as having been idle in the earlier
    /// windows, so that its first burst is not mistaken for its rate.
    fn span_ms(&mut self, windows: Windows, now: Monotonic) -> i64 {
        self.forget_old(windows, now);
        let began = self.samples.iter().map(|sample| sample.began.0).min().unwrap_or(now.0);
        let elapsed = now.0 - began;
        let missing = i64::try_from(windows.count).unwrap_or(i64::MAX) - 1 - elapsed / windows.len_ms;
        (elapsed + missing.max(0) * windows.len_ms).max(1)
    }

    fn forget_old(&mut self, windows: Windows, now: Monotonic) {
        let kept_ms = i64::try_from(windows.count).unwrap_or(i64::MAX).saturating_mul(windows.len_ms);
        for sample in self.samples.iter_mut().filter(|sample| now.0 - sample.last_use.0 >= kept_ms) {
            *sample = Sample::new(now);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Random usage with the results from Apache Kafka's `Rate` and `Avg` classes (kafka-clients 4.4.0).
    /// Columns: time, value, measurement time, rate, span, mean.
    const OF_KAFKA: &str = include_str!("testdata/kafka.txt");

    #[test]
    fn rates_are_those_that_apache_kafka_measures() {
        let (mut windows, mut samples, mut looks) = (Windows::new(1, 1), Samples::default(), 0);
        for line in OF_KAFKA.lines().take_while(|line| !line.starts_with("tokens")) {
            if let Some(rest) = line.strip_prefix("rate windows=") {
                let (count, seconds) = rest.split_once(" seconds=").unwrap();
                windows = Windows::new(count.parse().unwrap(), seconds.parse().unwrap());
                samples = Samples::default();
                continue;
            }
            let numbers: Vec<f64> = line.split(' ').map(|number| number.parse().unwrap()).collect();
            let [time, value, look, rate, span_ms, mean] = numbers[..] else { panic!("{line}") };
            let (time, look) = (Monotonic(time as i64), Monotonic(look as i64));
            samples.record(windows, value, time);
            let is_same =
                |found: f64, expected: f64| (found - expected).abs() <= 1e-9 * expected.abs().max(1.0);
            assert!(is_same(samples.rate(windows, look), rate), "{line}: {samples:?}");
            assert!(is_same(samples.span_ms(windows, look) as f64, span_ms), "{line}: {samples:?}");
            match samples.mean(windows, look) {
                Some(found) => assert!(is_same(found, mean), "{line}: {samples:?}"),
                None => assert!(mean.is_nan(), "{line}: {samples:?}"),
            }
            looks += 1;
        }
        assert_eq!(looks, 480);
    }

    #[test]
    fn client_that_honors_throttling_gets_exactly_its_quota() {
        let (windows, bound) = (Windows::new(11, 1), 1000.0);
        for size in [1.0, 90.0, 500.0, 1000.0, 3000.0] {
            let (mut samples, mut now, mut used) = (Samples::default(), Monotonic(0), 0.0);
            while now.0 < 600_000 {
                samples.record(windows, size, now);
                used += size;
                now.0 += 1 + samples.throttle_ms(windows, bound, now);
            }
            let rate = used * 1000.0 / now.0 as f64;
            assert!((0.9 * bound..=1.15 * bound).contains(&rate), "{size}: {rate}");
        }
    }

    #[test]
    fn throttle_time_is_proportional_to_the_excess() {
        let windows = Windows::new(11, 1);
        let mut samples = Samples::default();
        samples.record(windows, 20_000.0, Monotonic(0));
        // 2000 per second over ten seconds, against a limit of 1000.
        assert_eq!(samples.throttle_ms(windows, 1000.0, Monotonic(0)), 10_000);
        assert_eq!(samples.throttle_ms(windows, 2000.0, Monotonic(0)), 0);
        assert_eq!(samples.throttle_ms(windows, 0.0, Monotonic(0)), i64::MAX);
    }
}
