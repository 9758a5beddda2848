//! Watches the broker's disks, connection limits, certificates and replication throttles for the doctor.

use std::collections::{BTreeMap, VecDeque};

use config::keys;
use diagnosis::resources::{ConnectionUse, DiskSample, DiskTrend, Resources};
use metadata::ConfigResource;
use network::counters::histogram::Counted;
use node::Node;
use parking_lot::Mutex;

/// The number of samples, which are ten seconds apart, over which flushes are timed.
const FLUSH_SAMPLES: usize = 6;
/// Fewer flushes say nothing about a disk.
const FLUSHES_MIN: u64 = 10;
const THROTTLED_TOPICS_MAX: usize = 100;

#[derive(Debug, Default)]
pub(crate) struct ResourceWatch(Mutex<Samples>);

#[derive(Debug, Default)]
struct Samples {
    flushes: VecDeque<Counted>,
    /// By log directory.
    disks: BTreeMap<String, DiskTrend>,
    /// When a shortage of connections may next be logged.
    next_warning_s: u64,
}

impl ResourceWatch {
    /// May block on a disk. `log_bytes` is the size of all logs.
    pub(crate) fn sample(&self, node: &Node, time_s: u64, log_bytes: u64) {
        for dir in node.log_manager.dirs().iter().filter(|dir| !dir.is_offline() && !dir.device().is_hung()) {
            if let Ok(space) = platform::file_system::space(dir.path()) {
                let sample = DiskSample { time_s, free_bytes: space.available_bytes, log_bytes };
                self.0.lock().disks.entry(dir.path().display().to_string()).or_default().observe(sample);
            }
        }
        let mut samples = self.0.lock();
        if samples.flushes.len() == FLUSH_SAMPLES {
            samples.flushes.pop_front();
        }
        samples.flushes.push_back(flushes(node));
        let connections = connections(node);
        if connections.is_high() && time_s >= samples.next_warning_s {
            samples.next_warning_s = time_s + 60;
            warn_of_connections(node, &connections);
        }
    }

    pub(crate) fn report(&self, node: &Node) -> Resources {
        let (certificates, certificate_starts) = node
            .live
            .listener_tls
            .lock()
            .iter()
            .filter_map(|tls| Some((tls.config().listener.clone(), tls.certificate()?.valid)))
            .map(|(listener, valid)| ((listener, valid.end), valid.start))
            .unzip();
        let samples = self.0.lock();
        let recent = samples.flushes.front().map(|oldest| flushes(node).since(oldest));
        Resources {
            flush_us: recent
                .filter(|recent| recent.count() >= FLUSHES_MIN)
                .and_then(|recent| recent.quantile_us(0.5)),
            filling_dirs: samples
                .disks
                .iter()
                .filter_map(|(dir, trend)| Some((dir.clone(), trend.full_in_s()?)))
                .collect(),
            connections: connections(node),
            certificates,
            certificate_starts,
            throttled_topics: throttled_topics(node),
        }
    }
}

fn flushes(node: &Node) -> Counted {
    let mut counted = Counted::default();
    node.metrics.flushes.0.add_to(&mut counted);
    counted
}

fn connections(node: &Node) -> ConnectionUse {
    let (used, limit, remedy) = node.connections.tightest_limit();
    ConnectionUse { used: used as u64, limit: limit as u64, remedy: remedy.to_owned() }
}

/// Logs the client with the most connections, because at the limit the doctor cannot connect to ask.
fn warn_of_connections(node: &Node, ConnectionUse { used, limit, .. }: &ConnectionUse) {
    let clients = node.metrics.clients.report();
    let mut held = BTreeMap::<_, u64>::new();
    for client in &clients {
        *held.entry(client.identity.application()).or_default() += client.connections;
    }
    if let Some(((address, user, client_id), connections)) = held.into_iter().max_by_key(|(_, count)| *count)
    {
        tracing::warn!(used, limit, client_id, user, %address, connections, "connections are running out; this client has the most");
    }
}

fn throttled_topics(node: &Node) -> Vec<String> {
    let image = node.image();
    let dynamic = image.dynamic_broker_configs(node.node_id);
    let sides: [(&str, &str); 2] = [
        (keys::LEADER_REPLICATION_THROTTLED_RATE, keys::topic::LEADER_REPLICATION_THROTTLED_REPLICAS),
        (keys::FOLLOWER_REPLICATION_THROTTLED_RATE, keys::topic::FOLLOWER_REPLICATION_THROTTLED_REPLICAS),
    ];
    let has_rate = |key: &str| dynamic.broker.get(key).or(dynamic.cluster_default.get(key)).is_some();
    let is_throttled = |topic: &str| {
        let lists = |key: &str| {
            image
                .configs(&ConfigResource::topic(topic))
                .and_then(|it| it.get(key))
                .is_some_and(|it| !it.is_empty())
        };
        sides.iter().any(|(rate, replicas)| has_rate(rate) && lists(replicas))
    };
    let throttled = image.topics().filter(|topic| is_throttled(&topic.name));
    let forgotten = throttled
        .filter(|topic| topic.partitions.iter().all(|it| it.adding.is_empty() && it.removing.is_empty()));
    forgotten.map(|topic| topic.name.to_string()).take(THROTTLED_TOPICS_MAX).collect()
}
