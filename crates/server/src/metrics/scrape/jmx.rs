//! The few names of JMX, as `jmx_exporter` gives them without rules, that Cruise Control and consoles ask for.

use std::collections::HashMap;
use std::sync::Arc;

use network::counters::histogram::Counted;
use replication::counters::Traffic;
use timebase::Monotonic;

use super::super::catalog::{self, Metric};
use super::super::families::Families;
use super::super::rates::{Meter, Rates};

/// Whose times are asked for.
pub(super) const REQUESTS: [&str; 3] = ["Produce", "FetchConsumer", "FetchFollower"];
pub(super) const HANDLER_IDLE: &str = "RequestHandlerAvgIdlePercent";
const FLUSHES: &str = "LogFlushRateAndTimeMs";

type Value = fn(&Traffic) -> u64;

/// By topic and for all; the last two for all topics alone, as with Kafka.
const TRAFFIC: [(&str, Value); 7] = [
    ("BytesInPerSec", |traffic| traffic.bytes_in),
    ("BytesOutPerSec", |traffic| traffic.bytes_out),
    ("MessagesInPerSec", |traffic| traffic.messages_in),
    ("TotalProduceRequestsPerSec", |traffic| traffic.produce_requests),
    ("TotalFetchRequestsPerSec", |traffic| traffic.fetch_requests),
    ("ReplicationBytesInPerSec", |traffic| traffic.replication_bytes_in),
    ("ReplicationBytesOutPerSec", |traffic| traffic.replication_bytes_out),
];
const BY_TOPIC: usize = 5;
/// Those that are told for the last quarter of an hour, too.
const BYTES: usize = 2;

/// The rates of all topics that there is traffic in. The name of all topics together is empty.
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
        let told = if topic.is_empty() { TRAFFIC.len() } else { BY_TOPIC };
        for (place, ((name, value), meter)) in TRAFFIC.iter().zip(&mut meters).take(told).enumerate() {
            let rates = meter.look(now, value(traffic));
            let labels = [*name, &**topic];
            let labels = if topic.is_empty() { &labels[..1] } else { &labels[..] };
            families.set(catalog::JMX_TRAFFIC_MINUTE, labels, rates.minute);
            if place < BYTES {
                families.set(catalog::JMX_TRAFFIC_QUARTER, labels, rates.quarter);
            }
        }
        still_known.insert(Arc::clone(topic), meters);
    }
    *known = still_known;
}

/// `times` are those in all, and those of the first stage.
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
        figures(metrics, &[part, name], counted, families);
    }
}

pub(super) fn flushes(recent: &Counted, rate: Rates, families: &mut Families) {
    families.set(catalog::JMX_FLUSH_RATE, &[FLUSHES], rate.minute);
    let metrics =
        [catalog::JMX_FLUSH_MAX, catalog::JMX_FLUSH_MEAN, catalog::JMX_FLUSH_50TH, catalog::JMX_FLUSH_999TH];
    figures(metrics, &[FLUSHES], recent, families);
    families.set(catalog::JMX_REQUEST_CHANNEL, &["RequestQueueSize"], 0);
    families.set(catalog::JMX_REQUEST_CHANNEL, &["ResponseQueueSize"], 0);
}

/// The longest time, that on average, and two quantiles, in milliseconds; 0 where there was nothing, as with Kafka.
#[allow(clippy::cast_precision_loss)]
fn figures(metrics: [&'static Metric; 4], labels: &[&str], counted: &Counted, families: &mut Families) {
    let quantile = |share| counted.quantile_us(share).unwrap_or(0) as f64;
    let mean = counted.sum_us() as f64 / counted.count().max(1) as f64;
    let figures = [quantile(1.0), mean, quantile(0.5), quantile(0.999)];
    for (metric, us) in metrics.into_iter().zip(figures) {
        families.set(metric, labels, us / 1e3);
    }
}
