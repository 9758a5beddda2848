//! Reads the part of a topic that is within given bounds.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use client::admin::offsets::OffsetSpec;
use client::{ClientError, Cluster, RangeReader, ReaderOptions, Record, Seek, Unavailable};
use model::{ErrorCode, clamp};
use tokio::time::{Instant, timeout};

use crate::Bounds;

/// Size of a fetch response, which is decompressed as a whole.
const FETCH_BYTES_MAX: i32 = 2 << 20;
/// Interval at which a scan that follows checks for new partitions.
const DISCOVERY_INTERVAL: Duration = Duration::from_secs(5);
const DISCOVERY_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Clone, Debug, Default)]
pub struct ScanOptions {
    pub bounds: Bounds,
    /// Whether to wait for new records. Otherwise the scan ends at the end offsets that it found when opened.
    pub follow: bool,
    /// Whether to skip records of open and aborted transactions (`read_committed`).
    pub committed_only: bool,
}

/// Counts the offsets between the starts and the ends that the scan found when opened.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    pub offsets_done: u64,
    pub offsets_total: u64,
}

/// A running scan. Dropping it cancels its requests.
#[derive(Debug)]
pub struct Scan {
    cluster: Arc<Cluster>,
    topic: String,
    options: ScanOptions,
    reader: RangeReader,
    /// The offsets that each available partition had within the bounds when the scan was opened.
    ranges: BTreeMap<i32, Range<i64>>,
    /// The number of partitions that the topic is known to have, and the time of that check.
    partitions: (usize, Instant),
}

impl Scan {
    /// Finds the start and end offset of each partition within the bounds.
    ///
    /// # Errors
    /// The topic does not exist, or the user may not see it.
    pub async fn open(cluster: Arc<Cluster>, topic: &str, options: ScanOptions) -> Result<Self, ClientError> {
        cluster.forget_topic(topic);
        let metadata = cluster.topic(topic).await?;
        let ScanOptions { bounds, follow, committed_only } = &options;
        let defaults = ReaderOptions::default();
        let reading =
            ReaderOptions { committed_only: *committed_only, bytes_max: FETCH_BYTES_MAX, ..defaults };
        let mut reader = RangeReader::new(Arc::clone(&cluster), reading);
        // The look-up finds the first record at or after the time, so it is right even if timestamps are out of order.
        let start = match bounds.times.start {
            time @ 1.. => Seek::At(OffsetSpec::At(time)),
            _ => Seek::Clamped(bounds.offsets.start),
        };
        let is_possible = !bounds.offsets.is_empty() && !bounds.times.is_empty();
        let indexes = metadata.partitions.iter().map(|partition| partition.index);
        let wanted: Vec<i32> = indexes.filter(|index| is_possible && bounds.has_partition(*index)).collect();
        wanted.iter().for_each(|index| reader.add(topic, *index, start, Some(Seek::END)));
        reader.locate_available().await;

        let narrow = |log: Range<i64>| {
            log.start.max(bounds.offsets.start).min(log.end)..log.end.min(bounds.offsets.end)
        };
        let ranges: BTreeMap<_, _> = reader.ranges().map(|(_, index, log)| (index, narrow(log))).collect();
        for index in wanted {
            match ranges.get(&index) {
                Some(range) => {
                    let end = if *follow { bounds.offsets.end } else { range.end };
                    reader.set_range(topic, index, range.start..end);
                }
                None if *follow => reader.add(topic, index, start, None),
                None => {}
            }
        }
        let partitions = (metadata.partitions.len(), Instant::now());
        Ok(Self { cluster, topic: topic.to_owned(), options, reader, ranges, partitions })
    }

    /// Returns the next records, possibly none, or `None` at the end. They are in order within each partition.
    /// Cancel safe.
    ///
    /// # Errors
    /// The user may not read the topic. Other problems concern single partitions: see [`Self::unavailable`].
    pub async fn next(&mut self) -> Result<Option<Vec<Record>>, ClientError> {
        let is_denied = |it: &Unavailable| it.error.code() == Some(ErrorCode::TopicAuthorizationFailed);
        if let Some(denied) = self.unavailable().find(is_denied) {
            return Err(denied.into());
        }
        if self.reader.is_done() && (!self.options.follow || self.unavailable().all(|it| it.is_permanent)) {
            return Ok(None);
        }
        if self.options.follow && self.partitions.1.elapsed() >= DISCOVERY_INTERVAL {
            self.add_new_partitions().await;
        }
        Ok(Some(self.reader.next().await))
    }

    pub fn progress(&self) -> Progress {
        let mut progress = Progress::default();
        for (_, index, rest) in self.reader.ranges() {
            let Some(range) = self.ranges.get(&index) else { continue };
            let count = |end: i64| clamp::unsigned(end.saturating_sub(range.start));
            progress.offsets_done = progress.offsets_done.saturating_add(count(rest.start.min(range.end)));
            progress.offsets_total = progress.offsets_total.saturating_add(count(range.end));
        }
        progress
    }

    /// Returns the partitions that cannot be read at present. If there are any at the end, the result is incomplete.
    pub fn unavailable(&self) -> impl Iterator<Item = Unavailable> {
        self.reader.unavailable()
    }

    async fn add_new_partitions(&mut self) {
        let (known, names) = (self.partitions.0, [&*self.topic]);
        // The reader reports a cluster that cannot be reached.
        let metadata = timeout(DISCOVERY_TIMEOUT, self.cluster.metadata(client::Topics::Named(&names))).await;
        let topic = metadata.ok().and_then(|metadata| metadata.ok()?.topics.pop());
        let partitions = topic.map_or_default(|topic| topic.partitions);
        for new in partitions.iter().skip(known).filter(|it| self.options.bounds.has_partition(it.index)) {
            self.reader.add(&self.topic, new.index, Seek::START, None);
        }
        self.partitions = (known.max(partitions.len()), Instant::now());
    }
}
