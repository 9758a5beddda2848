//! Metrics of fetch sessions, replica fetchers and schema validation.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use metric_catalog::families::Families;
use metric_catalog::rates::Meter;
use metric_catalog::{Collector, catalog};
use timebase::{Monotonic, Now};

use crate::Records;
use crate::replica_fetchers::FetcherId;

/// Kafka's name for a broker's replica fetchers.
const REPLICA: &str = "Replica";

#[derive(Debug)]
pub(crate) struct FetchCollector {
    service: Arc<Records>,
    fetcher_rates: HashMap<FetcherId, Meter>,
}

impl FetchCollector {
    pub(crate) fn new(service: Arc<Records>) -> Self {
        Self { service, fetcher_rates: HashMap::new() }
    }

    fn collect_fetchers(&mut self, now: Monotonic, families: &mut Families) {
        let mut is_running = HashMap::new();
        let mut slowest: Option<f64> = None;
        for (id, answered) in self.service.fetchers.answered() {
            let mut meter = self.fetcher_rates.remove(&id).unwrap_or_default();
            let rate = meter.observe(now, answered).minute;
            slowest = Some(slowest.map_or(rate, |slowest| slowest.min(rate)));
            is_running.insert(id, meter);
        }
        self.fetcher_rates = is_running;
        families.set(catalog::FETCHER_MIN_RATE, &[REPLICA], slowest.unwrap_or(0.0));
        let topics = if slowest.is_some() { self.service.node.replicas.topics() } else { Vec::new() };
        let partitions = topics.iter().flat_map(|topic| topic.partitions());
        let following = partitions.filter(|partition| partition.followed_leader().is_some());
        let missing = following.map(|partition| partition.counters.missing.load(Ordering::Relaxed));
        families.set(catalog::FETCHER_MAX_LAG, &[REPLICA], missing.max().unwrap_or(0));
    }
}

impl Collector for FetchCollector {
    fn collect(&mut self, now: Now, families: &mut Families) {
        let sessions = &self.service.fetch_sessions;
        families.set(catalog::FETCH_SESSIONS, &[], sessions.len());
        families.set(catalog::FETCH_SESSION_PARTITIONS, &[], sessions.partition_count());
        let evictions = sessions.evictions.load(Ordering::Relaxed);
        families.set(catalog::FETCH_SESSION_EVICTIONS, &[], evictions);
        self.service.validator.collect(families);
        if families.has_details() {
            self.collect_fetchers(now.monotonic, families);
        }
    }
}
