//! Load generators and their client-side results.

pub mod fetch;
pub mod paced;
pub mod produce;
pub mod share;

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::Context as _;
use hdrhistogram::Histogram;

/// Latencies in nanoseconds, three significant digits.
pub type Latencies = Histogram<u64>;

/// Latencies are clamped to this many nanoseconds.
const LATENCY_MAX_NS: u64 = 120_000_000_000;

/// An empty histogram.
///
/// # Errors
/// None in practice: bounds and precision are valid.
pub fn latencies() -> anyhow::Result<Latencies> {
    Histogram::new_with_max(LATENCY_MAX_NS, 3).context("histogram")
}

/// Records one latency, clamped to the histogram's range.
pub fn record(latencies: &mut Latencies, latency: Duration) {
    latencies.saturating_record(u64::try_from(latency.as_nanos()).unwrap_or(u64::MAX));
}

/// The kind of server. The floor's responses have only a correlation ID and no fields to check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Peer {
    Kafka,
    Floor,
}

/// One connection, and the partitions that it carries requests for, in turn.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Route {
    pub address: SocketAddr,
    pub partitions: Vec<i32>,
}

/// The result of one load run.
#[derive(Debug)]
pub struct Report {
    pub requests: u64,
    /// Bytes of record batches.
    pub bytes: u64,
    pub elapsed: Duration,
    pub latencies: Latencies,
}

/// Joins all threads and merges their reports. The caller sets `elapsed`.
fn join(threads: Vec<std::thread::JoinHandle<anyhow::Result<Report>>>) -> anyhow::Result<Report> {
    let mut sum = Report { requests: 0, bytes: 0, elapsed: Duration::ZERO, latencies: latencies()? };
    for thread in threads {
        let report = thread.join().map_err(|_| anyhow::anyhow!("a client thread panicked"))??;
        sum.requests += report.requests;
        sum.bytes += report.bytes;
        sum.latencies.add(&report.latencies).context("histogram")?;
    }
    Ok(sum)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn out_of_range_latency_is_clamped_to_the_maximum() {
        let mut latencies = latencies().unwrap();
        record(&mut latencies, Duration::from_micros(150));
        assert_eq!(latencies.max() / 1000, 150);
        record(&mut latencies, Duration::from_secs(1_000));
        assert!(latencies.max() >= LATENCY_MAX_NS);
    }
}
