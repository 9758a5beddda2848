//! Counters that requests update and a scrape sums. An update is one relaxed addition, without a lock or
//! lookup.
//!
//! `network` has the counters for connections and requests, and `replication` those for partitions.

pub mod flushes;
pub mod retention;
pub mod software;
pub mod waiting;

use std::sync::Arc;

use diagnosis::clients::ClientTable;
use flushes::FlushTimes;
use network::counters::histogram::Histogram;
use network::counters::requests::RequestMetrics;
use network::counters::shards::Shards;
use network::counters::traffic::ListenerTraffic;
use retention::RetentionCounters;
use software::ClientSoftware;
use waiting::Waiting;

/// A broker's counters that are not tied to a partition.
#[derive(Debug)]
pub struct NodeCounters {
    pub requests: RequestMetrics,
    /// The time until a consumer's fetch has its response, without the wait for new records. `requests` cannot tell that
    /// wait from one for the disk.
    pub fetch_latency: Shards<Histogram>,
    pub waiting: Waiting,
    pub listeners: Vec<Arc<ListenerTraffic>>,
    pub flushes: Arc<FlushTimes>,
    pub retention: RetentionCounters,
    pub software: ClientSoftware,
    pub clients: Arc<ClientTable>,
}

impl NodeCounters {
    #[must_use]
    pub fn new(listener_names: impl Iterator<Item = Arc<str>>) -> Self {
        Self {
            requests: RequestMetrics::default(),
            fetch_latency: Shards::default(),
            waiting: Waiting::default(),
            listeners: listener_names.map(|name| Arc::new(ListenerTraffic::new(name))).collect(),
            flushes: Arc::default(),
            retention: RetentionCounters::default(),
            software: ClientSoftware::default(),
            clients: Arc::default(),
        }
    }

    /// Returns a listener's counters. Look them up once per connection.
    #[must_use]
    pub fn listener(&self, name: &str) -> Option<&Arc<ListenerTraffic>> {
        self.listeners.iter().find(|listener| &*listener.name == name)
    }
}
