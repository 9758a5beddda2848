//! DescribeLogDirs, versions 0 to 5: describes this broker's log directories and the replicas in them.
//!
//! Version 3 added a top-level error, 4 (KIP-827) total and usable bytes of the volume, 5 (KIP-1066) whether the
//! directory is cordoned. The copy of a log that moves is marked, with how far it is behind. A directory that failed is reported with KAFKA_STORAGE_ERROR.
//!
//! A private tagged field asks for the broker's own health findings as well, and another for a topic's damaged records.

use std::collections::{BTreeMap, HashMap};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

use indexmap::IndexSet;
use model::{ErrorCode, Millis, Offset, clamp};
use node::clock;
use protocol::damaged_records::{DamagedRanges, RANGES_MAX};
use protocol::messages::describe_log_dirs::{
    DescribeLogDirsPartition, DescribeLogDirsRequest, DescribeLogDirsResponse, DescribeLogDirsResult,
    DescribeLogDirsTopic,
};
use protocol::tags;
use replication::{Partition, Topic};
use storage::log_manager::LogDir;

use crate::Context;

pub(super) const VERSIONS: RangeInclusive<i16> = 0..=5;

/// Partitions by directory and topic.
type ReplicasByDir = BTreeMap<PathBuf, BTreeMap<String, Vec<DescribeLogDirsPartition>>>;

pub(super) fn handle(context: &Context, request: DescribeLogDirsRequest) -> DescribeLogDirsResponse {
    let mut placed = ReplicasByDir::new();
    let now = clock::now();
    let requested = requested_partitions(&request);
    for topic in context.node.replicas.topics() {
        for partition in wanted(requested.as_ref(), &topic) {
            add_replica(context, &partition, now, &mut placed);
        }
    }
    let results = context.node.log_manager.dirs().iter().map(|dir| {
        let topics = placed.remove(dir.path()).unwrap_or_default();
        describe(dir, topics)
    });
    let mut response =
        DescribeLogDirsResponse { results: results.collect(), ..DescribeLogDirsResponse::default() };
    if request.unknown_tags.has(tags::NODE_REPORT) {
        context.service.node_report().write(&mut response.unknown_tags);
    }
    if let Some(topic) = request.unknown_tags.read(tags::DAMAGED_TOPIC) {
        let all = context.service.scrubbing.damaged_ranges().into_iter();
        let ranges = all.filter(|range| range.topic.as_bytes() == &topic[..]).take(RANGES_MAX).collect();
        let ranges = DamagedRanges { ranges, ..DamagedRanges::default() };
        response.unknown_tags.set(tags::DAMAGED_RANGES, &ranges);
    }
    if let Some(after) = request.unknown_tags.read(tags::STRAYS_AFTER) {
        response
            .unknown_tags
            .set(tags::STRAY_LOGS, &context.service.strays.list(&String::from_utf8_lossy(&after)));
    }
    response
}

/// Distinct partition indexes by topic name, in the order of the request.
type Requested<'a> = HashMap<&'a str, IndexSet<i32>>;

/// Returns `None` if the request asks for all partitions.
fn requested_partitions(request: &DescribeLogDirsRequest) -> Option<Requested<'_>> {
    let mut requested = Requested::new();
    for topic in request.topics.as_ref()? {
        requested.entry(&topic.topic).or_default().extend(&topic.partitions);
    }
    Some(requested)
}

fn wanted(requested: Option<&Requested<'_>>, topic: &Topic) -> Vec<std::sync::Arc<Partition>> {
    let Some(requested) = requested else { return topic.partitions() };
    let indexes = requested.get(&*topic.name).into_iter().flatten();
    indexes.filter_map(|index| topic.partition(*index)).collect()
}

fn add_replica(context: &Context, partition: &Partition, now: Millis, placed: &mut ReplicasByDir) {
    if context.node.log_manager.get(partition.id()).is_some_and(|log| !log.responds()) {
        return;
    }
    // This opens the log, which determines its directory.
    let partition_size = clamp::size_i64(partition.size_bytes(now));
    let id = partition.id();
    let Some(log) = context.node.log_manager.get(id) else { return };
    let end = log.lock().map_or(Offset(0), |log| log.log_end_offset());
    let described = DescribeLogDirsPartition {
        partition_index: id.partition,
        partition_size,
        offset_lag: (log.high_watermark().0 - end.0).max(0),
        ..DescribeLogDirsPartition::default()
    };
    let mut add = |dir: &LogDir, described| {
        let topics = placed.entry(dir.path().to_owned()).or_default();
        topics.entry(id.topic.to_string()).or_default().push(described);
    };
    add(log.dir(), described);
    let Some(future) = context.node.log_manager.future(id) else { return };
    let (size, copied_to) =
        future.lock().map_or((0, Offset(0)), |copy| (copy.size_bytes(), copy.log_end_offset()));
    let copy = DescribeLogDirsPartition {
        partition_index: id.partition,
        partition_size: clamp::size_i64(size),
        offset_lag: (end.0 - copied_to.0).max(0),
        is_future_key: true,
        ..DescribeLogDirsPartition::default()
    };
    add(future.dir(), copy);
}

fn describe(dir: &LogDir, topics: BTreeMap<String, Vec<DescribeLogDirsPartition>>) -> DescribeLogDirsResult {
    let log_dir = absolute(dir.path()).to_string_lossy().into_owned().into();
    if dir.is_offline() {
        return DescribeLogDirsResult {
            error_code: ErrorCode::KafkaStorageError.code(),
            log_dir,
            ..DescribeLogDirsResult::default()
        };
    }
    let topics = topics.into_iter().map(|(name, partitions)| DescribeLogDirsTopic {
        name: name.into(),
        partitions,
        ..DescribeLogDirsTopic::default()
    });
    let space = if dir.device().is_hung() { None } else { volume(dir.path()) };
    let (total_bytes, usable_bytes) = space.unwrap_or((-1, -1));
    DescribeLogDirsResult {
        log_dir,
        topics: topics.collect(),
        total_bytes,
        usable_bytes,
        is_cordoned: dir.is_cordoned(),
        ..Default::default()
    }
}

fn absolute(path: &Path) -> PathBuf {
    std::path::absolute(path).unwrap_or_else(|_| path.to_owned())
}

/// Returns the total and usable bytes of the volume that holds `path`.
fn volume(path: &Path) -> Option<(i64, i64)> {
    let space = platform::file_system::space(path).ok()?;
    Some((clamp::size_i64(space.total_bytes), clamp::size_i64(space.available_bytes)))
}
