//! Exponentially weighted moving rates of counters, like Kafka's meters.

use timebase::Monotonic;

const MINUTE_S: f64 = 60.0;
const QUARTER_S: f64 = 900.0;
/// Samples closer together than this count as one, because there may be several scrapers.
const STEP_MS: i64 = 1000;

/// Tracks one counter's rate across samples.
#[derive(Clone, Copy, Debug, Default)]
pub struct Meter {
    last: Option<(Monotonic, u64)>,
    rates: Option<Rates>,
}

/// Per-second rates, averaged over the last minute and the last 15 minutes.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Rates {
    pub minute: f64,
    pub quarter: f64,
}

impl Meter {
    /// Samples the counter's current value and returns the rates. The first sample returns 0.
    #[allow(clippy::cast_precision_loss)]
    pub fn observe(&mut self, now: Monotonic, count: u64) -> Rates {
        let Some((at, before)) = self.last else {
            self.last = Some((now, count));
            return Rates::default();
        };
        let elapsed_ms = now.0.saturating_sub(at.0);
        if elapsed_ms < STEP_MS {
            return self.rates.unwrap_or_default();
        }
        self.last = Some((now, count));
        let seconds = elapsed_ms as f64 / 1e3;
        let rate = count.saturating_sub(before) as f64 / seconds;
        let towards = |old: f64, over_s: f64| old + (1.0 - (-seconds / over_s).exp()) * (rate - old);
        let rates = match self.rates {
            None => Rates { minute: rate, quarter: rate },
            Some(old) => {
                Rates { minute: towards(old.minute, MINUTE_S), quarter: towards(old.quarter, QUARTER_S) }
            }
        };
        self.rates = Some(rates);
        rates
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_minute_rate_adapts_faster_than_fifteen_minute_rate() {
        let mut meter = Meter::default();
        assert_eq!(meter.observe(Monotonic(0), 100), Rates::default());
        assert_eq!(meter.observe(Monotonic(10_000), 200), Rates { minute: 10.0, quarter: 10.0 });
        assert_eq!(meter.observe(Monotonic(10_500), 900).minute, 10.0, "too soon");
        let Rates { minute, quarter } = meter.observe(Monotonic(70_000), 200);
        assert!((3.6..3.8).contains(&minute) && quarter > 9.0, "{minute} {quarter}");
        assert_eq!(meter.observe(Monotonic(100_000_000), 0).quarter, 0.0, "the counter began anew");
    }
}
