//! Cluster metadata and log directory metrics.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use config::listeners::host_and_port;
use config::{CONTROLLER, TopicConfig, keys};
use controller::RecentDurations;
use metadata::{ConfigResource, MetadataImage};
use metric_catalog::catalog::{self, Metric};
use metric_catalog::families::{Families, QUANTILES};
use metric_catalog::rates::Meter;
use model::{Offset, clamp};
use node::Node;
use timebase::Monotonic;

/// State that carries over between scrapes.
#[derive(Debug, Default)]
pub(super) struct ScrapeState {
    appended: Meter,
    fetched: Meter,
    /// The end of the metadata log when it was seen that this node has not applied all of it.
    behind: Option<(Offset, Monotonic)>,
}

pub(super) fn collect(node: &Node, memory: &mut ScrapeState, now: Monotonic, families: &mut Families) {
    let image = node.image();
    families.set(catalog::LAST_APPLIED_RECORD, &[], image.offset().0);
    let is_active = node.controller.is_active();
    families.set(catalog::ACTIVE_CONTROLLER, &[], is_active);
    // Only the active controller reports cluster-wide values, so that sums over all nodes are correct.
    if is_active {
        collect_controller(&image, families);
        collect_brokers(node, &image, families);
        collect_topics(node, &image, families);
    }
    collect_quorum(node, memory, now, families);
    if node.config.has_role(CONTROLLER) {
        collect_snapshot(node, families);
        collect_work(node, families);
    }
    collect_log_dirs(node, families);
}

/// Collects the topic metrics that only the active controller reports.
fn collect_topics(node: &Node, image: &MetadataImage, families: &mut Families) {
    let dynamic = image.dynamic_broker_configs(node.node_id);
    let none = metadata::ConfigImage::default();
    for topic in image.topics() {
        families.set(catalog::TOPIC_PARTITIONS, &[&topic.name], topic.partitions.len());
        let replicas = topic.partitions.first().map_or(0, |partition| partition.replication_factor());
        families.set(catalog::TOPIC_REPLICAS, &[&topic.name], replicas);
        let overrides = image.configs(&ConfigResource::topic(&*topic.name)).unwrap_or(&none);
        let config = TopicConfig::new(&node.config, &dynamic, overrides);
        let policy = config.list(keys::topic::CLEANUP_POLICY).join(",");
        let (partitions, replicas) = (topic.partitions.len().to_string(), replicas.to_string());
        families.set(catalog::TOPIC_INFO, &[&*topic.name, &*partitions, &*replicas, &*policy], 1);
    }
}

fn collect_quorum(node: &Node, memory: &mut ScrapeState, now: Monotonic, families: &mut Families) {
    let controller = &node.controller;
    let leader = controller.leader();
    let leader_id = leader.map_or(-1, |(id, _)| id.0);
    families.set(catalog::RAFT_LEADER, &[], leader_id);
    families.set(catalog::RAFT_VOTE, &[], leader_id);
    if let Some((_, epoch)) = leader {
        families.set(catalog::RAFT_EPOCH, &[], epoch.0);
    }
    let quorum = controller.describe_quorum();
    let is_leader = quorum.is_some();
    let last_fetches = || quorum.iter().flat_map(|quorum| &quorum.voters).map(|voter| voter.last_fetch.0);
    // The leader's own entry carries the current time.
    let silent_before = last_fetches().max().unwrap_or(0).saturating_sub(findings::VOTER_SILENCE_MAX_MS);
    let silent = last_fetches().filter(|last_fetch| *last_fetch < silent_before);
    families.set(catalog::UNAVAILABLE_VOTERS, &[], silent.count());
    let role = match leader {
        _ if is_leader => "leader",
        None => "unattached",
        Some(_) if controller.voters().iter().any(|voter| voter.id == node.node_id) => "follower",
        Some(_) => "observer",
    };
    families.set(catalog::RAFT_STATE, &[role], 1);
    // Everything that this node has applied is committed.
    let applied = Offset(node.image().offset().0 + 1);
    let end = controller.log_end_offset().map_or(applied, |end| end.max(applied));
    families.set(catalog::RAFT_HIGH_WATERMARK, &[], applied.0);
    families.set(catalog::RAFT_LOG_END, &[], end.0);
    let written = clamp::unsigned(end.0);
    let [appended, fetched] =
        [&mut memory.appended, &mut memory.fetched].map(|meter| meter.observe(now, written));
    families.set(catalog::RAFT_APPEND_RATE, &[], if is_leader { appended.minute } else { 0.0 });
    families.set(catalog::RAFT_FETCH_RATE, &[], if is_leader { 0.0 } else { fetched.minute });
    families.set(catalog::MISDIRECTED_CONNECTIONS, &[], network::peer::misdirected_connections());
    let traffic = &node.live.peers.quorum_traffic;
    for (metric, count) in [
        (catalog::RAFT_BYTES_IN, &traffic.bytes_in),
        (catalog::RAFT_BYTES_OUT, &traffic.bytes_out),
        (catalog::RAFT_REQUESTS, &traffic.requests),
        (catalog::RAFT_RESPONSES, &traffic.responses),
    ] {
        families.set(metric, &[], count.load(Ordering::Relaxed));
    }
    if node.config.has_role(CONTROLLER) {
        memory.behind = (applied < end).then(|| match memory.behind {
            Some((seen, since)) if seen > applied => (seen, since),
            _ => (end, now),
        });
        let lag_ms = memory.behind.map_or(0, |(_, since)| now.0.saturating_sub(since.0).max(0));
        families.set(catalog::METADATA_LAG_MS, &[], lag_ms);
        let mismatched =
            controller.voter_mismatch().map_or(0, |ids| ids.not_voting.len() + ids.not_configured.len());
        families.set(catalog::VOTERS_MISMATCHED, &[], mismatched);
        families.set(catalog::METADATA_ENTRIES_LOST, &[], controller.lost_metadata_entries());
    }
}

/// Collects the metrics of this node's work as the active controller.
fn collect_work(node: &Node, families: &mut Families) {
    let measured = &node.controller.measured;
    families.set(catalog::LEADER_ELECTIONS, &[], measured.elections.load(Ordering::Relaxed));
    families.set(catalog::UNCLEAN_ELECTIONS, &[], measured.unclean_elections.load(Ordering::Relaxed));
    families.set(catalog::METADATA_ERRORS, &[], node.controller.failure().is_some());
    collect_recent(catalog::CONTROLLER_QUEUE_TIME_MS, &measured.waits, families);
    collect_recent(catalog::CONTROLLER_WORK_TIME_MS, &measured.works, families);
    let commits = measured.commits.sorted();
    let total_ms = commits.iter().map(Duration::as_secs_f64).sum::<f64>() * 1e3;
    #[allow(clippy::cast_precision_loss)]
    families.set(catalog::RAFT_COMMIT_MS, &[], total_ms / commits.len().max(1) as f64);
}

/// Adds quantiles in milliseconds. As in Kafka, they are 0 if there were no observations.
#[allow(clippy::cast_precision_loss, clippy::cast_possible_truncation, clippy::cast_sign_loss)]
fn collect_recent(metric: &'static Metric, recent: &RecentDurations, families: &mut Families) {
    let sorted = recent.sorted();
    for (text, share) in QUANTILES {
        let rank = (sorted.len() as f64 * share).ceil() as usize;
        let found = sorted.get(rank.saturating_sub(1)).map_or(0.0, Duration::as_secs_f64);
        families.set(metric, &[text], found * 1e3);
    }
}

fn collect_snapshot(node: &Node, families: &mut Families) {
    let newest = node.controller.newest_snapshot();
    families.set(catalog::SNAPSHOT_BYTES, &[], newest.map_or(0, |snapshot| snapshot.size_bytes));
    if let Some(snapshot) = newest {
        families.set(catalog::SNAPSHOT_AGE, &[], snapshot.age_ms);
    }
}

fn collect_controller(image: &MetadataImage, families: &mut Families) {
    let partitions = || image.topics().flat_map(|topic| &topic.partitions);
    let offline = partitions().filter(|partition| partition.leader.is_none()).count();
    let imbalanced = partitions().filter(|partition| partition.replicas.first().copied() != partition.leader);
    families.set(catalog::OFFLINE_PARTITIONS, &[], offline);
    families.set(catalog::PREFERRED_IMBALANCE, &[], imbalanced.count());
    families.set(catalog::GLOBAL_TOPICS, &[], image.topic_count());
    families.set(catalog::GLOBAL_PARTITIONS, &[], image.partition_count());
    let fenced = image.brokers().filter(|broker| broker.fenced).count();
    families.set(catalog::ACTIVE_BROKERS, &[], image.brokers().count() - fenced);
    families.set(catalog::FENCED_BROKERS, &[], fenced);
}

fn collect_brokers(node: &Node, image: &MetadataImage, families: &mut Families) {
    families.set(catalog::BROKERS, &[], image.brokers().filter(|broker| !broker.fenced).count());
    let listener = node.metrics.listeners.first().map(|listener| Arc::clone(&listener.name));
    for registered in image.brokers() {
        let named = listener.as_deref().and_then(|name| registered.endpoint(name));
        let Some(endpoint) = named.or_else(|| registered.endpoints.first()) else { continue };
        let address = host_and_port(&endpoint.host, endpoint.port);
        let id = registered.id.0.to_string();
        families.set(catalog::BROKER_INFO, &[&id, &address], 1);
        let (port, rack) = (endpoint.port.to_string(), registered.rack.as_deref().unwrap_or_default());
        let is_controller = (registered.id == node.node_id).to_string();
        families.set(catalog::BROKER_DETAILS, &[&id, &*endpoint.host, &port, rack, &is_controller], 1);
    }
    let (controller, brokers) = (node.node_id.to_string(), image.brokers().count().to_string());
    let version = env!("CARGO_PKG_VERSION");
    families.set(catalog::CLUSTER_INFO, &[&**image.cluster_id(), &controller, &brokers, version], 1);
}

fn collect_log_dirs(node: &Node, families: &mut Families) {
    let dirs = node.log_manager.dirs();
    families.set(catalog::OFFLINE_LOG_DIRS, &[], dirs.iter().filter(|dir| dir.is_offline()).count());
    for dir in dirs {
        let path = dir.path().display().to_string();
        families.set(catalog::LOG_DIR_OFFLINE, &[&path], dir.is_offline());
        families.set(catalog::LOG_DIR_REFUSES, &[&path], dir.refuses_records());
        families.set(catalog::FILES_SYNCED, &[&path], dir.flusher().files_synced());
        for (reason, count) in dir.flusher().bypasses() {
            families.set(catalog::JOURNAL_BYPASSES, &[&path, reason], count);
        }
        if !dir.device().is_hung()
            && let Ok(space) = platform::file_system::space(dir.path())
        {
            families.set(catalog::LOG_DIR_BYTES, &[&path], space.total_bytes);
            families.set(catalog::LOG_DIR_FREE_BYTES, &[&path], space.available_bytes);
        }
    }
}
