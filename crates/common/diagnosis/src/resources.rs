//! A broker's report about the resources that its clients depend on.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};

/// The Diagnostics section, whose body is a [`Resources`].
pub const SECTION: &str = "resources";

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Resources {
    /// The median duration of the flushes of about the last minute. `None` if there were too few.
    pub flush_us: Option<u64>,
    /// The log directories that will soon be full, each with the seconds until then.
    pub filling_dirs: Vec<(String, u64)>,
    /// The connection limit that is closest to being reached.
    pub connections: ConnectionUse,
    /// Each TLS listener, with its certificate's expiry in Unix seconds.
    pub certificates: Vec<(String, i64)>,
    /// The start of each of those certificates' validity.
    pub certificate_starts: Vec<i64>,
    /// Some of the topics whose replication this broker throttles, although none of their partitions is moving.
    pub throttled_topics: Vec<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConnectionUse {
    pub used: u64,
    pub limit: u64,
    /// How to raise the limit.
    pub remedy: String,
}

impl ConnectionUse {
    #[must_use]
    pub fn is_high(&self) -> bool {
        self.used > self.limit - self.limit / 5
    }
}

/// The periods over which growth is measured, in seconds.
const PERIODS_S: [u64; 3] = [60, 600, 7_200];
/// A trend is trusted for this many times its period: a minute's burst does not predict tomorrow.
const HORIZON_PERIODS: u64 = 12;

/// Predicts when a log directory is full.
#[derive(Debug, Default)]
pub struct DiskTrend(VecDeque<DiskSample>);

#[derive(Clone, Copy, Debug)]
pub struct DiskSample {
    pub time_s: u64,
    pub free_bytes: u64,
    /// The size of the broker's logs. Space that other programs take, and may soon release, is no trend.
    pub log_bytes: u64,
}

impl DiskTrend {
    pub fn observe(&mut self, sample: DiskSample) {
        self.0.push_back(sample);
        while self.0.get(1).is_some_and(|second| second.time_s + PERIODS_S[2] <= sample.time_s) {
            self.0.pop_front();
        }
    }

    /// Returns the seconds until the directory is full, if that is within the horizon of a trend that has not ended.
    #[must_use]
    pub fn full_in_s(&self) -> Option<u64> {
        let last = self.0.back()?;
        let mut left_s = 0;
        for period in PERIODS_S {
            let then = self.0.iter().rfind(|sample| sample.time_s + period <= last.time_s)?;
            let growth = then
                .free_bytes
                .saturating_sub(last.free_bytes)
                .min(last.log_bytes.saturating_sub(then.log_bytes));
            left_s =
                left_s.max(last.free_bytes.saturating_mul(last.time_s - then.time_s).checked_div(growth)?);
            if left_s <= HORIZON_PERIODS * period {
                return Some(left_s);
            }
        }
        None
    }
}

#[test]
fn only_lasting_or_steep_growth_predicts_a_full_disk() {
    let forecast = |seconds: u64, log_bytes: fn(u64) -> u64| {
        let mut trend = DiskTrend::default();
        for time_s in (0..=seconds).step_by(10) {
            trend.observe(DiskSample {
                time_s,
                free_bytes: 50_000 - log_bytes(time_s),
                log_bytes: log_bytes(time_s),
            });
        }
        trend.full_in_s()
    };
    assert_eq!(forecast(100, |time| 100 * time), Some(400));
    assert_eq!(forecast(200, |time| 100 * time.min(100)), None);
    assert_eq!((forecast(1_000, |time| time), forecast(10_000, |time| time)), (None, Some(40_000)));
    // Retention deletes a segment every half hour.
    assert_eq!(forecast(10_000, |time| time % 1_800), None);
}
