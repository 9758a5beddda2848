//! Topic and partition metrics. Traffic is reported per topic; per-partition metrics are limited to those
//! that dashboards use.

use std::collections::HashMap;
use std::sync::Arc;

use config::{DynamicBrokerConfigs, TopicConfig, keys};
use metadata::{ConfigImage, ConfigResource, MetadataImage, MinIsr, PartitionImage, TopicImage};
use metric_catalog::catalog::{self, Metric};
use metric_catalog::families::Families;
use model::{BrokerId, TopicPartition};
use node::Node;
use replication::counters::Traffic;
use replication::{LogSize, PartitionStatus};
use storage::log_manager::LogManager;
use timebase::Monotonic;

use super::{ScrapeState, jmx};

pub(super) fn collect(node: &Node, memory: &mut ScrapeState, now: Monotonic, families: &mut Families) {
    collect_traffic(node, memory, now, families);
    collect_retention(node, families);
    collect_producers(node, families);
    let image = node.image();
    let dynamic = image.dynamic_broker_configs(node.node_id);
    let mut sums = Sums::default();
    let mut still_closed = HashMap::new();
    for topic in image.topics() {
        let min_isr = min_insync_replicas(node, &image, &dynamic, &topic.name);
        let mut collected = TopicTotals::default();
        for (index, partition) in (0i32..).zip(&topic.partitions) {
            if !partition.replicas.contains(&node.node_id) {
                continue;
            }
            collected.replicas += 1;
            let status = status(node, topic, index);
            sums.add(node.node_id, min_isr, partition, status.is_some());
            let Some(status) = status else { continue };
            collected.segments += status.segment_count;
            let id = TopicPartition { topic: Arc::clone(&topic.name), partition: index };
            let known = memory.closed_sizes.get(&id).copied();
            let (size, is_closed) = size_bytes(&status.size, known, &node.log_manager);
            collected.size_bytes += size.unwrap_or(0);
            collected.has_closed |= is_closed;
            let number = index.to_string();
            let labels = [&*topic.name, &*number];
            families.set(catalog::LOG_START, &labels, status.log_start_offset.0);
            families.set(catalog::LOG_END, &labels, status.log_end_offset.0);
            if let Some(size) = size {
                families.set(catalog::LOG_SIZE, &labels, size);
                families.set(catalog::JMX_LOG, &["Size", &topic.name, &number], size);
            }
            if partition.leader == Some(node.node_id) {
                collected.current_offsets += status.high_watermark.0;
                collected.oldest_offsets += status.log_start_offset.0;
                collected.led += 1;
                collected.has_unknown_end |= !status.is_end_known;
                collect_led(&labels, min_isr, partition, &status, families);
            }
            still_closed.extend(size.filter(|_| is_closed).map(|size| (id, size)));
        }
        if collected.replicas > 0 {
            families.set(catalog::TOPIC_SIZE, &[&topic.name], collected.size_bytes);
            if !collected.has_closed {
                families.set(catalog::LOG_SEGMENTS, &[&topic.name], collected.segments);
            }
            sums.size_bytes += collected.size_bytes;
        }
        if collected.led > 0 && !collected.has_unknown_end {
            families.set(catalog::TOPIC_CURRENT_SUM, &[&topic.name], collected.current_offsets);
            families.set(catalog::TOPIC_OLDEST_SUM, &[&topic.name], collected.oldest_offsets);
        }
    }
    memory.closed_sizes = still_closed;
    sums.report(node.node_id, families);
}

fn collect_producers(node: &Node, families: &mut Families) {
    /// Kafka allows a coordinator the same time to abort a transaction.
    const GRACE_MS: i64 = 5 * 60_000;
    let late_before =
        node::clock::now().0 - i64::from(node.config.get_int(keys::TRANSACTION_MAX_TIMEOUT_MS)) - GRACE_MS;
    let (mut producers, mut late) = (0, 0);
    for topic in node.replicas.topics() {
        for partition in topic.partitions().iter() {
            let Some((count, written)) = partition.producer_status() else { continue };
            producers += count;
            late += usize::from(
                written.is_some_and(|time| time.0 < late_before)
                    && partition.leader().0 == Some(node.node_id),
            );
        }
    }
    families.set(catalog::PRODUCER_IDS, &[], producers);
    families.set(catalog::LATE_TRANSACTIONS, &[], late);
}

fn collect_retention(node: &Node, families: &mut Families) {
    let expired = &node.metrics.retention;
    families.set(catalog::SEGMENTS_EXPIRED, &["time"], expired.by_time.get());
    families.set(catalog::SEGMENTS_EXPIRED, &["size"], expired.by_size.get());
    families.set(catalog::BYTES_EXPIRED, &[], expired.bytes.get());
    families.set(catalog::SEGMENTS_DELETED, &[], node.log_manager.segments_deleted());
    families.set(catalog::LOGS_MISSING_RECORDS, &[], node.log_manager.logs_missing_records().len());
}

fn min_insync_replicas(
    node: &Node,
    image: &MetadataImage,
    dynamic: &DynamicBrokerConfigs,
    topic: &str,
) -> MinIsr {
    let none = ConfigImage::default();
    let overrides = image.configs(&ConfigResource::topic(topic)).unwrap_or(&none);
    image.min_isr(overrides, TopicConfig::new(&node.config, dynamic, overrides).min_isr())
}

#[derive(Default)]
struct TopicTotals {
    size_bytes: u64,
    segments: usize,
    replicas: usize,
    led: usize,
    has_unknown_end: bool,
    /// The segments of a closed log are not counted.
    has_closed: bool,
    /// Sum over the partitions that this broker leads, like `oldest_offsets`.
    current_offsets: i64,
    oldest_offsets: i64,
}

fn status(node: &Node, topic: &TopicImage, index: i32) -> Option<PartitionStatus> {
    node.replicas.topic_by_id(topic.id)?.partition(index)?.status()
}

/// Returns a log's size if that is known, and whether the log is closed.
fn size_bytes(size: &LogSize, known: Option<u64>, log_manager: &LogManager) -> (Option<u64>, bool) {
    match size {
        LogSize::Known(size) => (Some(*size), false),
        LogSize::OnDisk(closed) => (known.or_else(|| log_manager.closed_size_bytes(closed).ok()), true),
    }
}

fn collect_traffic(node: &Node, memory: &mut ScrapeState, now: Monotonic, families: &mut Families) {
    let (topics, deleted) = node.replicas.traffic();
    let mut sum = deleted;
    topics.iter().for_each(|(_, traffic)| sum.add_traffic(traffic));
    type Value = fn(&Traffic) -> u64;
    let traffic_metrics: [(&'static Metric, Value); 8] = [
        (catalog::MESSAGES_IN, |traffic| traffic.messages_in),
        (catalog::BYTES_IN, |traffic| traffic.bytes_in),
        (catalog::BYTES_OUT, |traffic| traffic.bytes_out),
        (catalog::BYTES_REJECTED, |traffic| traffic.bytes_rejected),
        (catalog::PRODUCE_REQUESTS, |traffic| traffic.produce_requests),
        (catalog::FETCH_REQUESTS, |traffic| traffic.fetch_requests + traffic.replica_fetch_requests),
        (catalog::FAILED_PRODUCE_REQUESTS, |traffic| traffic.failed_produce_requests),
        (catalog::FAILED_FETCH_REQUESTS, |traffic| traffic.failed_fetch_requests),
    ];
    for (metric, value) in traffic_metrics {
        families.set(metric, &[], value(&sum));
        for (topic, traffic) in &topics {
            families.set(metric, &[topic], value(traffic));
        }
    }
    families.set(catalog::REPLICATION_BYTES_IN, &[], sum.replication_bytes_in);
    families.set(catalog::REPLICATION_BYTES_OUT, &[], sum.replication_bytes_out);
    families.set(catalog::PRODUCE_CONVERSIONS, &[], 0);
    families.set(catalog::FETCH_CONVERSIONS, &[], 0);
    families.set(catalog::ISR_SHRINKS, &[], sum.isr_shrinks);
    families.set(catalog::ISR_EXPANDS, &[], sum.isr_expands);
    jmx::traffic(&sum, &topics, &mut memory.traffic_rates, now, families);
}

/// Collects the metrics that only a partition's leader reports.
fn collect_led(
    labels: &[&str; 2],
    min_isr: MinIsr,
    partition: &PartitionImage,
    status: &PartitionStatus,
    families: &mut Families,
) {
    if status.is_end_known {
        families.set(catalog::CURRENT_OFFSET, labels, status.high_watermark.0);
    }
    families.set(catalog::OLDEST_OFFSET, labels, status.log_start_offset.0);
    families.set(catalog::PARTITION_LEADER, labels, partition.leader.map_or(-1, |leader| leader.0));
    let is_preferred = partition.replicas.first().copied() == partition.leader;
    let (replicas, in_sync) = (partition.replicas.len(), partition.isr.len());
    families.set(catalog::LEADER_IS_PREFERRED, labels, is_preferred);
    families.set(catalog::PARTITION_REPLICAS, labels, replicas);
    families.set(catalog::PARTITION_ISR, labels, in_sync);
    families.set(catalog::PARTITION_UNDER_REPLICATED, labels, partition.is_under_replicated());
    families.set(catalog::IS_UNDER_REPLICATED, labels, partition.is_under_replicated());
    families.set(catalog::IS_UNDER_MIN_ISR, labels, in_sync < partition.effective_min_isr(min_isr));
    families.set(catalog::IS_AT_MIN_ISR, labels, in_sync == partition.effective_min_isr(min_isr));
    families.set(catalog::REPLICAS_COUNT, labels, partition.replication_factor());
}

/// Counts over all partitions of this broker.
#[derive(Default)]
struct Sums {
    partitions: usize,
    leaders: usize,
    under_replicated: usize,
    under_min_isr: usize,
    at_min_isr: usize,
    offline: usize,
    reassigning: usize,
    moving_here: usize,
    moving_away: usize,
    size_bytes: u64,
}

impl Sums {
    fn add(&mut self, node_id: BrokerId, min_isr: MinIsr, partition: &PartitionImage, is_online: bool) {
        self.partitions += 1;
        self.offline += usize::from(!is_online);
        self.moving_here += usize::from(partition.adding.contains(&node_id));
        self.moving_away += usize::from(partition.removing.contains(&node_id));
        if partition.leader != Some(node_id) {
            return;
        }
        self.leaders += 1;
        self.under_replicated += usize::from(partition.is_under_replicated());
        self.reassigning += usize::from(partition.is_moving());
        let min_isr = partition.effective_min_isr(min_isr);
        self.under_min_isr += usize::from(partition.isr.len() < min_isr);
        self.at_min_isr += usize::from(partition.isr.len() == min_isr);
    }

    fn report(&self, node_id: BrokerId, families: &mut Families) {
        families.set(catalog::BROKER_SIZE, &[&node_id.to_string()], self.size_bytes);
        families.set(catalog::MOVING_HERE, &[], self.moving_here);
        families.set(catalog::MOVING_AWAY, &[], self.moving_away);
        families.set(catalog::PARTITIONS, &[], self.partitions);
        families.set(catalog::LEADERS, &[], self.leaders);
        families.set(catalog::UNDER_REPLICATED, &[], self.under_replicated);
        families.set(catalog::UNDER_MIN_ISR, &[], self.under_min_isr);
        families.set(catalog::AT_MIN_ISR, &[], self.at_min_isr);
        families.set(catalog::OFFLINE_REPLICAS, &[], self.offline);
        families.set(catalog::REASSIGNING, &[], self.reassigning);
    }
}

#[test]
fn a_replica_that_a_move_adds_does_not_make_its_partition_under_replicated() {
    let [one, two, three] = [1, 2, 3].map(BrokerId);
    for (isr, under_replicated) in [(vec![one, two], 0), (vec![one], 1)] {
        let (replicas, adding) = (vec![one, two, three], vec![three]);
        let partition =
            PartitionImage { replicas, adding, isr, leader: Some(one), ..PartitionImage::default() };
        let mut sums = Sums::default();
        sums.add(one, MinIsr::Fixed(1), &partition, true);
        assert_eq!(sums.under_replicated, under_replicated);
    }
}
