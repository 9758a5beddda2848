//! The few raw JMX names, as `jmx_exporter` produces them without rules, that Cruise Control and consoles
//! query.

use std::collections::HashMap;
use std::sync::Arc;

use metric_catalog::catalog::{self, Metric};
use metric_catalog::families::Families;
use metric_catalog::rates::{Meter, Rates};
use network::counters::histogram::Counted;
use replication::counters::Traffic;
use timebase::Monotonic;

/// The requests whose times are exposed.
pub(super) const REQUESTS: [&str; 3] = ["Produce", "FetchConsumer", "FetchFollower"];
pub(super) const HANDLER_IDLE: &str = "RequestHandlerAvgIdlePercent";
const FLUSHES: &str = "LogFlushRateAndTimeMs";

type Value = fn(&Traffic) -> u64;

/// Exposed per topic and in total. As in Kafka, the last two exist only in total.
const TRAFFIC: [(&str, Value); 7] = [
    ("BytesInPerSec", |traffic| traffic.bytes_in),
    ("BytesOutPerSec", |traffic| traffic.bytes_out),
    ("MessagesInPerSec", |traffic| traffic.messages_in),
    ("TotalProduceRequestsPerSec", |traffic| traffic.produce_requests),
    ("TotalFetchRequestsPerSec", |traffic| traffic.fetch_requests + traffic.replica_fetch_requests),
    ("ReplicationBytesInPerSec", |traffic| traffic.replication_bytes_in),
    ("ReplicationBytesOutPerSec", |traffic| traffic.replication_bytes_out),
];
const BY_TOPIC: usize = 5;
/// Number of leading `TRAFFIC` entries that also have a 15-minute rate.
const BYTES: usize = 2;

/// Rates of all topics that have traffic. The total has an empty name.
pub(super) type TrafficRates = HashMap<Arc<str>, [Meter; TRAFFIC.len()]>;

pub(super) fn traffic(
    sum: &Traffic,
    topics: &[(Arc<str>, Traffic)],
    known: &mut TrafficRates,
    now: Monotonic,
    families: &mut Families,
) {
    if !families.has(catalog::JMX_TRAFFIC_MINUTE) {
        return;
    }
    let mut still_known = TrafficRates::new();
    // As with Kafka, a topic without traffic has none of these.
    let busy = topics.iter().filter(|(_, traffic)| *traffic != Traffic::default());
    for (topic, traffic) in std::iter::once(&(Arc::from(""), *sum)).chain(busy) {
        let mut meters = known.remove(topic).unwrap_or_default();
        let exposed_count = if topic.is_empty() { TRAFFIC.len() } else { BY_TOPIC };
        for (position, ((name, value), meter)) in
            TRAFFIC.iter().zip(&mut meters).take(exposed_count).enumerate()
        {
            let rates = meter.observe(now, value(traffic));
            let labels = [*name, &**topic];
            let labels = if topic.is_empty() { &labels[..1] } else { &labels[..] };
            families.set(catalog::JMX_TRAFFIC_MINUTE, labels, rates.minute);
            if position < BYTES {
                families.set(catalog::JMX_TRAFFIC_QUARTER, labels, rates.quarter);
            }
        }
        still_known.insert(Arc::clone(topic), meters);
    }
    *known = still_known;
}

/// Adds a request's metrics. `times` are the total time and the time of the first stage.
pub(super) fn requests(name: &str, times: [&Counted; 2], rate: Rates, families: &mut Families) {
    families.set(catalog::JMX_REQUEST_RATE, &["RequestsPerSec", name], rate.minute);
    let [total, local] = times;
    let none = Counted::default();
    for (part, counted) in [("TotalTimeMs", total), ("LocalTimeMs", local), ("RequestQueueTimeMs", &none)] {
        let metrics = [
            catalog::JMX_REQUEST_MAX,
            catalog::JMX_REQUEST_MEAN,
            catalog::JMX_REQUEST_50TH,
            catalog::JMX_REQUEST_999TH,
        ];
        summary_stats(metrics, &[part, name], counted, families);
    }
}

pub(super) fn flushes(recent: &Counted, rate: Rates, families: &mut Families) {
    families.set(catalog::JMX_FLUSH_RATE, &[FLUSHES], rate.minute);
    let metrics =
        [catalog::JMX_FLUSH_MAX, catalog::JMX_FLUSH_MEAN, catalog::JMX_FLUSH_50TH, catalog::JMX_FLUSH_999TH];
    summary_stats(metrics, &[FLUSHES], recent, families);
    families.set(catalog::JMX_REQUEST_CHANNEL, &["RequestQueueSize"], 0);
    families.set(catalog::JMX_REQUEST_CHANNEL, &["ResponseQueueSize"], 0);
}

/// Adds the maximum, the mean and two quantiles, in milliseconds. As in Kafka, they are 0 if there were no
/// observations.
#[allow(clippy::cast_precision_loss)]
fn summary_stats(metrics: [&'static Metric; 4], labels: &[&str], counted: &Counted, families: &mut Families) {
    let quantile = |share| counted.quantile_us(share).unwrap_or(0) as f64;
    let mean = counted.sum_us() as f64 / counted.count().max(1) as f64;
    let summary_stats = [quantile(1.0), mean, quantile(0.5), quantile(0.999)];
    for (metric, us) in metrics.into_iter().zip(summary_stats) {
        families.set(metric, labels, us / 1e3);
    }
}
