//! Flush latency.

use std::time::Duration;

use network::counters::histogram::Histogram;
use storage::fs::FlushObserver;

/// Durations of flush rounds, across all log directories.
#[derive(Debug, Default)]
pub struct FlushTimes(pub Histogram);

impl FlushObserver for FlushTimes {
    fn observe(&self, duration: Duration) {
        self.0.record(duration);
    }
}
