//! A scrape: collects and sums all values, then renders them as text. Never runs on a thread that serves
//! clients.

mod cleaner;
mod cluster;
mod end_history;
mod groups;
mod jmx;
mod process;
mod quotas;
mod requests;
mod resources;
mod shares;
mod tiered;
mod topics;
mod transactions;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use model::TopicPartition;
use parking_lot::Mutex;
use timebase::Now;
use tokio::runtime::Handle;
use tokio::time::Instant;

use super::catalog;
use super::dialect::Dialect;
use super::families::Families;
use super::rates::Meter;
use super::window::Window;
use crate::broker::Broker;
use crate::broker::replica_fetchers::FetcherId;

/// Kafka's codes for the broker state.
const STARTING: i32 = 1;
const RUNNING: i32 = 3;
const STOPPING: i32 = 7;

/// Keeps the state that carries over between scrapes.
#[derive(Debug, Default)]
pub(crate) struct Scraper {
    memory: Mutex<Memory>,
}

#[derive(Debug, Default)]
struct Memory {
    /// Total time and its parts, by request name.
    request_times: HashMap<&'static str, [Window; 5]>,
    request_rates: HashMap<&'static str, Meter>,
    flush_times: Window,
    flush_rate: Meter,
    traffic_rates: jmx::TrafficRates,
    /// Rates of opened and closed connections, by listener.
    connection_rates: HashMap<Arc<str>, [Meter; 2]>,
    fetcher_rates: HashMap<FetcherId, Meter>,
    timeout_rate: Meter,
    quorum: cluster::Memory,
    /// Time of the last sample of the workers, and their total busy time by then.
    busy: Option<(Instant, Duration)>,
    /// Average idle time per worker since the first sample.
    idle: Duration,
    /// Sizes of logs that are not open, and so do not change.
    closed_sizes: HashMap<TopicPartition, u64>,
    timestamps: groups::Timestamps,
    remote_ends: end_history::EndHistory,
    took: Duration,
}

impl Scraper {
    /// Renders all metrics as Prometheus text, with the names of `dialect`. Before the broker serves, only
    /// the available ones are included. `runtime` is the one whose workers are measured. This reads files.
    pub(crate) fn scrape(
        &self,
        dialect: Dialect,
        broker: Option<&Broker>,
        runtime: &Handle,
        now: Now,
    ) -> String {
        let mut memory = self.memory.lock();
        let started = Instant::now();
        let mut families = Families::new(dialect);
        families.set(catalog::BUILD_INFO, &[env!("CARGO_PKG_VERSION")], 1);
        families.set(catalog::BROKER_STATE, &[], state(broker));
        if let Some(broker) = broker {
            requests::collect(broker, &mut memory, now.monotonic, &mut families);
            resources::collect(broker, &mut families);
            quotas::collect(broker, &mut families);
            topics::collect(broker, &mut memory, now.monotonic, &mut families);
            cluster::collect(broker, &mut memory.quorum, now.monotonic, &mut families);
            cleaner::collect(broker, now.wall, &mut families);
            tiered::collect(broker, &mut families);
            // These copy the groups and look up record timestamps, so skip them if the dialect does not
            // expose them.
            if families.has(catalog::GROUP_MEMBERS) {
                groups::collect(broker, runtime, &mut memory, now.wall, &mut families);
                shares::collect(broker, &mut families);
                transactions::collect(broker, &mut memory, now, &mut families);
            }
        }
        process::collect(runtime, &mut memory, now.wall, &mut families);
        families.set(catalog::SCRAPE_SECONDS, &[], memory.took.as_secs_f64());
        let text = families.encode();
        memory.took = started.elapsed();
        text
    }
}

fn state(broker: Option<&Broker>) -> i32 {
    match broker {
        None => STARTING,
        Some(broker) if broker.shutdown.is_cancelled() => STOPPING,
        Some(_) => RUNNING,
    }
}
