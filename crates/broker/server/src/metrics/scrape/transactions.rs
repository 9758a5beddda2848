//! Metrics of the transactions that this broker coordinates, and of its follower replicas.

use std::collections::HashMap;
use std::sync::atomic::Ordering;

use timebase::{Monotonic, Now};

use super::super::catalog;
use super::super::families::Families;
use super::Memory;
use crate::broker::Broker;

/// Kafka's name for a broker's replica fetchers.
const REPLICA: &str = "Replica";

pub(super) fn collect(broker: &Broker, memory: &mut Memory, now: Now, families: &mut Families) {
    let summary = broker.transactions.summary();
    families.set(catalog::TRANSACTIONAL_IDS, &[], summary.transactional_ids);
    let oldest = summary.oldest.map_or(0, |started| now.wall.0.saturating_sub(started.0).max(0));
    families.set(catalog::OLDEST_TRANSACTION_MS, &[], oldest);
    families.set(catalog::TRANSACTION_TIMEOUTS, &[], summary.timeouts);
    let rate = memory.timeout_rate.look(now.monotonic, summary.timeouts).minute;
    families.set(catalog::TRANSACTION_TIMEOUT_RATE, &[], rate);
    let loads = broker.transactions.load_times();
    families.set(catalog::TRANSACTION_LOAD_AVG, &[], loads.average());
    families.set(catalog::TRANSACTION_LOAD_MAX, &[], loads.longest());
    collect_fetchers(broker, memory, now.monotonic, families);
}

fn collect_fetchers(broker: &Broker, memory: &mut Memory, now: Monotonic, families: &mut Families) {
    let mut still_there = HashMap::new();
    let mut slowest: Option<f64> = None;
    for (id, answered) in broker.fetchers.answered() {
        let mut meter = memory.fetcher_rates.remove(&id).unwrap_or_default();
        let rate = meter.look(now, answered).minute;
        slowest = Some(slowest.map_or(rate, |slowest| slowest.min(rate)));
        still_there.insert(id, meter);
    }
    memory.fetcher_rates = still_there;
    families.set(catalog::FETCHER_MIN_RATE, &[REPLICA], slowest.unwrap_or(0.0));
    let topics = if slowest.is_some() { broker.replicas.topics() } else { Vec::new() };
    let partitions = topics.iter().flat_map(|topic| topic.partitions());
    let following = partitions.filter(|partition| partition.followed_leader().is_some());
    let missing = following.map(|partition| partition.counters.missing.load(Ordering::Relaxed));
    families.set(catalog::FETCHER_MAX_LAG, &[REPLICA], missing.max().unwrap_or(0));
}
