//! Consumer groups as `kafka_exporter` tells of them, and how far behind they are in time.

mod end_history;

use std::collections::{BTreeSet, HashMap};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use coordinator::group::GroupSnapshot;
use metadata::MetadataImage;
use metrics::Collector;
use metrics::catalog::{self, Metric};
use metrics::families::Families;
use model::batch::{BATCH_HEADER_LEN, BatchHeader, TimestampType};
use model::{LeaderEpoch, Millis, Offset, TopicPartition};
use node::Node;
use replication::{FetchIsolation, Partition, ReadRequest};
use timebase::Now;
use tokio::runtime::Handle;

use crate::Groups;
use end_history::EndHistory;

/// Records whose timestamps are looked up in one scrape. What is not seen in this one is seen in one of the next.
const LOOKUPS_MAX: usize = 1000;
/// How long a scrape waits for the end offsets of partitions that have no replica on this broker.
const LEADERS_TIMEOUT: Duration = Duration::from_secs(1);
/// Consecutive transaction markers that are skipped in search of the next record.
const MARKERS_MAX: usize = 16;

/// The timestamps of the records that groups have to read next, by group, topic and partition. Known for one offset.
type Timestamps = HashMap<(Arc<str>, Arc<str>, i32), (Offset, NextBatch)>;

#[derive(Debug)]
pub(crate) struct GroupCollector {
    service: Arc<Groups>,
    timestamps: Timestamps,
    remote_ends: EndHistory,
}

impl GroupCollector {
    pub(crate) fn new(service: Arc<Groups>) -> Self {
        Self { service, timestamps: Timestamps::new(), remote_ends: EndHistory::default() }
    }
}

impl Collector for GroupCollector {
    fn collect(&mut self, Now { wall: now, .. }: Now, families: &mut Families) {
        if !families.has_details() {
            return;
        }
        let node = &*self.service.node;
        let groups = self.service.coordinator.snapshot();
        collect_counts(&groups, families);
        collect_types(&groups, families);
        let rebalances = self.service.coordinator.rebalances();
        families.set(catalog::CLASSIC_REBALANCES, &[], rebalances.classic());
        families.set(catalog::CONSUMER_REBALANCES, &[], rebalances.consumer());
        let image = node.image();
        self.remote_ends.update(remote_ends(node, &image, &groups), now);
        let mut lookups = Lookups {
            remote_ends: &self.remote_ends,
            known: std::mem::take(&mut self.timestamps),
            next: Timestamps::new(),
            left: LOOKUPS_MAX,
            now,
        };
        let coordinator = node.node_id.to_string();
        for group in &groups {
            families.set(catalog::GROUP_MEMBERS, &[&group.group_id], group.members);
            let labels = [&*group.group_id, group.group_type, group.state, &*coordinator];
            families.set(catalog::GROUP_INFO, &labels, 1);
            collect_offsets(node, &image, group, &mut lookups, families);
        }
        self.timestamps = lookups.next;
    }
}

fn local_replica(node: &Node, image: &MetadataImage, topic: &str, index: i32) -> Option<Arc<Partition>> {
    let topic = image.topic(topic)?;
    topic.partition(index).filter(|partition| partition.replicas.contains(&node.node_id))?;
    node.replicas.topic_by_id(topic.id)?.partition(index)
}

/// Asks the leaders for the end offsets of the partitions that `groups` read and that have no replica here.
fn remote_ends(
    node: &Node,
    image: &MetadataImage,
    groups: &[GroupSnapshot],
) -> Vec<(TopicPartition, Option<Offset>)> {
    let offsets = groups.iter().flat_map(|group| &group.offsets);
    let remote = offsets.filter(|(topic, index, _)| local_replica(node, image, topic, *index).is_none());
    let wanted: BTreeSet<TopicPartition> = remote
        .map(|(topic, index, _)| TopicPartition { topic: Arc::clone(topic), partition: *index })
        .collect();
    if wanted.is_empty() {
        return Vec::new();
    }
    let request = node.end_offsets.get(wanted.iter().cloned().collect());
    let ends = Handle::current()
        .block_on(async { tokio::time::timeout(LEADERS_TIMEOUT, request).await })
        .unwrap_or_default();
    let with_end = |id: TopicPartition| {
        let end = ends.get(&id).and_then(|end| end.ok());
        (id, end)
    };
    wanted.into_iter().map(with_end).collect()
}

fn collect_counts(groups: &[GroupSnapshot], families: &mut Families) {
    families.set(catalog::GROUPS, &[], groups.len());
    let states: [(&'static Metric, &str); 5] = [
        (catalog::GROUPS_STABLE, "Stable"),
        (catalog::GROUPS_PREPARING, "PreparingRebalance"),
        (catalog::GROUPS_COMPLETING, "CompletingRebalance"),
        (catalog::GROUPS_EMPTY, "Empty"),
        (catalog::GROUPS_DEAD, "Dead"),
    ];
    for (metric, state) in states {
        families.set(metric, &[], groups.iter().filter(|group| group.state == state).count());
    }
    let offsets = groups.iter().map(|group| group.offsets.len()).sum::<usize>();
    families.set(catalog::GROUP_OFFSETS, &[], offsets);
    families.set(catalog::OFFSETS, &[], offsets);
}

/// By type, and for each type by every state that its groups can be in: one that nobody is in is told as 0.
fn collect_types(groups: &[GroupSnapshot], families: &mut Families) {
    let types: [(&'static Metric, &str, &[&str]); 4] = [
        (
            catalog::CLASSIC_GROUPS,
            "classic",
            &["PreparingRebalance", "CompletingRebalance", "Stable", "Empty", "Dead"],
        ),
        (catalog::CONSUMER_GROUPS, "consumer", &["Empty", "Assigning", "Reconciling", "Stable", "Dead"]),
        (catalog::SHARE_GROUPS, "share", &["Empty", "Stable", "Dead"]),
        (
            catalog::STREAMS_GROUPS,
            "streams",
            &["Empty", "NotReady", "Assigning", "Reconciling", "Stable", "Dead"],
        ),
    ];
    for (metric, name, states) in types {
        let groups_of_type: Vec<&GroupSnapshot> =
            groups.iter().filter(|group| group.group_type == name).collect();
        families.set(catalog::GROUPS_BY_PROTOCOL, &[name], groups_of_type.len());
        for &state in states {
            families.set(
                metric,
                &[state],
                groups_of_type.iter().filter(|group| group.state == state).count(),
            );
        }
    }
}

/// Sums over the partitions of one topic.
#[derive(Default)]
struct TopicTotals {
    offsets: i64,
    lag: Option<i64>,
}

fn collect_offsets(
    node: &Node,
    image: &MetadataImage,
    group: &GroupSnapshot,
    lookups: &mut Lookups<'_>,
    families: &mut Families,
) {
    let mut sums: HashMap<&Arc<str>, TopicTotals> = HashMap::new();
    for (topic, index, committed) in &group.offsets {
        let number = index.to_string();
        let labels = [&*group.group_id, &**topic, &*number];
        families.set(catalog::GROUP_OFFSET, &labels, committed.0);
        let sum = sums.entry(topic).or_default();
        // Clients may commit any number.
        sum.offsets = sum.offsets.saturating_add(committed.0);
        let Some((end, seconds)) =
            lookups.position(node, image, &group.group_id, (topic, *index), *committed)
        else {
            continue;
        };
        let lag = end.0.saturating_sub(committed.0).max(0);
        sum.lag = Some(sum.lag.unwrap_or(0).saturating_add(lag));
        families.set(catalog::GROUP_LAG, &labels, lag);
        if let Some(seconds) = seconds {
            families.set(catalog::GROUP_LAG_SECONDS, &labels, seconds);
            families.set(catalog::GROUP_LAG_MS, &labels, seconds * 1e3);
        }
    }
    families.set(catalog::GROUP_TOPICS, &[&group.group_id], sums.len());
    for (topic, sum) in sums {
        let labels = [&*group.group_id, &**topic];
        families.set(catalog::GROUP_OFFSET_SUM, &labels, sum.offsets);
        if let Some(lag) = sum.lag {
            families.set(catalog::GROUP_LAG_SUM, &labels, lag);
        }
    }
}

/// Timestamps of this scrape, from the last one where the offset is still the same.
struct Lookups<'a> {
    remote_ends: &'a EndHistory,
    known: Timestamps,
    next: Timestamps,
    left: usize,
    now: Millis,
}

impl Lookups<'_> {
    /// Returns a partition's end offset and, if it is known, the age in seconds of the group's next record.
    fn position(
        &mut self,
        node: &Node,
        image: &MetadataImage,
        group: &Arc<str>,
        (topic, index): (&Arc<str>, i32),
        committed: Offset,
    ) -> Option<(Offset, Option<f64>)> {
        let Some(partition) = local_replica(node, image, topic, index) else {
            let id = TopicPartition { topic: Arc::clone(topic), partition: index };
            let (end, since) = self.remote_ends.position(&id, committed)?;
            return Some((end, since.map_or(Some(0.0), |since| seconds_since(since.0, self.now))));
        };
        let status = partition.status()?;
        let unread = committed.max(status.log_start_offset)..status.high_watermark;
        let key = (Arc::clone(group), Arc::clone(topic), index);
        let seconds = if unread.is_empty() { Some(0.0) } else { self.lag_seconds(key, &partition, unread) };
        Some((status.high_watermark, seconds))
    }

    /// Returns the age of the first record in `unread`, or 0 if the range holds only transaction markers.
    fn lag_seconds(
        &mut self,
        key: (Arc<str>, Arc<str>, i32),
        partition: &Partition,
        unread: Range<Offset>,
    ) -> Option<f64> {
        let next = match self.known.get(&key).filter(|(start, _)| *start == unread.start) {
            Some((_, next @ NextBatch::Records { .. })) => *next,
            Some((_, next @ NextBatch::OnlyMarkers { end })) if *end == unread.end => *next,
            _ => {
                self.left = self.left.checked_sub(1)?;
                next_batch(partition, unread.clone(), self.now)?
            }
        };
        self.next.insert(key, (unread.start, next));
        match next {
            NextBatch::Records { timestamp } => seconds_since(timestamp, self.now),
            NextBatch::OnlyMarkers { .. } => Some(0.0),
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) enum NextBatch {
    /// The timestamp of the batch's first record, or its append time.
    Records { timestamp: i64 },
    /// There are only transaction markers before the offset `end`.
    OnlyMarkers { end: Offset },
}

/// Finds the first batch of records in `unread`. Many clients never commit past a trailing marker, which must not count as lag in time.
fn next_batch(partition: &Partition, mut unread: Range<Offset>, now: Millis) -> Option<NextBatch> {
    for _ in 0..MARKERS_MAX {
        let header = header_at(partition, unread.start, now)?;
        if !header.attributes.is_control() {
            let timestamp = match header.attributes.timestamp_type() {
                TimestampType::LogAppendTime => header.max_timestamp,
                TimestampType::CreateTime => header.base_timestamp,
            };
            return Some(NextBatch::Records { timestamp });
        }
        unread.start = header.next_offset();
        if unread.is_empty() {
            return Some(NextBatch::OnlyMarkers { end: unread.end });
        }
    }
    None
}

/// Producers' clocks may be ahead. A record without a timestamp tells nothing.
#[allow(clippy::cast_precision_loss)]
fn seconds_since(timestamp: i64, now: Millis) -> Option<f64> {
    (timestamp >= 0).then(|| now.0.saturating_sub(timestamp).max(0) as f64 / 1e3)
}

/// Reads the header of the batch that holds `offset`, without holding the partition's lock.
fn header_at(partition: &Partition, offset: Offset, now: Millis) -> Option<BatchHeader> {
    let request = ReadRequest {
        offset,
        max_bytes: 1,
        min_one_batch: true,
        // What was committed to a group is committed in the log; and no scrape has records brought from remote storage.
        isolation: FetchIsolation::LogEnd,
        current_leader_epoch: LeaderEpoch::NONE,
        last_fetched_epoch: LeaderEpoch::NONE,
    };
    let slice = partition.read(request, now).ok()?.slice?;
    let mut header = [0; BATCH_HEADER_LEN];
    let read = platform::file::read_at(slice.descriptor()?, &mut header, slice.position()).ok()?;
    BatchHeader::parse(header.get(..read)?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use metrics::dialect::Dialect;

    #[test]
    fn lag_in_time_is_never_negative_and_unknown_without_a_timestamp() {
        assert_eq!(seconds_since(1000, Millis(3500)), Some(2.5));
        assert_eq!(seconds_since(9000, Millis(3500)), Some(0.0));
        assert_eq!(seconds_since(-1, Millis(3500)), None);
    }

    #[test]
    fn groups_are_counted_by_state() {
        let group = |state, offsets: &[i64]| GroupSnapshot {
            group_id: "g".into(),
            group_type: "classic",
            state,
            members: 1,
            offsets: offsets.iter().map(|offset| ("t".into(), 0, Offset(*offset))).collect(),
        };
        let mut families = Families::new(Dialect::Kafka);
        collect_counts(
            &[group("Stable", &[1, 2]), group("Empty", &[3]), group("Stable", &[])],
            &mut families,
        );
        let text = families.encode();
        for (metric, count) in [
            (catalog::GROUPS, 3),
            (catalog::GROUPS_STABLE, 2),
            (catalog::GROUPS_EMPTY, 1),
            (catalog::GROUPS_DEAD, 0),
            (catalog::GROUP_OFFSETS, 3),
        ] {
            assert!(text.contains(&format!("\n{} {count}\n", metric.name)), "{text}");
        }
    }
}
