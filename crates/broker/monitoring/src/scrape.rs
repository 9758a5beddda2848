//! A scrape: collects and sums all values, then renders them as text. Never runs on a thread that serves
//! clients.

mod cluster;
mod jmx;
mod process;
mod quotas;
mod refusals;
mod requests;
mod resources;
mod topics;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use metric_catalog::Collector;
use metric_catalog::catalog;
use metric_catalog::dialect::Dialect;
use metric_catalog::families::{Exposition, Families};
use metric_catalog::rates::Meter;
use metric_catalog::window::Window;
use model::TopicPartition;
use node::Node;
use parking_lot::Mutex;
use timebase::Now;
use tokio::runtime::Handle;
use tokio::time::Instant;

use crate::{Monitoring, Viewer};

/// Kafka's codes for the broker state.
const STARTING: i32 = 1;
const RUNNING: i32 = 3;
const STOPPING: i32 = 7;

/// Keeps the state that carries over between scrapes.
#[derive(Debug, Default)]
pub struct Scraper {
    memory: Mutex<ScrapeState>,
}

#[derive(Debug, Default)]
struct ScrapeState {
    /// Total time and its parts, by request name.
    request_times: HashMap<&'static str, [Window; 5]>,
    request_rates: HashMap<&'static str, Meter>,
    flush_times: Window,
    flush_rate: Meter,
    traffic_rates: jmx::TrafficRates,
    /// Rates of opened and closed connections, by listener.
    connection_rates: HashMap<Arc<str>, [Meter; 2]>,
    quorum: cluster::ScrapeState,
    /// Time of the last sample of the workers, and their total busy time by then.
    busy: Option<(Instant, Duration)>,
    /// Average idle time per worker since the first sample.
    idle: Duration,
    /// Sizes of logs that are not open, and so do not change.
    closed_sizes: HashMap<TopicPartition, u64>,
    /// The collectors of the services, once the node serves.
    collectors: Option<Vec<Box<dyn Collector>>>,
    took: Duration,
}

impl Scraper {
    /// Renders the metrics that `viewer` may see as Prometheus text, with the names of `dialect`. Before the
    /// broker serves, only the available ones are included. `runtime` is the one whose workers are measured. This reads files.
    pub fn scrape(
        &self,
        dialect: Dialect,
        viewer: &Viewer,
        monitoring: Option<&Monitoring>,
        runtime: &Handle,
        now: Now,
    ) -> Exposition {
        let mut memory = self.memory.lock();
        let started = Instant::now();
        let mut families = Families::new(dialect);
        families.set(catalog::BUILD_INFO, &[env!("CARGO_PKG_VERSION")], 1);
        families.set(catalog::BROKER_STATE, &[], state(monitoring.map(|it| &*it.node)));
        if let Some(Monitoring { node, services, telemetry, .. }) = monitoring {
            if let Some(audience) = viewer.audience(node) {
                families.restrict_to(audience);
            }
            requests::collect(node, &mut memory, now.monotonic, &mut families);
            families.set(catalog::TELEMETRY_CLIENTS, &[], telemetry.client_count(now.monotonic));
            refusals::collect(node, &mut families);
            resources::collect(node, &mut families);
            node.duties.collect(now.wall, &mut families);
            quotas::collect(node, &mut families);
            topics::collect(node, &mut memory, now.monotonic, &mut families);
            cluster::collect(node, &mut memory.quorum, now.monotonic, &mut families);
            let create =
                || services.get().iter().filter_map(|service| Arc::clone(service).collector()).collect();
            for collector in memory.collectors.get_or_insert_with(create) {
                collector.collect(now, &mut families);
            }
        }
        // Alerts compare the uptime with counters, so a step of the wall clock must not change it.
        families.set(catalog::UPTIME, &[], monitoring.map_or(0, |it| u64::from(it.history.uptime_s())));
        process::collect(runtime, &mut memory, &mut families);
        families.set(catalog::SCRAPE_SECONDS, &[], memory.took.as_secs_f64());
        families.set(catalog::NAMES_WITHHELD, &[], families.has_withheld());
        let text = families.encode();
        memory.took = started.elapsed();
        text
    }
}

fn state(node: Option<&Node>) -> i32 {
    match node {
        None => STARTING,
        Some(node) if node.shutdown.is_cancelled() => STOPPING,
        Some(_) => RUNNING,
    }
}
