//! One broker's history over a time range, as it is sent to a client.

use serde::{Deserialize, Serialize};

pub const HOUR_MS: i64 = 3_600_000;
pub const DAY_MS: i64 = 24 * HOUR_MS;
/// The step of ranges up to an hour, and the interval at which a broker samples.
pub const FINE_STEP_MS: i64 = 10_000;
/// The step of longer ranges.
pub(crate) const COARSE_STEP_MS: i64 = 300_000;

/// Returns the step of a range's slots.
pub(crate) fn step_ms(range_ms: i64) -> i64 {
    if range_ms <= HOUR_MS { FINE_STEP_MS } else { COARSE_STEP_MS }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Report {
    /// The time at which the broker began to record.
    pub since_ms: i64,
    /// The slots in which the broker took a sample, oldest first.
    pub points: Vec<Point>,
}

/// One time slot of a broker, or of its replicas of one topic.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Point {
    /// The start of the slot, in milliseconds since the epoch.
    pub time_ms: i64,
    /// The time over which `traffic` was counted. It differs from the step if a sample was late.
    pub duration_ms: u32,
    /// `None` if the topic had traffic but no series.
    pub traffic: Option<Traffic>,
    /// The size of the logs at the end of the slot. `None` if the topic had data but no series.
    pub disk_bytes: Option<u64>,
    /// Empty for a topic, like `fetch`.
    pub produce: Latencies,
    pub fetch: Latencies,
}

/// The traffic of producers and consumers, without replication. Floats take half the memory of exact counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Traffic {
    pub bytes_in: f32,
    pub bytes_out: f32,
    pub records_in: f32,
    pub records_out: f32,
    /// Produce requests, counted once for each of their partitions.
    pub produces: f32,
    /// The sum of the latencies of `produces`.
    pub produce_us: f32,
    /// Fetch requests, counted once for each of their partitions.
    pub fetches: f32,
    /// The sum of the latencies of `fetches`.
    pub fetch_us: f32,
}

impl Traffic {
    pub(crate) fn add(&mut self, other: &Self) {
        self.bytes_in += other.bytes_in;
        self.bytes_out += other.bytes_out;
        self.records_in += other.records_in;
        self.records_out += other.records_out;
        self.produces += other.produces;
        self.produce_us += other.produce_us;
        self.fetches += other.fetches;
        self.fetch_us += other.fetch_us;
    }

    pub(crate) fn is_zero(&self) -> bool {
        *self == Self::default()
    }
}

/// A histogram of request latencies. Unlike percentiles, histograms can be merged over time and over brokers.
///
/// It lists the buckets that are not empty, in ascending order: the upper bound in microseconds, and the count.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Latencies(Box<[(u32, u32)]>);

impl Latencies {
    /// Creates a histogram from buckets in ascending order.
    pub fn new(buckets: impl Iterator<Item = (u64, u64)>) -> Self {
        let small = |number| u32::try_from(number).unwrap_or(u32::MAX);
        let used = buckets.filter(|(_, count)| *count > 0);
        Self(used.map(|(end_us, count)| (small(end_us), small(count))).collect())
    }

    pub(crate) fn add(&mut self, other: &Self) {
        let mut buckets = [&*self.0, &*other.0].concat();
        buckets.sort_unstable();
        buckets.dedup_by(|next, kept| {
            let is_same = next.0 == kept.0;
            if is_same {
                kept.1 = kept.1.saturating_add(next.1);
            }
            is_same
        });
        self.0 = buckets.into();
    }

    /// Returns the upper bound of the bucket that contains the percentile, or `None` if there were no requests.
    pub(crate) fn percentile_us(&self, percent: u64) -> Option<u32> {
        let total: u64 = self.0.iter().map(|(_, count)| u64::from(*count)).sum();
        let (rank, mut seen) = ((total * percent).div_ceil(100), 0);
        self.0.iter().find_map(|(end_us, count)| {
            seen += u64::from(*count);
            (seen >= rank).then_some(*end_us)
        })
    }

    #[cfg(test)]
    pub(crate) fn heap_bytes(&self) -> usize {
        size_of_val(&*self.0)
    }
}
