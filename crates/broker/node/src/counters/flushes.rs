//! Flush latency.

use std::io;

use storage::fs::FlushObserver;
use tokio::time::Instant;

use network::counters::histogram::Histogram;

/// Durations of flush rounds, across all log directories.
#[derive(Debug, Default)]
pub struct FlushTimes(pub Histogram);

impl FlushObserver for FlushTimes {
    fn observe(&self, flush: &mut dyn FnMut() -> io::Result<()>) -> io::Result<()> {
        let started = Instant::now();
        let flushed = flush();
        self.0.record(started.elapsed());
        flushed
    }
}
